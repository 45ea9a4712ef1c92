#include "core/access/callers.h"

#include "core/access/gate.h"
#include "core/access/users.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::access {
namespace {

using api::AuthError;

const std::string kReader = R"({"Statement":{"Effect":"Allow","Action":"s3:Get*","Resource":"*"}})";

class CallersTest : public api::AdapterFixture {
 protected:
  CallersTest() { file_.add("root", "secret"); }

  Deadline limit() const { return Deadline::in(clock_, std::chrono::seconds(10)); }

  // "root", "bob", or the number of the error.
  std::string ask(const std::string& key, const std::string& secret,
                  const std::string& token = {}) {
    api::HttpRequest request = api::make_request("GET", "/bucket/key");
    if (!token.empty()) request.headers.add("X-Amz-Security-Token", token);
    sign_request(request, {key, secret}, clock_.wall_ms());
    const auto found = on_fiber([&] { return callers_.identify(request, limit()); });
    if (const auto* const failure = std::get_if<api::AuthFailure>(&found)) {
      return "error " + std::to_string(static_cast<int>(failure->error));
    }
    const Caller& caller = std::get<SignedRequest>(found).who.caller;
    return caller.kind == Caller::Kind::root ? "root" : caller.name;
  }
  static std::string error(AuthError which) {
    return "error " + std::to_string(static_cast<int>(which));
  }
  void wait() { clock_.advance_to(clock_.now() + std::chrono::seconds(1)); }

