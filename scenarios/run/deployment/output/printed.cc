// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/run/deployment/output/printed.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/promise_table.h"

namespace keelson::programs {

namespace {

// A runtime may print the stacks of many threads after its reason for a crash.
constexpr std::size_t kRecentLines = 400;

scenarios::FailureFacts facts_of_line(const std::string& machine, const std::string& line) {
  scenarios::FailureFacts facts = scenarios::facts_in(line);
  facts.machines = {machine};
  return facts;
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
    if (line.find(text) == line.npos && seen.find(text) == seen.npos) continue;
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

}  // namespace keelson::programs
