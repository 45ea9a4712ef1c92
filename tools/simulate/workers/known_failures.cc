// Tested by tests/tools/test_known_list.py.
#include "tools/simulate/workers/known_failures.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "core/base/check.h"
#include "core/base/text.h"
#include "scenarios/stage/fingerprint.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/report.h"
#include "scenarios/system/accepted_test.h"
#include "tools/common/files.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

constexpr const char* kBeforeRate = "; rate: ";
// Workers inherit these two.
constexpr const char* kVariableOfList = "KEELSON_KNOWN";
constexpr const char* kVariableOfTests = "KEELSON_ACCEPT";

KnownFailures& list_of_this_process() {
  static KnownFailures list;
  return list;
}

std::string variable_or_nothing(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string with_all_replaced(std::string text, std::string_view old, std::string_view with) {
  for (std::size_t at = 0; (at = text.find(old, at)) != std::string::npos; at += with.size()) {
    text.replace(at, old.size(), with);
  }
  return text;
}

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
  while (line.find("  ") != std::string::npos) line = with_all_replaced(line, "  ", " ");
  return with_all_replaced(line, "\\#", "#");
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
std::string add_entry(std::string text, KnownFailures& list) {
  using scenarios::KnownCause;
  const std::optional<std::string> rate = take_field(text, kBeforeRate);
  const std::optional<std::string> need = take_field(text, KnownCause::kBeforeNeed);
  const std::optional<std::string> cause = take_field(text, KnownCause::kBeforeCause);
  const KnownCause entry{text, cause.value_or(""), scenarios::in_lower_case(need.value_or(""))};
  if (text != kTimingAssumption && text.find('/') == std::string::npos)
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
  if (counts) list.rates[entry.text()] = *counts;
  if (entry.is_wide() && std::ranges::count(list.entries, text) == 0) list.entries.push_back(text);
  if (!entry.is_wide() && std::ranges::count(list.causes, entry) == 0) list.causes.push_back(entry);
  return "";
}

Result<void> read_entries(KnownFailures& list) {
  TRY(const std::string text, read_list_as_text(list.path));
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const std::string entry = entry_in(line);
    const std::string refusal = entry.empty() ? "" : add_entry(entry, list);
    if (refusal.empty()) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{}:{}: '{}' {}", list.path, number, entry, refusal)};
  }
  return {};
}

}  // namespace

bool KnownFailures::accepts_timing_assumptions() const {
  return std::ranges::count(entries, kTimingAssumption) > 0;
}

std::vector<std::string> KnownFailures::all_entries() const {
  std::vector<std::string> all = entries;
  for (const scenarios::KnownCause& each : causes) all.push_back(each.text());
  return all;
}

std::string KnownFailures::fingerprint_of(const std::string& entry) const {
  const auto found = std::ranges::find(causes, entry, &scenarios::KnownCause::text);
  return found == causes.end() ? entry : found->fingerprint;
}

std::set<std::string> KnownFailures::entries_for(const std::string& fingerprint,
                                                 const scenarios::FailureFacts& facts,
                                                 const std::string& need) const {
  std::set<std::string> narrow;
  for (const auto& each : excuses_for(causes, fingerprint, facts.causes, need))
    narrow.insert(each.text());
  if (!narrow.empty()) return narrow;
  for (const std::string& entry : entries) {
    if (scenarios::is_listed_as(entry, fingerprint)) return {entry};
  }
  for (const std::string& test : tests) {
    if (programs::is_failure_of_test(fingerprint, test)) return {"--accept " + test};
  }
  return {};
}

Result<std::string> read_list_as_text(const std::string& path) {
  using boost::locale::conv::utf_to_utf;
  const auto refuse = [&](const std::string& why) {
    return Error{ErrorCode::invalid_argument, path + ": " + why};
  };
  TRY(std::string bytes, files::read(path));
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored) && !bytes.empty()) {
    return refuse("the list must be a regular file, because each worker reads it");
  }
  Result<std::string> text = plain_text(std::move(bytes));
  if (!text) return refuse(text.error().message);
  if (text->find('\0') != std::string::npos) return refuse("has zero bytes; save it as UTF-8");
  if (utf_to_utf<char>(*text) != *text) {  // It is taken as Latin-1.
    std::u32string letters;
    for (const unsigned char each : *text) letters += each;
    *text = utf_to_utf<char>(letters);
  }
  *text = with_all_replaced(*text, "\r\n", "\n");
  std::ranges::replace(*text, '\r', '\n');
  return text;
}

std::string as_line_of_list(const std::string& entry, sim::Rate rate) {
  std::string line = with_all_replaced(entry, "\\#", "\\\\#");
  std::ranges::replace(line, '\t', ' ');
  if (rate.runs > 0) line += fmt::format("{}{} of {}", kBeforeRate, rate.failed, rate.runs);
  return with_all_replaced(line, " #", " \\#");
}

Result<void> use_known_failures(std::string path, std::vector<std::string> tests,
                                bool may_be_missing) {
  if (path.empty()) path = variable_or_nothing(kVariableOfList);
  if (path.empty()) path = find_list();
  if (path == "none") path.clear();
  std::istringstream inherited(this_program().is_worker ? variable_or_nothing(kVariableOfTests)
                                                        : "");
  for (std::string test; std::getline(inherited, test);) tests.push_back(test);
  CHECK(setenv(kVariableOfList, path.empty() ? "none" : path.c_str(), 1) == 0);
  CHECK(setenv(kVariableOfTests, fmt::to_string(fmt::join(tests, "\n")).c_str(), 1) == 0);
  list_of_this_process() = {.path = path, .tests = std::move(tests)};
  std::error_code ignored;
  if (path.empty() || (may_be_missing && !std::filesystem::exists(path, ignored))) return {};
  return read_entries(list_of_this_process());
}

const KnownFailures& known_failures() {
  return list_of_this_process();
}

Outcome without_known(Outcome outcome) {
  for (const std::string& entry : known_failures().all_entries()) {
    const auto met = outcome.evidence.accepted.extract(entry);
    if (met && met.mapped() > 0) outcome.known[entry] = 1;
  }
  if (!outcome.failure || !can_be_known(outcome.scenario, *outcome.failure)) return outcome;
  // The other failed tests of the run must not go with it.
  if (outcome.findings && !outcome.findings->failures.empty()) return outcome;
  for (const std::string& entry :
       known_failures().entries_for(outcome.failure->fingerprint, outcome.failure->facts)) {
    outcome.known[entry] = 1;
    outcome.failure.reset();
    outcome.evidence.promises.clear();  // Their last checks are missing.
  }
  return outcome;
}

bool may_prove_known(const Outcome& outcome) {
  if (!known_failures().accepts_timing_assumptions() || !outcome.findings) return false;
  const auto& tests = outcome.findings->failures;
  return !tests.empty() && std::ranges::none_of(tests, [](const auto& each) {
    return each.second.is_unfinished || each.second.fails_anyway;
  });
}

// The gate needs the canary's failure.
bool can_be_known(const ScenarioSpec& scenario, const scenarios::Failure& failure) {
  return scenario.source != "canary" && failure.oracle != scenarios::kSimulatorFault;
}

}  // namespace keelson::simulate
