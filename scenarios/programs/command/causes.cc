// Tested by tests/tools/test_known_causes.py.
#include "scenarios/programs/command/causes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <set>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/base/verdict/policy.h"
#include "scenarios/programs/command/test_output.h"
#include "sim/kernel/code/authors.h"

namespace keelson::programs {

namespace {

// clang-format off
constexpr std::string_view kLinesOfErrors[] = {
    "Error: *", "%Error: *", "%Error [*", "%Exception: *", "error: '*", "error: \"*", "expect(*",
    "Failure/Error: *", "thrown: *"};
constexpr std::string_view kLinesWithoutCause[] = {
    "at *", "#~at *", "note: run with *", "exit status @", "make:*", "make[@]:*", "npm *",
    "Node.js v*", "failures:", "duration_ms:*"};
constexpr std::string_view kLoggingStatements[] = {"*.Log(*", "*.Logf(*", "log.Print*"};
// clang-format on

std::vector<std::string> lines_before_logs(const std::string& output) {
  std::vector<std::string> lines;
  std::istringstream text(scenarios::printable_text(output));
  for (std::string line; std::getline(text, line) && !match_line("-*- Captured *", line);) {
    lines.emplace_back(without_margins(line));
  }
  return lines;
}

// The words of an assertion only add its values, unless it quotes an error.
std::string cause_from(const std::string& error, const std::string& statement) {
  const bool says_all = (statement.starts_with("assert") || statement.starts_with("self.assert")) &&
                        error.contains("ssert");
  return (says_all ? "" : scenarios::gist_of(error)) +
         (statement.empty() ? "" : " `" + statement + "`");
}

// pytest marks the test's failed statement with ">", and the lines of each error with "E".
std::string cause_of_pytest(const std::vector<std::string>& lines) {
  std::string statement;
  std::string error;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (statement.empty() && lines[i].starts_with("> "))
      statement = without_margins(std::string_view(lines[i]).substr(1));
    if (statement.empty() && i > 0 && match_line("%.py:@: in %", lines[i - 1]))
      statement = lines[i];
    if (lines[i].starts_with("E ") && (i == 0 || !lines[i - 1].starts_with('E')))
      error = lines[i].substr(1);
  }
  return error.empty() ? "" : cause_from(error, statement);
}

std::string likeliest_error(const std::vector<std::string>& lines) {
  std::string last;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (matches_a_line(lines[i], kLinesOfErrors)) return lines[i];
    if (i > 0 && lines[i - 1] == "error: |-") return lines[i];
    if (!matches_a_line(lines[i], kLinesWithoutCause) && !scenarios::gist_of(lines[i]).empty())
      last = lines[i];
  }
  return last;
}

// A type is named like an error, or its value is in a list, as in "[Empty(), Overdrawn(3)]".
// Runners shorten long values, and a name that has lost its start does not count.
void add_types_of_errors(const std::string& line, std::set<std::string>& types) {
  if (line.contains(" ['")) types.insert("text");
  for (std::size_t begin = 0, end = 0; begin < line.size(); begin = ++end) {
    while (end < line.size() && (std::isalnum(line[end] & 0xff) != 0 || line[end] == '_')) ++end;
    const std::string name = line.substr(begin, end - begin);
    const std::string_view before = std::string_view(line).substr(0, begin);
    const bool is_value = line[end] == '(';
    const bool is_in_list = is_value && (before.ends_with('[') || before.ends_with("), "));
    const bool is_type =
        is_in_list || (name.ends_with("Error") && name != "Error") || name.ends_with("Exception");
    const bool is_the_assertion = name.starts_with("Assertion") && !is_value;
    if (is_type && !is_the_assertion && std::isupper(name[0] & 0xff) != 0 &&
        !before.ends_with("...") && !before.ends_with(']'))
      types.insert(name);
  }
}

// A test may collect the errors of its threads, and assert that there are none. Each type is then a
// cause of its own. The values are in the lines of the assertion and of its difference.
std::vector<std::string> with_types_of_errors(const std::string& cause,
                                              const std::vector<std::string>& lines) {
  constexpr std::string_view kLinesWithValues[] = {"*Assertion*", "E *", "- *", "+ *"};
  std::set<std::string> types;
  for (const std::string& line : lines) {
    // These words begin the next exception of a chain, and only the last one has failed the test.
    if (line.starts_with("During handling of") || line.starts_with("The above exception"))
      types.clear();
    if (matches_a_line(line, kLinesWithValues)) add_types_of_errors(line, types);
  }
  std::vector<std::string> causes;
  for (const std::string& type : types) {
    if (!cause.contains(type)) causes.push_back(cause + scenarios::kBeforeTypeOfError + type);
  }
  return causes.empty() ? std::vector{cause} : causes;
}

}  // namespace

std::string as_cause(const std::string& words) {
  std::istringstream all(scenarios::printable_text(words));
  std::vector<std::string> kept;
  for (std::string word; all >> word;) {
    word.resize(std::min({word.size(), word.find("+0x"), word.find(":*")}));
    std::erase(word, ';');
    if (!word.empty()) kept.push_back(word);
  }
  return kept.empty() ? "nothing" : fmt::to_string(fmt::join(kept, " "));
}

