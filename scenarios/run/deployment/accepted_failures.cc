// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/run/deployment/accepted_failures.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "scenarios/stage/fingerprint.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/system/accepted_test.h"

namespace keelson::programs {

namespace {

// A run can go on after these. A system that is not ready or does not answer cannot be tested
// further, and a broken history stays broken.
constexpr std::string_view kPassingPromises[] = {
    "program",    "never printed",  "assertion", "test command", "workload",
    "invariant",  "replicas agree", "must grow", "only one",     "sanitizer",
    "one leader", "command",        "check",     "expect"};

// An entry of a list of known failures has no reason, and its text is a fingerprint.
bool is_from_list(const AcceptedFailure& entry) {
  return entry.reason.empty();
}

// `--accept TEST` has this form in a scenario, also in the files that `init` has written.
std::optional<std::string> test_of_flag(const AcceptedFailure& entry) {
  constexpr std::string_view kAfterName = "' failed";
  if (entry.reason != "--accept" || !entry.text.ends_with(kAfterName)) return std::nullopt;
  return entry.text.substr(0, entry.text.size() - kAfterName.size());
}

bool is_meant_by(const AcceptedFailure& entry, std::string_view fingerprint,
                 std::string_view message) {
  if (is_from_list(entry)) return scenarios::is_listed_as(entry.text, fingerprint);
  if (const auto test = test_of_flag(entry)) return is_failure_of_test(fingerprint, *test);
  return message.find(entry.text) != message.npos;
}

std::string label_of(const AcceptedFailure& entry) {
  if (is_from_list(entry)) return entry.text;
  return fmt::format("'{}' with \"{}\" ({})", entry.promise, entry.text, entry.reason);
}

}  // namespace

AcceptedFailures::AcceptedFailures(scenarios::RunContext& context, const System& system)
    : context_(context), system_(system) {
  if (system.accepted.empty()) return;
  for (const AcceptedFailure& entry : system.accepted) {
    context.report.evidence().accepted[label_of(entry)] = 0;
  }
  context.report.set_excuse([this](const scenarios::Failure& failure) {
    return std::ranges::count(kPassingPromises, failure.oracle) > 0 && accept(failure);
  });
}

void AcceptedFailures::finish() {
  scenarios::Report& report = context_.report;
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || !accept(*failure)) return;
  report.warn(fmt::format("an accepted failure of '{}' ended the run early", failure->oracle));
  report.evidence().promises.clear();  // Their last checks are missing.
  report.withdraw_failure();
}

bool AcceptedFailures::accept(const scenarios::Failure& failure) {
  const std::string message = scenarios::printable_text(failure.message);
  const std::string fingerprint = scenarios::printable_text(failure.fingerprint);
  bool is_accepted = false;
  for (const AcceptedFailure& entry : system_.accepted) {
    if (entry.promise != failure.oracle || !is_meant_by(entry, fingerprint, message)) continue;
    is_accepted = true;
    if (std::exchange(context_.report.evidence().accepted[label_of(entry)], 1) > 0) continue;
    context_.world.trace().remark(fmt::format("accepted: {}: {}", failure.oracle, message));
  }
  return is_accepted;
}

}  // namespace keelson::programs
