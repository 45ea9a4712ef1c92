// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/run/deployment/unsupported_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

constexpr sim::Duration kJustBefore = std::chrono::milliseconds(100);

// How programs spell the errors that say nothing but that a feature is missing.
constexpr std::string_view kMissingFeature[] = {"not implemented", "not supported", "enosys",
                                                "enotsup", "eopnotsupp"};
// A program that goes on without a feature often says so, and may then fail for another reason.
constexpr std::string_view kGoesOn[] = {"falling back", "fall back", "fallback", "ignor",
                                        "continuing"};

bool names_call(const std::string& line, const std::string& what) {
  const std::size_t end = what.find('(');
  if (end == std::string::npos) return false;
  const std::string name = scenarios::in_lower_case(what.substr(0, end));
  // These two fail for many reasons, and "socket" is an everyday word.
  if (name == "socket" || name == "fcntl") return false;
  const auto is_in_word = [&](std::size_t at) {
    return at < line.size() && std::isalnum(static_cast<unsigned char>(line[at])) != 0;
  };
  const std::size_t at = line.find(name);
  return at != std::string::npos && !is_in_word(at - 1) && !is_in_word(at + name.size());
}

}  // namespace

void UnsupportedCalls::on_call(const std::string& machine, const std::string& what,
                               sim::TrueTime now) {
  calls_[machine].push_back({what, now});
}

void UnsupportedCalls::on_failed_program(const std::string& machine, const std::string& last_line,
                                         sim::TrueTime now) {
  const std::string shown = scenarios::last_line_of(last_line);
  const std::string line = scenarios::in_lower_case(shown);
  const auto is_in_line = [&](std::string_view part) { return line.find(part) != line.npos; };
  if (std::ranges::any_of(kGoesOn, is_in_line)) return;
  const std::vector<Call>& calls = calls_[machine];
  for (auto call = calls.rbegin(); call != calls.rend() && now - call->at <= kJustBefore; ++call) {
    if (!names_call(line, call->what)) continue;
    blamed_[shown] = call->what;
    return;
  }
  if (calls.empty() || now - calls.back().at > kJustBefore) return;
  if (std::ranges::any_of(kMissingFeature, is_in_line)) blamed_[shown] = calls.back().what;
}

void UnsupportedCalls::explain(scenarios::Report& report) const {
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure) return;
  std::string quoted = failure->facts.reason;
  for (const scenarios::Quote& quote : failure->facts.output) {
    for (const std::string& line : quote.lines) quoted += "\n" + line;
  }
  quoted = scenarios::printable_text(quoted);
  for (const auto& [line, what] : blamed_) {
    if (quoted.find(line) == std::string::npos) continue;
    return report.add_to_failure(fmt::format(
        "\n  the simulator does not support {}, which the program tried just before it failed",
        what));
  }
}

}  // namespace keelson::programs
