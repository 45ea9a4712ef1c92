// Who may feed a queue from a bucket or topic, with a second pair of adapters that check
// signatures.
#include <gmock/gmock.h>

#include "core/access/users.h"
#include "core/http/json.h"
#include "core/sns/sns_service.h"
#include "tests/core/events/events_fixture.h"

namespace keelson::api::events {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr const char* kNewsArn = "arn:aws:sns:us-east-1:000000000000:news";
constexpr const char* kJobsArn = "arn:aws:sqs:us-east-1:000000000000:jobs";

// The parameter is true for a topic as the source, and false for a bucket.
class FeedPermissionsTest : public EventsFixture, public testing::WithParamInterface<bool> {
 protected:
  FeedPermissionsTest() {
    file_.add(root_.id, root_.secret);
    guarded_.serve_topics(topics_);
    guarded_s3_.send_events_to(guarded_destinations_);
    mover_.stop();  // The second adapter has taken its place as the listener.
    mover_.start();
    sns(root_, "CreateTopic&Name=news");
    CHECK(users_.create("ada", Deadline::never()).has_value());
    ada_ = *users_.add_key("ada", Deadline::never());
    let_ada("'sns:*','s3:*'");
  }

  void let_ada(const std::string& actions) {
    const std::string policy =
        quoted("{'Statement':{'Effect':'Allow','Resource':'*','Action':[" + actions + "]}}");
    EXPECT_TRUE(users_.put_policy("ada", {"rights", policy}, Deadline::never()));
    advance(1s);
  }
  // An empty source removes the policy.
  void let_source(const std::string& source) {
    const std::string policy = quoted(
        "{'Statement':{'Effect':'Allow','Action':'sqs:SendMessage','Principal':{'Service':"
        "['s3.amazonaws.com','sns.amazonaws.com']},'Condition':{'ArnLike':{'aws:SourceArn':'" +
        source + "'}}}}");
    EXPECT_EQ(ask("SetQueueAttributes", "{'QueueUrl':'jobs','Attributes':{'Policy':" +
                                            json_quote(source.empty() ? "" : policy) + "}}"),
              "{}");
  }
  static std::string source() { return GetParam() ? kNewsArn : "arn:aws:s3:::bucket"; }

  HttpResponse send_as(const access::AccessKey& key, HttpHandler& adapter, const char* service,
                       HttpRequest request) {
    sign_request(request, {key.id, key.secret, "us-east-1", service}, clock_.wall_ms());
    return on_fiber([&] { return adapter.handle(request, Deadline::in(clock_, kLimit)); });
  }
  HttpResponse sns(const access::AccessKey& key, const std::string& form) {
    return send_as(
        key, guarded_, "sns",
        make_request("POST", "/", {{"Content-Type", "application/x-www-form-urlencoded"}},
                     "Version=2010-03-31&Action=" + form));
  }
  HttpResponse connect(const access::AccessKey& key, const std::string& queue = kJobsArn,
                       bool validates = false) {
    if (GetParam()) {
      return sns(key,
                 std::string("Subscribe&Protocol=sqs&TopicArn=") + kNewsArn + "&Endpoint=" + queue);
    }
    const std::string rules = tag("QueueConfiguration", tag("Queue", queue) + tag("Event", "s3:*"));
    return send_as(
        key, guarded_s3_, "s3",
        make_request("PUT", "/bucket?notification",
                     {{"x-amz-skip-destination-validation", validates ? "false" : "true"}},
                     tag("NotificationConfiguration", rules)));
  }
  // Sends one message from the source, and returns whether it has arrived.
  bool delivers() {
    const std::string word = "word" + std::to_string(++sent_) + "x";
    if (GetParam()) {
      EXPECT_EQ(sns(root_, std::string("Publish&TopicArn=") + kNewsArn + "&Message=" + word).status,
                200);
    } else {
      put(word);
    }
    advance(2s);
    return std::ranges::any_of(take_all("jobs"), [&](const std::string& body) {
      return body.find(word) != std::string::npos;
    });
  }

