// One merge over a real state, with a donor whose answers the test gives. Whole clusters seldom
// have a second event at just these moments.
#include "core/recovery/merge.h"

#include <gtest/gtest.h>

#include "core/kv/command_summary.h"
#include "core/raft/epoch.h"
#include "core/runtime/task_group.h"
#include "core/state/set_aside_state.h"
#include "tests/core/raft/test_node.h"
#include "tests/core/storage/one_machine.h"

namespace keelson::recovery::merge_test {

using raft::LogIndex;
using Kind = kv::Condition::Kind;

constexpr GroupId kGroup(0);
constexpr NodeId kDonor(2);
constexpr raft::Term kTerm(1);
constexpr raft::Term kSealed = raft::first_term_of(raft::Epoch(1025));

kv::Timestamp time_of(std::size_t index) {
  return kv::timestamp_of(static_cast<std::int64_t>(10 * index));
}

kv::Batch put(const Bytes& token, const Bytes& key, const Bytes& value,
              std::vector<kv::Condition> conditions = {}) {
  return {token, std::move(conditions), {{key, value}}};
}

// A sealed replica whose state has applied the first `saved` commands, and lacks the row "y".
class Sealed {
 public:
  Sealed(Env& env, const std::vector<kv::Command>& commands, std::size_t saved,
         const std::set<LogIndex>& damaged = {})
      : env_(env), state(open_state()) {
    for (const kv::Command& command : commands) {
      Bytes data = kv::encode_command(command);
      kv::set_stamp(data, {time_of(log.size() + 1), time_of(log.size() + 1)});
      log.push_back({kTerm, LogIndex(log.size() + 1), raft::EntryKind::command, data});
      if (log.size() <= saved) CHECK(state->apply({{kGroup, log.back()}}));
    }
    CHECK(state->set_aside_state().replace_rows(kGroup, LogIndex(saved), range_of_key("y"), {}));
    raft::Recovered found{.hard_state = {kSealed, std::nullopt},
                          .start = {},
                          .log = log,
                          .state = state->label(kGroup),
                          .damaged = damaged};
    found.state.configuration = raft::configuration_of({NodeId(1), kDonor});
    for (const LogIndex index : damaged) {
      Bytes& data = found.log[index.value - 1].data;
      data.clear();
      kv::append_summary(data, log[index.value - 1].data);
    }
    core.emplace(raft::Options{.id = NodeId(1), .incarnation = {}}, found, random_, env.marks,
                 env.clock.now());
  }

  Merge merge(CallPeer donor = {}) {
    return Merge(kGroup, *core, *state, {range_of_key("y")}, std::move(donor), env_.log);
  }
  Bytes value_of(const Bytes& key) const {
    const auto rows = state->scan(kGroup, key, key + '\0', 1);
    return rows->empty() ? "absent" : rows->front().value.value;
  }
  void set_state_aside() {
    CHECK(state->make_durable() && state->set_aside());
    state.reset();
    state = open_state();
  }
  void empty_cache() {
    CHECK(state->make_durable());
    state.reset();
    state = open_state();
  }

 private:
  // The ring has only the last token, so a merge must decide earlier batches again.
  std::unique_ptr<kv::StateStore> open_state() {
    return *kv::StateStore::open(env_, {.tokens_remembered = 1}, Deadline::never());
  }

  Env& env_;
  raft::FixedRandom random_;

