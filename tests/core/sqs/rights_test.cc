#include <gmock/gmock.h>

#include "core/access/users.h"
#include "core/http/json.h"
#include "core/sqs/store/feeds.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

// The fixture's adapter sets things up. Callers ask a second one, which checks signatures and has
// caches of its own, like another node.
class SqsRightsTest : public SqsFixture {
 protected:
  static constexpr const char* kSend = "'QueueUrl':'q','MessageBody':'x'";

  SqsRightsTest() {
    file_.add(root_.id, root_.secret);
    create("q");
  }

  static std::string arn(const std::string& queue) {
    return "arn:aws:sqs:us-east-1:000000000000:" + queue;
  }
  static std::string policy_attribute(const std::string& statement) {
    return "'Policy':" + json_quote(quoted("{'Statement':[{" + statement + "}]}"));
  }
  std::string set_policy(const std::string& statement, const std::string& queue = "q") {
    const std::string policy = statement.empty() ? "'Policy':''" : policy_attribute(statement);
    return ask("SetQueueAttributes", "{'QueueUrl':'" + queue + "','Attributes':{" + policy + "}}");
  }
  // Makes a user whose policy has one Allow.
  access::AccessKey user(const std::string& rights) {
    advance(std::chrono::seconds(1));  // The fake chance repeats key ids, and nodes cache keys.
    const std::string name = "user" + std::to_string(++users_made_);
    const std::string policy = quoted("{'Statement':{'Effect':'Allow'," + rights + "}}");
    return on_fiber([&] {
      access::Users users(clock_, chance_, store_);
      EXPECT_TRUE(users.create(name, Deadline::never()));
      EXPECT_TRUE(users.put_policy(name, {"rights", policy}, Deadline::never()));
      return *users.add_key(name, Deadline::never());
    });
  }
  // A key without an id does not sign.
  HttpResponse ask_as(const access::AccessKey& key, const std::string& action,
                      const std::string& members) {
    HttpRequest request = json_request(action, "{" + members + "}");
    request.is_secure = is_secure_;
    if (!key.id.empty()) {
      sign_request(request, {key.id, key.secret, "us-east-1", "sqs"}, clock_.wall_ms());
    }
    return on_fiber([&] { return guarded_.handle(request, Deadline::in(clock_, kLimit)); });
  }
  void give_q_dead_letters() {
    const std::string redrive = "{'deadLetterTargetArn':'" + arn("q") + "','maxReceiveCount':1}";
    create("origin", "'RedrivePolicy':" + json_quote(quoted(redrive)));
  }

  const access::AccessKey root_{"root", "secret"};
  int users_made_ = 0;
  bool is_secure_ = false;
  Credentials file_;
  SqsAdapter guarded_{clock_, scheduler_, chance_, store_, &file_, metrics_, {}};
};

TEST_F(SqsRightsTest, EachActionNeedsItsRightAndNoOther) {
  give_q_dead_letters();
  post("q", "x");
  const std::string handle = value_of(receive("q"), "ReceiptHandle");
  const std::string entry =
      "'Id':'a','MessageBody':'x','VisibilityTimeout':9,'ReceiptHandle':'" + handle + "'";
  const std::string source = "'SourceArn':'" + arn("q") + "'";
  const std::string task = value_of(ask("StartMessageMoveTask", "{" + source + "}"), "TaskHandle");
  const std::string members =
      entry + ",'Entries':[{" + entry + "}]," + source + ",'TaskHandle':'" + task +
      "','QueueUrl':'q','QueueName':'q','Label':'l','AWSAccountIds':['111111111111'],"
      "'Actions':['*'],'Attributes':{'DelaySeconds':'0'},'TagKeys':['a']";
  for (const std::string action : {"AddPermission",
                                   "RemovePermission",
                                   "CancelMessageMoveTask",
                                   "ChangeMessageVisibility",
                                   "ChangeMessageVisibilityBatch",
                                   "DeleteMessage",
                                   "DeleteMessageBatch",
                                   "GetQueueAttributes",
                                   "GetQueueUrl",
                                   "ListDeadLetterSourceQueues",
                                   "ListMessageMoveTasks",
                                   "ListQueueTags",
                                   "ListQueues",
                                   "SendMessage",
                                   "SendMessageBatch",
                                   "ReceiveMessage",
                                   "SetQueueAttributes",
                                   "TagQueue",
                                   "UntagQueue",
                                   "PurgeQueue",
                                   "DeleteQueue",
                                   "CreateQueue"}) {
    const std::string request = members + (action == "TagQueue" ? ",'Tags':{'a':'b'}" : "");
    const std::string right = "'sqs:" + action.substr(0, action.find("Batch")) + "'";
    const std::string resource = ",'Resource':'" + arn(action == "ListQueues" ? "*" : "q") + "'";
    for (const access::AccessKey& key :
         {access::AccessKey(), user("'NotAction':" + right + resource),
          user("'Action':'*','Resource':'" + arn("origin") + "'")}) {
      store_.batches = 0;
      EXPECT_THAT(text_of(ask_as(key, action, request)),
                  testing::ContainsRegex("^(AccessDenied|MissingAuthentication)"))
          << action;
      EXPECT_EQ(store_.batches, 0U) << action;
    }
    const HttpResponse allowed = ask_as(user("'Action':" + right + resource), action, request);
    EXPECT_EQ(allowed.status, 200) << action << allowed.body;
  }
}

