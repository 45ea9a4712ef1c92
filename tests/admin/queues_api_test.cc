#include "admin/data/queues_api.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/sqs/jobs/janitor.h"
#include "core/sqs/sqs_adapter.h"
#include "tests/admin/listener_under_test.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;
namespace sqs = api::sqs;

class QueuesApiTest : public ListenerTest {
 protected:
  QueuesApiTest() {
    keys.operators.clear();
    EXPECT_EQ(create("jobs"), "201 ");
  }
  kv::Store& data() override { return timed; }
  const sqs::Context* queues() override { return &adapter.context(); }

  std::string create(const std::string& name, const std::string& attributes = "{}") {
    return outcome(ask("POST", "sqs/queues",
                       R"({"queue_name":")" + name + R"(","attributes":)" + attributes + "}"));
  }
  std::string send(const std::string& queue, const std::string& body,
                   const std::string& more = "") {
    return outcome(ask("POST", "sqs/queues/" + queue + "/messages",
                       R"({"body":")" + body + "\"" + more + "}"));
  }
  Json describe(const std::string& queue) { return json_of(ask("GET", "sqs/queues/" + queue)); }
  // "3 visible, 1 in flight, 0 delayed"
  std::string counters(const std::string& queue) {
    const Json about = describe(queue);
    return boost::json::serialize(about.at("visible")) + " visible, " +
           boost::json::serialize(about.at("in_flight")) + " in flight, " +
           boost::json::serialize(about.at("delayed")) + " delayed";
  }
  // Bodies and states: "a visible, b delayed".
  std::string peek(const std::string& queue, const std::string& query = "") {
    const Json seen = json_of(ask("GET", "sqs/queues/" + queue + "/messages" + query));
    std::string all;
    for (const Json& each : seen.at("messages").as_array()) {
      all += (all.empty() ? "" : ", ") + boost::json::value_to<std::string>(each.at("body")) + " " +
             boost::json::value_to<std::string>(each.at("state"));
    }
    return all;
  }
  // As a worker does it.
  std::string receive(const std::string& queue) {
    const api::HttpRequest request =
        api::make_request("POST", "/", {{"X-Amz-Target", "AmazonSQS.ReceiveMessage"}},
                          R"({"QueueUrl":")" + queue + R"(","MaxNumberOfMessages":10})");
    return on_fiber([&] { return adapter.handle(request, Deadline::in(clock, 5s)); }).body;
  }

  sqs::TimedStore timed{clock};
  api::Metrics metrics;
  api::SqsAdapter adapter{clock, scheduler, chance, timed, nullptr, metrics, {}};
};

TEST_F(QueuesApiTest, QueuesAreCreatedListedDescribedAndRemoved) {
  EXPECT_EQ(create("jobs"), "409 already_exists");
  EXPECT_EQ(create("no name"), "400 invalid_request");
  EXPECT_EQ(create("orders.fifo"), "201 ");  // What the name says need not be said again.
  EXPECT_EQ(outcome(ask("POST", "sqs/queues", R"({"name":"x"})")), "400 invalid_body");
  EXPECT_EQ(outcome(ask("POST", "sqs/queues", R"({"queue_name":"x","attributes":7})")),
            "400 invalid_body");
  const Json list = json_of(ask("GET", "sqs/queues"));
  ASSERT_EQ(list.at("queues").as_array().size(), 2u);
  EXPECT_EQ(list.at("queues").at(0).at("name"), "jobs");
  const Json about = describe("orders.fifo");
  EXPECT_EQ(about.at("arn"), "arn:aws:sqs:us-east-1:000000000000:orders.fifo");
  EXPECT_EQ(about.at("attributes").at("FifoQueue"), "true");
  EXPECT_EQ(about.at("attributes").at("VisibilityTimeout"), "30");
  EXPECT_FALSE(about.as_object().contains("oldest_sent_at"));
  EXPECT_FALSE(about.as_object().contains("redrive"));
  EXPECT_EQ(ask("DELETE", "sqs/queues/jobs").status, 204);
  EXPECT_EQ(outcome(ask("GET", "sqs/queues/jobs")), "404 not_found");
  EXPECT_EQ(outcome(ask("DELETE", "sqs/queues/jobs")), "404 not_found");
  EXPECT_EQ(outcome(ask("GET", "sqs/queues/jobs/messages")), "404 not_found");
}

