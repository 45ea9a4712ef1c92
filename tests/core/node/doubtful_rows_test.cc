// Tests what clients and operators see once a recovery has lost writes whose keys it knows.
#include <list>

#include "core/access/users.h"
#include "core/kv/spread.h"
#include "core/node/key_owner.h"
#include "core/repair/row_kinds.h"
#include "core/sqs/store/queue.h"
#include "scenarios/node/storms/harm/overwrites.h"
#include "tests/core/node/damage_fixture.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

// A job that cleans up files named *.log does this.
void remove_log_segments(sim::SimDisk& disk) {
  sim::DiskContent left = disk.visible_content();
  std::erase_if(left.files, [](const auto& file) { return file.first.ends_with(".log"); });
  disk.fill(left);
}

class DoubtfulRowsTest : public testing::Test {
 protected:
  void as_client(const std::function<void(ClusterClient&)>& work) {
    machine_.start([&](Env& env) {
      ClusterClient client(env, machine_, bench_.report, 1);
      work(client);
    });
    ASSERT_TRUE(bench_.context.run_until([&] { return !machine_.is_running(); },
                                         bench_.world.now() + 100s));
  }
  // The writes since the last settle() are lost.
  void lose_the_log() {
    bench_.world.run_for(300ms);
    bench_.cluster.nodes().machine(1).kill();
    remove_log_segments(bench_.cluster.disk(1));
    bench_.cluster.start();
    EXPECT_THAT(recovery_state(), Not(HasSubstr(R"("unreadable_entries":0)")));
    ASSERT_TRUE(bench_.heals_by_recovery());
    bench_.world.run_for(3s);
  }
  Bytes recovery_state() {
    return bench_.cluster.ask({.target = "/admin/api/v1/recovery"}, kAdminPort).body;
  }
  int discard(const std::string& id) {
    const HttpRequest request{"POST",
                              "/admin/api/v1/recovery",
                              {{"Content-Type", "application/json"}},
                              R"({"discard":")" + id + "\"}"};
    return bench_.cluster.ask(request, kAdminPort).status;
  }

  DamageBench bench_{1};
  sim::Machine& machine_ = bench_.world.add_machine("writer");
};

TEST_F(DoubtfulRowsTest, NoKindOfRowKeepsItsBytes) {
  std::list<Overwrite> rows(Overwrite::kinds().begin(), Overwrite::kinds().end());
  const auto expect_first_values = [&](bool are_shown) {
    as_client([&](ClusterClient& client) {
      for (Overwrite& row : rows) EXPECT_EQ(row.shows_first(client), are_shown) << row.name();
    });
  };
  as_client([&](ClusterClient& client) {
    for (Overwrite& row : rows) EXPECT_TRUE(row.write_first(client)) << client.last_answer();
  });
  expect_first_values(true);
  bench_.settle();
  as_client([&](ClusterClient& client) {
    for (Overwrite& row : rows) EXPECT_TRUE(row.write_second(client)) << client.last_answer();
  });
  lose_the_log();
  expect_first_values(false);
  const Bytes names = recovery_state() + bench_.overview();
  for (const char* const name :
       {"object kind-object/key", "a version of object kind-null-version/key",
        "a part of an upload in bucket kind-part", "the policy of bucket kind-bucket-policy",
        "the settings of bucket kind-bucket-tags", "item kind-item: a",
        "an index entry of table kind-local-index", "the settings of table kind-table-tags",
        "the settings of queue kind-queue-policy", "topic kind-topic"}) {
    EXPECT_THAT(names, HasSubstr(name));
  }
  EXPECT_EQ(bench_.cluster.ask({.target = "/kind-null-version/key?versionId=null"}).status, 500);
  EXPECT_EQ(bench_.cluster.ask({"PUT", "/kind-null-version/key", {}, "new"}).status, 200);

  bench_.cluster.accept_losses();
  bench_.world.run_for(3s);
  expect_first_values(false);
  EXPECT_THAT(recovery_state(), HasSubstr(R"("state":"done")"));
  EXPECT_EQ(bench_.cluster.ask({.target = "/kind-bucket-tags/key"}).body, "stays");
  EXPECT_THAT(bench_.cluster.ask({.target = "/kind-bucket-tags?publicAccessBlock"}).body,
              HasSubstr("<IgnorePublicAcls>true</IgnorePublicAcls><RestrictPublicBuckets>true<"));
  EXPECT_EQ(bench_.cluster.ask({"DELETE", "/kind-bucket-policy/key"}).status, 500)
      << "the lost policy may have denied that";
  EXPECT_EQ(bench_.cluster.ask({"DELETE", "/kind-bucket-policy?policy"}).status, 204);
  EXPECT_EQ(bench_.cluster.ask({.target = "/kind-bucket-policy/key"}).body, "stays");
  as_client([](ClusterClient& client) {
    EXPECT_EQ(client.scan("kind-table-tags").value.size(), 1U);
    EXPECT_EQ(client.receive_messages("kind-queue-policy").value.size(), 1U);
  });
}

