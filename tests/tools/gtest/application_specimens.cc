// Services, AWS's faults, routes, models and reports. test_applications.py and test_placements.py
// choose a variant, which mostly is a bug.
#include <keelson/cluster.h>

#include <cstdlib>
#include <sstream>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

std::string text_in(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? "" : value;
}

bool has_bug(const char* name) {
  return text_in("VARIANT") == name;
}

// The variable has a list with semicolons.
std::vector<std::string> list_in(const char* variable) {
  std::vector<std::string> list;
  std::istringstream text(text_in(variable));
  for (std::string each; std::getline(text, each, ';');) list.push_back(each);
  return list;
}

ClusterOptions chosen_options() {
  return {.with = list_in("WITH"), .without = list_in("WITHOUT"), .script = list_in("SCRIPT")};
}

void create_all(ClusterStorm& storm) {
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("mine"); });
    client.until_done([&] { return client.create_table("mine"); });
    client.until_done([&] { return client.create_queue("mine"); });
  });
}

// --- services ---

void take_orders(RunContext& context, bool is_small) {
  ClusterStorm storm(context, chosen_options());
  std::set<std::string> accepted;
  create_all(storm);
  storm.add_service("api", 2, [](Env&, ClusterClient& s3) {
    s3.serve(80, [&](const HttpRequest& request) {
      const auto store = [&s3, key = request.body] {
        s3.until_done([&] { return s3.put_object("mine", key, "open"); });
      };
      has_bug("early") ? s3.spawn(store).detach() : store();
      return HttpResponse{.status = 201};
    });
  });
  const auto order = [&](ClusterClient& client, int number) {
    const std::string key = std::to_string(number);
    if (client.http("api", {"POST", "/orders", {}, key}).is_done()) accepted.insert(key);
  };
  if (is_small) {
    storm.add_operations<int>("shopper", {{0ms, 1, 7}, {10ms, 2, 8}}, order);
  } else {
    storm.add_workload("shopper", rc::gen::inRange(1, 100'000), order);
  }
  storm.after_faults([&](ClusterClient& s3) {
    s3.sleep_for(5s);
    EXPECT_TRUE(
        std::ranges::includes(s3.until_done([&] { return s3.list_objects("mine"); }), accepted));
  });
  storm.run();
}

KEELSON_TEST(Service, KeepsOrders) {
  take_orders(context, false);
}
KEELSON_TEST(Service, KeepsTwoOrders, .explore = {.faults = 1, .pause_most = 3s}) {
  take_orders(context, true);
}

// The service counts in a file, and clients never see the count go back.
KEELSON_TEST(Service, KeepsItsDisk) {
  ClusterStorm storm(context);
  int highest = 0;
  storm.add_service("counter", 1, [](Env& env, ClusterClient& client) {
    const auto file = *env.disk.open("count", OpenMode::create, Deadline::never());
    CHECK(env.disk.sync_directory("", Deadline::never()).has_value());
    std::uint64_t count = *file->size();
    client.serve(80, [&](const HttpRequest&) {
      const std::uint64_t own = ++count;
      CHECK(file->pwrite("x", own - 1, Deadline::never()).has_value());
      if (!has_bug("unsynced")) CHECK(file->sync(Deadline::never()).has_value());
      return HttpResponse{.status = 200, .body = std::to_string(own)};
    });
  });
  const auto count = [&](ClusterClient& client, int) {
    const HttpReply reply = client.http("counter:80", {"POST", "/"});
    if (reply.is_done()) {
      EXPECT_GT(std::stoi(reply.value), std::exchange(highest, std::stoi(reply.value)));
    }
  };
  storm.add_workload(rc::gen::just(0), count, 1);
  storm.run();
}

// The client prints each sign of a fault of the service.
KEELSON_TEST(Service, IsStruckByName) {
  ClusterOptions options = chosen_options();
  options.faults.bad_conditions = false;
  ClusterStorm storm(context, options);
  int starts = 0;
  const auto serve = [&](Env&, ClusterClient& client) {
    if (++starts > 1) std::puts("sign: restarted");
    client.serve(80, [](const HttpRequest&) { return HttpResponse{.status = 200}; });
  };
  if (has_bug("by hand")) {
    context.world.add_machine("api").start([&](Env& env) {
      ClusterClient client(env, context.world.machine("api"), context.report, 3);
      serve(env, client);
    });
  } else {
    storm.add_service("api", 1, serve);
  }
  storm.add_client("watcher", [&](ClusterClient& client) {
    for (; !storm.is_healed(); client.sleep_for(50ms)) {
      if (!client.http("api:80", {}).is_done()) std::puts("sign: unanswered");
    }
  });
  storm.run();
}

KEELSON_TEST(Service, StartsAgainWhenItReturns) {
  ClusterStorm storm(context, {.faults = {.actions_most = 0}});
  int starts = 0;
  storm.add_service("cron", 1,
                    [&](Env&, ClusterClient& client) { ++starts, client.sleep_for(1s); });
  storm.run();
  EXPECT_GE(starts, 3);
}

KEELSON_TEST(Service, IsMisused) {
  ClusterStorm storm(context);
  const auto idle = [](Env&, ClusterClient& client) { client.sleep_for(1h); };
  const auto route = [](const RouteCall&) { return api::HttpResponse(); };
  if (has_bug("name")) storm.add_service("My API", 1, idle);
  if (has_bug("role")) storm.add_client("leader", [](ClusterClient&) {});
  if (has_bug("no machine")) storm.add_service("api", 0, idle);
  if (has_bug("address"))
    storm.add_client([](ClusterClient& client) { client.http("apo:80", {}); });
  if (has_bug("host"))
    storm.add_client([&](ClusterClient&) {
      storm.send_http({.headers = {{"Host", "example.com"}}});
    });
  if (has_bug("route")) storm.add_route("/admin/healthz/primary", route);
  if (has_bug("operation")) storm.add_operations<int>({{0ms, 3, 1}}, [](ClusterClient&, int) {});
  storm.run();
}

// --- AWS's faults ---

KEELSON_TEST(Aws, IsTrusted) {
  ClusterStorm storm(context, chosen_options());
  std::set<std::string> deleted;
  int round = 0;
  create_all(storm);
  storm.add_client([&](ClusterClient& client) {
    for (; !storm.is_healed(); client.sleep_for(50ms)) {
      const std::string id = std::to_string(++round);
      client.until_done([&] { return client.put_item("mine", {{"id", id}}); });
      const ReadMode mode = has_bug("old read") ? ReadMode::eventual : ReadMode::consistent;
      EXPECT_TRUE(client.until_done([&] { return client.get_item("mine", id, mode); }))
          << "an old read";

      client.until_done([&] { return client.put_object("mine", id, "x"); });
      EXPECT_EQ(std::ssize(client.until_done([&] { return client.list_objects("mine"); })), round);
      const S3Reply page = client.s3({.target = "/mine?list-type=2"});
      if (has_bug("one page") && page.is_done()) {
        EXPECT_TRUE(page.response.body.contains("<KeyCount>" + id + "<")) << "a short page";
      }

      client.send_message("mine", id);
      for (const auto& message : client.receive_messages("mine", 1).value) {
        EXPECT_FALSE(has_bug("once") && deleted.contains(message.id)) << "a duplicate";
        const bool is_first = !deleted.contains("seen " + message.id);
        deleted.insert("seen " + message.id);
        if (client.delete_message("mine", message.receipt).is_done() && is_first)
          deleted.insert(message.id);
      }
    }
  });
  storm.run();
}

// --- routes, models and operations ---

KEELSON_TEST(Route, AnswersFromItsRole) {
  ClusterStorm storm(context, {.with = {"replaced_leader"}, .draws_parts = false});
  storm.add_leader_probe("/primary", [](const RouteCall& call) {
    return api::HttpResponse{.status = !has_bug("never") && call.believes_it_leads() ? 200 : 503};
  });
  storm.run();
}

struct Register {
  int value = 0;
  // It reads for 0, and writes any other number.
  int apply(int operation) { return operation == 0 ? value : value = operation; }
  auto operator<=>(const Register&) const = default;
};

KEELSON_TEST(Model, IsARegister) {
  ClusterStorm storm(context, chosen_options());
  auto& history = storm.check_linearizable(Register());
  create_all(storm);
  const auto perform = [&](ClusterClient& db, int operation) {
    if (has_bug("unrecorded")) return (void)db.get_item("mine", "x");
    history.record(operation, [&]() -> std::optional<int> {
      if (operation != 0) {
        const bool is_done = db.put_item("mine", {{"id", "x"}, {"v", operation}}).is_done();
        return is_done ? std::optional(operation) : std::nullopt;
      }
      const auto read = db.get_item("mine", "x");
      if (!read.is_done()) return std::nullopt;
      return read.value ? std::stoi(read.value->at("v")) : 0;
    });
  };
  storm.add_workload(rc::gen::oneOf(rc::gen::just(0), rc::gen::inRange(1, 1000)), perform, 3);
  storm.run();
}

// Even pushes and pops seldom fill it.
KEELSON_TEST(Buffer, HoldsFortyEntries) {
  ClusterStorm storm(context, {.voters = 1, .faults = {.actions_most = 0}});
  int size = 0;
  storm.add_workload(rc::gen::element<std::string>("push", "pop"),
                     [&](ClusterClient& client, const std::string& kind) {
                       client.probe(1);
                       size = std::max(size + (kind == "push" ? 1 : -1), 0);
                       EXPECT_LT(size, 40);
                     });
  storm.run();
}

KEELSON_TEST(Items, KeepTheirTypes, .seeds = 1) {
  ClusterStorm storm(context,
                     {.voters = 1, .faults = {.actions_most = 0, .bad_conditions = false}});
  create_all(storm);
  storm.add_client([](ClusterClient& client) {
    const std::string item =
        R"({"id":{"S":"a"},"l":{"L":[{"N":"1"}]},"n":{"N":"1.5"},"t":{"BOOL":true}})";
    client.until_done(
        [&] { return client.dynamodb("PutItem", R"({"TableName":"mine","Item":)" + item + "}"); });
    const ItemValues read = client.scan("mine").items.at(0);
    client.until_done([&] { return client.delete_item("mine", "a"); });
    client.until_done([&] { return client.put_item("mine", read); });
    EXPECT_EQ(client.dynamodb("Scan", R"({"TableName":"mine"})").json("/Items/0"), item);

    for (const char* const body : {"1", "2"})
      client.until_done([&] { return client.send_message("mine", body); });
    const auto one = client.until_done([&] { return client.receive_messages("mine", 1); });
    ASSERT_EQ(one.size(), 1U);
    client.until_done([&] { return client.change_visibility("mine", one[0].receipt, 0s); });
    EXPECT_EQ(client.until_done([&] { return client.receive_messages("mine"); }).size(), 2U);
  });
  storm.run();
}

// --- a lease, for aimed pauses, scripts and the search of all placements ---

void share_job(RunContext& context, Duration lease) {
  ClusterStorm storm(context, chosen_options());
  int newest = 0;
  create_all(storm);
  const auto work = [&](ClusterClient& db) {
    for (; !storm.is_healed(); db.sleep_for(200ms)) {
      const std::int64_t now = db.clock().wall_ms();
      const ItemExpression take{"SET ends = :end ADD attempt :1",
                                {{":end", now + lease / 1ms}, {":1", 1}}};
      auto claim =
          db.update_item("mine", "job", take,
                         {"attribute_not_exists(winner) AND NOT ends >= :now", {{":now", now}}});
      if (!claim.is_done()) continue;
      const int mine = std::stoi(claim.value["attempt"]);
      RC_LOG() << "attempt " << mine << "\n";
      newest = std::max(newest, mine);
      db.sleep_for(500ms);
      const ItemExpression fence{has_bug("unfenced") ? "attribute_not_exists(winner)"
                                                     : "attempt = :mine"};
      if (db.update_item("mine", "job", {"SET winner = :mine", {{":mine", mine}}}, fence)
              .is_done()) {
        EXPECT_EQ(mine, newest) << "a replaced worker has committed";
      }
    }
  };
  storm.add_client("worker", work);
  storm.add_client("worker", work);
  storm.run();
}

KEELSON_TEST(Job, WithSeeds) {
  share_job(context, 34s);
}
KEELSON_TEST(Job, WithOneFault, .explore = {.faults = 1}) {
  share_job(context, 30s);
}
KEELSON_TEST(Job, WithLittleTime, .time = 1ms, .explore = {.faults = 1}) {
  share_job(context, 30s);
}

// The service adds once too often, but only long after its client has finished.
KEELSON_TEST(Service, WorksLate, .explore = {.faults = 1, .pause_most = 8s}) {
  ClusterStorm storm(context, chosen_options());
  create_all(storm);
  storm.add_service("cron", 1, [](Env&, ClusterClient& db) {
    db.sleep_for(6s);
    const ItemExpression once{has_bug("blind") ? "" : "attribute_not_exists(n)"};
    const auto add = [&] { return db.update_item("mine", "a", {"ADD n :1", {{":1", 1}}}, once); };
    for (auto reply = add(); !reply.is_done() && reply.error.empty();) reply = add();
    for (;; db.sleep_for(1s)) db.put_item("mine", {{"id", "heartbeat"}});
  });
  storm.after_faults([](ClusterClient& db) {
    db.sleep_for(10s);
    EXPECT_EQ(db.until_done([&] { return db.get_item("mine", "a"); })->at("n"), "1");
  });
  storm.run();
}

// The client gives up after two tries, so only two faults together lose its write.
void write_twice(RunContext& context) {
  ClusterStorm storm(context);
  create_all(storm);
  storm.add_client([](ClusterClient& s3) {
    EXPECT_TRUE(s3.put_object("mine", "a", "1").is_done() ||
                s3.put_object("mine", "a", "1").is_done());
  });
  storm.run();
}

KEELSON_TEST(Retry, WithOneFault, .explore = {.faults = 1, .pause_most = 1s}) {
  write_twice(context);
}
KEELSON_TEST(Retry, WithTwoFaults, .explore = {.faults = 2, .pause_most = 1s}) {
  write_twice(context);
}
KEELSON_TEST(Retry, WithoutAnyCall, .explore = {.faults = 1}) {
  ClusterStorm(context).run();
}

// --- the report ---

KEELSON_TEST(Report, HasAPollOfADeadService) {
  ClusterStorm storm(context, {.with = {"aws_old_read"}, .script = {"at 1s: kill reader for 1s"}});
  create_all(storm);
  storm.add_service("reader", 1, [](Env&, ClusterClient& sqs) {
    sqs.sqs("ReceiveMessage", R"({"QueueUrl":"mine","WaitTimeSeconds":5})");
  });
  storm.after_faults([](ClusterClient&) { FAIL() << "the end"; });
  storm.run();
}

KEELSON_TEST(Report, HasALongPoll) {
  ClusterStorm storm(context, {.faults = {.actions_most = 0, .bad_conditions = false}});
  create_all(storm);
  storm.add_client("reader", [](ClusterClient& sqs) {
    EXPECT_EQ(sqs.sqs("ReceiveMessage", R"({"QueueUrl":"mine","WaitTimeSeconds":5})")
                  .text("/Messages/0/Body"),
              "");
  });
  storm.add_client(
      "writer", [](ClusterClient& sqs) { sqs.sleep_for(2s), sqs.send_message("mine", "parcel"); });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
