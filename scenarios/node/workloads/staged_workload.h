// What the workloads of one protocol's clients have in common: client machines that work until they
// are told to stop, and a last look at everything once the cluster serves again. A workload derives
// from it and says what they do and demand; dynamodb_workload.h and sqs_workload.h do.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/runtime/env.h"
#include "scenarios/base/report.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/workloads/races.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/choices.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct StagedOptions {
  std::size_t nodes = 3;
  std::size_t clients = 3;
  sim::Duration interval = std::chrono::milliseconds(50);  // Half to one and a half of it.
  sim::Duration patience = std::chrono::seconds(4);
  // The set-up and the last look draw nothing: they are no items of the clients' choices.
  bool draws_only_at_work = false;
  bool may_race = true;
};

// `Protocol` is a client of one server or another: Protocol(env, machine, chance, nodes).
template <typename Protocol>
class StagedWorkload : public Workload {
 public:
  // Adds client machines to the world, d1, d2, ... if `letter` is "d". They draw from the streams
  // "<name>/1/op" and so on. A second workload of that letter goes on with the next numbers.
  // References outlive it.
  StagedWorkload(sim::World& world, const StagedOptions& options, Report& report, std::string name,
                 const std::string& letter)
      : world_(world),
        options_(fitted(options, world)),
        report_(report),
        races_(world, report, fmt::format("{}/{}", name, world.machines().size()), options.interval,
               options.may_race),
        name_(std::move(name)) {
    const auto name_of = [&](std::size_t client) {
      return fmt::format("{}{}", letter, earlier_clients_ + client);
    };
    while (world_.find_machine(name_of(1)) != nullptr) ++earlier_clients_;
    for (std::size_t client = 1; client <= options_.clients; ++client) {
      machines_.push_back(&world_.add_machine(name_of(client)));
    }
  }

  void start() override {
    for (std::uint32_t number = 1; number <= options_.clients; ++number) {
      machines_[number - 1]->start([this, number](Env& env) { run_client(env, number); });
    }
  }
  bool has_stopped() const override { return working_ == 0; }

 protected:
  struct Client {
    std::uint32_t number;
    Env& env;
    sim::ChoiceStream& chance;
    Protocol protocol;
  };

  // False: try again.
  virtual bool set_up(Client& client) = 0;
  virtual void work(Client& client) = 0;
  virtual bool look_at_all(Client& client) = 0;
  const std::vector<sim::Machine*>& machines() const { return machines_; }

  void fail(const std::string& oracle, const std::string& what, const std::string& why) {
    report_.fail(oracle, what, why, world_.now());
  }

  // A node that is out of the core for good does not answer, which moves its client on to the next.
  bool try_each_node(const std::function<bool()>& is_answered) const {
    for (std::size_t node = 0; node < options_.nodes; ++node) {
      if (is_answered()) return true;
    }
    return false;
  }

  // The calling client uses this key, which is below `keys`, until its operation ends.
  std::size_t draw_key_number(sim::ChoiceStream& chance, std::size_t keys) {
    return races_.key(world_.running()->index(), chance.choose(keys), keys);
  }
  // Waits for the next beat, on which another client runs `rival` in place of its own operation.
  // That may also happen later, or never. REQUIRES: races_.are_on().
  void race_with(Client& client, std::function<void(Client&)> rival) {
    rival_ = std::move(rival);
    rival_beat_ = races_.beat() + 1;
    client.env.scheduler.sleep_for(races_.pause());
  }

  sim::World& world_;
  const StagedOptions options_;
  Report& report_;
  Races races_;

 private:
  static StagedOptions fitted(StagedOptions options, const sim::World& world) {
    options.nodes = Cluster::client_access(world).nodes.value_or(options.nodes);
    return options;
  }

  static std::string last_failure_of(const Protocol& protocol) {
    if constexpr (requires { protocol.last_failure(); }) return protocol.last_failure();
    return {};
  }

  // A node orders some of its own requests, so racing clients begin at different nodes.
  void prepare_for_races(Client& client) {
    const std::size_t node = 1 + client.number % options_.nodes;
    if constexpr (requires { client.protocol.node; }) client.protocol.node = node;
    if constexpr (requires { client.protocol.race_at(node); }) client.protocol.race_at(node);
  }

  void take_turn(Client& client) {
    if (rival_ && races_.beat() >= rival_beat_) {
      std::exchange(rival_, nullptr)(client);
    } else {
      work(client);
    }
    races_.release(world_.running()->index());
  }

  void run_client(Env& env, std::uint32_t number) {
    ++working_;
    sim::ChoiceStream& chance =
        world_.choices().stream(fmt::format("{}/{}/op", name_, earlier_clients_ + number));
    Client client{number, env, chance,
                  Protocol(env, *machines_[number - 1], chance, options_.nodes)};
    while (number == 1 && !is_set_up_) {
      if (!options_.draws_only_at_work) chance.begin_item();
      is_set_up_ = set_up(client);
      last_failure_ = is_set_up_ ? "" : last_failure_of(client.protocol);
    }
    while (!is_set_up_) env.scheduler.sleep_for(std::chrono::milliseconds(20));
    if (races_.are_on()) prepare_for_races(client);
    while (!is_stopping_) {
      chance.begin_item();
      const auto spread = static_cast<std::uint64_t>(1 + options_.interval.count());
      env.scheduler.sleep_for(races_.pause(
          options_.interval * 3 / 2 - Duration(static_cast<std::int64_t>(chance.choose(spread)))));
      if (!is_resting_) take_turn(client);
    }
    while (number == 1 && !is_settled_) {
      env.scheduler.sleep_for(std::chrono::milliseconds(50));
      if (!options_.draws_only_at_work) chance.begin_item();
      // A write of another client could take effect after the last look.
      if (!is_settling_ || working_ > 1) continue;
      is_settled_ = look_at_all(client);
      last_failure_ = is_settled_ ? "" : last_failure_of(client.protocol);
    }
    --working_;
  }

  const std::string name_;
  std::vector<sim::Machine*> machines_;
  std::size_t earlier_clients_ = 0;
  std::size_t working_ = 0;
  std::function<void(Client&)> rival_;
  std::int64_t rival_beat_ = 0;
};

}  // namespace keelson::scenarios
