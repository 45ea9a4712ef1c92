// Applications with one everyday bug each. test_cluster.py checks how far their failures shrink.
#include <keelson/storm.h>
#include <rapidcheck/state.h>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// The consumer books a payment before it deletes the message, and keeps no record of that.
KEELSON_TEST(Buggy, ConsumerBooksEachPaymentOnce) {
  ClusterStorm storm(context);
  int sent = 0;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_queue("mypay", {{"VisibilityTimeout", "1"}}); });
    client.until_done([&] { return client.create_table("myledger"); });
  });
  storm.add_workload(rc::gen::inRange(1, 500), [&](ClusterClient& client, int cents) {
    client.send_message("mypay", std::to_string(++sent) + ":" + std::to_string(cents));
  });
  storm.add_client([&](ClusterClient& client) {
    for (; !storm.is_healed(); client.sleep_for(50ms)) {
      for (const auto& message : client.receive_messages("mypay").value) {
        const ItemExpression add{"ADD bookings :one", {{":one", 1}}};
        if (!client.update_item("myledger", message.id, add).is_done()) continue;
        client.delete_message("mypay", message.receipt);
      }
    }
  });
  storm.after_faults([&](ClusterClient& client) {
    for (auto& row : client.until_done([&] { return client.scan("myledger"); }))
      EXPECT_EQ(row["bookings"], "1");
  });
  storm.run();
}

// The cache is written only after a put that is known to have succeeded.
struct CachedStore {
  ClusterClient& client;
  std::map<std::string, std::string> cache = {};
};
using Model = std::set<std::string>;  // It has the keys that were ever put.

struct Put : rc::state::Command<Model, CachedStore> {
  std::string key = *rc::gen::element<std::string>("a", "b", "c", "d");
  std::string value = std::to_string(*rc::gen::inRange(0, 1000));

  void apply(Model& keys) const override { keys.insert(key); }
  void run(const Model&, CachedStore& store) const override {
    if (store.client.put_object("mycache", key, value).is_done()) store.cache[key] = value;
  }
  void show(std::ostream& out) const override { out << "Put " << key << " " << value; }
};

struct Get : rc::state::Command<Model, CachedStore> {
  std::string key = *rc::gen::element<std::string>("a", "b", "c", "d");

  void checkPreconditions(const Model& keys) const override { RC_PRE(keys.contains(key)); }
  void run(const Model&, CachedStore& store) const override {
    const auto stored = store.client.get_object("mycache", key);
    if (stored.is_done() && store.cache.contains(key)) RC_ASSERT(stored.value == store.cache[key]);
  }
  void show(std::ostream& out) const override { out << "Get " << key; }
};

KEELSON_TEST(Buggy, CacheAgreesWithTheStore) {
  ClusterStorm storm(context);
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("mycache"); });
  });
  storm.add_client([](ClusterClient& client) {
    CachedStore store{client};
    rc::state::check(Model(), store, rc::state::gen::execOneOfWithArgs<Put, Get>());
  });
  storm.run();
}

// Two clients read a counter and write it back without a condition.
KEELSON_TEST(Buggy, TicketsAreUnique) {
  ClusterStorm storm(context);
  std::set<int> tickets;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("mytickets"); });
  });
  storm.add_workload(rc::gen::just(0), [&](ClusterClient& client, int) {
    const auto last = client.get_object("mytickets", "last");
    if (!last.is_done()) return;
    const int ticket = std::stoi(last.value.value_or("0")) + 1;
    if (!client.put_object("mytickets", "last", std::to_string(ticket)).is_done()) return;
    EXPECT_TRUE(tickets.insert(ticket).second) << ticket << " was sold twice";
  });
  storm.run();
}

