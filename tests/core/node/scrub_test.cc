// Rows that differ on one replica although all their checksums are right.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "core/storage/sqlite_database.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

class ScrubbedCluster {
 public:
  static constexpr std::size_t kRows = 400;  // Several slices.

  explicit ScrubbedCluster(std::size_t size, Duration interval = std::chrono::seconds(5))
      : nodes_(config_with(size, interval)) {
    kv::Batch batch;
    for (std::size_t row = 0; row < kRows; ++row) {
      batch.mutations.push_back({fmt::format("key/{:03}", row), Bytes(100, 'x')});
    }
    CHECK(nodes_.on(nodes_.elect(), [&](Node& node) {
      return node.coordinator().execute(batch, Deadline::never()).has_value();
    }));
    nodes_.run_for(std::chrono::milliseconds(200));
  }

  // Stops the node, and changes its database behind its back.
  void change(std::size_t number, const std::string& sql) {
    CHECK(nodes_.on(number, [](Node& node) { return node.raft().compact_now().has_value(); }));
    sim::Machine& machine = nodes_.cluster().machine(number);
    machine.kill();
    nodes_.run_for(std::chrono::milliseconds(1));
    machine.start([&](Env& env) {
      const auto files = SqliteFiles::open(env.disk, "state/state.db", SqliteFiles::Purpose::use,
                                           env.random.identifier(), Deadline::never());
      CHECK((*SqliteDatabase::open(**files, {}))->execute(sql.c_str()).has_value());
    });
    nodes_.run_for(std::chrono::milliseconds(50));
    nodes_.cluster().start();
    nodes_.elect();
  }

  // Restarts nodes that end, as a supervisor does.
  void run_for_seconds(int seconds) {
    for (int step = 0; step < 10 * seconds; ++step) {
      nodes_.run_for(std::chrono::milliseconds(100));
      nodes_.cluster().start();
    }
  }

  std::size_t right_rows(std::size_t number) {
    const auto rows = nodes_.on(
        number, [](Node& node) { return *node.state().scan(GroupId(0), "key/", "key0", 1000); });
    return std::ranges::count(rows, Bytes(100, 'x'),
                              [](const auto& row) { return row.value.value; });
  }
  bool was_repaired(std::size_t number) {
    return nodes_.cluster().machine(number).disk().visible_file("state/state.db.damaged") !=
           nullptr;
  }
  std::uint64_t total(std::size_t number, const std::string& what) {
    api::Metrics& metrics = nodes_.cluster().node(number)->metrics();
    return metrics.counter("keelson_scrub_" + what + "_total", "").value();
  }
  WorldOfNodes& nodes() { return nodes_; }

 private:
  static NodeConfig config_with(std::size_t size, Duration interval) {
    NodeConfig config = scenarios::scenario_config(size, 1);
    config.scrub_interval = interval;
    config.balance_interval = Duration::zero();
    return config;
  }

  WorldOfNodes nodes_;
};

constexpr const char* kChangeRow = "UPDATE kv SET value=x'00' WHERE key=CAST('key/300' AS BLOB)";

TEST(ScrubTest, TheReplicaThatDiffersIsReplacedWhetherItLeadsOrFollows) {
  for (const char* const sql : {kChangeRow, "DELETE FROM kv WHERE key=CAST('key/399' AS BLOB)"}) {
    for (const NodeId leader : {NodeId(1), NodeId(2)}) {
      ScrubbedCluster cluster(3);
      cluster.change(2, sql);
      cluster.run_for_seconds(1);
      (void)cluster.nodes().on(cluster.nodes().leader(), [&](Node& node) {
        return node.raft().transfer_leadership(GroupId(0), leader, Deadline::never()).has_value();
      });
      ASSERT_EQ(cluster.nodes().elect(), leader.value);
      ASSERT_EQ(cluster.right_rows(2), ScrubbedCluster::kRows - 1);
      cluster.run_for_seconds(12);
      for (std::size_t number = 1; number <= 3; ++number) {
        EXPECT_EQ(cluster.right_rows(number), ScrubbedCluster::kRows) << sql;
        EXPECT_EQ(cluster.was_repaired(number), number == 2) << sql;
      }
    }
  }
}

TEST(ScrubTest, WithoutAMajorityItReportsAndDiscardsNothing) {
  ScrubbedCluster cluster(2);
  cluster.change(2, kChangeRow);
  cluster.run_for_seconds(12);
  EXPECT_GT(cluster.total(cluster.nodes().leader(), "errors"), 0u);
  EXPECT_FALSE(cluster.was_repaired(1) || cluster.was_repaired(2));
}

TEST(ScrubTest, TheOnlyReplicaIsKeptAlthoughItIsDamaged) {
  ScrubbedCluster cluster(1);
  cluster.change(1, "UPDATE kv SET value='no reference' WHERE key=CAST('key/300' AS BLOB)");
  cluster.run_for_seconds(12);
  EXPECT_GT(cluster.total(1, "errors"), 0u);
  EXPECT_FALSE(cluster.was_repaired(1));
}

TEST(ScrubTest, EveryMemberReadsEverythingOncePerInterval) {
  ScrubbedCluster cluster(3);
  ScrubbedCluster off(3, Duration::zero());
  cluster.run_for_seconds(8);
  off.run_for_seconds(8);
  for (std::size_t number = 1; number <= 3; ++number) {
    EXPECT_EQ(cluster.total(number, "passes"), 1u);
    EXPECT_GE(cluster.total(number, "bytes"), ScrubbedCluster::kRows * 107);
    EXPECT_EQ(cluster.total(number, "errors") + cluster.total(number, "skipped"), 0u);
    EXPECT_EQ(off.total(number, "bytes"), 0u);
  }
}

}  // namespace
}  // namespace keelson
