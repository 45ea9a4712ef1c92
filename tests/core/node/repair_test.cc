// The repair pass on whole nodes: when it runs, what waits for it, and what it reports.
#include <gtest/gtest.h>

#include "core/access/users.h"
#include "core/dynamodb/store/left_behind.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/recovery/recovery.h"
#include "core/sns/fan_out.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;
using State = recovery::RepairReport::State;

class RepairJobTest : public testing::Test {
 protected:
  static constexpr std::size_t kGroups = 3;

  RepairJobTest() {
    for (std::size_t group = 0; group < kGroups; ++group) nodes_.elect(GroupId(group));
    nodes_.run_for(2s);
  }

  void write(const std::vector<kv::Mutation>& mutations) {
    ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
      return node.coordinator().execute({.mutations = mutations}, Deadline::never()).has_value();
    }));
  }
  std::optional<Bytes> read(const Bytes& key) {
    const auto row = nodes_.on(
        1, [&](Node& node) { return node.coordinator().get({key}, Deadline::never())->at(0); });
    return row ? std::optional(row->value) : std::nullopt;
  }
  void recover(const std::set<GroupId>& groups) {
    ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
      return node.recovery().recover(groups, {NodeId(2), NodeId(3)}, Deadline::never()).has_value();
    }));
  }
  // The group then outlives the other two nodes.
  void leave_to_first_node(GroupId group) {
    for (const NodeId leaver : {NodeId(2), NodeId(3)}) {
      ASSERT_TRUE(nodes_.on(nodes_.leader(group), [&](Node& node) {
        return node.raft().change_configuration(group, raft::Remove{leaver},
                                                node.raft().core(group).configuration().index,
                                                Deadline::never());
      }));
      nodes_.run_for(2s);
    }
  }
  // Returns the table's mark, which another group has. Either that group has missed the deletion
  // of the table, or the catalogue has lost the record.
  Bytes write_table_without_record(GroupId catalogue) {
    api::dynamodb::Table table{.name = "gone", .id = Bytes(16, 't'), .partitions = 8};
    table.is_on_demand = true;
    table.key.partition = "p";
    table.attributes["p"] = {};
    const kv::ShardMap map = nodes_.cluster().node(1)->coordinator().shards();
    std::uint32_t partition = 0;
    while (map.group_of(mark_key(table, partition)) == catalogue) ++partition;
    write({{mark_key(table, partition), Bytes()},
           {record_copy_key(table, partition), table.encode()}});
    return mark_key(table, partition);
  }
  recovery::RepairReport report() {
    return nodes_.on(
        1, [](Node& node) { return *node.recovery().repairs().report(Deadline::never()); });
  }
  // Asks for a pass, and returns its findings.
  std::vector<std::string> repair() {
    EXPECT_TRUE(nodes_.on(2, [](Node& node) {
      return node.recovery().repairs().request(Deadline::never()).has_value();
    }));
    nodes_.run_for(3s);
    const recovery::RepairReport done = report();
    EXPECT_EQ(done.state, State::done);
    std::vector<std::string> findings;
    for (const recovery::Finding& one : done.findings) {
      findings.push_back(one.what + " " + one.name + " " + one.item);
    }
    return findings;
  }

  WorldOfNodes nodes_{3, kGroups};
};

TEST_F(RepairJobTest, NothingIsCollectedUntilAllGroupsAreBackAndRepaired) {
  EXPECT_EQ(report().state, State::none);
  api::dynamodb::Table deleted;
  deleted.id = Bytes(16, 't');
  const kv::Mutation remains = api::dynamodb::leave_table_behind(deleted);
  const GroupId catalogue = nodes_.cluster().node(1)->coordinator().group_of(remains.key);
  const GroupId late(catalogue == GroupId(1) ? 2 : 1);
  nodes_.cluster().machine(2).kill();
  nodes_.cluster().machine(3).kill();
  nodes_.run_for(2s);
  recover({GroupId(0), GroupId(3 - late.value)});
  write({remains});
  nodes_.run_for(20s);
  EXPECT_EQ(report().state, State::due);
  EXPECT_TRUE(read(remains.key).has_value());

  nodes_.cluster().machine(1).crash();
  nodes_.cluster().machine(1).restart();
  nodes_.run_for(20s);
  EXPECT_TRUE(read(remains.key).has_value()) << "a restart does not end the wait";

  recover({late});
  nodes_.run_for(20s);
  EXPECT_EQ(report().state, State::done);
  EXPECT_FALSE(read(remains.key).has_value());
}

