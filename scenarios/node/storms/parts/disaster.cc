// The operator loses machines or the whole cluster, and follows the runbooks to get it back. Faults
// then strike again, while the nodes repair what the loss has left. DataLoss is told which writes
// that may cost, by the logs from before the loss.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "admin/backup/restore.h"
#include "core/base/number.h"
#include "core/kv/command.h"
#include "core/kv/shard_map.h"
#include "core/raft/messages.h"
#include "core/raft/quorum.h"
#include "core/recovery/repairs.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/harm/returned_machines.h"
#include "scenarios/node/storms/parts/adders.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kOperatorBound = seconds(20);
constexpr Duration kStallSpan = seconds(5);

// Returns 4 for "g4", "n4" and "n4.1".
std::size_t number_in(std::string_view name) {
  return parse_number<std::size_t>(name.substr(1, name.find('.') - 1)).value_or(0);
}

class Disaster : public DrawnEpisode {
 public:
  explicit Disaster(StormDraft& draft) : DrawnEpisode(draft, "rescuer"), loss_(draft.loss) {
    for (GroupId group(0); group.value < config().group_count; group = group.next()) {
      for (const auto& [id, address] : config().peers) groups_[group].members[id] = {};
    }
    storm_.keep_all_nodes();
    storm_.add_observer(returned_);
    draft.flags.emplace_back([this](NodeConfig& config) { config.cluster_id = cluster_id_; });
  }

  Turn turn() const override { return Turn::last; }

  void play() override {
    constexpr Duration kFaultSpan = milliseconds(1200);
    sleep(kFaultSpan);
    calm_down();
    (void)storm_.prepare_for_loss();
    unwind_if_failed();
    follow_earlier_recovery();
    if (!chance_.chance(400'000)) {
      // The oracles know more about a loss without moves. One that goes on only makes them lenient.
      pause_moves(true);
      holds_by(now() + seconds(2), [this] { return !shards_.move(); });
    }
    has("recovery") ? lose_and_recover() : back_up_and_restore();
    pause_moves(false);
    rest_operator(false);
    storm_.rage_on(kFaultSpan);
    (void)await_repair([end = now() + kFaultSpan, this] { return now() >= end; });
  }

  void after_healing() override {
    if (is_choice_open_) returned_.choose_recovered_side();
    CatchUpWait wait(context_, kOperatorBound);
    require(await_repair([&] { return wait.is_over(); }), "unfinished",
            "the repair after a loss did not end");
    for (const GroupId group : begun_empty_) add_missing_members(group);
  }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (group == GroupId(0) && loss_.phase() != DataLoss::Phase::none) note_lost_objects(entry);
    if (entry.index <= applied_[group]) return;
    applied_[group] = entry.index;
    if (raft::is_configuration(entry.kind))
      groups_[group] = *raft::decode_configuration(entry.data);
    if (entry.kind != raft::EntryKind::command) return;
    const auto stamped = kv::decode_command(entry.data);
    if (!stamped) return;
    latest_stamp_ = std::max(latest_stamp_, stamped->stamp.at);
    const auto* const change = std::get_if<kv::ChangeShards>(&stamped->command);
    if (change == nullptr || change->version != shards_.version()) return;
    const bool did_move = shards_.move().has_value();
    (void)shards_.apply(change->change);
    if (shards_.move() && !did_move) moved_.push_back(shards_.move()->range);
  }

 private:
  // The log has the findings of every pass, and the admin API only those of the last one.
  void note_lost_objects(const raft::Entry& entry) {
    if (entry.kind != raft::EntryKind::command) return;
    const auto stamped = kv::decode_command(entry.data);
    const auto* const batch = stamped ? std::get_if<kv::Batch>(&stamped->command) : nullptr;
    if (batch == nullptr) return;
    for (const kv::Mutation& each : batch->mutations) {
      const auto finding = recovery::finding_in(each.key, each.value.value_or(""));
      if (finding && finding->what == "object_lost")
        loss_.note_named(finding->name, finding->item.substr(0, finding->item.find('?')));
    }
  }

