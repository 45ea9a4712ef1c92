// Locks and workers with timeouts of 30 s, as different users would write them. Each test of the
// suite Trusting relies on the timeout, and must fail with the default settings. Its twin in the
// suite Careful must hold. test_clients.py runs them.
#include <keelson/storm.h>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// It sells tickets under a lock. Only a careful one fences its write.
class Shop {
 public:
  Shop(RunContext& context, bool is_careful) : storm(context), is_careful_(is_careful) {
    storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("myshop"); }); });
  }

  // Returns false if the lock was not free.
  bool try_to_sell(ClusterClient& db, Duration work, bool unlocks = true) {
    const std::int64_t now = db.clock().wall_ms();
    const ItemExpression take{"SET ends = :end ADD fence :1", {{":end", now + 30'000}, {":1", 1}}};
    const ItemExpression is_free{"attribute_not_exists(ends) OR ends < :now", {{":now", now}}};
    auto lock = db.update_item("myshop", "lock", take, is_free);
    if (!lock.is_done()) return false;
    const ItemExpression is_mine{"fence = :mine", {{":mine", std::stoi(lock.value["fence"])}}};
    const auto last = db.until_done([&] { return db.get_item("myshop", "last"); });
    const int ticket = last ? std::stoi(last->at("ticket")) + 1 : 1;
    if (work > 0s) db.sleep_for(work);
    if (db.clock().wall_ms() > now + 25'000) return true;  // This look at the clock is not enough.
    std::vector writes{ItemRequest::put("myshop", {{"id", "last"}, {"ticket", ticket}})};
    if (is_careful_) writes.push_back(ItemRequest::check("myshop", "lock", is_mine));
    EXPECT_TRUE(!db.transact_write(writes).is_done() || sold_.insert(ticket).second);
    if (unlocks) db.update_item("myshop", "lock", {"REMOVE ends"}, is_mine);
    return true;
  }

  void add_two_clients(const UserStorm::Script& client) {
    storm.add_client(client);
    storm.add_client(client);
  }

  ClusterStorm storm;

 private:
  const bool is_careful_;
  std::set<int> sold_;
};

void try_at_each_operation(Shop& shop) {
  shop.storm.add_workload(rc::gen::inRange(0, 20),
                          [&](ClusterClient& db, int ms) { shop.try_to_sell(db, ms * 1ms); });
}

void never_unlock(Shop& shop) {
  shop.storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    shop.try_to_sell(db, 0s, /*unlocks=*/false);
  });
}

void wait_at_each_operation(Shop& shop) {
  shop.storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    while (!shop.try_to_sell(db, 0s)) db.sleep_for(500ms);
  });
}

void try_until_healed(Shop& shop) {
  shop.add_two_clients([&](ClusterClient& db) {
    for (; !shop.storm.is_healed(); db.sleep_for(100ms)) shop.try_to_sell(db, 5ms);
  });
}

// Each of these clients tries only once, so the second must begin after the lease has ended.
void try_once(Shop& shop) {
  shop.storm.add_workload(
      rc::gen::just(0),
      [&, tried = std::make_shared<std::set<ClusterClient*>>()](ClusterClient& db, int) {
        if (tried->insert(&db).second) shop.try_to_sell(db, 0s);
      });
}

void wait_once_and_work_long(Shop& shop) {
  shop.add_two_clients([&](ClusterClient& db) {
    while (!shop.try_to_sell(db, 10s)) db.sleep_for(1s);
  });
}

// This lock needs no wall clocks: a contender takes it once it has seen one version for 30 s.
class WatchedLock {
 public:
  WatchedLock(RunContext& context, bool is_careful) : storm(context), is_careful_(is_careful) {
    storm.before_faults([](ClusterClient& db) {
      db.until_done([&] { return db.create_table("myshop"); });
      db.until_done([&] { return db.put_item("myshop", {{"id", "lock"}, {"version", 0}}); });
    });
  }

  // Returns false if the lock was not free. An odd version is held.
  bool try_to_sell(ClusterClient& db) {
    auto lock = db.until_done([&] { return db.get_item("myshop", "lock"); });
    const int seen = std::stoi(lock->at("version"));
    const Instant since = first_seen_.try_emplace({&db, seen}, db.clock().now()).first->second;
    if (seen % 2 == 1 && db.clock().now() - since < 30s) return false;
    const int mine = seen + 1 + seen % 2;
    if (!db.update_item("myshop", "lock", set_version(mine), has_version(seen)).is_done())
      return false;
    const auto last = db.until_done([&] { return db.get_item("myshop", "last"); });
    const int ticket = last ? std::stoi(last->at("ticket")) + 1 : 1;
    std::vector writes{ItemRequest::put("myshop", {{"id", "last"}, {"ticket", ticket}})};
    if (is_careful_) writes.push_back(ItemRequest::check("myshop", "lock", has_version(mine)));
    EXPECT_TRUE(!db.transact_write(writes).is_done() || sold_.insert(ticket).second);
    db.update_item("myshop", "lock", set_version(mine + 1), has_version(mine));
    return true;
  }

  ClusterStorm storm;

 private:
  static ItemExpression set_version(int version) {
    return {"SET version = :new", {{":new", version}}};
  }
  static ItemExpression has_version(int version) { return {"version = :old", {{":old", version}}}; }