// A transfer is two writes, and the client may be killed between them.
KEELSON_TEST(Buggy, TransfersKeepTheSum) {
  ClusterStorm storm(context, {.client_faults = ClientFaults::kills});
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_table("mybank"); });
  });
  int transfers = 0;
  storm.add_workload(rc::gen::inRange(1, 100), [&](ClusterClient& client, int amount) {
    const std::string id = std::to_string(++transfers);
    client.until_done([&] {
      return client.put_item("mybank", {{"id", "from" + id}, {"sum", -amount}});
    });
    client.until_done([&] {
      return client.put_item("mybank", {{"id", "to" + id}, {"sum", amount}});
    });
  });
  storm.after_faults([&](ClusterClient& client) {
    int sum = 0;
    for (auto& row : client.until_done([&] { return client.scan("mybank"); }))
      sum += std::stoi(row["sum"]);
    EXPECT_EQ(sum, 0);
  });
  storm.run();
}

// The holder of a lease does not notice that it has run out.
KEELSON_TEST(Buggy, ALeaseHasOneHolder) {
  ClusterStorm storm(context);
  int holders = 0;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_table("mylocks"); });
  });
  storm.add_workload(rc::gen::inRange(1, 20), [&](ClusterClient& client, int work_ms) {
    const std::int64_t now = storm.elapsed() / 1ms;
    const ItemExpression is_free{"attribute_not_exists(id) OR expires < :now", {{":now", now}}};
    if (!client.put_item("mylocks", {{"id", "job"}, {"expires", now + 300}}, is_free).is_done())
      return;
    EXPECT_EQ(++holders, 1);
    client.sleep_for(work_ms * 1ms);
    client.put_item("mylocks", {{"id", "result"}, {"work", work_ms}});
    --holders;
  });
  storm.run();
}

// The index is written before the object that it names.
KEELSON_TEST(Buggy, AnIndexNamesOnlyStoredFiles) {
  ClusterStorm storm(context);
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("myfiles"); });
  });
  storm.add_workload(rc::gen::inRange(1, 1000), [](ClusterClient& client, int number) {
    const auto newest = client.get_object("myfiles", "index");
    if (newest.is_done() && newest.value) {
      const auto file = client.get_object("myfiles", *newest.value);
      EXPECT_TRUE(!file.is_done() || file.value);
    }
    const std::string name = std::to_string(number);
    client.put_object("myfiles", "index", name);
    client.until_done([&] { return client.put_object("myfiles", name, "text"); });
  });
  storm.run();
}

// A claim whose answer was lost is taken for one that has failed.
KEELSON_TEST(Buggy, EachClaimedNameHasAnOwner) {
  ClusterStorm storm(context);
  std::set<std::string> owned;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("mynames"); });
  });
  storm.add_workload(rc::gen::inRange(1, 20), [&](ClusterClient& client, int number) {
    const std::string name = std::to_string(number);
    if (client.put_object("mynames", name, "", {.if_absent = true}).is_done()) owned.insert(name);
  });
  storm.after_faults([&](ClusterClient& client) {
    EXPECT_EQ(client.until_done([&] { return client.list_objects("mynames"); }).size(),
              owned.size());
  });
  storm.run();
}

// The later wall clock wins, although the clocks of two clients differ.
KEELSON_TEST(Buggy, TheLastWriterWins) {
  ClusterStorm storm(context,
                     {.client_faults = ClientFaults::none, .client_clocks = {.skew_most = 500ms}});
  Duration last_end{};
  int under_way = 0;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_table("mydocs"); });
  });
  storm.add_workload(rc::gen::just(0), [&](ClusterClient& client, int) {
    const Duration begun = storm.elapsed();
    const std::int64_t now = client.clock().wall_ms();
    ++under_way;
    const auto reply =
        client.put_item("mydocs", {{"id", "doc"}, {"stamp", now}},
                        {"attribute_not_exists(id) OR stamp <= :now", {{":now", now}}});
    const bool was_alone = --under_way == 0 && last_end < begun;
    last_end = storm.elapsed();
    EXPECT_FALSE(was_alone && reply.error == "ConditionalCheckFailedException");
  });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