  void pause_moves(bool is_paused) {
    if (ShardOperator* const mover = storm_.shard_operator()) mover->set_paused(is_paused);
  }

  // No other fault strikes while the operator works. Returns the time that the work may take.
  Duration begin_stalls() {
    const Duration span = has("stalls") ? kStallSpan : Duration();
    storm_.let_fibers_stall(span);
    return span + kOperatorBound;
  }

  // It would remove survivors, and so cost further groups their majorities.
  void rest_operator(bool rests) {
    // A shrunk run may have the part without its operator.
    if (storm_.options().changes_members()) storm_.member_operator()->set_resting(rests);
  }

  std::vector<sim::Machine*> nodes_of(std::size_t machine) {
    std::vector<sim::Machine*> nodes;
    for (const std::size_t node : with_siblings(machine - 1))
      nodes.push_back(&cluster_.machine(node + 1));
    return nodes;
  }

  std::size_t any_survivor() {
    const std::size_t machines = has("member_changes") ? cluster_.first_nodes() : founders_;
    CHECK(machines > 0);
    std::size_t machine = 1 + draw_victim(machines);
    // A machine that has left the cluster may not know the present members.
    const auto is_member = [this](std::size_t one) {
      return !lost_.contains(one) && groups_.at(GroupId(0)).find(NodeId(one)) != nullptr;
    };
    for (std::size_t turn = 0; has("member_changes") && turn < machines && !is_member(machine);
         ++turn)
      machine = 1 + machine % machines;
    while (lost_.contains(machine)) machine = 1 + machine % machines;
    return machine;
  }

  // No entry has the members and the shard map with which an epoch begins.
  void follow_earlier_recovery() {
    if (!has("damage") && !has("cluster_images")) return;
    await_voters();
    achieve(kLeader, "a calm cluster had no leader", [this](Node& node, Deadline) {
      shards_ = node.state().memory(GroupId(0)).shards;
      return node.state().applied_index(GroupId(0)) == applied_[GroupId(0)];
    });
    for (const auto& [group, index] : applied_) groups_[group] = epochs_.last_members(group);
  }

  // --- the loss ---

  // Waits until the open transactions have ended, and then until each voter has applied all that
  // any node had. A node that claimed this too early would only make the oracles stricter.
  void await_copies() {
    copied_until_ = now();
    shards_before_ = shards_;
    moved_.clear();
    if (shards_.move()) moved_.push_back(shards_.move()->range);
    const auto all_voters = [this](const std::function<bool(Node&, GroupId)>& holds) {
      for (const auto& [group, members] : groups_) {
        for (const NodeId id : members.nodes()) {
          Node* const node = cluster_.node(cluster_.number_of(id));
          if (members.is_voter(id) && (node == nullptr || !holds(*node, group))) return false;
        }
      }
      return true;
    };
    const auto demand = [&](const std::function<bool(Node&, GroupId)>& holds) {
      CatchUpWait wait(context_, kOperatorBound);
      while (!all_voters(holds)) {
        sleep(milliseconds(5));
        require(!wait.is_over(), "liveness", "a voter did not catch up");
      }
    };
    const kv::Timestamp stamp = latest_stamp_;
    const auto has_applied = [](std::map<GroupId, raft::LogIndex> applied) {
      return [applied = std::move(applied)](Node& node, GroupId group) {
        return node.raft().last_applied(group) >= applied.at(group);
      };
    };
    const auto has_no_old_lock = [stamp](Node& node, GroupId group) {
      return std::ranges::none_of(node.state().memory(group).locks.locks(),
                                  [&](const kv::Lock& lock) { return lock.prepared_at <= stamp; });
    };
    demand(has_applied(applied_));
    demand(has_no_old_lock);
    groups_before_ = groups_;
    demand(has_applied(applied_));
  }