  api::FakeStore store_;
  api::Credentials file_;
  Callers callers_{file_, clock_, store_, {}};
  Users users_{clock_, chance_, store_};
};

TEST_F(CallersTest, KnowsUsersByTheirKeys) {
  EXPECT_EQ(ask("root", "secret"), "root");
  EXPECT_EQ(ask("root", "wrong"), error(AuthError::mismatch));
  EXPECT_EQ(ask("nobody", "secret"), error(AuthError::unknown_key));
  const AccessKey key = on_fiber([&] {
    EXPECT_TRUE(*users_.create("bob", limit()));
    EXPECT_FALSE(*users_.create("bob", limit()));
    EXPECT_TRUE(users_.put_policy("bob", {"reader", kReader}, limit()).has_value());
    return *users_.add_key("bob", limit());
  });
  EXPECT_EQ(key.secret.size(), 40U);
  EXPECT_EQ(ask(key.id, key.secret), "bob");
  EXPECT_EQ(ask(key.id, "wrong"), error(AuthError::mismatch));
  EXPECT_EQ(ask(key.id, key.secret, "token"), error(AuthError::wrong_token));
}

TEST_F(CallersTest, OneRequestRenewsAUserWhileTheOthersGoOnUntilItsTrustEnds) {
  const AccessKey key = on_fiber([&] {
    EXPECT_TRUE(*users_.create("bob", limit()));
    return *users_.add_key("bob", limit());
  });
  const Instant first = clock_.now();
  EXPECT_EQ(ask(key.id, key.secret), "bob");
  store_.failure = Error{ErrorCode::unavailable, "this shows which request reads"};
  clock_.advance_to(first + kUserIsTrusted * 9 / 10);
  EXPECT_EQ(ask(key.id, key.secret), error(AuthError::store_failed));
  EXPECT_EQ(ask(key.id, key.secret), "bob");
  clock_.advance_to(first + kUserIsTrusted);
  EXPECT_EQ(ask(key.id, key.secret), error(AuthError::store_failed));
}

TEST_F(CallersTest, ForgetsWithinASecondWhoMayNoLonger) {
  const AccessKey key = on_fiber([&] {
    EXPECT_TRUE(*users_.create("bob", limit()));
    return *users_.add_key("bob", limit());
  });
  EXPECT_EQ(ask(key.id, key.secret), "bob");
  on_fiber([&] { return users_.set_enabled("bob", false, limit()).has_value(); });
  wait();
  EXPECT_EQ(ask(key.id, key.secret), error(AuthError::unknown_key));
  on_fiber([&] { return users_.set_enabled("bob", true, limit()).has_value(); });
  wait();
  EXPECT_EQ(ask(key.id, key.secret), "bob");
  on_fiber([&] { return users_.remove("bob", limit()).has_value(); });
  wait();
  EXPECT_EQ(ask(key.id, key.secret), error(AuthError::unknown_key));
  EXPECT_TRUE(store_.values.empty());
}

TEST_F(CallersTest, LetsRootGoOnWhileTheStoreCannotBeRead) {
  store_.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(ask("root", "secret"), "root");
  EXPECT_EQ(ask("bob", "secret"), error(AuthError::store_failed));
}

TEST_F(CallersTest, HeedsTheTokenAndTheEndOfASession) {
  SessionRecord session{.secret = "its secret",
                        .token = "its token",
                        .ends_ms = clock_.wall_ms() + 10'000,
                        .parent_key = "root"};
  store_.values[session_row("ASIA")] = {session.encode(), 1};
  EXPECT_EQ(ask("ASIA", "its secret", "its token"), "root");
  EXPECT_EQ(ask("ASIA", "its secret"), error(AuthError::wrong_token));
  EXPECT_EQ(ask("ASIA", "its secret", "another"), error(AuthError::wrong_token));
  clock_.advance_to(clock_.now() + std::chrono::seconds(11));
  EXPECT_EQ(ask("ASIA", "its secret", "its token"), error(AuthError::ended_session));
}

TEST_F(CallersTest, ASessionEndsByTheDateAndNotByALogThatIsAhead) {
  const std::int64_t end_ms = clock_.wall_ms() + 3'600'000;
  const SessionRecord session{.secret = "s", .token = "t", .ends_ms = end_ms, .parent_key = "root"};
  store_.values[session_row("ASIA")] = {session.encode(), 1};
  store_.version = kv::timestamp_of(2 * end_ms).value;  // A leader's clock once jumped ahead.
  EXPECT_EQ(ask("ASIA", "s", "t"), "root");
  clock_.advance_to(clock_.now() + std::chrono::hours(1));
  EXPECT_EQ(ask("ASIA", "s", "t"), error(AuthError::ended_session));
}

TEST_F(CallersTest, ASessionThatNoKeyBeganEndsWhenKeysAreRequired) {
  const SessionRecord session{.secret = "s", .token = "t", .ends_ms = clock_.wall_ms() + 60'000};
  store_.values[session_row("ASIA")] = {session.encode(), 1};
  EXPECT_EQ(ask("ASIA", "s", "t"), error(AuthError::unknown_key));
}

TEST_F(CallersTest, AGateIgnoresATokenOfRootAndSuppliesTheFacts) {
  api::HttpRequest request = api::make_request("POST", "/", {{"X-Amz-Security-Token", "test"}});
  sign_request(request, {"root", "secret", "eu-west-1", "sqs"}, clock_.wall_ms());
  Gate gate(&file_, clock_, store_, "sqs");
  const auto root = std::get<Requester>(on_fiber([&] { return gate.identify(request, limit()); }));
  const auto policy = Policy::parse(R"({"Statement":{"Effect":"Deny","Principal":"*","Action":"*",
      "Resource":"*","Condition":{"Bool":{"aws:SecureTransport":false}}}})",
                                    Policy::Kind::of_resource);
  EXPECT_FALSE(root.may("sqs:SendMessage", "arn:queue", &*policy).is_allowed);
  EXPECT_TRUE(root.may("sqs:SetQueueAttributes", "arn:queue", &*policy).is_allowed);
  request.is_secure = true;
  EXPECT_TRUE(root.may("sqs:SendMessage", "arn:queue", &*policy).is_allowed);
}

TEST_F(CallersTest, LimitsWhatAUserHas) {
  on_fiber([&] {
    EXPECT_FALSE(users_.create("not a name", limit()).has_value());
    EXPECT_TRUE(*users_.create("bob", limit()));
    EXPECT_TRUE(users_.add_key("bob", limit()).has_value());
    EXPECT_TRUE(users_.add_key("bob", limit()).has_value());
    EXPECT_EQ(users_.add_key("bob", limit()).error().code, ErrorCode::conflict);
    EXPECT_EQ(users_.add_key("eve", limit()).error().code, ErrorCode::not_found);
    EXPECT_EQ(users_.put_policy("bob", {"p", "{}"}, limit()).error().code,
              ErrorCode::invalid_argument);
    const std::string long_one = kReader + std::string(15'000, ' ');
    EXPECT_TRUE(users_.put_policy("bob", {"p", long_one}, limit()).has_value());
    EXPECT_TRUE(users_.put_policy("bob", {"p", long_one}, limit()).has_value());
    EXPECT_FALSE(users_.put_policy("bob", {"q", long_one}, limit()).has_value());
    return true;
  });
}

}  // namespace
}  // namespace keelson::access