TEST_F(QueuesApiTest, TheListComesInPagesAndByPrefix) {
  for (const char* name : {"mail-1", "mail-2", "mail-3", "zebra"}) EXPECT_EQ(create(name), "201 ");
  const Json page = json_of(ask("GET", "sqs/queues?prefix=mail&limit=2"));
  EXPECT_EQ(page.at("queues").as_array().size(), 2u);
  EXPECT_EQ(page.at("next_token"), "mail-2");
  const Json rest = json_of(ask("GET", "sqs/queues?prefix=mail&limit=2&next_token=mail-2"));
  ASSERT_EQ(rest.at("queues").as_array().size(), 1u);
  EXPECT_EQ(rest.at("queues").at(0).at("name"), "mail-3");
  EXPECT_FALSE(rest.as_object().contains("next_token"));
}

TEST_F(QueuesApiTest, AttributesAreSetAsSqsHasThem) {
  const std::string path = "sqs/queues/jobs/attributes";
  EXPECT_EQ(ask("PUT", path, R"({"attributes":{"VisibilityTimeout":"90"}})").status, 204);
  EXPECT_EQ(describe("jobs").at("attributes").at("VisibilityTimeout"), "90");
  EXPECT_EQ(outcome(ask("PUT", path, R"({"attributes":{"VisibilityTimeout":"soon"}})")),
            "400 invalid_request");
  EXPECT_EQ(outcome(ask("PUT", path, "{}")), "400 invalid_body");
  EXPECT_EQ(outcome(ask("GET", path)), "405 method_not_allowed");
  EXPECT_EQ(outcome(ask("GET", path + "/x")), "404 unknown_endpoint");
  EXPECT_EQ(outcome(ask("GET", "sqs/queues/")), "400 invalid_path");
}

TEST_F(QueuesApiTest, ALookHidesNothingAndCountsNothing) {
  EXPECT_EQ(send("jobs", "late", R"(,"delay_seconds":60)"), "201 ");
  clock.advance_to(clock.now() + 1s);
  EXPECT_EQ(send("jobs", "first"), "201 ");
  clock.advance_to(clock.now() + 1s);
  EXPECT_EQ(send("jobs", "second"), "201 ");
  for (int look = 0; look < 3; ++look) {
    EXPECT_EQ(peek("jobs"), "late delayed, first visible, second visible");
  }
  EXPECT_EQ(counters("jobs"), "2 visible, 0 in flight, 1 delayed");
  EXPECT_EQ(describe("jobs").at("oldest_sent_at"), "2023-11-14T22:13:20.000Z");
  EXPECT_NE(receive("jobs").find("first"), std::string::npos);
  EXPECT_EQ(counters("jobs"), "0 visible, 2 in flight, 1 delayed");
  const Json seen = json_of(ask("GET", "sqs/queues/jobs/messages"));
  EXPECT_EQ(seen.at("messages").at(1).at("receives"), 1);
}

TEST_F(QueuesApiTest, ALookGoesOnWhereTheLastOneEnded) {
  for (const char* body : {"a", "b", "c"}) {
    EXPECT_EQ(send("jobs", body), "201 ");
    clock.advance_to(clock.now() + 1s);
  }
  const Json page = json_of(ask("GET", "sqs/queues/jobs/messages?limit=2"));
  const auto token = boost::json::value_to<std::string>(page.at("next_token"));
  EXPECT_EQ(peek("jobs", "?limit=2&next_token=" + token), "c visible");
  EXPECT_EQ(outcome(ask("GET", "sqs/queues/jobs/messages?next_token=a+b")), "400 invalid_request");
  EXPECT_EQ(outcome(ask("GET", "sqs/queues/jobs/messages?limit=101")), "400 invalid_request");
}

