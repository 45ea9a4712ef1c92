#include "scenarios/node/storms/harm/copy_census.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {
namespace {

class CopyCensusTest : public testing::Test {
 protected:
  Report report_;
  RaftChecks logs_{report_};
  const GroupId group_{0};
  const DamageCost row_{.rows = {"a row"}};
  const DamageCost vault_row_{.rows = {"vault-o01"}};
  const DamageCost entry_{.entries = {{group_, raft::LogIndex(1), raft::Term(1)}}};
  const raft::Entry write_{raft::Term(1), raft::LogIndex(1), raft::EntryKind::command,
                           kv::encode_command(kv::Batch{.mutations = {{"vault-o01", "v"}}})};
};

TEST_F(CopyCensusTest, OnlyTheVaultMayBeDamagedOnAMajority) {
  const DamageCost state{DamageCost::kState};
  const DamageCost disk{DamageCost::kPromises};
  const struct {
    std::size_t voters;
    DamageCost first;
    DamageCost second;
    bool is_affordable;
  } cases[] = {{3, row_, row_, false},      {5, row_, row_, true},   {3, row_, entry_, true},
               {3, entry_, entry_, false},  {3, state, row_, false}, {3, entry_, state, false},
               {3, disk, vault_row_, true}, {2, {}, entry_, true},   {2, {}, disk, false},
               {4, state, state, true},     {4, disk, disk, false}};
  for (const auto& each : cases) {
    CopyCensus census({.voters = each.voters}, logs_);
    census.note(0, each.first);
    EXPECT_EQ(census.can_afford(1, each.second), each.is_affordable) << &each - std::data(cases);
  }
}

TEST_F(CopyCensusTest, TheLastCopyCountsOnlyWhileItIsCurrent) {
  CopyCensus census({.harms_states = true}, logs_);
  census.on_applied(group_, write_);
  census.note(0, vault_row_);
  EXPECT_EQ(census.rows_without_copy().size(), 0);
  census.note(1, vault_row_);
  EXPECT_EQ(census.rows_without_copy().size(), 1);
  logs_.on_durable_entry(NodeId(3), group_, write_, {});
  EXPECT_EQ(census.rows_without_copy().size(), 0);
  logs_.on_durable_start(NodeId(1), group_, {raft::LogIndex(9), raft::Term(1)}, true, {});
  EXPECT_EQ(census.rows_without_copy().size(), 1);
}

TEST_F(CopyCensusTest, ItNamesTheLastGoodCopy) {
  CopyCensus census({}, logs_);
  census.on_applied(group_, write_);
  logs_.on_durable_entry(NodeId(2), group_, write_, {});
  for (const std::size_t machine : {0, 2}) {
    census.note(machine, vault_row_);
    census.note(machine, entry_);
  }
  const auto copy = census.good_copy_of_row_with("vault-o01");
  ASSERT_TRUE(copy);
  EXPECT_EQ(copy->machine, 1);
  EXPECT_EQ(copy->entry, *entry_.entries.begin());
  EXPECT_FALSE(census.good_copy_of_row_with("vault-o02"));
  EXPECT_EQ(census.good_copies_of_entries_without(0).at(0).machine, 1);
  EXPECT_TRUE(census.good_copies_of_entries_without(1).empty());
}

TEST_F(CopyCensusTest, ADeletedStateHasNoCopyOfEarlierWrites) {
  CopyCensus census({}, logs_);
  census.on_removed(2, group_);
  census.on_applied(group_, write_);
  logs_.on_durable_entry(NodeId(3), group_, write_, {});
  census.note(0, vault_row_);
  census.note(1, vault_row_);
  census.on_removed(1, group_);
  census.on_removed(2, GroupId(1));
  EXPECT_EQ(census.rows_without_copy().size(), 0);
  census.on_removed(2, group_);
  EXPECT_EQ(census.rows_without_copy().size(), 1);
}

TEST_F(CopyCensusTest, ACopyOfAnEarlierEpochReplacesNothing) {
  CopyCensus census({}, logs_);
  census.on_applied(group_, write_);
  EXPECT_EQ(census.with_void_copies(0, row_, {}).size(), 1);
  EXPECT_FALSE(census.can_afford(census.with_void_copies(0, row_, {group_})));
  raft::Entry first = write_;
  first.term = raft::first_term_of(raft::Epoch(1));
  first.index = raft::first_index_of(raft::Epoch(1));
  census.on_applied(group_, first);
  logs_.on_durable_start(NodeId(1), group_, {first.index, first.term}, true, {});
  EXPECT_EQ(census.with_void_copies(0, vault_row_, {}).at(2).rows, vault_row_.rows);
  EXPECT_EQ(census.with_void_copies(1, vault_row_, {}).size(), 1);
  logs_.on_durable_start(NodeId(3), group_, {first.index, first.term}, true, {});
  EXPECT_FALSE(census.with_void_copies(0, vault_row_, {}).contains(2));
}

TEST_F(CopyCensusTest, DamageToASealedNodeCostsItsPeersOnlyIfItBeginsThatEpoch) {
  const NodeId struck(1);
  const raft::Epoch sealed(1);
  const struct {
    NodeId founder;
    raft::Epoch epoch;
    std::size_t rows_lost;
  } cases[] = {{struck, sealed, 1}, {NodeId(2), sealed, 0}, {struck, sealed.next(), 0}};
  for (const auto& each : cases) {
    RaftChecks logs(report_);
    CopyCensus census({}, logs);
    census.on_applied(group_, write_);
    EXPECT_TRUE(census.may_found(struck, /*is_running=*/true).empty());
    raft::HardState state;
    state.current_term = raft::first_term_of(sealed);
    logs.on_durable_state(struck, group_, state, {});
    EXPECT_EQ(census.may_found(struck, /*is_running=*/true), std::set{group_});
    EXPECT_TRUE(census.may_found(struck, /*is_running=*/false).empty());
    census.note_while_sealed(struck, group_, vault_row_);
    census.follow_recoveries();
    EXPECT_EQ(census.rows_without_copy().size(), 0);
    const raft::LogStart start{raft::first_index_of(each.epoch), raft::first_term_of(each.epoch)};
    logs.on_durable_start(each.founder, group_, start, true, {});
    census.follow_recoveries();
    EXPECT_EQ(census.rows_without_copy().size(), each.rows_lost) << &each - std::data(cases);
    EXPECT_EQ(census.may_found(struck, /*is_running=*/false).size(), each.rows_lost);
  }
}

TEST_F(CopyCensusTest, OnlyMembersHaveVoidCopies) {
  CopyCensus census({.do_replicas_move = true}, logs_);
  const raft::Epoch epoch(1);
  const raft::LogStart start{raft::first_index_of(epoch), raft::first_term_of(epoch)};
  raft::Configuration placed;
  for (const NodeId node : {NodeId(3), NodeId(4), NodeId(5)}) placed.members[node].is_voter = true;
  placed.index = start.index;
  census.on_applied(
      group_, {start.term, start.index, raft::EntryKind::configuration, raft::encode(placed)});
  logs_.on_durable_start(NodeId(3), group_, start, true, {});
  logs_.on_durable_start(NodeId(4), group_, start, true, {});
  EXPECT_TRUE(census.with_void_copies(2, row_, {}).contains(4));
  logs_.on_durable_start(NodeId(5), group_, start, true, {});
  EXPECT_EQ(census.with_void_copies(2, row_, {}).size(), 1);
}

TEST_F(CopyCensusTest, ALostDiskMayCostAMajorityOnlyUntilARecoveredGroupHasItsVoters) {
  const struct {
    raft::Epoch epoch;
    std::uint32_t voters;
    DamageCost cost;
    bool may_lose;
  } cases[] = {{raft::Epoch(1), 2, {DamageCost::kPromises}, true},
               {raft::Epoch(1), 3, {DamageCost::kPromises}, false},
               {raft::Epoch(1), 2, row_, false},
               {raft::Epoch(0), 2, {DamageCost::kPromises}, false}};
  for (const auto& each : cases) {
    CopyCensus census({}, logs_);
    raft::Configuration members;
    for (std::uint32_t id = 1; id <= 3; ++id)
      members.members[NodeId(id)].is_voter = id <= each.voters;
    members.index = raft::first_index_of(each.epoch).next();
    census.on_applied(group_, {raft::first_term_of(each.epoch), members.index,
                               raft::EntryKind::configuration, raft::encode(members)});
    census.note(0, each.cost);
    EXPECT_EQ(census.may_have_lost_majority(), each.may_lose) << &each - std::data(cases);
  }
}

TEST_F(CopyCensusTest, ARepeatedMoveBringsNoOldValueBack) {
  CopyCensus census({}, logs_);
  const kv::Command rows = kv::ReceiveRows{1, {}, {kv::Row{"vault-o01", {"old", 1}}}};
  const kv::Command own = kv::OwnRange{1};
  const kv::Command write = kv::Batch{.mutations = {{"vault-o01", "new"}}};
  raft::Entry entry = write_;
  for (const kv::Command& command : {rows, own, write, rows, own}) {
    entry.data = kv::encode_command(command);
    census.on_applied(group_, entry);
    entry.index = entry.index.next();
  }
  census.note(0, vault_row_);
  census.note(1, vault_row_);
  EXPECT_EQ(census.rows_without_copy().at(0).value.value, "new");
}

TEST_F(CopyCensusTest, AMajorityOwesServiceOnlyIfItHasEachDamagedEntry) {
  CopyCensus census({}, logs_);
  logs_.on_durable_entry(NodeId(1), group_, write_, {});
  logs_.on_durable_entry(NodeId(2), group_, write_, {});
  census.note(0, entry_);
  EXPECT_TRUE(census.has_all_without(2));
  EXPECT_FALSE(census.has_all_without(1));
}

}  // namespace
}  // namespace keelson::scenarios
