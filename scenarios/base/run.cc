#include "scenarios/base/run.h"

#include <algorithm>

#include "core/base/bytes.h"
#include "scenarios/base/search.h"
#include "sim/disk/sim_disk.h"
#include "sim/hindsight.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

// The ledger counts every kill. Those that were no faults are also counted under this name.
constexpr const char* kOwnKill = "scenario.kill";

// A system that never asks for the date, or keeps nothing on a disk, cannot be hurt there: that
// such a fault had no effect says nothing about the simulator.
bool concerns_nobody(std::string_view kind, const sim::World& world) {
  const auto any = [&](auto&& is_used) {
    return std::any_of(world.machines().begin(), world.machines().end(),
                       [&](const auto& machine) { return is_used(*machine); });
  };
  if (kind == "clock.offset" || kind == "clock.step") {
    return !any([](sim::Machine& machine) { return machine.clock().is_wall_read(); });
  }
  if (kind.starts_with("disk.")) {
    return !any([](sim::Machine& machine) { return machine.disk().is_used(); });
  }
  return false;
}

std::map<std::string, sim::FaultLedger::Count> faults_of(sim::World& world) {
  std::map<std::string, sim::FaultLedger::Count> faults;
  for (const auto& [kind, count] : world.ledger().counts()) {
    if (!concerns_nobody(kind, world)) faults.emplace(kind, count);
  }
  if (const auto own = faults.extract(kOwnKill)) {
    sim::FaultLedger::Count& kills = faults["machine.kill"];
    kills.injected -= own.mapped().injected;
    kills.effective -= std::min(kills.effective, own.mapped().injected);
    if (kills.injected == 0) faults.erase("machine.kill");
  }
  return faults;
}

RunResult attempt_run(const Scenario& scenario, sim::Choices& choices, const RunOptions& options,
                      sim::Hindsight& hindsight) {
  RunResult result;
  Report report;
  sim::WorldOptions world_options;
  world_options.stacks = options.stacks;
  world_options.hindsight = &hindsight;
  if (Search* const search = search_of(scenario)) world_options.wall_epoch_ms = search->begin_run();
  sim::World world(choices, world_options);
  hindsight.begin_attempt([&](bool is_heard) {
    world.trace().set_listener(is_heard ? options.listener : nullptr, options.detail);
    world.network().set_watcher(is_heard ? options.watcher : nullptr);
  });
  world.trace().log_digests(options.digest_log);

  if (options.on_world) options.on_world(&world);
  if (options.watcher != nullptr) options.watcher->on_world(world);

  RunContext context{.world = world,
                     .choices = choices,
                     .report = report,
                     .watcher = options.watcher,
                     .limits = options.limits,
                     .script = options.script};
  scenario.run(context);
  stop_machines(world);

  if (report.failed()) {
    const auto& failure = *report.failure();
    world.trace().note(hash64(failure.oracle), failure.oracle + ": " + failure.message);
  }
  result.failure = report.failure();
  result.digest = world.trace().digest();
  result.events = world.events().taken();
  result.virtual_ns = world.now().ns;
  result.faults = faults_of(world);
  result.evidence = report.evidence();
  for (const auto& machine : world.machines()) {
    for (const auto& [path, times] : machine->marks().counts()) {
      result.reached[std::string(path)] += times;
    }
  }
  for (const auto& [path, times] : report.reached_counts()) {
    result.reached[std::string(path)] += times;
  }
  for (const auto& [what, times] : report.counts()) result.counts[std::string(what)] += times;
  if (options.on_world) options.on_world(nullptr);
  return result;
}

}  // namespace

void RunContext::fail(std::string_view oracle, std::string_view kind, std::string message) {
  FailureFacts facts;
  if (world.running() != nullptr) facts.machines = {world.running()->name()};
  fail(oracle, kind, std::move(message), std::move(facts));
}

void end_process(sim::Machine& machine) {
  if (machine.is_running()) machine.world().ledger().injected(kOwnKill);
  machine.kill();
}

void stop_machines(sim::World& world) {
  for (const auto& machine : world.machines()) {
    machine->set_on_ended({});
    end_process(*machine);
  }
}

RunResult run_scenario(const Scenario& scenario, sim::Choices& choices,
                       const RunOptions& options) {
  sim::Hindsight hindsight;
  const std::size_t digests = options.digest_log != nullptr ? options.digest_log->size() : 0;
  while (true) {
    RunResult result = attempt_run(scenario, choices, options, hindsight);
    if (!hindsight.is_void()) return result;
    choices.rewind();
    if (options.digest_log != nullptr) options.digest_log->resize(digests);
  }
}

}  // namespace keelson::scenarios
