// Tested by tests/scenarios/programs/test_calibration.py.
#include "scenarios/programs/run/calibrator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/description/variants.h"
#include "scenarios/programs/run/outage_times.h"
#include "scenarios/programs/run/system_run.h"

namespace keelson::programs {

namespace {

// A store that cannot keep even this was made for numbers. Any other must keep all that it accepts.
constexpr std::size_t kBytesOfShortText = 32;

// A run of calibration counts as a control, so it draws no tactics.
RunSettings calm_settings(const System& system) {
  return {.control = {.name = "calibration"}, .fit = {.awaits_leader = system.leader.has_value()}};
}

}  // namespace

void Calibrator::calibrate(const Run& run) {
  if (std::exchange(is_done_, true)) return;
  learn_http_habits(run);
  if (!shows_service(system_) || !has_open_times(system_)) return;
  const System calm = calm_system(0);
  const Calibration before = calibration_;
  // An outage is a power loss. Unless the storm has those, a crash after it is no failure, and the
  // seeds still need the times.
  const bool is_asked_for = system_.has_fault("crash") && system_.script.empty();
  (void)carry_out(run, [&](scenarios::RunContext& context) {
    calibration_ = before;  // The simulator may begin a run again.
    time_system(context, calm, calm_settings(system_), disks_, calibration_, is_asked_for);
  });
  // Only the servers must bear an outage, since it is too long for clients.
  std::vector<scenarios::Finding> found = system_.recorder->found();
  for (scenarios::Finding& each : found) {
    each.signs.erase(scenarios::Sign::trial);
    // If no server took over, the others have waited far longer than in any storm.
    const auto& lost = calibration_.vital_machines;
    each.note(scenarios::Sign::trial,
              !lost.empty() && std::ranges::count(each.facts.machines, lost.back()) == 0);
    each.note(
        scenarios::Sign::trial,
        !is_asked_for || !scenarios::promise_has(each.oracle, scenarios::PromiseRow::of_process));
  }
  system_.recorder->keep(std::move(found), scenarios::Origin::calibration);
}

// The other protocols say what a value may be, and how to find the leader.
void Calibrator::learn_http_habits(const Run& run) {
  std::size_t servers = 0;
  bool is_size_open = false;
  for (const Client& client : system_.clients) {
    if (client.store.protocol != "http") continue;
    servers = std::max(servers, client.store.servers.size());
    is_size_open = is_size_open || !client.store.largest_value;
  }
  const auto failure_with = [&](std::size_t value_bytes) {
    auto failure =
        carry_out(run, [this, calm = calm_system(value_bytes)](scenarios::RunContext& context) {
          run_system(context, calm, calm_settings(system_), disks_);
        });
    system_.recorder->keep(system_.recorder->found(), scenarios::Origin::calibration,
                           {scenarios::Sign::trial});
    return failure;
  };
  if ((servers < 2 && !is_size_open) || !failure_with(kBytesOfShortText)) return;
  std::optional<scenarios::Failure> failure = failure_with(0);
  if (failure && failure->oracle == scenarios::promise::kAnswerWithin && servers > 1) {
    calibration_.followers_refuse = true;
    if (!failure_with(kBytesOfShortText)) return;
    failure = failure_with(0);
    calibration_.followers_refuse =
        !failure || failure->oracle != scenarios::promise::kAnswerWithin;
  }
  calibration_.keeps_only_numbers = is_size_open && !failure;
}

System Calibrator::calm_system(std::size_t value_bytes) const {
  System calm = without_faults(system_);
  calm.storm = std::chrono::milliseconds(100);
  for (Client& client : calm.clients) {
    StoreRequests& store = client.store;
    if (store.protocol != "http") continue;
    store.followers_refuse = calibration_.followers_refuse;
    store.value_bytes = store.largest_value ? 0 : value_bytes;
    store.pads_all_values = true;
  }
  return calm;
}

std::optional<scenarios::Failure> Calibrator::carry_out(const Run& run, Experiment experiment) {
  experiment_ = std::move(experiment);
  sim::Choices choices(1);
  std::optional<scenarios::Failure> failure = run(choices).failure;
  experiment_ = nullptr;
  return failure;
}

void Calibrator::add_warnings(scenarios::Report& report) const {
  if (calibration_.keeps_only_numbers) {
    report.warn(fmt::format(
        "the store does not keep a text of {} bytes, so all values are small numbers; if it "
        "should, set 'largest_value' of the client",
        kBytesOfShortText));
  }
  if (calibration_.followers_refuse) {
    report.warn("some servers refuse requests without any fault, so they count as followers");
  }
  if (calibration_.failover == Duration() && !calibration_.vital_machines.empty()) {
    report.warn(fmt::format("no server takes over within {} s when {} is down",
                            kLongestCalibratedWait / std::chrono::seconds(1),
                            fmt::join(calibration_.vital_machines, " or ")));
  }
}

}  // namespace keelson::programs
