// A donor has all rows of a missing range but one.
#include <gtest/gtest.h>

#include "core/raft/epoch.h"
#include "core/recovery/merge.h"
#include "tests/core/raft/test_node.h"
#include "tests/core/storage/one_machine.h"

namespace keelson::recovery {
namespace {

TEST(NarrowedGapTest, TheLastKeyOfARangeKeepsNoOldValue) {
  OneMachine machine;
  machine.run([](Env& env) {
    const GroupId group(0);
    const NodeId donor(2);
    const auto state = *kv::StateStore::open(env, {}, Deadline::never());
    raft::Entry entry{raft::Term(1), raft::LogIndex(1), raft::EntryKind::command,
                      kv::encode_command(kv::Batch{.mutations = {{"y", "old"}}})};
    kv::set_stamp(entry.data, {kv::timestamp_of(10), kv::timestamp_of(10)});
    ASSERT_TRUE(state->apply({{group, entry}}));
    raft::Recovered found{.hard_state = {raft::first_term_of(raft::Epoch(1025)), std::nullopt},
                          .start = {},
                          .log = {entry},
                          .state = state->label(group)};
    found.state.configuration = raft::configuration_of({NodeId(1), donor});
    raft::FixedRandom random;
    const raft::Raft core({.id = NodeId(1), .incarnation = {}}, found, random, env.marks,
                          env.clock.now());

    const auto answer = [&](NodeId, const Request&) -> Result<Reply> {
      Reply reply{.at = {entry.index, entry.term}};
      reply.missing = {range_of_key("y")};
      return reply;
    };
    Merge merge(group, core, *state, {{"y", "z"}}, answer, env.log);
    ASSERT_TRUE(merge.apply_whole_log({donor}));
    ASSERT_EQ(merge.lost(), std::vector{range_of_key("y")});
    ASSERT_TRUE(merge.finish([](BytesView) { return true; }, {}));
    const auto rows = state->scan_with_lost(group, "y", "z", 1);
    ASSERT_TRUE(rows && rows->size() == 1);
    EXPECT_TRUE(rows->front().is_lost);
  });
}

}  // namespace
}  // namespace keelson::recovery
