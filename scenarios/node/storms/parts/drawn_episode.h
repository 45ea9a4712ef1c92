// DrawnEpisode: what the episodes of the storm's parts have in common.
#pragma once

#include <string>

#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/workloads/operator_calls.h"

namespace keelson::scenarios {

class DrawnEpisode : public Episode {
 public:
  Turn turn() const override { return Turn::together; }

 protected:
  // `name` is that of its stream of choices, and of its client machine.
  DrawnEpisode(Storm& storm, const StormDraft& draft, const std::string& name)
      : storm_(storm),
        context_(storm.context()),
        cluster_(storm.cluster()),
        chance_(draft.stream(name)),
        client_(context_.world.add_machine(name)) {}

  sim::TrueTime now() const { return context_.world.now(); }
  // Lets the storm go on for a drawn time. Returns false if the run has failed.
  bool wait_up_to(Duration most) {
    return context_.run_for(most / 1000 * static_cast<std::int64_t>(chance_.choose(1001)));
  }
  // Returns the positions of the nodes on the machine of this node.
  std::vector<std::size_t> with_siblings(std::size_t position) const {
    std::vector<std::size_t> all;
    const std::size_t machines = cluster_.first_nodes();
    for (position %= machines; position < cluster_.size(); position += machines)
      all.push_back(position);
    return all;
  }
  // Kills the nodes on the machine of this node. They start again unless a fault keeps them down.
  void restart(std::size_t position) {
    storm_.nemesis().strike_until({.kind = FaultKind::kill, .targets = {position}},
                                  "to restart it")();
  }
  // Without an answer the status is 0.
  HttpResponse ask_as_operator(std::size_t number, HttpRequest request) {
    request.headers.push_back({"Authorization", "Bearer " + storm_.config().admin_token});
    if (!request.body.empty()) request.headers.push_back({"Content-Type", "application/json"});
    return ask_admin(context_, client_, number, std::move(request));
  }
  // The sum changes whenever a node ends or starts.
  std::uint64_t lives() const {
    std::uint64_t sum = 0;
    for (const sim::Machine* const each : cluster_.machines()) {
      sum += 2 * each->incarnation() + (each->is_running() ? 0 : 1);
    }
    return sum;
  }

  Storm& storm_;
  RunContext& context_;
  Cluster& cluster_;
  sim::ChoiceStream& chance_;
  sim::Machine& client_;
};

}  // namespace keelson::scenarios