  const access::AccessKey root_{"root", "secret"};
  access::AccessKey ada_;
  int sent_ = 0;
  Credentials file_;
  access::Users users_{clock_, chance_, store_};
  sns::SnsService topics_;
  SqsAdapter guarded_{clock_, scheduler_, chance_, store_, &file_, metrics_, {}};
  S3Adapter guarded_s3_{clock_, scheduler_, chance_, store_, &file_, {}};
  Destinations guarded_destinations_{guarded_.context()};
};

TEST_P(FeedPermissionsTest, EachDeliveryNeedsAnAllowOfTheQueueOrOfTheOwner) {
  ASSERT_EQ(connect(ada_).status, 200);
  EXPECT_FALSE(delivers());
  let_source(source());
  EXPECT_TRUE(delivers());
  let_source("arn:aws:s3:::other");
  EXPECT_FALSE(delivers());
  let_source("");
  EXPECT_FALSE(delivers());
  let_ada("'sqs:SendMessage'");
  EXPECT_TRUE(delivers());
  let_ada("'sns:*'");
  EXPECT_FALSE(delivers());
  let_ada("'*'");
  EXPECT_TRUE(users_.set_enabled("ada", false, Deadline::never()));
  EXPECT_FALSE(delivers());
}

TEST_P(FeedPermissionsTest, RootNeedsNoPolicyButHeedsOneThatListsSources) {
  ASSERT_EQ(connect(root_).status, 200);
  EXPECT_TRUE(delivers());
  let_source("arn:aws:s3:::other");
  EXPECT_FALSE(delivers());
}

TEST_P(FeedPermissionsTest, TheQueueOfAnotherAccountIsNotOurs) {
  const HttpResponse answer = connect(root_, "arn:aws:sqs:us-east-1:111122223333:jobs");
  EXPECT_EQ(answer.status, 400);
  EXPECT_THAT(answer.body, HasSubstr("111122223333"));
  EXPECT_FALSE(delivers());
}

INSTANTIATE_TEST_SUITE_P(Sources, FeedPermissionsTest, testing::Bool());

class BucketFeedTest : public FeedPermissionsTest {};
INSTANTIATE_TEST_SUITE_P(Bucket, BucketFeedTest, testing::Values(false));

TEST_P(BucketFeedTest, RemovingARuleDoesNotReleaseItsRefusedEvents) {
  EXPECT_EQ(connect(ada_, kJobsArn, /*validates=*/true).status, 403);
  ASSERT_EQ(connect(ada_).status, 200);
  put("refused");
  watch("");
  advance(30s);
  EXPECT_EQ(events(), Texts());
  watch();
  put("roots");
  advance(2s);
  EXPECT_EQ(events(), Texts{"ObjectCreated:Put roots"});
}

TEST_P(BucketFeedTest, NoNumberOfRefusedEventsBlocksAllowedOnes) {
  for (const int refused : {499, 1, 1, 600}) {
    ASSERT_EQ(connect(ada_).status, 200);
    for (int i = 0; i < refused; ++i) put("refused");
    watch("");
    watch();
    put("roots");
    advance(3s);
    EXPECT_EQ(events(), Texts{"ObjectCreated:Put roots"}) << refused;
  }
}

class TopicFeedTest : public FeedPermissionsTest {};
INSTANTIATE_TEST_SUITE_P(Topic, TopicFeedTest, testing::Values(true));

TEST_P(TopicFeedTest, NoActionTakesTheNameOfAnotherAccountForOurs) {
  const std::string topic = "arn:aws:sns:us-east-1:111122223333:news";
  const std::string subscription = topic + ":00000000-0000-4000-8000-000000000000";
  const std::string redrive = R"({"deadLetterTargetArn":"arn:aws:sqs::111122223333:jobs"})";
  store_.batches = 0;
  for (const std::string& form :
       {"DeleteTopic&TopicArn=" + topic, "Publish&Message=x&TargetArn=" + topic,
        "TagResource&Tags.member.1.Key=a&ResourceArn=" + topic,
        "Unsubscribe&SubscriptionArn=" + subscription,
        "SetSubscriptionAttributes&AttributeName=RedrivePolicy&AttributeValue=" + redrive}) {
    EXPECT_THAT(sns(root_, form).body, HasSubstr("names the account 111122223333")) << form;
  }
  EXPECT_EQ(store_.batches, 0U);
}

TEST_P(TopicFeedTest, DeadLettersDoNotBorrowTheOwnersPermissions) {
  const std::string body = connect(root_, std::string(kJobsArn) + "2").body;
  const std::size_t from = body.find(kNewsArn);
  const std::string form =
      "SetSubscriptionAttributes&SubscriptionArn=" +
      body.substr(from, body.find('<', from) - from) +
      R"(&AttributeName=RedrivePolicy&AttributeValue={"deadLetterTargetArn":")" + kJobsArn +
      R"("})";
  EXPECT_EQ(sns(ada_, form).status, 403);
  EXPECT_EQ(sns(root_, form).status, 200);
  EXPECT_TRUE(delivers());
}

}  // namespace
}  // namespace keelson::api::events
