// Tested by tests/scenarios/programs/programs_test.py, tests/scenarios/programs/test_sanitizers.py
// and tests/scenarios/programs/test_deployment.py.
#include "scenarios/programs/run/deployment/output/printed.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"

namespace keelson::programs {

namespace {

// A runtime may print the stacks of many threads after its reason for a crash.
constexpr std::size_t kRecentLines = 400;

scenarios::FailureFacts facts_of_line(const std::string& machine, const std::string& line) {
  scenarios::FailureFacts facts = scenarios::facts_in(line);
  facts.machines = {machine};
  return facts;
}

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

constexpr std::size_t kKeptOutputBytes = std::size_t{32} << 10;

std::vector<std::string_view> lines_with_text(std::string_view text) {
  std::vector<std::string_view> lines;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    const std::string_view line = text.substr(begin, end - begin);
    if (!without_margins(line).empty()) lines.push_back(line);
    begin = end + 1;
  }
  return lines;
}

}  // namespace

void Printed::take(const std::string& source, BytesView octets) {
  Line& line = lines_[source];
  for (const char octet : octets) {
    line.at = context_.world.now();
    if (octet != '\n') {
      line.text += octet;
      continue;
    }
    fail_by(sanitizers_[source].add(line.text));
    judge(line.text);
    if (!line.text.empty()) recent_.push_back(std::exchange(line, {}));
    if (recent_.size() > kRecentLines) recent_.pop_front();
  }
}

std::vector<const Printed::Line*> Printed::in_order() const {
  std::vector<const Line*> all;
  all.reserve(recent_.size() + lines_.size());
  for (const Line& line : recent_) all.push_back(&line);
  for (const auto& [source, line] : lines_) {
    if (!line.text.empty()) all.push_back(&line);
  }
  std::ranges::stable_sort(all, {}, &Line::at);
  return all;
}

std::string Printed::end() {
  for (auto& [source, reader] : sanitizers_) fail_by(reader.end());
  for (const auto& [source, line] : lines_) judge(line.text);
  const std::vector<const Line*> all = in_order();
  return all.empty() ? "" : all.back()->text;
}

std::string Printed::within(Duration span) const {
  std::string text;
  for (const Line* const line : in_order()) {
    if (context_.world.now() - line->at <= span) text += line->text + "\n";
  }
  return text;
}

void Printed::judge(const std::string& line) {
  // Colour codes may stand inside the text that a person sees.
  const bool has_colours = !system_.never_printed.empty() && line.find('\x1b') != line.npos;
  const std::string seen = has_colours ? scenarios::printable_text(line) : "";
  for (const std::string& text : system_.never_printed) {
    if (!line.contains(text) && !seen.contains(text)) continue;
    const std::string gist = scenarios::gist_of(line);
    context_.fail(scenarios::promise::kNeverPrinted,
                  gist.empty() || gist == text ? text : text + ": " + gist,
                  fmt::format("{} printed '{}'", host_, line), facts_of_line(host_, line));
  }
}

void Printed::fail_by(const std::optional<SanitizerReport>& report) {
  if (!report) return;
  sanitizer_reported_at_ = context_.world.now();
  context_.fail(scenarios::promise::kSanitizer, scenarios::gist_of(report->summary),
                fmt::format("{}: {}{}", host_, report->summary, report->text),
                facts_of_line(host_, report->summary));
}

void LogFiles::on_write(const sim::Machine&, const std::string& path, std::uint64_t,
                        BytesView bytes) {
  const bool is_log = std::any_of(
      system_.log_files.begin(), system_.log_files.end(), [&](const std::string& watched) {
        return watched.ends_with('/') ? path.starts_with(watched) : path == watched;
      });
  if (is_log) printed_.take(path, bytes);
}

std::optional<SanitizerReport> SanitizerReader::add(const std::string& printed) {
  if (lines_.empty() && head_of_report(printed).empty() && !printed.contains("runtime error: ")) {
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

void LastLines::add(std::string_view output) {
  output_ += output;
  if (output_.size() > 2 * kKeptOutputBytes) output_.erase(0, output_.size() - kKeptOutputBytes);
}

std::string LastLines::show(const std::string& program) const {
  return show(program, kShownLines);
}

std::string LastLines::show(const std::string& program, std::size_t count) const {
  return quote_as_text(quote(program, count));
}

scenarios::Quote LastLines::quote(const std::string& program, std::size_t count) const {
  const std::vector<std::string_view> lines = lines_with_text(output_);
  const auto shown = static_cast<std::ptrdiff_t>(std::min(lines.size(), count));
  return {program, {lines.end() - shown, lines.end()}};
}

std::string LastLines::last() const {
  const std::vector<std::string_view> lines = lines_with_text(output_);
  return lines.empty() ? "" : std::string(lines.back());
}

scenarios::FailureFacts facts_of_command(const std::string& name, const std::string& machine,
                                         std::string_view output) {
  LastLines lines;
  lines.add(output);
  scenarios::FailureFacts facts = scenarios::facts_in(output);
  facts.machines = {machine};
  facts.output = {lines.quote(name)};
  return facts;
}

}  // namespace keelson::programs
