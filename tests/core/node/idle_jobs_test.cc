// Background jobs skip their reads while nothing changes, and still find new work.
#include <gtest/gtest.h>

#include "core/coordinator/rare_rows.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/kv/group_machine.h"
#include "scenarios/node/clients/json_clients.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// The parameter says whether the leader changes between the idle time and the work.
class IdleJobsTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr GroupId kGroup{0};

  IdleJobsTest() {
    nodes_.elect();
    nodes_.run_for(10s);
  }

  void maybe_change_leader() {
    if (!GetParam()) return;
    nodes_.cluster().machine(nodes_.leader()).kill();
    nodes_.run_for(1s);
    CHECK(nodes_.leader() != 0);
  }

  std::size_t rows_in(const kv::KeyRange& range) {
    return nodes_.on(nodes_.leader(), [&](Node& node) {
      return node.state().scan(kGroup, range.from, range.to, 100)->size();
    });
  }

  void create_and_delete_table() {
    sim::Machine& machine = nodes_.world().add_machine("client");
    machine.start([&](Env& env) {
      scenarios::DynamoDbClient client(env, machine, nodes_.world().choices().stream("client"), 3);
      const std::string table = R"({"TableName":"abc","BillingMode":"PAY_PER_REQUEST",
          "KeySchema":[{"AttributeName":"p","KeyType":"HASH"}],
          "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"}]})";
      EXPECT_TRUE(client.ask({"CreateTable", table}, 5s).is_done());
      EXPECT_TRUE(client.ask({"DeleteTable", R"({"TableName":"abc"})"}, 5s).is_done());
    });
    CHECK(nodes_.world().run_until([&] { return !machine.is_running(); },
                                   nodes_.world().now() + 20s));
  }

  WorldOfNodes nodes_;
};

TEST_P(IdleJobsTest, TheJanitorRemovesTheRemainsOfTheFirstTable) {
  create_and_delete_table();
  ASSERT_EQ(rows_in(api::dynamodb::left_behind_keys()), 1u);
  maybe_change_leader();
  nodes_.run_for(NodeConfig().dynamodb_upkeep_interval + 500ms);
  EXPECT_EQ(rows_in(api::dynamodb::left_behind_keys()), 0u);
}

TEST_P(IdleJobsTest, TheResolverForgetsTheFirstDecision) {
  ASSERT_TRUE(nodes_.on(nodes_.leader(), [](Node& node) {
    const kv::Decide decide{.transaction = "t", .kind = kv::Decide::Kind::abort_if_expired};
    return node.coordinator().client().command(kGroup, decide, {}, Deadline::never()).has_value();
  }));
  const kv::KeyRange records{Bytes(kv::kRecordRows), kv::end_of(kv::kRecordRows)};
  ASSERT_EQ(rows_in(records), 1u);
  maybe_change_leader();
  nodes_.run_for(kv::kTransactionAgeMax + 2s);
  EXPECT_EQ(rows_in(records), 0u);
}

TEST_P(IdleJobsTest, AFollowerSeesARareRowComeAndGo) {
  const std::size_t follower = 1 + nodes_.leader() % 3;
  kv::RareRows rows(nodes_.cluster().node(follower)->state(), {"a", "b"});
  const auto count = [&] {
    return nodes_.on(follower, [&](Node&) { return rows.scan(kGroup, 10)->size(); });
  };
  EXPECT_EQ(count(), 0u);
  maybe_change_leader();
  for (const bool is_there : {true, false, true}) {
    ASSERT_TRUE(nodes_.on(nodes_.leader(), [&](Node& node) {
      const auto value = is_there ? std::optional<Bytes>("value") : std::nullopt;
      const kv::Batch batch{.mutations = {{"a1", value}}};
      return node.coordinator().execute(batch, Deadline::never()).has_value();
    }));
    nodes_.run_for(500ms);
    EXPECT_EQ(count(), is_there ? 1u : 0u);
  }
}

TEST_P(IdleJobsTest, WithoutTablesTheJanitorNeedsNoQuorum) {
  maybe_change_leader();
  nodes_.run_for(5s);
  const auto reads = [&] {
    return nodes_.cluster().node(nodes_.leader())->raft().read_rounds(kGroup).begun;
  };
  const auto reads_in = [&](Duration span) {
    const auto before = reads();
    nodes_.run_for(span);
    return reads() - before;
  };
  const auto without_tables = reads_in(20s);
  ASSERT_TRUE(nodes_.on(nodes_.leader(), [](Node& node) {
    const kv::Batch batch{.mutations = {{api::dynamodb::catalogue_keys().from + "x", ""}}};
    return node.coordinator().execute(batch, Deadline::never()).has_value();
  }));
  EXPECT_GE(reads_in(20s), without_tables + 10);
}

INSTANTIATE_TEST_SUITE_P(LeaderChanges, IdleJobsTest, testing::Bool());

}  // namespace
}  // namespace keelson
