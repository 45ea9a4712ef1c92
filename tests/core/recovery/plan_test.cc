// Enumerates the plan over the roles, logs, damage and room of three nodes, beside real Raft cores.
#include "core/recovery/plan.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>

#include "core/recovery/consent.h"
#include "core/recovery/doubts.h"
#include "core/recovery/replica_state.h"
#include "tests/core/raft/test_node.h"

namespace keelson::recovery::plan_test {

enum Fate : std::uint8_t {
  whole,
  silent,
  wiped,
  image,
  stateless,
  bad_entry,
  bad_page,
  bad_page_without_room,
  set_aside,
};
constexpr std::size_t kFates = set_aside + 1;

struct Machine {
  Fate fate;
  std::vector<std::uint64_t> terms;  // Its log had these before its fate.
};

// The first nodes are the voters, and the others are learners.
class Situation {
 public:
  Situation(std::size_t voters, std::array<Machine, 3> machines) : machines_(std::move(machines)) {
    for (std::uint64_t id = 1; id <= 3; ++id)
      members_.members[NodeId(id)] = {.incarnation = Incarnation(id), .is_voter = id <= voters};
  }

  const raft::Configuration& members() const { return members_; }
  const Machine& at(NodeId id) const { return machines_.at(id.value - 1); }

  Survey survey() {
    Survey found;
    for (const NodeId id : members_.nodes()) {
      if (at(id).fate != silent) found.add(report_of(id));
    }
    return found;
  }

  // Lets this node's timer fire first, and delivers all messages at once.
  bool elects(NodeId id) {
    if (at(id).fate == silent) return false;
    raft::Raft candidate = start(id);
    if (!candidate.may_stand()) return false;
    const Instant now = candidate.next_deadline() + std::chrono::seconds(1);
    candidate.tick(now);
    for (int round = 0; round < 2 && candidate.role() != raft::Role::leader; ++round) {
      for (const raft::Outgoing& request : sent_by(candidate, now)) {
        raft::Raft voter = start(request.to);
        if (at(request.to).fate == silent || voter.incarnation().value != request.to.value)
          continue;
        voter.step(id, request.message, now);
        for (const raft::Outgoing& reply : sent_by(voter, now))
          candidate.step(request.to, reply.message, now);
      }
    }
    return candidate.role() == raft::Role::leader;
  }

  // True if the node has every entry that a majority had, and that no later leader has replaced.
  bool has_all_commits(NodeId node) const {
    const auto newest = std::ranges::max(machines_, {}, &Machine::terms).terms;
    const std::size_t holders = std::ranges::count_if(members_.nodes(), [&](NodeId id) {
      return members_.is_voter(id) && at(id).terms == newest;
    });
    return 2 * holders <= members_.voters_count() || at(node).terms == newest;
  }

 private:
  static std::vector<raft::Outgoing> sent_by(raft::Raft& core, Instant now) {
    raft::Ready ready = core.take_ready();
    if (ready.write) core.persisted(*ready.write, now);
    std::ranges::move(ready.after_sync, std::back_inserter(ready.messages));
    return std::move(ready.messages);
  }

  // Each log is cut after its first entry, so it cannot make a lost state anew.
  raft::Raft start(NodeId id) {
    const Fate fate = at(id).fate;
    const raft::LogStart first{raft::LogIndex(1), raft::Term(1)};
    raft::Recovered disk{{raft::Term(2), {}},
                         first,
                         raft::log_of(at(id).terms),
                         {first.index, first.term, members_}};
    disk.log.erase(disk.log.begin());
    if (fate == stateless || fate == set_aside) disk.state = {{}, {}, members_};
    if (fate == bad_entry) disk.damaged = {disk.log.back().index};
    if (fate == wiped) disk = {};
    const Incarnation incarnation(fate == wiped || fate == image ? 100 + id.value : id.value);
    return {{.id = id, .incarnation = incarnation}, disk, random_, marks_, Instant()};
  }

  // The damaged nodes each lack another row.
  NodeReport report_of(NodeId id) {
    const Fate fate = at(id).fate;
    const raft::Raft core = start(id);
    Replica replica{.group = GroupId(0),
                    .term = core.current_term(),
                    .last_term = core.last_log_term(),
                    .last_index = core.last_log_index(),
                    .has_data = fate != wiped && fate != stateless,
                    .may_stand = core.may_stand(),
                    .configuration = core.configuration(),
                    .is_damaged = fate >= bad_page,
                    .is_set_aside = fate == set_aside,
                    .applied = core.last_applicable(),
                    .lacks_entries = fate == bad_entry,
                    .is_examined = true,
                    .log_start = core.log_start(),
                    .digest = fate == whole || fate == image ? 1U : 0U,
                    .is_forecast = fate >= bad_entry};
    if (replica.is_forecast) replica.forecast = {range_of_key("row of " + to_string(id))};
    if (replica.is_damaged) replica.missing = replica.forecast;
    return {.id = id,
            .incarnation = core.incarnation(),
            .replicas = {replica},
            .is_of_image = fate == image,
            .connected = members_.nodes(),
            .bytes_to_salvage = 100,
            .free_bytes = fate == bad_page_without_room ? 99U : 100U};
  }

