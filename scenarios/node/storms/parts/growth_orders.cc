// An operator gives the planner drawn orders while faults strike. At rest they are taken back, and
// the logs must then show that the planner obeys, and puts every group in a right place.
#include <fmt/format.h>

#include <algorithm>

#include "core/placement/placement.h"
#include "scenarios/node/oracles/placement_checks.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class GrowthOrders : public DrawnEpisode {
 public:
  explicit GrowthOrders(StormDraft& draft)
      : DrawnEpisode(draft, "grower"),
        may_begin_anew_(has_disaster(draft) || has("damage") || has("cluster_images")) {
    checks_ = std::make_unique<PlacementChecks>(context_.report, config().group_count,
                                                config().peers.size());
    storm_.keep_all_nodes();
  }

  // An operator of shards may cut a bucket, so the oracle gets only the changes of members.
  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (raft::is_configuration(entry.kind)) checks_->on_applied(group, entry, now());
  }

  void play() override {
    for (auto left = 2 + chance_.choose(10); left > 0; --left) {
      sleep_up_to(std::chrono::milliseconds(400));
      const std::size_t number = 1 + chance_.choose(cluster_.size());
      cluster_.spawn_client(number, [order = draw_order()](Env& env, Node& node) {
        (void)node.placement().change(order,
                                      Deadline::in(env.clock, std::chrono::milliseconds(500)));
      });
    }
  }

  void at_rest() override {
    if (may_begin_anew_) read_members();
    give(placement::Configure{
        .is_on = true, .is_repair_paused = false, .is_balance_paused = false, .replicas = 3});
    pin_groups(*this, false);
    set_zones(0);
    come_to_rest();
    // Other zones call for moves, which any of three orders holds back.
    const std::uint64_t brake = chance_.choose(3);
    hold_back(brake, true);
    const sim::TrueTime held = now();
    set_zones(1 + chance_.choose(4));
    sleep(std::chrono::seconds(1));
    require(checks_->last_change() <= held, "placement", "disobeyed",
            "a replica moved against the operator's order");
    hold_back(brake, false);
    come_to_rest();
    undo_last_move();
  }

 private:
  // The planner waits 4 s between two moves of a group, and the log's time may run at half speed.
  static constexpr Duration kQuiet = std::chrono::seconds(9);

  // No entry has the members that a recovery or a restore has chosen.
  void read_members() {
    checks_ =
        std::make_unique<PlacementChecks>(context_.report, config().group_count, /*founders=*/1);
    for (GroupId group(0); group.value < config().group_count; group = group.next()) {
      const auto read = [&](Node& node, Deadline) {
        const raft::Raft& core = node.raft().core(group);
        on_applied(group, {core.current_term(), core.commit_index(), raft::EntryKind::configuration,
                           raft::encode(core.committed_configuration())});
        return true;
      };
      achieve(kLeader, "a healthy group had no leader", read, group);
    }
  }

  placement::Order draw_order() {
    const NodeId machine(1 + draw_victim(cluster_.size()));
    const auto draw_name = [this] { return pick<std::string>(chance_, {"", "a", "b"}); };
    switch (chance_.choose(7)) {
      case 0:
        return placement::Pin{GroupId(chance_.choose(storm_.group_count() + 1)),
                              chance_.chance(500'000)};
      case 1:
        return placement::Configure{.is_on = !chance_.chance(300'000),
                                    .is_repair_paused = chance_.chance(300'000),
                                    .is_balance_paused = chance_.chance(300'000)};
      case 2:
        return placement::Configure{.replicas = 1 + chance_.choose(5)};  // It must refuse 1 and 2.
      case 3:
      case 4:
        return placement::Undo{chance_.choose(20)};
      default:
        return placement::ConfigureMachine{.id = machine, .zone = draw_name(), .rack = draw_name()};
    }
  }

  void give(const placement::Order& order) {
    achieve(kAnyNode, "a healthy cluster did not take an operator's order",
            [&](Node& node, Deadline end) {
              return cluster_.is_granted(node.placement().change(order, end));
            });
  }

  void hold_back(std::uint64_t brake, bool is_held) {
    if (brake == 0) give(placement::Configure{.is_balance_paused = is_held});
    if (brake == 1) give(placement::Configure{.is_on = !is_held});
    if (brake == 2) pin_groups(*this, is_held);
  }

  // Without a shift there are no zones, and otherwise three.
  void set_zones(std::uint64_t shift) {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      const NodeId id(number);
      if (!checks_->is_member(GroupId(0), id)) continue;
      zones_[id] = shift == 0 ? "" : fmt::format("zone-{}", (number + shift) % 5 % 3);
      give(placement::ConfigureMachine{.id = id, .zone = zones_[id], .rack = ""});
    }
  }

  void come_to_rest() {
    const sim::TrueTime begun = now();
    const auto is_quiet = [&] { return now() >= std::max(begun, checks_->last_change()) + kQuiet; };
    await("placement", "after faults ended, replicas kept moving", 10 * kQuiet, is_quiet);
    checks_->check_at_rest(zones_, now());
    unwind_if_failed();
  }

  void undo_last_move() {
    std::optional<placement::Task> last;
    achieve(kAnyNode, "a healthy cluster did not list its tasks",
            [&](Node& node, Deadline deadline) {
              const auto status = node.placement().status(deadline);
              if (!cluster_.is_granted(status)) return false;
              for (const placement::Task& task : status->directory.tasks) {
                if (task.moves_replica()) last = task;
              }
              return true;
            });
    if (!last || last->rule != placement::Rule::zones || last->group == GroupId(0) ||
        last->state != placement::Task::State::done)
      return;
    const placement::Task task = *last;
    give(placement::Undo{task.number});
    await("placement", "a move was not undone", kQuiet, [&] {
      return checks_->is_member(task.group, task.from) && !checks_->is_member(task.group, task.to);
    });
    reached("growth: a move was undone");
  }

  const bool may_begin_anew_;
  std::unique_ptr<PlacementChecks> checks_;
  std::map<NodeId, std::string> zones_;
};

}  // namespace

void add_growth_orders(StormDraft& draft) {
  draft.spare_durable_data();
  // Its orders may hold back a repair. It demands the voters itself, once it has taken them back.
  draft.options.knows_all_orders = false;
  draft.add_episode<GrowthOrders>();
}

}  // namespace keelson::scenarios