std::vector<std::string> CauseReader::causes_of(const TestResults::Test& test) {
  const Lines lines = lines_before_logs(test.long_output);
  std::set<std::string> causes;
  if (const std::string marked = cause_of_pytest(lines); !marked.empty())
    return with_types_of_errors(as_cause(marked), lines);
  for (const std::string& each : failed_checks(lines, test.name)) causes.insert(as_cause(each));
  const auto is_panic = [](const std::string& line) { return line.starts_with("panic: "); };
  if (causes.empty()) return with_types_of_errors(as_cause(last_error(lines, test.name)), lines);
  if (std::ranges::any_of(lines, is_panic)) causes.insert(as_cause(last_error(lines, test.name)));
  return {causes.begin(), causes.end()};
}

bool CauseReader::has_failed_check(const TestResults::Test& test) {
  constexpr std::string_view kChecks[] = {"*`*.Error*", "*`*.Fatal*", "*`*assert.*",
                                          "*`*require.*"};
  return std::ranges::any_of(
      failed_checks(lines_before_logs(test.long_output), test.name),
      [&](const std::string& each) { return matches_a_line(each, kChecks); });
}

// A test of Go or GoogleTest goes on after a failed check, so a known one must not hide the next.
CauseReader::Lines CauseReader::failed_checks(const Lines& lines, const std::string& test) {
  Lines checks;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    auto words = match_line("%.go:@:{*}", lines[i]);
    if (!words) words = match_line("*:@: Failure{}", lines[i]);
    if (!words) continue;
    const std::string statement = statement_at(scenarios::place_in_line(lines[i]), test + lines[i]);
    if (matches_a_line(statement, kLoggingStatements)) continue;
    std::string error(*words);
    // testify lists its callers before the error.
    for (std::size_t next = i + 1; error.empty() && next < lines.size(); ++next) {
      if (scenarios::place_in_line(lines[next]).empty()) error = lines[next];
    }
    checks.push_back(cause_from(error, statement));
  }
  return checks;
}

std::string CauseReader::last_error(const Lines& lines, const std::string& test) {
  const std::string output = fmt::to_string(fmt::join(lines, "\n"));
  const scenarios::StatedReason reason = scenarios::reason_in(output);
  const bool is_stated = !reason.text.empty() && !reason.words.starts_with("name: ");
  const std::string error = is_stated ? reason.words : likeliest_error(lines);
  std::string statement =
      statement_at(is_stated ? reason.place : scenarios::place_in_line(error), test + output);
  // The error may come from a library. A stack then has the user's call of it.
  for (auto line = lines.begin(); line != lines.end() && statement.empty(); ++line) {
    if (!match_line("*:@:@*", *line) || line->starts_with("location:") ||
        line->starts_with("test at ") || line->find("node_modules/") != line->npos)
      continue;
    statement = statement_at(scenarios::place_in_line(*line), test + *line);
  }
  if (is_stated && statement.empty()) return scenarios::gist_of(reason.text);
  // Rust names the thread, which depends on how many tests run at once.
  const auto of_rust = match_line("thread * panicked at {*}", error);
  return cause_from(of_rust ? std::string(*of_rust) : error, statement);
}

// Returns an empty text unless the folder has that file.
std::string CauseReader::statement_at(const std::string& place, const std::string& context) {
  constexpr int kMostLines = 3;
  const std::size_t colon = place.rfind(':');
  const std::string path = colon == place.npos ? "" : find_source(place.substr(0, colon), context);
  if (path.empty()) return "";
  const auto number = static_cast<int>(std::strtol(&place[colon + 1], nullptr, 10) % 10'000'000);
  const auto line = [&](int below) {
    const std::string text = texts_.text_of({path, number + below});
    return std::string(
        without_margins(text.substr(0, std::min(text.find(" //"), text.find("  #")))));
  };
  std::string text = line(0);
  for (int i = 1; i < kMostLines && (text.ends_with('(') || text.ends_with(',')); ++i)
    text += " " + line(i);
  // In Go, only its condition tells one t.Fatal(err) from the next.
  int above = -1;
  while (number + above > 1 && above > -20 &&
         (line(above).empty() || line(above).starts_with("//")))
    --above;
  return match_line("if *", line(above)) && path.ends_with(".go") ? line(above) + " " + text : text;
}

// Several files may have that name. It then takes the one whose folder the context names.
std::string CauseReader::find_source(const std::string& name, const std::string& context) {
  if (!sources_) sources_ = list_sources_ ? list_sources_(folder_) : Lines();
  Lines found;
  std::ranges::copy_if(*sources_, std::back_inserter(found),
                       [&](const auto& each) { return packaged::is_same_source(each, name); });
  if (found.size() > 1) {
    std::erase_if(found, [&](const std::string& each) {
      const std::string package = each == name ? "" : each.substr(0, each.rfind('/')) + ".";
      return !context.contains(each) && !context.contains(package);
    });
  }
  return found.empty() ? "" : folder_ + "/" + std::ranges::max(found, {}, &std::string::size);
}

}  // namespace keelson::programs
