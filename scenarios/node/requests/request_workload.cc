// The scenario `requests` runs it.
#include "scenarios/node/requests/request_workload.h"

#include "scenarios/node/requests/client.h"

namespace keelson::scenarios::requests {

RequestWorkload::RequestWorkload(sim::World& world, Report& report, TourOptions options)
    : world_(world),
      report_(report),
      options_(std::move(options)),
      machines_{&world.add_machine("drawn1"), &world.add_machine("drawn2")} {}

void RequestWorkload::start() {
  is_set_up_ = true;
  working_ = machines_.size();
  for (sim::Machine* const machine : machines_)
    machine->start([this, machine](Env& env) { work(env, *machine); });
}

void RequestWorkload::work(Env& env, sim::Machine& machine) {
  constexpr int kStepsMax = 150;
  Client client(world_, report_, options_, env, machine, is_stopping_, /*is_calm=*/false);
  // The pauses grow, so that a client soon has data, and still works late in the storm.
  for (int step = 0; step < kStepsMax && !is_stopping_; ++step) {
    client.step();
    env.scheduler.sleep_for(std::chrono::microseconds(400) * step);
  }
  --working_;
}

}  // namespace keelson::scenarios::requests