TEST(RowKindsTest, ARowOfAUserOrOfAnUnknownKindIsRemoved) {
  for (const Bytes& key : {access::user_row("ann"), access::key_row("id"), Bytes("\1\1new/kind")}) {
    EXPECT_FALSE(holds_client_data(key));
    EXPECT_FALSE(remains_of_row(key, "old"));
  }
}

TEST(RowKindsTest, ADoubtfulQueueKeepsOnlyTheDenialsOfItsPolicy) {
  api::sqs::Queue queue;
  queue.name = "orders";
  queue.id = Bytes(16, 'i');
  queue.content = Bytes(8, 'c');
  queue.enforces_policy = true;
  queue.attributes["Policy"] = R"({"Statement":[{"Effect":"Allow"},{"Effect":"Deny"}]})";
  const auto remains = remains_of_row(kv::spread("sqs") + "sqs/queue/orders", queue.encode());
  ASSERT_TRUE(remains);
  EXPECT_EQ(api::sqs::Queue::decode(*remains, 0)->enforced_policy(),
            R"({"Statement":[{"Effect":"Deny"}]})");
}

TEST_F(DoubtfulRowsTest, OneAcceptanceCoversManyItemsButNoLaterLoss) {
  constexpr std::size_t kItems = 300;
  const auto scan = [&] {
    std::optional<std::size_t> items;
    as_client([&](ClusterClient& client) {
      if (const auto reply = client.scan("events"); reply.is_done()) items = reply.value.size();
    });
    return items;
  };
  as_client([](ClusterClient& client) {
    ASSERT_TRUE(client.create_table("events").is_done());
    for (const char* const id : {"kept", "later"}) {
      ASSERT_TRUE(client.put_item("events", {{"id", id}}).is_done());
    }
  });
  bench_.settle();
  as_client([](ClusterClient& client) {
    for (std::size_t first = 0; first < kItems; first += 25) {
      std::string puts;
      for (std::size_t id = first; id < first + 25; ++id) {
        puts += fmt::format(R"(,{{"PutRequest":{{"Item":{{"id":{{"S":"{}"}}}}}}}})", id);
      }
      const std::string request = R"({"RequestItems":{"events":[)" + puts.substr(1) + "]}}";
      ASSERT_TRUE(client.dynamodb("BatchWriteItem", request).is_done());
    }
  });
  lose_the_log();
  EXPECT_FALSE(scan());
  const auto last_index = [&] {
    return bench_.cluster.nodes().node(1)->raft().core(GroupId(0)).last_log_index().value;
  };
  const std::uint64_t before = last_index();
  EXPECT_THAT(bench_.cluster.accept_losses(), HasSubstr("item events: 299"));
  EXPECT_LT(last_index() - before, 10U);
  EXPECT_EQ(scan(), 2U);
  EXPECT_EQ(bench_.cluster.accept_losses(), R"({"accepted":[]})");

  bench_.settle();
  as_client([](ClusterClient& client) {
    ASSERT_TRUE(client.delete_item("events", {"later"}).is_done());
  });
  lose_the_log();
  EXPECT_FALSE(scan());
  bench_.cluster.accept_losses();
  EXPECT_EQ(scan(), 1U);
}