TEST_F(SqsRightsTest, AMoveTaskNeedsTheRightsOfWhatItDoes) {
  give_q_dead_letters();
  const std::string source = "'SourceArn':'" + arn("q") + "'";
  for (const std::string right :
       {"StartMessageMoveTask", "ReceiveMessage", "DeleteMessage", "SendMessage"}) {
    const auto key = user("'NotAction':'sqs:" + right + "','Resource':'*'");
    for (const std::string& request :
         {source, source + ",'DestinationArn':'" + arn("origin") + "'"}) {
      EXPECT_THAT(ask_as(key, "StartMessageMoveTask", request).body,
                  testing::HasSubstr("is not authorized to perform: sqs:" + right));
    }
  }
  EXPECT_EQ(ask_as(user("'Action':'*','Resource':'*'"), "StartMessageMoveTask", source).status,
            200);
}

TEST_F(SqsRightsTest, RightsAreCheckedBeforeExistence) {
  const auto key = user("'Action':'*','Resource':'" + arn("mine") + "'");
  for (const char* action : {"ReceiveMessage", "PurgeQueue"}) {
    EXPECT_EQ(ask_as(key, action, "'QueueUrl':'mine'").status, 400);
    EXPECT_EQ(ask_as(key, action, "'QueueUrl':'theirs'").status, 403);
  }
}

TEST_F(SqsRightsTest, APolicyBindsTheNextRequestOnANodeThatHasCachedTheQueue) {
  post("q", "x");
  const std::string request = std::string(kSend) + ",'VisibilityTimeout':9,'ReceiptHandle':'" +
                              value_of(receive("q"), "ReceiptHandle") + "'";
  ask_as(root_, "GetQueueUrl", "'QueueName':'q'");
  for (const char* action : {"ReceiveMessage", "SendMessage", "ReceiveMessage",
                             "ChangeMessageVisibility", "DeleteMessage"}) {
    set_policy("'Effect':'Deny','Principal':'*','Action':'*'");
    EXPECT_EQ(ask_as(root_, action, request).status, 403) << action;
    set_policy("");
    EXPECT_EQ(ask_as(root_, action, request).status, 200) << action;
  }
}

TEST_F(SqsRightsTest, APolicyCanDemandTlsButCannotLockRootOut) {
  set_policy(
      "'Effect':'Deny','Principal':'*','Action':'sqs:*',"
      "'Condition':{'Bool':{'aws:SecureTransport':'false'}}");
  is_secure_ = true;
  EXPECT_THAT(ask_as(root_, "GetQueueUrl", "'QueueName':'q'").body, testing::HasSubstr("https://"));
  is_secure_ = false;
  EXPECT_EQ(ask_as(root_, "SendMessage", kSend).status, 403);
  EXPECT_EQ(ask_as(root_, "SetQueueAttributes", "'QueueUrl':'q','Attributes':{'Policy':''}").status,
            200);
  EXPECT_EQ(ask_as(root_, "SendMessage", kSend).status, 200);
}

TEST_F(SqsRightsTest, TheQueuesPolicyDecidesWhetherATopicMayFeedIt) {
  const std::string topic = "arn:aws:sns:us-east-1:000000000000:t";
  const std::string sns = ",'Action':'sqs:SendMessage','Principal':{'Service':'sns.amazonaws.com'}";
  const std::string only = ",'Condition':{'ArnEquals':{'aws:SourceArn':'arn:aws:sns:eu-west-1:*:";
  const struct {
    std::string statement;
    bool may_subscribe, is_delivered;
  } rows[] = {{"", false, true},
              {"'Effect':'Allow'" + sns + only + "t'}}", true, true},
              {"'Effect':'Allow'" + sns + only + "other'}}", false, false},
              {"'Effect':'Deny'" + sns, false, false},
              {"", false, true}};
  const Context& context = guarded_.context();
  const access::Identity bob{.caller = access::Caller::user("bob")};
  for (const auto& row : rows) {
    EXPECT_EQ(set_policy(row.statement), "{}");
    on_fiber([&] {
      EXPECT_EQ(check_feed_of_queue(context, bob, topic, "q", Deadline::never()).has_value(),
                row.may_subscribe)
          << row.statement;
      EXPECT_EQ(find_fed_queue(context, topic, "q", Deadline::never())->has_value(),
                row.is_delivered)
          << row.statement;
      return true;
    });
  }
}