TEST_F(QueuesApiTest, PagesAreInTheOrderOfSendingAndMissNothingOfALongQueue) {
  EXPECT_EQ(create("orders.fifo", R"({"ContentBasedDeduplication":"true"})"), "201 ");
  std::vector<std::string> sent;
  const auto send_until = [&](std::size_t count) {
    while (sent.size() < count) {
      const std::string group = R"(,"group":")" + std::to_string(sent.size() % 7) + "\"";
      sent.push_back(std::to_string(sent.size()));
      EXPECT_EQ(send("orders.fifo", sent.back(), group), "201 ");
      clock.advance_to(clock.now() + 1ms);
    }
  };
  const auto all_pages = [&] {
    std::vector<std::string> bodies;
    for (std::string query = "?limit=100"; !query.empty();) {
      const Json page = json_of(ask("GET", "sqs/queues/orders.fifo/messages" + query));
      for (const Json& each : page.at("messages").as_array()) {
        bodies.emplace_back(each.at("body").as_string());
      }
      const Json* const token = page.as_object().if_contains("next_token");
      query = token == nullptr ? "" : "?limit=100&next_token=" + std::string(token->as_string());
    }
    return bodies;
  };
  send_until(250);
  EXPECT_EQ(all_pages(), sent);
  send_until(1150);
  EXPECT_TRUE(std::ranges::is_permutation(all_pages(), sent));
  // A token that no node has made shows at most what the queue has.
  for (const char* token : {"AA", "_w", "AXoBYQ", "AWEBeg"}) {
    EXPECT_EQ(ask("GET", std::string("sqs/queues/jobs/messages?next_token=") + token).body,
              R"({"messages":[]})");
  }
}

TEST_F(QueuesApiTest, APageHasTwentyMessagesUnlessAskedForMore) {
  for (int i = 0; i < 21; ++i) EXPECT_EQ(send("jobs", "x"), "201 ");
  const auto messages_on = [&](const std::string& page) {
    return json_of(ask("GET", "sqs/queues/jobs/messages" + page)).at("messages").as_array().size();
  };
  EXPECT_EQ(messages_on(""), 20u);
  EXPECT_EQ(messages_on("?limit=100"), 21u);
}

TEST_F(QueuesApiTest, AMessageWithoutABodyOrWithANulInItIsNone) {
  for (const char* body : {"{}", R"({"body":""})", R"({"body":"a\u0000"})", R"({"body":7})"}) {
    EXPECT_EQ(outcome(ask("POST", "sqs/queues/jobs/messages", body)), "400 invalid_body") << body;
  }
}

TEST_F(QueuesApiTest, AFifoQueueShowsItsGroups) {
  EXPECT_EQ(create("orders.fifo"), "201 ");
  EXPECT_EQ(send("orders.fifo", "a"), "400 invalid_request");
  for (const char* body : {"a", "b"}) {
    EXPECT_EQ(send("orders.fifo", body,
                   std::string(R"(,"group":"ann","deduplication_id":")") + body + "\""),
              "201 ");
  }
  EXPECT_EQ(peek("orders.fifo"), "a visible, b visible");
  const Json seen = json_of(ask("GET", "sqs/queues/orders.fifo/messages"));
  EXPECT_EQ(seen.at("messages").at(0).at("group"), "ann");
}

