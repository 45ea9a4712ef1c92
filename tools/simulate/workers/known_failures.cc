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
#include "scenarios/stage/report.h"
#include "scenarios/system/accepted_test.h"
#include "tools/common/files.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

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

Result<std::vector<std::string>> read_entries(const std::string& path) {
  TRY(const std::string text, read_list_as_text(path));
  std::istringstream lines(text);
  std::vector<std::string> entries;
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const std::string entry = entry_in(line);
    if (entry.empty() || std::ranges::count(entries, entry) > 0) continue;
    const auto refuse = [&](const std::string& why) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("{}:{}: '{}' {}", path, number, entry, why)};
    };
    if (entry != kTimingAssumption && entry.find('/') == std::string::npos) {
      return refuse(
          "is no entry; write 'command/test NAME', another fingerprint, or 'timing assumption'");
    }
    if (entry.starts_with("simulator/"))
      return refuse("is a limit of the simulator, which cannot be accepted");
    entries.push_back(entry);
  }
  return entries;
}

}  // namespace

bool KnownFailures::accepts_timing_assumptions() const {
  return std::ranges::count(entries, kTimingAssumption) > 0;
}

std::optional<std::string> KnownFailures::entry_for(const std::string& fingerprint) const {
  for (const std::string& entry : entries) {
    if (scenarios::is_listed_as(entry, fingerprint)) return entry;
  }
  for (const std::string& test : tests) {
    if (programs::is_failure_of_test(fingerprint, test)) return "--accept " + test;
  }
  return std::nullopt;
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

std::string as_line_of_list(const std::string& entry) {
  std::string line = with_all_replaced(entry, "\\#", "\\\\#");
  std::ranges::replace(line, '\t', ' ');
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
  TRY(list_of_this_process().entries, read_entries(path));
  return {};
}

const KnownFailures& known_failures() {
  return list_of_this_process();
}

Outcome without_known(Outcome outcome) {
  for (const std::string& entry : known_failures().entries) {
    const auto met = outcome.evidence.accepted.extract(entry);
    if (met && met.mapped() > 0) outcome.known[entry] = 1;
  }
  if (!outcome.failure || !can_be_known(outcome.scenario, *outcome.failure)) return outcome;
  // The other failed tests of the run must not go with it.
  if (outcome.findings && !outcome.findings->failures.empty()) return outcome;
  if (const auto entry = known_failures().entry_for(outcome.failure->fingerprint)) {
    outcome.known[*entry] = 1;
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
