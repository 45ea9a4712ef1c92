// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/run/deployment/accepted_failures.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "scenarios/faults/fault_families.h"
#include "scenarios/stage/fingerprint.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/system/accepted_test.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

bool is_meant_by(const AcceptedFailure& entry, const scenarios::Failure& failure) {
  if (entry.promise != failure.oracle) return false;
  const std::string fingerprint = scenarios::printable_text(failure.fingerprint);
  if (!entry.fingerprint.empty()) return scenarios::is_listed_as(entry.fingerprint, fingerprint);
  const scenarios::FailureFacts& facts = failure.facts;
  return (entry.test.empty() || is_failure_of_test(fingerprint, entry.test)) &&
         (entry.machine.empty() || std::ranges::count(facts.machines, entry.machine) > 0) &&
         (entry.program.empty() || ("/" + facts.program).ends_with("/" + entry.program)) &&
         (entry.signal.empty() || entry.signal == facts.signal) &&
         (entry.place.empty() || (facts.place + ":").starts_with(entry.place + ":")) &&
         scenarios::printable_text(failure.message).find(entry.text) != std::string::npos;
}

// The JSON of a report has it as a key.
std::string label_of(const AcceptedFailure& entry) {
  if (!entry.fingerprint.empty()) return entry.fingerprint;
  std::vector<std::string> parts = {entry.test.empty() ? "" : entry.test + kAfterNameOfTest,
                                    entry.machine,
                                    entry.program,
                                    entry.signal,
                                    entry.place,
                                    entry.text};
  std::erase(parts, "");
  return fmt::format("'{}' with \"{}\" ({})", entry.promise, fmt::join(parts, "\", \""),
                     entry.reason);
}

// Another fault may hold the program up between the error and its stop.
bool is_stop_at_disk_error(sim::World& world, const System& system,
                           const scenarios::Failure& failure) {
  if (!system.tolerates.stops_at_disk_error || !may_be_deliberate_stop(failure)) return false;
  return std::ranges::any_of(world.machines(), [&](const auto& machine) {
    const auto error_at = machine->disk().last_error_at();
    return machine->name() == failure.facts.machines[0] && error_at &&
           world.now() - *error_at <= 2 * system.longest_fault;
  });
}

}  // namespace

AcceptedFailures::AcceptedFailures(scenarios::RunContext& context, const System& system)
    : context_(context), system_(system) {
  if (system.accepted.empty() && !system.tolerates.stops_at_disk_error) return;
  for (const AcceptedFailure& entry : system.accepted) {
    context.report.evidence().accepted[label_of(entry)] = 0;
  }
  context.report.set_excuse([this](const scenarios::Failure& failure) {
    if (is_stop_at_disk_error(context_.world, system_, failure)) {
      context_.report.count("stops at a disk error");
      return true;
    }
    return scenarios::promise_has(failure.oracle, scenarios::PromiseRow::run_goes_on) &&
           accept(failure);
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
  bool is_accepted = false;
  for (const AcceptedFailure& entry : system_.accepted) {
    if (!is_meant_by(entry, failure)) continue;
    is_accepted = true;
    if (std::exchange(context_.report.evidence().accepted[label_of(entry)], 1) > 0) continue;
    context_.world.trace().remark(fmt::format("accepted: {}: {}", failure.oracle, message));
  }
  return is_accepted;
}

}  // namespace keelson::programs