TEST_F(RepairJobTest, AReportHasTheFindingsOfTheLastPassOnly) {
  write({{api::sns::cursor_key("news.fifo"), "next"}});
  EXPECT_EQ(repair(), std::vector<std::string>{"publication_lost news.fifo "});
  EXPECT_FALSE(read(api::sns::cursor_key("news.fifo")).has_value());
  EXPECT_EQ(repair(), std::vector<std::string>());
}

TEST_F(RepairJobTest, FullDisksTakeTheRepairThatTheCollectorsWaitFor) {
  nodes_.cluster().set_flags([](NodeConfig& config) { config.disk_reserve_bytes = 4 << 20; });
  access::UserRecord user{.name = "ann", .keys = {{"KEPT", "a"}, {"NO-ROW", "b"}}};
  write({{access::user_row("ann"), user.encode()}, {access::key_row("KEPT"), user.encode()}});
  for (sim::Machine* const machine : nodes_.cluster().machines()) {
    machine->kill();
    machine->disk().leave_free(2 << 20);
    machine->restart();
  }
  nodes_.run_for(5s);
  ASSERT_TRUE(nodes_.cluster().node(1)->raft().disk_is_full());
  EXPECT_FALSE(repair().empty());
  user.keys.pop_back();
  EXPECT_EQ(read(access::user_row("ann")), user.encode());
}

TEST_F(RepairJobTest, AKeyThatOneSideLacksIsRevokedAndTheOthersGetTheNewestRecord) {
  access::UserRecord user{.name = "ann", .keys = {{"KEPT", "a"}, {"NO-ROW", "b"}}};
  write({{access::user_row("ann"), user.encode()}, {access::key_row("UNLISTED"), user.encode()}});
  user.is_disabled = true;
  write({{access::key_row("KEPT"), user.encode()}});
  EXPECT_EQ(repair(), (std::vector<std::string>{"key_lost ann NO-ROW", "key_lost ann UNLISTED",
                                                "settings_restored ann "}));
  user.keys.pop_back();
  EXPECT_EQ(read(access::user_row("ann")), user.encode());
  EXPECT_EQ(read(access::key_row("KEPT")), user.encode());
  EXPECT_EQ(read(access::key_row("UNLISTED")), std::nullopt);
}

TEST_F(RepairJobTest, ANodeThatHasJustStartedTrustsAHealthyCatalogue) {
  const kv::ShardMap map = nodes_.cluster().node(1)->coordinator().shards();
  const GroupId catalogue = map.group_of(api::dynamodb::table_records().from);
  ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
    return node.coordinator().shard_directory().change(kv::SplitShard{"split"}, map.version(),
                                                       Deadline::never());
  }));
  const Bytes mark = write_table_without_record(catalogue);
  std::set<GroupId> lost{GroupId(0), GroupId(1), GroupId(2)};
  for (const GroupId group : std::set{GroupId(0), catalogue}) {
    lost.erase(group);
    leave_to_first_node(group);
  }
  for (const std::size_t number : {2, 3}) nodes_.cluster().machine(number).kill();
  nodes_.run_for(2s);
  recover(lost);
  nodes_.cluster().machine(1).kill();
  nodes_.cluster().machine(1).restart();
  nodes_.run_for(10s);
  EXPECT_EQ(report().state, State::done);
  EXPECT_FALSE(read(mark).has_value());
}

TEST_F(RepairJobTest, ACatalogueStaysInDoubtAfterItHasLeftItsRecoveredGroup) {
  const auto shards = [&] { return nodes_.cluster().node(1)->coordinator().shards(); };
  const Bytes first_record = api::dynamodb::table_records().from;
  const GroupId lost = shards().group_of(first_record);
  const GroupId healthy(lost == GroupId(0) ? 1 : 0);
  const GroupId late(3 - lost.value - healthy.value);
  const Bytes mark = write_table_without_record(lost);
  leave_to_first_node(healthy);
  for (const std::size_t number : {2, 3}) nodes_.cluster().machine(number).kill();
  nodes_.run_for(2s);
  recover({lost});
  nodes_.run_for(2s);
  const kv::ShardMap map = shards();
  const kv::MoveShard move{map.range_of(first_record).from, healthy};
  ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
    return node.coordinator().shard_directory().change(move, map.version(), Deadline::never());
  }));
  nodes_.run_for(10s);
  ASSERT_EQ(shards().group_of(first_record), healthy);
  ASSERT_EQ(report().state, State::due);
  recover({late});
  nodes_.run_for(20s);
  EXPECT_EQ(report().state, State::done);
  EXPECT_TRUE(read(mark).has_value());
}

}  // namespace
}  // namespace keelson
