#include "scenarios/growth_storms.h"

#include <fmt/format.h>

#include "core/placement/placement.h"
#include "scenarios/oracles/placement_checks.h"
#include "scenarios/storm.h"

namespace keelson::scenarios {

namespace {

struct GrowthStory {
  enum class Fate { stays, is_lost, leaves };

  std::size_t founders = 3;
  std::size_t joiners = 0;
  bool has_zones = false;
  Fate fate = Fate::stays;  // This happens to one founder.
};

// An operator turns placement on just before the storm. After the storm the cluster must come to
// rest, with every group in a right place.
class GrowthStorm {
 public:
  GrowthStorm(RunContext& context, const GrowthStory& story)
      : context_(context),
        story_(story),
        chosen_(1 + context.choices.stream("growth/machine").choose(story.founders)),
        checks_(context.report, kGroups, story.founders),
        storm_(context, options()) {}

  void run() {
    if (!storm_.set_up() || !give_orders()) return;
    storm_.rage();
    if (context_.report.failed()) return;
    storm_.heal();
    if (!come_to_rest()) return;
    if (story_.fate != GrowthStory::Fate::stays) zones_.erase(chosen_);
    checks_.check_at_rest(zones_, context_.world.now());
    check_leftovers();
    if (!context_.report.failed()) storm_.demand_progress();
    if (context_.report.failed()) return;
    storm_.stop_orderly();
    storm_.check();
  }

 private:
  static constexpr std::size_t kGroups = 5;
  static constexpr std::uint64_t kLostAfterMs = 1000;
  // The planner waits four times as long for a stopped machine, and between two moves of a group.
  // The log's time runs at half speed while it is ahead of the wall clock.
  static constexpr Duration kQuiet = std::chrono::milliseconds(11 * kLostAfterMs);

  StormOptions options() {
    StormOptions options{.nodes = story_.founders, .groups = kGroups, .joiners = story_.joiners};
    options.profile.leader_aim_per_thousand = 400;
    options.probe_interval = std::chrono::milliseconds(500);
    options.places_groups = true;
    if (story_.fate == GrowthStory::Fate::is_lost) options.dies_after_storm = chosen_.value - 1;
    options.on_applied = [this](GroupId group, const raft::Entry& entry) {
      checks_.on_applied(group, entry, context_.world.now());
    };
    return options;
  }

  bool give_orders() {
    std::vector<placement::Order> orders;
    for (std::size_t number = 1; number <= storm_.cluster().size(); ++number) {
      const NodeId id(number);
      zones_[id] = story_.has_zones ? fmt::format("zone-{}", number % 3) : "";
      if (number > story_.founders && !admit(id)) return false;
      if (story_.has_zones) orders.emplace_back(placement::ConfigureMachine{id, zones_[id]});
    }
    orders.emplace_back(placement::Configure{.is_on = true, .lost_after_ms = kLostAfterMs});
    if (story_.fate == GrowthStory::Fate::leaves) {
      orders.emplace_back(placement::ConfigureMachine{.id = chosen_, .is_leaving = true});
    }
    return std::all_of(orders.begin(), orders.end(), [this](const placement::Order& order) {
      return on_leader([order](Node& node, Deadline deadline) {
        return node.placement().change(order, deadline).has_value();
      });
    });
  }

  bool admit(NodeId id) {
    return on_leader([id](Node& node, Deadline deadline) {
      const raft::Raft& core = node.raft().core(GroupId(0));
      const raft::AddLearner learner{id, Cluster::address(id.value, kRaftPort), {}};
      return node.raft()
          .change_configuration(GroupId(0), learner, core.configuration().index, deadline)
          .has_value();
    });
  }

  // Repeats the attempt on the leader of the default group until it succeeds.
  bool on_leader(const std::function<bool(Node&, Deadline)>& attempt) {
    constexpr int kAttemptsMax = 100;
    const auto client = [this, attempt](Env& env, Node& node) {
      const bool is_done = attempt(node, Deadline::in(env.clock, std::chrono::seconds(2)));
      if (!is_done) env.scheduler.sleep_for(std::chrono::milliseconds(100));
      outcome_ = is_done;
    };
    for (int i = 0; i < kAttemptsMax && !context_.report.failed(); ++i) {
      outcome_.reset();
      storm_.cluster().spawn_client(storm_.latest_leader().value_or(0) + 1, client);
      (void)context_.run_until([this] { return outcome_.has_value(); },
                               context_.world.now() + std::chrono::seconds(5));
      if (outcome_ == true) return true;
    }
    context_.fail("placement", "order", "a healthy cluster did not take an operator's order");
    return false;
  }

  bool come_to_rest() {
    const sim::TrueTime healed = context_.world.now();
    return context_.demand(
        "placement", "after faults ended, replicas kept moving", 10 * kQuiet,
        [&] { return context_.world.now() >= std::max(healed, checks_.last_change()) + kQuiet; });
  }

  void check_leftovers() {
    if (story_.fate == GrowthStory::Fate::leaves && checks_.is_member(GroupId(0), chosen_)) {
      context_.fail("placement", "leaving", to_string(chosen_) + " is still in the cluster");
    }
    for (const auto& [id, zone] : zones_) {
      Node* const node = storm_.cluster().node(id.value);
      for (GroupId group(0); node != nullptr && group.value < kGroups; group = group.next()) {
        if (checks_.is_member(group, id) || node->state().label(group).index.value == 0) continue;
        context_.fail(
            "placement", "data left behind",
            fmt::format("{} has left {} and keeps its data", to_string(id), to_string(group)));
      }
    }
  }

  RunContext& context_;
  const GrowthStory story_;
  const NodeId chosen_;
  PlacementChecks checks_;
  std::map<NodeId, std::string> zones_;
  std::optional<bool> outcome_;
  Storm storm_;
};

template <GrowthStory story>
void run_growth(RunContext& context) {
  GrowthStorm(context, story).run();
}

}  // namespace

std::vector<Scenario> growth_storms() {
  using Fate = GrowthStory::Fate;
  return {
      {.name = "grow",
       .promise = "New machines take their share of the groups under faults, and nothing is lost.",
       .must_reach = {"growth: a replica was replaced", "kv: a shard has moved"},
       .run = run_growth<GrowthStory{.founders = 3, .joiners = 2}>},
      {.name = "machine_lost",
       .promise = "The replicas of a machine that never comes back are rebuilt on the others.",
       .must_reach = {"growth: a replica was replaced"},
       .run = run_growth<GrowthStory{.founders = 5, .fate = Fate::is_lost}>},
      {.name = "machine_leaves",
       .promise = "A machine that is told to leave gives away all its replicas under faults.",
       .must_reach = {"growth: a replica was replaced"},
       .run = run_growth<GrowthStory{.founders = 3, .joiners = 1, .fate = Fate::leaves}>},
      {.name = "nine_to_three",
       .promise = "Nine copies become three under faults, one in each zone.",
       .must_reach = {"raft: log of a group forgotten after a removal",
                      "kv: stamped without the default group"},
       .run = run_growth<GrowthStory{.founders = 9, .has_zones = true}>},
  };
}

}  // namespace keelson::scenarios
