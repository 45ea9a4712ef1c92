// Tested by tests/tools/test_known_list.py.
#include "tools/engine/workers/known_failures.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <boost/locale/encoding_utf.hpp>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "tools/common/files.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

constexpr const char* kBeforeRate = "; rate: ";

// Outside a repository, only the working directory counts.
std::string find_list() {
  namespace fs = std::filesystem;
  std::error_code ignored;
  if (fs::exists(kKnownFailuresFile, ignored)) return kKnownFailuresFile;
  std::string nearest;
  for (fs::path folder = fs::current_path(ignored); folder.has_relative_path();
       folder = folder.parent_path()) {
    if (nearest.empty() && fs::exists(folder / kKnownFailuresFile, ignored))
      nearest = folder / kKnownFailuresFile;
    if (fs::exists(folder / ".git", ignored)) return nearest;
  }
  return "";
}

// Text that was pasted, or joined from several files, has invisible characters around its lines.
std::string entry_in(std::string line) {
  std::ranges::replace(line, '\t', ' ');
  line.insert(0, " ");
  for (std::size_t size = 0; std::exchange(size, line.size()) != line.size();) {
    line = without_margins(line.substr(0, line.starts_with('#') ? 0 : line.find(" #")));
    for (const std::string_view blank : {"\u00a0", "\u200b", "\ufeff", "\x1a"}) {
      if (line.starts_with(blank)) line.erase(0, blank.size());
      if (line.ends_with(blank)) line.resize(line.size() - blank.size());
    }
  }
  while (line.contains("  ")) boost::replace_all(line, "  ", " ");
  return boost::replace_all_copy(line, "\\#", "#");
}

// Removes the mark and the rest of the entry, and returns that rest.
std::optional<std::string> take_field(std::string& entry, std::string_view mark) {
  mark.remove_suffix(1);  // An empty field has lost its blank.
  const std::size_t at = scenarios::in_lower_case(entry).rfind(mark);
  if (at == entry.npos) return std::nullopt;
  std::string field(without_margins(std::string_view(entry).substr(at + mark.size())));
  entry = std::string(without_margins(std::string_view(entry).substr(0, at)));
  return field;
}

std::optional<sim::Rate> rate_in(const std::string& text) {
  constexpr std::uint64_t kMostRuns = std::uint64_t{1} << 40;
  std::istringstream words(scenarios::in_lower_case(text));
  sim::Rate rate;
  std::string of;
  const bool is_read = words >> rate.failed >> of >> rate.runs && of == "of" && words.eof();
  if (!is_read || rate.failed > rate.runs || rate.runs == 0 || rate.runs > kMostRuns)
    return std::nullopt;
  return rate;
}

// Returns why the entry is refused, or an empty text.
std::string add_entry(std::string text, scenarios::Policy& policy) {
  using scenarios::KnownCause;
  const std::optional<std::string> rate = take_field(text, kBeforeRate);
  const std::optional<std::string> need = take_field(text, KnownCause::kBeforeNeed);
  const std::optional<std::string> cause = take_field(text, KnownCause::kBeforeCause);
  const KnownCause entry{text, cause.value_or(""), scenarios::in_lower_case(need.value_or(""))};
  if (text != scenarios::kTimingAssumption && !text.contains('/'))
    return "is no entry; write 'command/test NAME', another fingerprint, or 'timing assumption'";
  if (text.starts_with("simulator/"))
    return "is a limit of the simulator, which cannot be accepted";
  if (cause && cause->empty()) return "has nothing after 'says:'";
  if (need && !scenarios::is_need(entry.need))
    return "has an unknown need; write one such as 'a long delay' or 'aws_late'";
  if (!entry.is_wide() && !text.starts_with("command/") && !text.starts_with("check/"))
    return "is no failure of a tested command, so it cannot have 'says:' or 'needs:'";
  const std::optional<sim::Rate> counts = rate_in(rate.value_or(""));
  if (rate && !counts) return "has a bad rate; end the entry with one such as 'rate: 3 of 100'";
  if (counts) policy.rates[entry.text()] = *counts;
  if (std::ranges::count(policy.list, entry) == 0) policy.list.push_back(entry);
  return "";
}

Result<void> read_entries(scenarios::Policy& policy) {
  TRY(const std::string text, read_list_as_text(policy.path_of_list));
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const std::string entry = entry_in(line);
    const std::string refusal = entry.empty() ? "" : add_entry(entry, policy);
    if (refusal.empty()) continue;
    return bad_input(fmt::format("{}:{}: '{}' {}", policy.path_of_list, number, entry, refusal));
  }
  return {};
}

}  // namespace

Result<std::string> read_list_as_text(const std::string& path) {
  using boost::locale::conv::utf_to_utf;
  const auto refuse = [&](const std::string& why) {
    return Error{ErrorCode::invalid_argument, path + ": " + why};
  };
  TRY(std::string bytes, files::read(path));
  Result<std::string> text = plain_text(std::move(bytes));
  if (!text) return refuse(text.error().message);
  if (text->contains('\0')) return refuse("has zero bytes; save it as UTF-8");
  if (utf_to_utf<char>(*text) != *text) {  // It is taken as Latin-1.
    std::u32string letters;
    for (const unsigned char each : *text) letters += each;
    *text = utf_to_utf<char>(letters);
  }
  boost::replace_all(*text, "\r\n", "\n");
  std::ranges::replace(*text, '\r', '\n');
  return text;
}

std::string as_line_of_list(const std::string& entry, sim::Rate rate) {
  std::string line = boost::replace_all_copy(entry, "\\#", "\\\\#");
  std::ranges::replace(line, '\t', ' ');
  if (rate.runs > 0) line += fmt::format("{}{} of {}", kBeforeRate, rate.failed, rate.runs);
  return boost::replace_all_copy(line, " #", " \\#");
}

Result<void> read_known_failures(scenarios::Policy& policy, bool may_be_missing) {
  std::string& path = policy.path_of_list;
  const char* const named = std::getenv("KEELSON_KNOWN");
  if (path.empty() && named != nullptr) path = named;
  if (path.empty()) path = find_list();
  if (path == "none") path.clear();
  std::error_code ignored;
  if (path.empty() || (may_be_missing && !std::filesystem::exists(path, ignored))) return {};
  return read_entries(policy);
}

}  // namespace keelson::simulate