TEST_F(QueuesApiTest, ALongBodyIsCutBetweenCharacters) {
  std::string body(1, 'x');
  for (int i = 0; i < 10'000; ++i) body += "é";  // Of two octets each.
  EXPECT_EQ(send("jobs", body), "201 ");
  const Json message = json_of(ask("GET", "sqs/queues/jobs/messages")).at("messages").at(0);
  EXPECT_EQ(message.at("size"), 20'001);
  EXPECT_EQ(message.at("body").as_string().size(), (16u << 10) - 1);
}

TEST_F(QueuesApiTest, APurgeIsAllowedOnceAMinute) {
  EXPECT_EQ(send("jobs", "a"), "201 ");
  EXPECT_EQ(ask("DELETE", "sqs/queues/jobs/messages").status, 204);
  EXPECT_EQ(peek("jobs"), "");
  clock.advance_to(clock.now() + 20s);
  const api::HttpResponse refused = ask("DELETE", "sqs/queues/jobs/messages");
  EXPECT_EQ(outcome(refused), "429 rate_limited");
  EXPECT_EQ(refused.headers.get("Retry-After"), "40");
  clock.advance_to(clock.now() + 40s);
  EXPECT_EQ(ask("DELETE", "sqs/queues/jobs/messages").status, 204);
}

TEST_F(QueuesApiTest, DeadLettersGoBack) {
  EXPECT_EQ(create("dead"), "201 ");
  EXPECT_EQ(outcome(ask("POST", "sqs/queues/dead/redrive", "{}")), "400 invalid_request");
  EXPECT_EQ(outcome(ask("DELETE", "sqs/queues/dead/redrive")), "404 not_found");
  const auto arn = boost::json::value_to<std::string>(describe("dead").at("arn"));
  const std::string policy = boost::json::serialize(boost::json::object{
      {"attributes",
       {{"RedrivePolicy", boost::json::serialize(boost::json::object{{"deadLetterTargetArn", arn},
                                                                     {"maxReceiveCount", 1}})}}}});
  EXPECT_EQ(ask("PUT", "sqs/queues/jobs/attributes", policy).status, 204);
  EXPECT_EQ(describe("jobs").at("dead_letter_queue"), "dead");
  EXPECT_EQ(describe("dead").at("dead_letter_sources"), boost::json::array{"jobs"});
  EXPECT_EQ(send("jobs", "bad"), "201 ");
  EXPECT_NE(receive("jobs").find("bad"), std::string::npos);
  clock.advance_to(clock.now() + 31s);
  EXPECT_EQ(receive("jobs").find("bad"), std::string::npos);
  EXPECT_EQ(peek("dead"), "bad visible");
  EXPECT_EQ(json_of(ask("GET", "sqs/queues/dead/messages")).at("messages").at(0).at("source"),
            "jobs");

  const api::HttpResponse started = ask("POST", "sqs/queues/dead/redrive", "{}");
  EXPECT_EQ(started.status, 201);
  EXPECT_EQ(json_of(started).at("status"), "running");
  EXPECT_EQ(outcome(ask("POST", "sqs/queues/dead/redrive", "{}")), "409 conflict");
  api::FakeLeadership leadership;
  sqs::Janitor janitor(adapter.context(), leadership);
  on_fiber([&] { return janitor.work_off().has_value(); });
  EXPECT_EQ(peek("jobs"), "bad visible");
  EXPECT_EQ(describe("dead").at("redrive").at("status"), "completed");
  EXPECT_EQ(describe("dead").at("redrive").at("moved"), 1);

  clock.advance_to(clock.now() + 1s);  // The latest task is the one that began last.
  EXPECT_EQ(ask("POST", "sqs/queues/dead/redrive", R"({"destination":"jobs"})").status, 201);
  EXPECT_EQ(ask("DELETE", "sqs/queues/dead/redrive").status, 204);
  EXPECT_EQ(describe("dead").at("redrive").at("status"), "cancelling");
}

TEST_F(QueuesApiTest, ARedriveThatHasBegunIsNotReportedAsUndone) {
  const std::string policy = R"({"RedrivePolicy":"{\"maxReceiveCount\":1,\"deadLetterTargetArn\":)"
                             R"(\"arn:aws:sqs:us-east-1:000000000000:jobs\"}"})";
  ASSERT_EQ(create("origin", policy), "201 ");
  const std::uint64_t before = timed.version;
  timed.before_call = [&] {
    if (timed.version != before) timed.failure = Error{ErrorCode::unavailable, "stopped"};
  };
  const api::HttpResponse answer = ask("POST", "sqs/queues/jobs/redrive", "{}");
  EXPECT_TRUE(is_of_unknown_outcome(answer)) << answer.body;
  timed.before_call = nullptr;
  timed.failure.reset();
  EXPECT_EQ(describe("jobs").at("redrive").at("status"), "running");
}

TEST_F(QueuesApiTest, WhoMayOnlyReadLooksAndChangesNothing) {
  keys.operators["bob"] = {"bob's secret", AdminRole::read_only};
  EXPECT_EQ(send("jobs", "a"), "401 unauthenticated");
  EXPECT_EQ(log_in("bob", "bob's secret").status, 200);
  EXPECT_EQ(ask("GET", "sqs/queues/jobs/messages").status, 200);
  for (const char* method : {"POST", "DELETE"}) {
    EXPECT_EQ(outcome(ask(method, "sqs/queues/jobs/messages", "{}")), "403 forbidden");
    EXPECT_EQ(outcome(ask(method, "sqs/queues/jobs/redrive", "{}")), "403 forbidden");
  }
  EXPECT_EQ(outcome(ask("DELETE", "sqs/queues/jobs")), "403 forbidden");
}

}  // namespace
}  // namespace keelson::admin
