// A firewall resets and refuses the connections between a running leader and some of its followers.
// To them it looks as if the leader's process were gone.
#include <fmt/format.h>

#include "scenarios/node/storms/parts/drawn_episode.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

class FalseRefusals : public DrawnEpisode {
 public:
  FalseRefusals(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "firewall") {}

  // With one group and no other fault, nothing else can move the lead.
  void before_faults() override {
    if (storm_.group_count() > 1 || !context_.run_for(timeout_)) return;
    const auto leader = cluster_.leader_of(GroupId(0));
    if (!leader || storm_.config().peers.size() < 3) return;
    const std::size_t reigns = storm_.claim().reigns().size();
    const std::size_t follower =
        (*leader + chance_.choose(cluster_.size() - 1)) % cluster_.size() + 1;
    if (!refuse(*leader, {follower}, timeout_) || !context_.run_for(timeout_)) return;
    context_.report.reached("false refusals: one follower was refused");
    if (storm_.claim().reigns().size() == reigns) return;
    context_.fail("liveness", "leader disturbed",
                  fmt::format("n{} refused only n{}, and was replaced", *leader, follower));
  }

  // Clients still reach the old leader, so the oracles of leases, reads and probes judge this.
  void play() override {
    for (int round = 0; round < 3 && wait_up_to(2 * timeout_); ++round) {
      const std::size_t leader = storm_.latest_leader().value_or(0) + 1;
      std::vector<std::size_t> followers;
      for (std::size_t node = 1; node <= cluster_.size(); ++node) {
        if (node != leader && !chance_.chance(200'000)) followers.push_back(node);
      }
      if (!refuse(leader, followers, timeout_ * sim::pick(chance_, {4, 1, 2, 8}) / 4)) return;
    }
  }

 private:
  // Nodes are named by their numbers. Returns false if the run has failed.
  bool refuse(std::size_t leader, const std::vector<std::size_t>& followers, Duration span) {
    const sim::TrueTime end = now() + span;
    for (const std::size_t follower : followers) {
      set_refusals(leader, follower, kAll);
      network_.reset_connections(cluster_.machine(leader), cluster_.machine(follower), kAll);
    }
    const auto is_replaced = [&] { return storm_.latest_leader() != leader - 1; };
    if (context_.run_until(is_replaced, end)) {
      context_.report.reached("false refusals: a running leader was replaced");
      storm_.probes().send_burst(leader);
    }
    const bool holds = !context_.report.failed() && context_.run_until(std::max(end, now()));
    for (const std::size_t follower : followers) set_refusals(leader, follower, 0);
    return holds;
  }

  void set_refusals(std::size_t one, std::size_t other, std::uint32_t per_million) {
    for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
      sim::LinkConditions link = network_.conditions(cluster_.machine(from), cluster_.machine(to));
      link.refuse_per_million = per_million;
      network_.set_conditions(cluster_.machine(from), cluster_.machine(to), link);
    }
  }

  static constexpr std::uint32_t kAll = 1'000'000;

  sim::SimNetwork& network_ = context_.world.network();
  const Duration timeout_ = storm_.config().election_timeout;
};

}  // namespace

// A follower must go by its leader's setting, so some nodes do without the others' leases.
void add_false_refusals(StormDraft& draft) {
  const std::uint64_t without_leases = draft.stream("own_leases").rarely(500'000, 32);
  draft.flags.emplace_back([without_leases](NodeConfig& config) {
    if ((without_leases >> (config.node_id.value % 5) & 1) != 0) config.lease = Duration::zero();
  });
  draft.add_episode<FalseRefusals>();
}

}  // namespace keelson::scenarios
