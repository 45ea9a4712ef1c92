// A minority of a group's machines is away for long. An operator who has overlooked that gives the
// orders after which the group would need them, and the leader must refuse each.
#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/oracles/member_checks.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

struct HarmfulOrder {
  raft::ConfigurationChange change;
  std::string harm;
};

std::vector<HarmfulOrder> harmful_orders(const raft::Configuration& present,
                                         const std::set<NodeId>& absent) {
  std::vector<HarmfulOrder> orders;
  const auto consider = [&](const raft::ConfigurationChange& change) {
    std::string harm = find_needed_absentee(present, members_after(present, change), absent);
    if (!harm.empty()) orders.push_back({change, std::move(harm)});
  };
  for (const auto& [id, member] : present.members) {
    if (member.is_voter && present.voters_count() > 1) {
      consider(raft::Remove{id});
      consider(raft::Demote{id});
    }
    if (member.is_voter) continue;
    consider(raft::Promote{.id = id});
    consider(raft::Promote{.id = id, .forced = true});
    for (const NodeId voter : present.nodes()) {
      if (present.is_voter(voter)) consider(raft::Replace{.voter = voter, .learner = id});
    }
  }
  return orders;
}

class NeededMachine : public DrawnEpisode {
 public:
  explicit NeededMachine(StormDraft& draft) : DrawnEpisode(draft, "hasty-operator") {}

  void play() override {
    sleep_up_to(milliseconds(1000));
    const GroupId group(chance_.choose(storm_.group_count()));
    const std::vector<std::function<void()>> ends = take_minority_away(group);
    if (ends.empty()) return;
    const auto is_noticed = [&] {
      const auto leader = cluster_.leader_of(group);
      return leader && std::ranges::includes(storm_.oracles().watch().silent_at(*leader), away_);
    };
    const sim::TrueTime limit = now() + milliseconds(1500) + 6 * config().heartbeat_interval;
    for (int orders = 0; orders < 3 && now() < limit;) {
      sleep(milliseconds(50));
      if (!is_noticed()) continue;
      give_order(group);
      ++orders;
    }
    for (const auto& end : ends) end();
  }

 private:
  // The links are cut in any case, so that no late message makes a machine seem present.
  std::vector<std::function<void()>> take_minority_away(GroupId group) {
    const raft::Configuration members = storm_.oracles().members_of(group);
    const std::optional<NodeId> leader = leader_of(group);
    std::vector<NodeId> followers = members.nodes();
    std::erase_if(followers, [&](NodeId id) { return !leader || share_machine(id, *leader); });
    std::vector<std::function<void()>> ends;
    for (auto left = (members.voters_count() - 1) / 2; left > 0 && !followers.empty(); --left) {
      const NodeId node = draw_victim_of(followers);
      std::erase_if(followers, [node](NodeId id) { return share_machine(id, node); });
      away_.insert(node);
      ends.push_back(strike_until(FaultKind::isolate, node, "for an operator's orders"));
      if (chance_.chance(500'000))
        ends.push_back(strike_until(FaultKind::crash, node, "for an operator's orders"));
    }
    return ends;
  }

  void give_order(GroupId group) {
    const std::size_t number = cluster_.leader_of(group).value_or(1);
    const raft::Configuration present = cluster_.node(number)->raft().core(group).configuration();
    const std::vector<HarmfulOrder> orders = harmful_orders(present, away_);
    if (orders.empty()) return;
    const HarmfulOrder order = orders[chance_.choose(orders.size())];
    const auto under_way = std::make_shared<bool>();
    cluster_.spawn_client(number, [=, this, held = under_way](Env& env, Node& node) {
      (void)node.raft().change_configuration(group, order.change, present.index,
                                             Deadline::in(env.clock, milliseconds(150)));
      // The watch of the nodes reports a proposal, unless the leader is deposed before it looks.
      reached("members: a leader got an order that needs an absent voter");
    });
    // The order must not outlast the absence, after which the leader may accept it.
    if (!holds_by(now() + milliseconds(1000), [&] { return under_way.use_count() == 1; }))
      restart(id_of(number));
  }

  std::set<NodeId> away_;
};

}  // namespace

void add_needed_machine(StormDraft& draft) {
  draft.allow_restarts();
  draft.add_episode<NeededMachine>();
}

}  // namespace keelson::scenarios
