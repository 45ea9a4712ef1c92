// Tested by tests/scenarios/programs/test_sanitizers.py.
#include "scenarios/run/deployment/output/sanitizer_report.h"

#include <string_view>
#include <utility>

#include "core/base/text.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kMaxReportLines = 120;
constexpr std::string_view kGoRace = "WARNING: DATA RACE";
constexpr std::string_view kGoRaceEnd = "==================";
constexpr std::string_view kSummary = "SUMMARY: ";
constexpr std::string_view kUndefined = ": runtime error: ";
constexpr std::string_view kReportHeads[] = {
    "ERROR: AddressSanitizer: ",  "ERROR: UndefinedBehaviorSanitizer: ", "ERROR: ThreadSanitizer: ",
    "WARNING: ThreadSanitizer: ", "WARNING: MemorySanitizer: ",          kGoRace};

// Returns the line from its head on, or nothing if it begins no report.
std::string_view head_of_report(std::string_view line) {
  for (const std::string_view head : kReportHeads) {
    const std::size_t at = line.find(head);
    if (at != std::string_view::npos) return line.substr(at);
  }
  return {};
}

// UBSan writes "file.c:12:7: runtime error: ...". A panic of Go has the words without the column.
bool tells_of_undefined_behaviour(std::string_view line) {
  const std::size_t at = line.find(kUndefined);
  if (at == std::string_view::npos) return false;
  std::string_view place = line.substr(0, at);
  for (int numbers = 0; numbers < 2; ++numbers) {
    const std::size_t colon = place.find_last_not_of("0123456789");
    if (colon == std::string_view::npos || colon + 1 == place.size() || place[colon] != ':') {
      return false;
    }
    place = place.substr(0, colon);
  }
  return true;
}

std::string summary_of(const std::vector<std::string>& lines) {
  if (lines.back().starts_with(kSummary)) return lines.back().substr(kSummary.size());
  // Go's third line names the function, and its fourth the place.
  if (lines.front() == kGoRace && lines.size() > 3) {
    const std::string_view place = without_margins(lines[3]);
    return "data race " + std::string(place.substr(0, place.rfind(" +0x"))) + " in " +
           std::string(without_margins(lines[2]));
  }
  return lines.front().substr(lines.front().find(' ') + 1);
}

}  // namespace

std::optional<SanitizerReport> SanitizerReader::add(const std::string& printed) {
  if (lines_.empty() && head_of_report(printed).empty() &&
      printed.find("runtime error: ") == std::string::npos) {
    return std::nullopt;
  }
  const std::string line = scenarios::printable_text(printed);
  if (lines_.empty()) {
    if (tells_of_undefined_behaviour(line)) return {{"UndefinedBehaviorSanitizer: " + line, ""}};
    if (!head_of_report(line).empty()) lines_.emplace_back(head_of_report(line));
    return std::nullopt;
  }
  if (line == kGoRaceEnd) return end();
  const bool is_summary = line.starts_with(kSummary);
  if (is_summary || (!line.empty() && lines_.size() < kMaxReportLines)) lines_.push_back(line);
  return is_summary ? end() : std::nullopt;
}

std::optional<SanitizerReport> SanitizerReader::end() {
  if (lines_.empty()) return std::nullopt;
  SanitizerReport report{.summary = summary_of(lines_), .text = ""};
  for (const std::string& line : std::exchange(lines_, {})) {
    if (!line.starts_with(kSummary)) report.text += "\n    " + line;
  }
  return report;
}

}  // namespace keelson::programs