TEST_F(DoubtfulRowsTest, AnObjectWithAGapIsNamedAndAlwaysGetsTheSameStatus) {
  bench_.cluster.put("cat", 600);
  bench_.settle();
  // No request writes only a chunk and its record, but a damaged page may lose just those.
  bench_.cluster.on(1, [](Env&, Node& node) {
    kv::Batch batch;
    for (const auto& [from, to] : {api::s3::blob_records("data"), api::s3::all_chunks("data")}) {
      const auto found = node.coordinator().scan({from, to}, Deadline::never());
      batch.mutations.push_back({found->rows.at(0).key, found->rows.at(0).value.value});
    }
    ASSERT_TRUE(node.coordinator().execute(batch, Deadline::never()));
  });
  lose_the_log();
  bench_.world.run_for(3s);
  EXPECT_THAT(bench_.overview(), HasSubstr("no good copy of: object data/cat."));
  EXPECT_EQ(bench_.status_of("cat"), 500);
  bench_.cluster.accept_losses();
  bench_.cluster.on(1, [](Env&, Node& node) {
    const auto [from, to] = api::s3::all_chunks("data");
    const auto found = node.coordinator().scan({from, to, 1, 0}, Deadline::never());
    ASSERT_EQ(found->rows.size(), 1U);
    ASSERT_TRUE(node.coordinator().execute({.mutations = {{found->rows.at(0).key, std::nullopt}}},
                                           Deadline::never()));
  });
  EXPECT_EQ(bench_.status_of("cat"), 500);
}

TEST_F(DoubtfulRowsTest, DataWithoutARecordStaysUntilItIsDiscarded) {
  bench_.settle();
  as_client([](ClusterClient& client) {
    ASSERT_TRUE(client.create_table("events").is_done() && client.create_queue("jobs").is_done());
    ASSERT_TRUE(client.put_item("events", {{"id", "a"}}).is_done());
    ASSERT_TRUE(client.send_message("jobs", "job").is_done());
  });
  lose_the_log();
  bench_.cluster.accept_losses();
  EXPECT_EQ(discard("0123"), 400);
  for (int strays = 2; strays >= 0; --strays) {
    bench_.world.run_for(3s);
    const JsonText state(recovery_state());
    std::vector<std::string> ids;
    for (const std::string& finding : state.elements("/repair/findings")) {
      if (state.text(finding + "/what") != "record_lost") continue;
      EXPECT_THAT(state.text(finding + "/text"), HasSubstr("recover --discard"));
      ids.push_back(state.text(finding + "/name"));
    }
    ASSERT_EQ(std::ssize(ids), strays);
    if (ids.empty()) break;
    EXPECT_EQ(discard(ids.front()), 204);
  }
  EXPECT_THAT(bench_.overview(), Not(HasSubstr("damage")));
}

// The lost object lies in the shard, or beside it.
TEST(MovingGapsTest, OnlyItsOwnGapsHoldUpAShardAndTheRepairNamesTheCommand) {
  for (const bool has_gap : {false, true}) {
    DamageBench bench(1, 1, 2);
    bench.cluster.put("cat", 600);
    bench.settle();
    bench.cluster.put("cat", 600);
    bench.world.run_for(300ms);
    bench.cluster.nodes().machine(1).kill();
    remove_log_segments(bench.cluster.disk(1));
    ASSERT_TRUE(!bench.heals(1) && bench.heals_by_recovery());
    kv::Coordinator& store = bench.cluster.nodes().node(1)->coordinator();
    const auto change = [&](const kv::ShardChange& what) {
      bench.cluster.on(1, [&](Env&, Node&) {
        *store.shard_directory().change(what, store.shards().version(), Deadline::never());
      });
      bench.world.run_for(2s);
    };
    const kv::KeyRange bucket = api::s3::spread_of_bucket("data");
    const Bytes from = has_gap ? bucket.from : bucket.to;
    const GroupId target(1 - store.group_of(from).value);
    change(kv::SplitShard{from});
    change(kv::MoveShard{from, target});
    EXPECT_EQ(store.group_of(from) != target, has_gap);
    EXPECT_THAT(bench.cluster.ask({.target = "/admin/api/v1/recovery"}, kAdminPort).body,
                HasSubstr(fmt::format(R"("waits_for_acceptance":{})", has_gap)));
    bench.cluster.accept_losses();
    bench.world.run_for(3s);
    EXPECT_EQ(store.group_of(from), target);
  }
}

}  // namespace
}  // namespace keelson::scenarios
