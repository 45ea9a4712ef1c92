// Tested by tests/tools/show/comparison_test.cc.
#include "tools/show/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>

#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"
#include "tools/show/timeline.h"

namespace keelson::show {

namespace {

using TraceLines = std::span<const TraceLine>;

// A long list keeps its first lines, which are near the cause, and its last, near the failure.
constexpr std::ptrdiff_t kLinesAtEachEnd = 5;
constexpr std::size_t kBytesOfLine = 200;

std::string say_line(const TraceLine& line) {
  const std::string head = line.text.substr(0, std::min(line.text.find('\n'), kBytesOfLine));
  return scenarios::printable_text(fmt::format("{} {}: {}{}", time_stamp(line.at), line.machine,
                                               head, head == line.text ? "" : " ..."));
}

// Returns the first log line of each key that `passing` lacks.
Comparison::Part lines_only_in(TraceLines failing, TraceLines passing,
                               std::string (*key_of)(std::string_view)) {
  std::set<std::string> seen = {""};
  for (const TraceLine& line : passing) {
    if (line.is_log) seen.insert(key_of(line.text));
  }
  Comparison::Part part{"only the failure prints these lines"};
  std::vector<std::string>& lines = part.lines;
  for (const TraceLine& line : failing) {
    if (!line.is_log || !seen.insert(key_of(line.text)).second) continue;
    if (lines.empty()) part.at = line.at;
    lines.push_back(say_line(line));
  }
  const std::ptrdiff_t between = std::ssize(lines) - 2 * kLinesAtEachEnd;
  if (between < 2) return part;
  lines[kLinesAtEachEnd] = fmt::format("... {} more ...", between);
  lines.erase(lines.begin() + kLinesAtEachEnd + 1, lines.end() - kLinesAtEachEnd);
  return part;
}

}  // namespace

Comparison compare_runs(const std::vector<TraceLine>& failing,
                        const std::vector<TraceLine>& passing, const std::string& change) {
  const auto [own, other] =
      std::mismatch(failing.begin(), failing.end(), passing.begin(), passing.end());
  Comparison::Part parting{"the first difference", INT64_MAX};
  if (own != failing.end()) parting.at = own->at;
  if (other != passing.end()) parting.at = std::min(parting.at, other->at);
  if (parting.at == INT64_MAX) parting.at = failing.empty() ? 0 : failing.back().at;
  parting.lines = {"failing: " + (own == failing.end() ? "it ends" : say_line(*own)),
                   "passing: " + (other == passing.end() ? "it ends" : say_line(*other))};
  Comparison comparison{scenarios::printable_text("the nearest run that passes " + change),
                        {parting}};
  // Times and counters make most lines unique, so values count only if no words differ.
  const TraceLines rest(own, failing.end());
  Comparison::Part only = lines_only_in(rest, passing, scenarios::gist_of);
  if (only.lines.empty()) only = lines_only_in(rest, passing, scenarios::printable_text);
  if (!only.lines.empty()) comparison.parts.push_back(only);
  return comparison;
}

std::string to_text(const Comparison& comparison) {
  std::string text = fmt::format("  {}:\n", comparison.heading);
  for (const Comparison::Part& part : comparison.parts) {
    text += fmt::format("  {} {}\n", time_stamp(part.at), part.title);
    for (const std::string& line : part.lines) text += fmt::format("      {}\n", line);
  }
  return text;
}

}  // namespace keelson::show