  // A log that was cut no longer shows where its earlier terms have ended.
  void cut_some_logs() {
    sim::ChoiceStream& chance = stream("rescuer/cuts");
    if (!chance.chance(600'000)) return;
    for (const NodeId id : nodes()) {
      if (chance.chance(800'000))
        spawn_in(id, [](Env&, Node& node) { (void)node.raft().compact_now(); });
    }
    sleep(milliseconds(100));
  }

  // The loss aims at the voters of one group. The next of them mostly misses the last writes, so
  // that the groups end at different moments.
  void lose_machines(std::size_t count) {
    const GroupId group(groups_before_.size() - 1 - chance_.choose(groups_before_.size()));
    std::vector<std::size_t> machines;
    for (const NodeId id : groups_before_.at(group).nodes())
      machines.push_back(machine_of(id).value);
    std::erase_if(machines, [this](std::size_t machine) { return machine > founders_; });
    while (lost_.size() < count && !machines.empty()) {
      lost_.insert(machines[chance_.choose(machines.size())]);
      std::erase_if(machines, [this](std::size_t machine) { return lost_.contains(machine); });
    }
    std::vector<sim::Machine*> laggard;
    if (chance_.choose(6) > 0) {
      laggard_ = machines.empty() ? any_survivor() : machines[0];
      laggard = nodes_of(laggard_);
    }
    for (sim::Machine* const node : laggard) node->kill();
    sleep(has_rules_of_0_10() ? milliseconds(600 + chance_.choose(600)) : draw_span());
    // A partial backup needs one group, and the planner may have moved all votes meanwhile.
    if (has("partial_restore") && !does_any_group_survive()) lost_.erase(lost_.begin());
    context_.world.trace().remark(fmt::format("the machines {} are lost", lost_));
    loss_.strike(now());
    rest_operator(true);
    for (const std::size_t machine : lost_) {
      storm_.claim().given_up(NodeId(machine));
      for (sim::Machine* const node : nodes_of(machine)) node->kill();
    }
    for (sim::Machine* const node : laggard) node->restart();
    sleep(has_rules_of_0_10() ? milliseconds(100 + chance_.choose(400)) : draw_span());
  }

  // A machine that is started again for the loss may not answer in time for a backup.
  bool survives(const raft::Configuration& members, std::size_t late_machine = 0) const {
    std::set<NodeId> left;
    for (const NodeId id : members.nodes()) {
      const std::size_t machine = machine_of(id).value;
      if (!lost_.contains(machine) && machine != late_machine) left.insert(id);
    }
    return raft::is_quorum(members, left);
  }

  bool does_any_group_survive() const {
    return std::ranges::any_of(groups_, [this](const auto& each) { return survives(each.second); });
  }

  // A change of members may begin at the very moment of the loss, and is then never applied.
  bool may_all_groups_be_lost() const {
    const RaftChecks& checks = storm_.oracles().raft();
    return std::ranges::none_of(groups_, [&](const auto& each) {
      return std::ranges::all_of(
          checks.configurations_since(each.first, checks.highest_applied(each.first)),
          [this](const raft::Configuration& members) { return survives(members); });
    });
  }

  bool has_surviving_voter(GroupId group) const {
    const raft::Configuration& before = groups_before_.at(group);
    return std::ranges::any_of(before.nodes(), [&](NodeId id) {
      return before.is_voter(id) && groups_.at(group).is_voter(id) &&
             !lost_.contains(machine_of(id).value);
    });
  }

  // A move may have taken old rows into the entries that are lost.
  void give_up(GroupId group, bool has_replica) {
    for (const auto& shard : shards_.shards()) loss_.note_cut(shard.from);
    for (const kv::KeyRange& keys : moved_) {
      reached("all protocols: a group was lost during a move");
      loss_.give_up(keys, {});
    }
    if (!has_replica) reached("all protocols: a group began empty");
    for (const auto& [owner, keys] : shards_before_.parts_of({})) {
      if (owner == group) loss_.give_up(keys, has_replica ? copied_until_ : sim::TrueTime());
    }
  }

  // --- recover ---

  // Loses two or three machines, and recovers the groups that this costs their majority. Then the
  // machines return, with their disks or without.
  void lose_and_recover() {
    cut_some_logs();
    await_copies();
    lose_machines(2 + (founders_ == 5 ? chance_.choose(2) : 0));
    recover_from_survivors();
  }

  void recover_from_survivors() {
    std::set<NodeId> machines;
    for (const std::size_t machine : lost_) machines.emplace(machine);
    returned_.give_up(std::move(machines));
    recover_lost_groups();
    storm_.let_fibers_stall({});
    loss_.note_recovery(now());
    sleep(has_rules_of_0_10() ? milliseconds(chance_.choose(400)) : draw_span());
    const bool are_wiped = chance_.choose(3) == 2;
    if (are_wiped) reached("all protocols: lost machines returned empty");
    const std::set<std::size_t> returned = std::exchange(lost_, {});
    for (const std::size_t machine : returned) {
      for (sim::Machine* const node : nodes_of(machine)) {
        if (are_wiped) node->disk().wipe();
        node->restart();
      }
    }
    if (!are_wiped && needs_repair_) meet_returned_machines();
  }

  // An old majority that reaches no informed node still serves, as the runbook says. So no cut may
  // come before these machines have heard of the recovery. lost_majority tests such a split.
  //
  // The operator may leave them superseded while faults strike. Not if members change, because a
  // group of two voters could never spare one.
  void meet_returned_machines() {
    is_choice_open_ = true;
    if (has_rules_of_0_10()) return;
    (void)returned_.await_news(seconds(2));
    is_choice_open_ = !has("member_changes") && stream("rescuer/choice").chance(400'000);
    if (!is_choice_open_) returned_.choose_recovered_side();
  }

  void recover_lost_groups() {
    HttpResponse answer;
    for (CatchUpWait wait(context_, begin_stalls()); !wait.is_over(); sleep(milliseconds(100))) {
      answer = ask_admin(any_survivor(), {.target = kRecoveryRoute});
      const JsonText survey(answer.body);
      const auto is_lost = [&](const std::string& node) {
        return lost_.contains(number_in(survey.text(node)));
      };
      if (answer.status != 200 || !std::ranges::all_of(survey.elements("/silent"), is_lost))
        continue;
      std::vector<GroupId> groups;
      for (const std::string& lost : survey.elements("/lost")) {
        groups.emplace_back(number_in(survey.text(lost + "/id")));
        give_up(groups.back(), has_surviving_voter(groups.back()));
        if (survey.text(lost + "/loses") == "whole_group") begun_empty_.insert(groups.back());
      }
      if (groups.empty()) return;
      needs_repair_ = true;
      answer = recover(any_survivor(), groups, lost_);
      if (answer.status != 200) continue;
      return reached(groups.size() < groups_.size() ? "all protocols: some groups were recovered"
                                                    : "all protocols: all groups were recovered");
    }
    fail("liveness", "recovery", "the recovery did not succeed: " + answer.body);
  }

  // A founder without data may know no other member, so the runbook leaves them to the operator.
  void add_missing_members(GroupId group) {
    if (storm_.options().places_groups || storm_.options().changes_members()) return;
    for (const auto& [id, address] : config().peers) {
      if (storm_.oracles().members_of(group).find(id) != nullptr) continue;
      reached("all protocols: the operator added a member to an empty group");
      set_role(group, id, MemberRole::voter);
    }
  }

  bool await_repair(const std::function<bool()>& gives_up) {
    while (loss_.phase() == DataLoss::Phase::recovered) {
      if (gives_up()) return false;
      sleep(milliseconds(200));
      if (!needs_repair_ || is_repair_done()) loss_.note_repair();
    }
    return true;
  }

  bool is_repair_done() {
    const HttpResponse answer = ask_admin(any_survivor(), {.target = kRecoveryRoute});
    return answer.status == 200 && JsonText(answer.body).text("/repair/state") == "done";
  }

  // --- restore ---

  void back_up_and_restore() {
    const Bytes backup = back_up(has("partial_restore"));
    if (backup.empty()) return recover_from_survivors();
    pause_moves(true);
    cluster_id_ = "restored";
    const auto end_outage = strike_until(FaultKind::crash_all, {}, "for a restore");
    storm_.end_epoch();
    restore(backup);
    cluster_.start();
    if (storm_.options().probes) storm_.probes().start();
    end_outage();
    if (storm_.options().places_groups) {
      // A backup has no pins, and the planner would undo the operator's changes of members.
      if (has("member_changes")) pin_groups(*this, true);
      (void)turn_placement_on(context_, cluster_);
    }
    unwind_if_failed();
  }

  // A shard with a lost value moves only while all members of g0 and of its target are up. A
  // damaged value first waits for each member of its own group, which may have the last good copy.
  bool does_move_wait_for_lost_machine() {
    const std::optional<kv::ShardMove> move = shards_.move();
    if (!has("damage") || !move || move->is_switched) return false;
    const auto has_lost_member = [this](GroupId group) {
      return std::ranges::any_of(groups_.at(group).nodes(), [this](NodeId id) {
        return lost_.contains(machine_of(id).value);
      });
    };
    bool does_wait = false;
    const auto read_shard = [&](Node& node, Deadline) {
      const auto rows =
          node.state().scan_with_lost(move->source, kv::first_user_key(move->range.from),
                                      move->range.to, SIZE_MAX, kv::kMayBeEmpty);
      if (!rows) {
        does_wait = rows.error().code == ErrorCode::unavailable && has_lost_member(move->source);
        return does_wait;
      }
      does_wait = std::ranges::any_of(*rows, &kv::Row::is_lost) &&
                  (has_lost_member(GroupId(0)) || has_lost_member(move->target));
      return true;
    };
    achieve(kLeader, "a shard that moves could not be read", read_shard, move->source);
    return does_wait;
  }

  bool lacks_surviving_group(BytesView backup) const {
    admin::backup::Reader reader(nullptr);
    (void)reader.put(backup);  // The restore judges the file.
    return std::ranges::any_of(reader.so_far().header.absent(), [this](GroupId group) {
      return groups_.contains(group) && survives(groups_.at(group));
    });
  }

  // Returns a backup, after which clients go on. A partial one follows a loss of two machines. It
  // breaks off at a damaged value that only those may still have, or waits for a move that needs
  // them. The result is then empty.
  Bytes back_up(bool is_partial) {
    if (is_partial) {
      await_copies();
      lose_machines(2);
    }
    const HttpRequest request{
        .target = fmt::format("/admin/api/v1/cluster/backup{}", is_partial ? "?partial=true" : "")};
    CatchUpWait wait(context_, begin_stalls());
    // A member that has stalled may need a while to connect again.
    const sim::TrueTime steady = has("stalls") ? now() + kStallSpan + seconds(2) : now();
    auto applied_before = applied_;
    const auto lives_before = lives();
    HttpResponse answer;
    for (int broken_off = 0, refused = 0; answer.status != 200;) {
      const bool is_late = wait.is_over();
      // A change of leaders may refuse any single request.
      if (is_late && is_partial && broken_off > refused && has("damage")) return {};
      if (is_late && is_partial && may_all_groups_be_lost()) return {};
      if (is_late && is_partial && does_move_wait_for_lost_machine()) {
        require(!JsonText(answer.body).text("/move/obstacle").empty(), "backup", "no reason",
                "the refusal does not say what the move waits for: " + answer.body);
        reached("all protocols: a lost value held up a move and a backup");
        return {};
      }
      require(!is_late, "liveness", "backup", "no backup was taken: " + answer.body);
      sleep(milliseconds(100));
      if (!is_partial) copied_until_ = now();
      const bool is_steady = now() >= steady;
      answer = ask_admin(any_survivor(), request);
      // The operator takes such a backup again, so the last one is held to the usual demand.
      if (answer.status == 200 && !is_steady && lacks_surviving_group(answer.body))
        answer = {.status = 503};
      ++(answer.status == 0 ? broken_off : refused);
    }
    storm_.let_fibers_stall({});
    sleep(milliseconds(chance_.choose(300)));
    for (const auto& [group, members] : groups_) {
      // A change of members that is not applied yet can have cost a group its majority.
      const bool is_at_work = applied_[group] > applied_before[group] && lives() == lives_before;
      if (!is_partial || (is_at_work && survives(members, laggard_)))
        needed_in_backup_.insert(group);
    }
    return answer.body;
  }

  void restore(const Bytes& backup) {
    const bool with_placement = storm_.options().places_groups;
    if (lost_.empty()) loss_.strike(now());
    lost_.clear();
    for (sim::Machine* const node : cluster_.machines()) node->disk().wipe();
    storage::Identity identity{.cluster_id = cluster_id_, .node_id = {}};
    for (std::size_t id = 1; id <= founders_; ++id) identity.founders[NodeId(id)] = Incarnation(id);
    std::optional<Result<admin::backup::Summary>> summary;
    for (const auto& [id, incarnation] : identity.founders) {
      identity.node_id = id;
      identity.incarnation = incarnation;
      sim::Machine& machine = cluster_.machine(id.value);
      machine.start([&](Env& env) {
        admin::Restore work(env, identity, with_placement ? std::optional(3) : std::nullopt);
        const auto taken = work.put(backup);
        summary = taken ? work.finish() : taken.error();
      });
      await("restore", "a restore did not end", kOperatorBound,
            [&] { return !machine.is_running(); });
      machine.kill();
      if (!*summary) fail("restore", "refused", summary->error().message);
    }
    const std::vector<GroupId> absent = (*summary)->header.absent();
    for (const GroupId group : absent) {
      require(!needed_in_backup_.contains(group), "restore", "a backup left out a working group");
      give_up(group, /*has_replica=*/false);
    }
    needs_repair_ = !absent.empty();
    reached(needs_repair_ ? "all protocols: a partial backup was restored"
                          : "all protocols: a whole backup was restored");
    loss_.give_up({}, copied_until_);
    loss_.note_recovery(now());
  }

  DataLoss& loss_;
  EpochChecks epochs_{storm_};
  ReturnedMachines returned_{*this};
  const std::size_t founders_ = storm_.config().peers.size();  // Only these machines are lost.
  std::string cluster_id_ = storm_.config().cluster_id;
  std::set<std::size_t> lost_;
  std::size_t laggard_ = 0;
  std::set<GroupId> needed_in_backup_;
  std::set<GroupId> begun_empty_;  // The plan of a recovery has said so.
  bool needs_repair_ = false;
  bool is_choice_open_ = false;  // A machine may still be superseded.

  // These follow the entries that any node applies, and are current until a recovery or a restore.
  std::map<GroupId, raft::LogIndex> applied_;
  std::map<GroupId, raft::Configuration> groups_;
  kv::ShardMap shards_;
  kv::Timestamp latest_stamp_;

  // Every voter has the writes that had ended by this time. The logs then said what follows.
  sim::TrueTime copied_until_;
  std::map<GroupId, raft::Configuration> groups_before_;
  kv::ShardMap shards_before_;
  std::vector<kv::KeyRange> moved_;  // Each has been on the move since then.
};

}  // namespace

bool has_disaster(const StormDraft& draft) {
  return draft.has("recovery") || draft.has("restore") || draft.has("partial_restore");
}

void add_disaster(StormDraft& draft) {
  draft.spare_durable_data();
  draft.allow_calm();
  draft.options.keeps_writes = false;
  draft.configure([](NodeConfig& config) {
    config.admin_token = kOperatorToken;
    config.bootstrap_wait = milliseconds(100);  // It also sets how soon a node dials its peers.
    config.request_timeout = seconds(1);        // A survey waits for an election timeout.
  });
  draft.add_episode<Disaster>();
}

}  // namespace keelson::scenarios