TEST_F(SqsRightsTest, ASessionDoesNotLendAFeedThePermissionsThatItLacks) {
  const std::string topic = "arn:aws:sns:us-east-1:000000000000:t";
  const Context& context = guarded_.context();
  for (const std::string action : {"sns:*", "sqs:*"}) {
    access::Identity session = access::Identity::root();
    session.session_policies.push_back(*access::Policy::parse(
        quoted("{'Statement':{'Effect':'Allow','Resource':'*','Action':'" + action + "'}}"),
        access::Policy::Kind::of_caller));
    const bool is_delivered = on_fiber([&] {
      const Feed feed{topic, "sqs:SendMessage", arn("q"), ""};
      const std::string owner = *admit_feed(context, session, feed, Admission::may_wait);
      return find_fed_queue(context, topic, "q", Deadline::never(), owner)->has_value();
    });
    EXPECT_EQ(is_delivered, action == "sqs:*");
  }
}

TEST_F(SqsRightsTest, NoActionTakesTheNameOfAnotherAccountForOurs) {
  give_q_dead_letters();
  const std::string url = "'QueueUrl':'https://sqs.example/111122223333/q'";
  const std::string other = "arn:aws:sqs:us-east-1:111122223333:";
  const auto attribute = [&](const std::string& name, const std::string& value) {
    return "'QueueUrl':'origin','QueueName':'new','Attributes':{'" + name +
           "':" + json_quote(quoted(value)) + "}";
  };
  const std::pair<std::string, std::string> rows[] = {
      {"PurgeQueue", url},
      {"DeleteQueue", url},
      {"SendMessage", url + ",'MessageBody':'x'"},
      {"ListMessageMoveTasks", "'SourceArn':'" + other + "q'"},
      {"StartMessageMoveTask",
       "'SourceArn':'" + arn("q") + "','DestinationArn':'" + other + "origin'"},
      {"CreateQueue",
       attribute("RedrivePolicy", "{'maxReceiveCount':1,'deadLetterTargetArn':'" + other + "q'}")},
      {"SetQueueAttributes",
       attribute("RedriveAllowPolicy",
                 "{'redrivePermission':'byQueue','sourceQueueArns':['" + other + "q']}")}};
  store_.batches = 0;
  for (const auto& [action, members] : rows) {
    EXPECT_THAT(ask_as(root_, action, members).body, testing::HasSubstr("account 111122223333"));
  }
  EXPECT_EQ(store_.batches, 0U);
  EXPECT_EQ(ask("PurgeQueue", "{" + url + "}"), "{}");  // Without credentials any account will do.
}

TEST_F(SqsRightsTest, ThePolicyOfAnEarlierReleaseHasNoEffectUntilItIsSetAgain) {
  const std::string open = "'Effect':'Allow','Principal':'*','Action':'*'";
  const std::string closed = "'Effect':'Deny','Principal':'*','Action':'*'";
  for (const std::string& statement : {std::string("'Effect':'Allow'"), closed, open}) {
    Bytes& record = store_.values.at(queue_record_key("q")).value;
    Queue old = *Queue::decode(record, 0);
    old.attributes["Policy"] = quoted("{'Statement':[{" + statement + "}]}");
    record = old.encode();
    create("q", policy_attribute(statement));  // Programs do this at each start.
    EXPECT_EQ(
        ask("AddPermission", "{'QueueUrl':'q','Label':'l','AWSAccountIds':['1'],'Actions':['*']}"),
        "{}");
    EXPECT_EQ(ask_as(root_, "SendMessage", kSend).status, 200);
    EXPECT_THAT(ask_as({}, "SendMessage", kSend).body, testing::HasSubstr("MissingAuthentication"));
  }
  EXPECT_EQ(set_policy(open), "{}");
  EXPECT_EQ(ask_as({}, "SendMessage", kSend).status, 200);
}

}  // namespace
}  // namespace keelson::api::sqs