  const bool is_careful_;
  std::map<std::pair<ClusterClient*, int>, Instant> first_seen_;
  std::set<int> sold_;
};

void watch_within_an_operation(WatchedLock& lock) {
  lock.storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    while (!lock.try_to_sell(db)) db.sleep_for(1s);
  });
}

void watch_across_operations(WatchedLock& lock) {
  lock.storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) { lock.try_to_sell(db); });
}

// It books payments from a queue. Only a careful one books a message under that message's id.
class Ledger {
 public:
  Ledger(RunContext& context, bool is_careful) : storm(context), is_careful_(is_careful) {
    storm.before_faults([](ClusterClient& client) {
      client.until_done([&] { return client.create_table("myledger"); });
      client.until_done([&] {
        return client.create_queue("mypay", {{"VisibilityTimeout", "30"}});
      });
    });
    storm.after_faults([](ClusterClient& client) {
      std::set<std::string> booked;
      for (auto& row : client.until_done([&] { return client.scan("myledger"); }))
        EXPECT_TRUE(booked.insert(row["message"]).second);
    });
  }

  void book_one(ClusterClient& client, Duration wait, Duration work) {
    const JsonReply reply =
        client.sqs("ReceiveMessage",
                   R"({"QueueUrl":"mypay","WaitTimeSeconds":)" + std::to_string(wait / 1s) + "}");
    const std::string message = reply.text("/Messages/0/MessageId");
    if (message.empty()) return;
    if (work > 0s) client.sleep_for(work);
    const std::string id = is_careful_ ? message : std::to_string(++bookings_);
    client.until_done([&] {
      return client.put_item("myledger", {{"id", id}, {"message", message}});
    });
    client.until_done(
        [&] { return client.delete_message("mypay", reply.text("/Messages/0/ReceiptHandle")); });
  }

  void add_two_workers(Duration wait, Duration work) {
    for (int worker = 0; worker < 2; ++worker) {
      storm.add_client([this, wait, work](ClusterClient& client) {
        for (; !storm.is_healed(); client.sleep_for(100ms)) book_one(client, wait, work);
      });
    }
  }

  ClusterStorm storm;

 private:
  const bool is_careful_;
  int bookings_ = 0;
};

void poll_beside_senders(Ledger& ledger) {
  ledger.storm.add_workload(rc::gen::inRange(1, 500), [](ClusterClient& client, int cents) {
    client.send_message("mypay", std::to_string(cents));
  });
  ledger.add_two_workers(0s, 0s);
}

void send_and_book(Ledger& ledger) {
  ledger.storm.add_workload(rc::gen::inRange(1, 500), [&](ClusterClient& client, int cents) {
    client.send_message("mypay", std::to_string(cents));
    ledger.book_one(client, 0s, 10ms);
  });
}

void poll_long_for_one_job(Ledger& ledger) {
  ledger.storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.send_message("mypay", "100"); });
  });
  ledger.add_two_workers(20s, 5s);
}

template <typename Application>
void run_with(RunContext& context, bool is_careful, void (*add_clients)(Application&)) {
  Application application(context, is_careful);
  add_clients(application);
  application.storm.run();
}

#define KEELSON_TWINS(name, add_clients)   \
  KEELSON_TEST(Trusting, name) {           \
    run_with(context, false, add_clients); \
  }                                        \
  KEELSON_TEST(Careful, name) {            \
    run_with(context, true, add_clients);  \
  }

KEELSON_TWINS(LockThatIsTried, try_at_each_operation)
KEELSON_TWINS(LockThatIsNeverGivenBack, never_unlock)
KEELSON_TWINS(LockThatIsAwaited, wait_at_each_operation)
KEELSON_TWINS(LockInALoop, try_until_healed)
KEELSON_TWINS(LockThatIsTriedOnce, try_once)
KEELSON_TWINS(LockForLongWork, wait_once_and_work_long)
KEELSON_TWINS(LockThatIsWatched, watch_within_an_operation)
KEELSON_TWINS(LockThatIsGlancedAt, watch_across_operations)
KEELSON_TWINS(WorkersThatPoll, poll_beside_senders)
KEELSON_TWINS(WorkersThatAlsoSend, send_and_book)
KEELSON_TWINS(WorkersOfOneLongJob, poll_long_for_one_job)

// Three candidates renew or take a lease every 5 s. A paused leader must not stop the other two.
KEELSON_TEST(Standbys, TakeOver, .must_reach = {"a standby took over"}) {
  ClusterStorm storm(context);
  Duration renewed{};
  std::string leader;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("myvote"); }); });
  for (const std::string name : {"ada", "bob", "cy"}) {
    storm.add_client([&, name](ClusterClient& db) {
      for (; !storm.is_healed(); db.sleep_for(5s)) {
        const std::int64_t now = db.clock().wall_ms();
        const ItemExpression may_lead{"attribute_not_exists(id) OR holder = :me OR ends < :now",
                                      {{":me", name}, {":now", now}}};
        const ItemValues lease{{"id", "lease"}, {"holder", name}, {"ends", now + 30'000}};
        if (!db.put_item("myvote", lease, may_lead).is_done()) continue;
        RC_CLASSIFY(!leader.empty() && leader != name, "a standby took over");
        leader = name;
        renewed = storm.elapsed();
      }
    });
  }
  storm.add_invariant("some candidate leads again",
                      [&] { return storm.is_healed() || storm.elapsed() < renewed + 90s; });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
