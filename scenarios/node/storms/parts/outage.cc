// An outage outlasts one of the node's fixed timeouts, which no setting can shorten. Mostly it
// begins in the middle of work that two groups share, and takes away the one that has yet to hear.
#include <map>

#include "core/kv/command.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::seconds;

class Outage : public DrawnEpisode {
 public:
  explicit Outage(StormDraft& draft)
      : DrawnEpisode(draft, "outage"),
        is_alone_(!draft.stream("overlap").chance(400'000) && !draft.has("damage")) {}

  Turn turn() const override { return is_alone_ ? Turn::last : Turn::together; }

  void play() override {
    sleep_up_to(seconds(1));
    // Further faults would end most of the processes that wait for a timeout.
    if (is_alone_) {
      calm_down();
      sleep(2 * config().election_timeout);
    }
    const bool is_aimed = !chance_.chance(150'000) && interrupt_shared_work();
    if (!is_aimed) begin(draw_faults());
    const Duration span = draw_long_span(chance_);
    if (chance_.chance(100'000)) storm_.rage_on(span);
    // Clients work at both ends, and seldom throughout.
    sleep(kEdge);
    storm_.let_clients_rest(span > seconds(10) || !chance_.chance(100'000));
    sleep(span - 2 * kEdge);
    storm_.let_clients_rest(false);
    sleep(kEdge);
    end();
    reached(is_aimed ? "outage: a group was away during shared work"
                     : "outage: it began at any time");
    storm_.rage_on(2 * kEdge);
  }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (entry.index <= applied_[group]) return;
    applied_[group] = entry.index;
    if (!is_aiming_ || entry.kind != raft::EntryKind::command) return;
    const auto stamped = kv::decode_command(entry.data);
    if (!stamped) return;
    const kv::Command& command = stamped->command;
    if (const auto* const prepare = std::get_if<kv::Prepare>(&command)) {
      if (prepare->primary != group) participants_[prepare->transaction] = group;
      if (prepare->primary != group && aims_early_) aim(group, prepare->primary);
    } else if (const auto* const decide = std::get_if<kv::Decide>(&command)) {
      const auto other = participants_.find(decide->transaction);
      if (other != participants_.end() && decide->kind == kv::Decide::Kind::commit)
        aim(group, other->second, decide->transaction);
    } else if (std::holds_alternative<kv::FenceRange>(command) ||
               std::holds_alternative<kv::OwnRange>(command)) {
      aim(GroupId(0), group);
    }
  }

 private:
  static constexpr Duration kEdge = std::chrono::milliseconds(250);

  void begin(const std::vector<FaultAction>& faults) {
    for (const FaultAction& fault : faults)
      ends_.push_back(storm_.nemesis().strike_until(fault, "for an outage"));
  }
  void end() {
    for (const auto& each : std::exchange(ends_, {})) each();
  }

  // A third node may finish a transaction in spite of a cut. Then the next one is tried.
  bool interrupt_shared_work() {
    for (const sim::TrueTime limit = now() + seconds(1); now() < limit && storm_.group_count() > 1;
         end()) {
      is_aiming_ = true;
      const bool has_aim = holds_by(limit, [this] { return !is_aiming_; });
      is_aiming_ = false;
      if (!has_aim) return false;
      begin(aim_.faults);
      sleep(std::chrono::milliseconds(20));
      Node* const leader = cluster_.node(aim_.leader);
      if (aim_.transaction.empty() || leader == nullptr) return true;
      if (leader->state().memory(aim_.group).locks.find(aim_.transaction) != nullptr) return true;
    }
    return false;
  }

  // The group `away` loses its majority if `staying` can keep its own. Otherwise their leaders lose
  // each other.
  void aim(GroupId staying, GroupId away, const Bytes& transaction = {}) {
    const auto here = cluster_.leader_of(staying);
    const auto there = cluster_.leader_of(away);
    if (!here || !there || with_siblings(*here - 1) == with_siblings(*there - 1)) return;
    is_aiming_ = false;
    aim_ = {away, *there, transaction};
    const auto& kept = cluster_.node(*here)->raft().core(staying).configuration();
    const auto& lost = cluster_.node(*there)->raft().core(away).configuration();
    for (const NodeId other : lost.nodes()) {
      const std::size_t second = cluster_.number_of(other);
      if (storm_.config().cores > 1 || second == *there || second == *here) continue;
      const std::size_t cost = kept.is_voter(other) + kept.is_voter(cluster_.id_of(*there));
      if (!lost.is_voter(other) || lost.voters_count() > 4 || 2 * cost >= kept.voters_count())
        continue;
      aim_.faults = {{.kind = kind_, .targets = {*there - 1}},
                     {.kind = kind_, .targets = {second - 1}}};
      return;
    }
    aim_.faults = {{.kind = FaultKind::cut_one_way, .targets = {*here - 1, *there - 1}},
                   {.kind = FaultKind::cut_one_way, .targets = {*there - 1, *here - 1}}};
  }

  // Takes away one node, some, or all.
  std::vector<FaultAction> draw_faults() {
    const FaultKind kind = cluster_.size() < nodes_needed(kind_) ? FaultKind::pause : kind_;
    const std::size_t first = draw_victim(cluster_.size());
    std::vector<FaultAction> faults(1 + chance_.rarely(500'000, cluster_.size()));
    for (std::size_t i = 0; i < faults.size(); ++i) {
      faults[i] = {.kind = kind, .targets = {(first + i) % cluster_.size()}};
    }
    return faults;
  }

  const FaultKind kind_ =
      pick<FaultKind>(chance_, {FaultKind::kill, FaultKind::isolate, FaultKind::crash,
                                FaultKind::pause, FaultKind::stuck_disk});
  const bool aims_early_ = chance_.chance(200'000);  // The transaction is not decided yet.
  const bool is_alone_;  // A damaged node may not start, so such a storm cannot calm down.
  bool is_aiming_ = false;
  std::map<GroupId, raft::LogIndex> applied_;
  std::map<Bytes, GroupId> participants_;  // Has a group beside the primary, by transaction.
  struct {
    GroupId group;  // This group is taken away.
    std::size_t leader = 0;
    Bytes transaction;  // The group has yet to hear this one's decision. It may be empty.
    std::vector<FaultAction> faults = {};
  } aim_;
  std::vector<std::function<void()>> ends_;
};

}  // namespace

void add_outage(StormDraft& draft) {
  draft.allow_calm();
  // Two groups can lose each other only if different nodes lead them.
  draft.configure([](NodeConfig& config) { config.balance_interval = config.election_timeout; });
  draft.add_episode<Outage>();
}

}  // namespace keelson::scenarios