  const std::array<Machine, 3> machines_;
  raft::Configuration members_;
  raft::FixedRandom random_;
  Marks marks_;
};

// A damaged leader can hand over to any voter whose state is whole.
void expect_lost_unless_raft_heals(Situation& situation, bool is_lost) {
  bool has_leader = false;
  bool has_whole_voter = false;
  for (const NodeId id : situation.members().nodes()) {
    const Fate fate = situation.at(id).fate;
    has_leader = has_leader || situation.elects(id);
    if (situation.members().is_voter(id) && (fate == whole || fate == image || fate == bad_entry))
      has_whole_voter = true;
  }
  EXPECT_EQ(is_lost, !has_leader || !has_whole_voter);
}

void expect_sound(const Situation& situation, const Plan& planned) {
  const GroupPlan& group = planned.groups.at(0);
  const Machine& founder = situation.at(group.founder);
  bool lacks_room = false;
  bool has_donor = false;
  for (const NodeId id : situation.members().nodes()) {
    const auto& [fate, terms] = situation.at(id);
    const bool has_data = fate != silent && fate != wiped && fate != stateless;
    const bool is_newcomer = fate == wiped && group.last_index.value > 0;
    const bool survives = situation.members().is_voter(id) && fate != silent && !is_newcomer;
    // An empty disk knows no members.
    EXPECT_EQ(group.members.is_voter(id),
              id == group.founder || (survives && founder.fate != wiped));
    EXPECT_TRUE(!has_data || (group.last_index.value > 0 && terms <= founder.terms));
    EXPECT_EQ(planned.restarts.contains(id), fate == bad_page || fate == bad_page_without_room);
    const auto is_whole = [](Fate one) { return one == whole || one == image; };
    EXPECT_EQ(group.in_place.contains(id),
              id != group.founder && is_whole(fate) && is_whole(founder.fate));
    lacks_room = lacks_room || fate == bad_page_without_room;
    has_donor = has_donor || (has_data && id != group.founder && terms == founder.terms);
  }
  EXPECT_EQ(planned.obstacle.has_value(), lacks_room);
  EXPECT_TRUE(group.loss >= Loss::latest_writes || situation.has_all_commits(group.founder));
  EXPECT_EQ(group.greatest_loss.empty(),
            group.loss != Loss::whole_group && (founder.fate < bad_entry || has_donor));
}

void expect_needs_no_operator(const Situation& situation, const Plan& planned) {
  const Fate runner = situation.at(planned.runner).fate;
  EXPECT_TRUE(runner == image || runner >= bad_page) << "its watcher would be asleep";
  EXPECT_TRUE(situation.has_all_commits(planned.groups.at(0).founder));
  for (const NodeId id : situation.members().nodes()) {
    EXPECT_NE(situation.at(id).fate, bad_page_without_room);
    EXPECT_FALSE(situation.members().is_voter(id) && situation.at(id).fate == silent);
  }
}

TEST(PlanTest, HoldsForAllRolesLogsDamageAndRoomOfThreeNodes) {
  const std::vector<std::uint64_t> logs[] = {{1, 1}, {1, 1, 1}, {1, 1, 2}};
  constexpr std::size_t kKinds = 3 * kFates;
  const auto machine = [&](std::size_t kind) { return Machine{Fate(kind / 3), logs[kind % 3]}; };
  std::size_t unasked_plans = 0;
  for (std::size_t number = 0; number < 3 * kKinds * kKinds * kKinds && !HasFailure(); ++number) {
    const std::size_t voters = 1 + number % 3;
    const std::array kinds{number / 3 % kKinds, number / 3 / kKinds % kKinds,
                           number / 3 / kKinds / kKinds};
    // Two nodes of the same role can change places.
    if ((voters > 1 && kinds[0] > kinds[1]) || (voters != 2 && kinds[1] > kinds[2])) continue;
    SCOPED_TRACE(fmt::format("{} voters, kinds {} {} {}", voters, kinds[0], kinds[1], kinds[2]));
    Situation situation(voters, {machine(kinds[0]), machine(kinds[1]), machine(kinds[2])});
    const Survey survey = situation.survey();
    if (survey.reports().empty()) continue;
    const Plan ordered = plan(survey);
    expect_lost_unless_raft_heals(situation, !ordered.groups.empty());
    if (ordered.groups.empty()) continue;
    expect_sound(situation, ordered);
    const Plan unasked = plan(survey, {.is_unasked = true});
    if (unasked.obstacle) continue;
    expect_needs_no_operator(situation, unasked);
    ++unasked_plans;
  }
  EXPECT_GT(unasked_plans, 1000U);
}

TEST(PlanTest, AVoterWhoseImageIsOlderThanTheGroupKeepsItsVoteIfItWillAddTheGroup) {
  for (const Fate fate : {image, stateless}) {
    const Machine rest{image, {1, 1}};
    Survey survey = Situation(3, {Machine{fate, {1, 1}}, rest, rest}).survey();
    NodeReport newest = survey.reports().at(NodeId(1));
    Replica young = survey.reports().at(NodeId(2)).replicas.at(0);
    young.group = GroupId(1);
    newest.replicas.push_back(young);
    survey.add(newest);
    EXPECT_EQ(plan_group(survey, GroupId(1)).members.voters_count(), fate == image ? 3U : 1U);
  }
}

TEST(PlanTest, ANewDirectoryVotesOnlyInTheGroupsThatItHasReceived) {
  const Machine empty{wiped, {1, 1}};
  Survey survey = Situation(3, {Machine{whole, {1, 1}}, empty, empty}).survey();
  NodeReport survivor = survey.reports().at(NodeId(1));
  NodeReport filling = survey.reports().at(NodeId(2));
  filling.replicas.insert(filling.replicas.begin(), survivor.replicas.at(0));
  survivor.replicas.push_back(survivor.replicas.at(0));
  survivor.replicas[1].group = filling.replicas[1].group = GroupId(1);
  survey.add(survivor);
  survey.add(filling);
  EXPECT_EQ(plan_group(survey, GroupId(0)).members.voters_count(), 2U);
  const raft::Configuration members = plan_group(survey, GroupId(1)).members;
  EXPECT_EQ(members.voters_count(), 1U);
  EXPECT_TRUE(members.find(NodeId(2))->regains_vote && members.find(NodeId(3))->regains_vote);
}

TEST(PlanTest, AMergeThatLosesMoreStopsTheRecoveryUntilThePlanSaysSo) {
  const Machine gone{silent, {1, 1}};
  Survey survey = Situation(3, {Machine{set_aside, {1, 1}}, gone, gone}).survey();
  const Plan first = plan(survey);
  EXPECT_TRUE(check_loss_is_planned(first, {}, survey));
  NodeReport merged = survey.reports().at(NodeId(1));
  merged.replicas[0].missing = merged.replicas[0].merge_loss = {range_of_key("another row")};
  survey.add(merged);
  EXPECT_FALSE(check_loss_is_planned(first, {}, survey));
  EXPECT_TRUE(check_loss_is_planned(plan(survey), {}, survey));
}

TEST(PlanTest, AnOrderWithAPlanStopsIfItsFounderGivesWayToAShorterLog) {
  Survey survey = Situation(3, {Machine{set_aside, {1, 1, 1}}, Machine{image, {1, 1}},
                                Machine{silent, {1, 1, 1}}})
                      .survey();
  const Plan first = plan(survey);
  ASSERT_EQ(first.groups.at(0).founder, NodeId(1));
  const Order order{.consents = std::vector{consent_to(first.groups[0])}};
  EXPECT_TRUE(check_loss_is_planned(first, order, survey));
  NodeReport merged = survey.reports().at(NodeId(1));
  merged.replicas[0].missing.assign(1, {});
  survey.add(merged);
  EXPECT_FALSE(check_loss_is_planned(first, order, survey));
  EXPECT_TRUE(check_loss_is_planned(first, {}, survey));
}

TEST(PlanTest, AnInterruptedMergeOfAReplicaWithoutRowsAnnouncesNoLoss) {
  const Machine hurt{set_aside, {1, 1}};
  Survey survey = Situation(3, {hurt, hurt, Machine{silent, {1, 1}}}).survey();
  const GroupPlan first = plan(survey).groups.at(0);
  NodeReport other = survey.reports().at(NodeId(first.founder == NodeId(1) ? 2 : 1));
  Replica& empty = other.replicas[0];
  empty.missing = empty.merge_loss = Doubts(std::vector<kv::KeyRange>(1)).ranges();
  survey.add(other);
  EXPECT_EQ(plan(survey).groups.at(0).greatest_loss, first.greatest_loss);
}

TEST(PlanTest, AShorterLogSavesNoRowThatADamagedEntryBeyondItsEndHasWritten) {
  const Machine hurt{bad_page, {1, 1}};
  for (const bool is_beyond : {false, true}) {
    Survey survey = Situation(3, {hurt, hurt, Machine{silent, {1, 1}}}).survey();
    for (auto [node, report] : std::map(survey.reports())) {
      Replica& replica = report.replicas[0];
      replica.last_command.at = {replica.last_index, replica.last_term};
      replica.is_forecast = true;
      replica.forecast = {};
      if (node == NodeId(1)) {
        replica.last_index = replica.last_index.next();
        replica.last_unreadable = is_beyond ? replica.last_index : raft::LogIndex(1);
        replica.forecast = {range_of_key("a row")};
      }
      survey.add(report);
    }
    EXPECT_EQ(plan(survey).groups.at(0).greatest_loss.size(), is_beyond ? 1u : 0u);
  }
}

TEST(PlanTest, TheGreatestLossCountsOnNoNodeThatHasLeftTheGroup) {
  const Machine hurt{bad_page, {1, 1, 1}};
  for (const bool has_left : {false, true}) {
    Survey survey = Situation(2, {hurt, hurt, Machine{whole, {1, 1}}}).survey();
    for (auto [node, report] : std::map(survey.reports())) {
      Replica& replica = report.replicas[0];
      replica.last_command.at = {raft::LogIndex(2), raft::Term(1)};
      if (replica.is_damaged) replica.forecast = {range_of_key("a row")};
      if (replica.is_damaged && has_left) replica.configuration.members.erase(NodeId(3));
      survey.add(report);
    }
    EXPECT_EQ(plan(survey).groups.at(0).greatest_loss.size(), has_left ? 1U : 0U);
  }
}

TEST(PlanTest, OnlyAnOperatorMayLeaveOneCopyAndNoneMayOverruleARunningSuccessor) {
  const Machine hurt{bad_page, {1, 1}};
  for (const std::size_t voters : {2, 3}) {
    Survey survey = Situation(voters, {hurt, hurt, hurt}).survey();
    NodeReport second = survey.reports().at(NodeId(2));
    second.lacks_room_for_snapshot = true;
    survey.add(second);
    EXPECT_EQ(plan(survey, {.is_unasked = true}).obstacle.has_value(), voters == 2);
    EXPECT_FALSE(plan(survey).obstacle);
    second.has_successor = true;
    survey.add(second);
    EXPECT_TRUE(plan(survey).obstacle);
  }
}

TEST(PlanTest, AFrozenReplicaIsInTheWayOnlyOfAnEpochThatItHasNotEntered) {
  const raft::Epoch epoch(1026);
  const Machine machine{whole, {1, 2}};
  const Survey before = Situation(3, {machine, machine, machine}).survey();
  for (const bool has_entered : {false, true}) {
    Survey survey;
    for (auto [id, report] : before.reports()) {
      Replica& replica = report.replicas.front();
      replica.is_frozen = true;
      replica.may_stand = false;
      if (id == NodeId(1) || has_entered) replica.term = raft::first_term_of(epoch);
      if (id == NodeId(1)) {
        replica.last_term = replica.term;
        replica.applied = replica.last_index = raft::first_index_of(epoch);
      }
      survey.add(report);
    }
    const Plan planned = plan(survey);
    EXPECT_EQ(planned.ids(), std::set{GroupId(0)});
    EXPECT_EQ(planned.obstacle.has_value(), !has_entered);
  }
}

TEST(ReplicaStateTest, TheStepsOfARecoveryLetEveryStateBeginAnEpoch) {
  for (const auto& row : kTransitions) {
    ReplicaState state = row.from;
    for (const Step step : {Step::restart, Step::seal, Step::merge, Step::catch_up})
      state = outcome_in(kTransitions, state, step).value_or(state);
    EXPECT_TRUE(outcome_in(kTransitions, state, Step::begin));
  }
}

TEST(ReplicaStateTest, OnlyADisturbanceExcusesAnOutcomeThatTheTablesLack) {
  const raft::Epoch epoch(1025);
  Look serving;
  serving.replica.has_data = true;
  serving.replica.applied = raft::LogIndex(7);
  Look sealed = serving;
  sealed.replica.term = raft::first_term_of(epoch);
  EXPECT_TRUE(follows_tables(serving, Step::seal, epoch, sealed));
  EXPECT_FALSE(follows_tables(serving, Step::seal, epoch, serving));
  EXPECT_FALSE(follows_tables(sealed, Step::begin, epoch, sealed));

  Look behind = sealed;
  behind.replica.lacks_entries = true;
  EXPECT_FALSE(follows_tables(serving, Step::seal, epoch, behind));
  EXPECT_FALSE(follows_tables(behind, Step::merge, epoch, behind));
  Look voided = behind;
  voided.has_leader = true;
  Look damaged = behind;
  damaged.replica.is_damaged = true;
  Look overtaken = behind;
  overtaken.replica.term = raft::first_term_of(raft::Epoch(2049));
  for (const Look& after : {voided, damaged, overtaken})
    EXPECT_TRUE(follows_tables(behind, Step::merge, epoch, after));
}

}  // namespace keelson::recovery::plan_test