 public:
  std::unique_ptr<kv::StateStore> state;
  std::vector<raft::Entry> log;
  std::optional<raft::Raft> core;
};

std::vector<kv::Command> three_writes() {
  return {put("a", "y", "first"), put("b", "x", "second"), put("c", "z", "third")};
}

// Answers like a whole replica that has applied the first entry.
Reply answer_of_donor(const Request& request) {
  Reply reply;
  if (std::holds_alternative<EntryRequest>(request.what)) return reply;
  reply.at = {LogIndex(1), kTerm};
  const auto* const rows = std::get_if<RowsRequest>(&request.what);
  if (rows != nullptr && rows->range.contains("y"))
    reply.rows = {{"y", {"first", time_of(1).value}}};
  return reply;
}

TEST(MergeTest, ItWritesNothingOnceAnotherRecoveryHasReplacedTheState) {
  std::set<std::size_t> kinds_of_calls;
  bool was_replaced = true;
  for (int moment = 0; was_replaced; ++moment) {
    SCOPED_TRACE(moment);
    OneMachine machine;
    machine.run([&](Env& env) {
      Sealed replica(env, three_writes(), 1, {LogIndex(3)});
      std::optional<std::uint64_t> content;
      int calls = 0;
      Merge merge = replica.merge([&](NodeId, const Request& request) -> Result<Reply> {
        if (calls++ != moment) return answer_of_donor(request);
        const LogIndex next = replica.state->applied_index(kGroup).next();
        CHECK(replica.state->apply({{kGroup, {kSealed, next, raft::EntryKind::no_op, {}}}}));
        content = *replica.state->content_digest(kGroup);
        kinds_of_calls.insert(request.what.index());
        return answer_of_donor(request);
      });
      const Result<void> merged = merge.apply_whole_log({kDonor});
      was_replaced = content.has_value();
      ASSERT_EQ(merged.has_value(), !was_replaced);
      if (merged) {
        EXPECT_EQ(replica.value_of("y"), "first");
        EXPECT_EQ(merge.lost(), std::vector{range_of_key("z")});
        return;
      }
      EXPECT_EQ(merged.error().code, ErrorCode::conflict);
      EXPECT_EQ(*replica.state->content_digest(kGroup), *content);
    });
  }
  EXPECT_EQ(kinds_of_calls.size(), 4U);
}

TEST(MergeTest, ItTakesNoRowsFromADonorWhoseStateChangesMeanwhile) {
  OneMachine machine;
  machine.run([](Env& env) {
    Sealed replica(env, three_writes(), 1);
    Merge merge = replica.merge([](NodeId, const Request& request) -> Result<Reply> {
      Reply reply = answer_of_donor(request);
      if (std::holds_alternative<RowsRequest>(request.what)) reply.at.term = kSealed;
      return reply;
    });
    EXPECT_FALSE(merge.advance(LogIndex(1), {kDonor}));
    EXPECT_EQ(replica.value_of("y"), "absent");
    EXPECT_EQ(merge.doubted(), std::vector{range_of_key("y")});
  });
}

// A state with such a row could not be opened again.
TEST(MergeTest, ItTakesNoRowOfATransactionThatHoldsAnotherCommand) {
  OneMachine machine;
  machine.run([](Env& env) {
    const Bytes key = Bytes(kv::kPreparedRows) + Bytes(16, 't');
    Sealed replica(env, three_writes(), 1);
    const auto donor = [&](NodeId, const Request& request) -> Result<Reply> {
      Reply reply = answer_of_donor(request);
      reply.rows = {{key, {replica.log.front().data, time_of(1).value}}};
      return reply;
    };
    Merge merge(kGroup, *replica.core, *replica.state, {range_of_key(key)}, donor, env.log);
    const Result<void> merged = merge.advance(LogIndex(1), {kDonor});
    ASSERT_FALSE(merged);
    EXPECT_EQ(merged.error().code, ErrorCode::corrupt);
    EXPECT_EQ(replica.value_of(key), "absent");
    EXPECT_EQ(merge.doubted(), std::vector{range_of_key(key)});
  });
}

// The donor's state ends beyond this log, so only the start of its log can show a common history.
TEST(MergeTest, ItPassesADamagedEntryOnlyIfADonorsStateIncludesIt) {
  const struct {
    raft::LogStart its_log_start;
    LogIndex reached;
  } cases[] = {{{LogIndex(3), kTerm}, LogIndex(3)},
               {{LogIndex(3), kTerm.next()}, LogIndex(1)},
               {{LogIndex(1), kTerm}, LogIndex(1)}};
  for (const auto& one : cases) {
    SCOPED_TRACE(&one - cases);
    OneMachine machine;
    machine.run([&](Env& env) {
      Sealed replica(env, three_writes(), 1, {LogIndex(2)});
      Merge merge = replica.merge([&](NodeId, const Request&) -> Result<Reply> {
        Reply reply{.at = {LogIndex(9), kTerm.next()}};
        reply.report.replicas.emplace_back().log_start = one.its_log_start;
        return reply;
      });
      ASSERT_TRUE(merge.advance(LogIndex(3), {kDonor}));
      EXPECT_EQ(replica.state->applied_index(kGroup), one.reached);
    });
  }
}

TEST(MergeTest, ABatchWhoseTokenIsLostCountsOnlyIfItsConditionsHeld) {
  const kv::Prepare open{Bytes(16, 't'),          kGroup, {kGroup},         time_of(2),
                         std::chrono::minutes(1), {},     {{"w", "locked"}}};
  const struct {
    std::vector<kv::Command> between;
    Bytes found;
  } cases[] = {{{put("b", "y", "new", {{"y", Kind::exists}})}, "new"},
               {{put("b", "y", "new", {{"y", Kind::absent}})}, "old"},
               {{put("b", "y", "new", {{"x", Kind::exists}})}, "old"},
               {{put("b", "y", "new", {{"y", Kind::version_is, time_of(1).value}})}, "new"},
               {{put("b", "y", "new", {{"y", Kind::version_is, 7}})}, "old"},
               {{put("b", "y", "new"), put("b", "y", "copy")}, "new"},
               {{open, put("b", "y", "new", {{"w", Kind::absent}})}, "in doubt"}};
  for (const auto& one : cases) {
    SCOPED_TRACE(&one - cases);
    OneMachine machine;
    machine.run([&](Env& env) {
      std::vector<kv::Command> commands{put("a", "y", "old")};
      commands.append_range(one.between);
      commands.emplace_back(put("c", "z", "last"));
      Sealed replica(env, commands, commands.size());
      Merge merge = replica.merge();
      ASSERT_TRUE(
          merge.take_logged_rows({.versions = {}, .removed = {}, .plain_after = LogIndex()}));
      EXPECT_EQ(merge.doubted().empty() ? replica.value_of("y") : "in doubt", one.found);
    });
  }
}

TEST(MergeTest, ItTakesNoRowsFromALogThatIsCutMeanwhile) {
  OneMachine machine;
  machine.run([&](Env& env) {
    Sealed replica(env, {put("a", "y", "old"), put("b", "y", "new"), put("c", "z", "last")}, 3);
    Merge merge = replica.merge();
    // The digest holds the state's lock on a slow disk, so the merge waits at its first entry.
    machine.disk().slow_down(std::chrono::milliseconds(1));
    TaskGroup others(env.scheduler);
    others.spawn("cut", [&] {
      CHECK(replica.state->content_digest(kGroup));
      replica.core->compact(LogIndex(2));
    });
    env.scheduler.sleep_for(Duration(1));
    const Result<void> taken = merge.take_logged_rows();
    ASSERT_FALSE(taken);
    EXPECT_EQ(taken.error().message, "the log of g0 has changed");
    EXPECT_EQ(replica.value_of("y"), "absent");
    EXPECT_EQ(merge.doubted(), std::vector{range_of_key("y")});
  });
}

TEST(MergeTest, AReadThatFailsOnceDoesNotCostTheRemainsOfARow) {
  OneMachine machine;
  machine.run([&](Env& env) {
    // The value has pages of its own, and only the search for its remains reads those.
    Sealed replica(env, {put("a", "x", Bytes(20'000, 'v'))}, 1);
    replica.empty_cache();
    Merge merge(kGroup, *replica.core, *replica.state, {range_of_key("x")}, {}, env.log);
    ASSERT_TRUE(merge.apply_whole_log({}));
    const auto head_of = [](BytesView, BytesView value) { return Bytes(value.substr(0, 3)); };
    // The read fails, and so do the three that would tell a bad sector from a passing error.
    machine.disk().fail_next(sim::DiskOperation::read, 4, "state/");
    EXPECT_FALSE(merge.finish({}, head_of));
    EXPECT_TRUE(merge.finish({}, head_of));
    EXPECT_EQ(replica.value_of("x"), "vvv");
  });
}

// A replica that may not know its ranges may have taken rows that the healthy ones have refused.
TEST(MergeTest, CopiedRowsAreInDoubtIfTheGroupsRangesAre) {
  const kv::KeyRange shard{"m", "n"};
  for (const bool lacks_ranges : {false, true}) {
    OneMachine machine;
    machine.run([&](Env& env) {
      const kv::CopyRows copy{1, shard, time_of(1), {shard}, {{"moved", {"v", 1}}}};
      Sealed replica(env, {put("a", "y", "old"), copy}, 1);
      const Bytes missing = lacks_ranges ? Bytes(kv::kOwnershipRow) : "y";
      Merge merge(kGroup, *replica.core, *replica.state, {range_of_key(missing)}, {}, env.log);
      ASSERT_TRUE(merge.advance(LogIndex(2), {}));
      EXPECT_EQ(Doubts(merge.doubted()).intersects(range_of_key("moved")), lacks_ranges);
    });
  }
}

TEST(MergeTest, NoOlderPageBringsBackTheRecordOfAForgottenTransaction) {
  OneMachine machine;
  machine.run([](Env& env) {
    const Bytes id(16, 't');
    const kv::Prepare prepare{id, kGroup,      {kGroup}, time_of(1), std::chrono::minutes(1),
                              {}, {{"w", "v"}}};
    const Sealed replica(env, {prepare, kv::Decide{id, kv::Decide::Kind::abort}, kv::Forget{id}},
                         3);
    const auto unsure = rows_written(replica.core->log(), LogIndex(1), {LogIndex(3), kTerm});
    ASSERT_TRUE(unsure);
    const Bytes record = Bytes(kv::kRecordRows) + id;
    EXPECT_TRUE(unsure->removed.contains(record));
    EXPECT_FALSE(unsure->versions.contains(record));
  });
}

TEST(MergeTest, TheDoubtsOfAnUnfinishedMergeStayWithAStateThatIsSetAside) {
  OneMachine machine;
  machine.run([](Env& env) {
    Sealed replica(env, three_writes(), 1);
    ASSERT_TRUE(replica.merge().advance(LogIndex(2), {}));
    const std::vector doubted{range_of_key("y")};
    EXPECT_EQ(*stored_doubts(kGroup, *replica.core, *replica.state), doubted);
    replica.set_state_aside();
    EXPECT_EQ(*set_aside_doubts(kGroup, *replica.core, *replica.state), doubted);
  });
}

}  // namespace keelson::recovery::merge_test
