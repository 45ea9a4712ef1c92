// Logging in and out over HTTP, and what a session may do.
#include "admin/login/sessions.h"

#include <boost/json.hpp>

#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

constexpr const char* kBucketRequest = R"({"bucket_name":"photos"})";

class SessionsTest : public ListenerTest {
 protected:
  std::string attributes_of(const api::HttpResponse& response, const std::string& cookie) {
    for (const api::HttpHeaders::Field& field : response.headers) {
      if (field.name == "Set-Cookie" && field.value.starts_with(cookie + "=")) {
        return field.value.substr(field.value.find(';'));
      }
    }
    return "none";
  }
};

TEST_F(SessionsTest, ALoginGivesARoleAndTwoCookies) {
  const api::HttpResponse response = log_in("alice", "alice's secret");
  EXPECT_EQ(response.status, 200);
  EXPECT_EQ(response.body, R"({"role":"full","expires_at":"2023-11-14T23:13:20.000Z"})");
  EXPECT_EQ(attributes_of(response, "admin_session"),
            "; Path=/admin; Max-Age=3600; SameSite=Strict; Secure; HttpOnly");
  EXPECT_EQ(attributes_of(response, "admin_csrf"),
            "; Path=/admin; Max-Age=3600; SameSite=Strict; Secure");
  const api::HttpResponse asked = ask("GET", "cluster");
  EXPECT_EQ(asked.status, 200);
  EXPECT_EQ(asked.headers.get("X-Admin-Role"), "full");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "201 ");
}

TEST_F(SessionsTest, CookiesWithoutSecureAreForDevelopmentOnly) {
  settings.insecure_cookies = true;
  EXPECT_EQ(attributes_of(log_in("alice", "alice's secret"), "admin_session"),
            "; Path=/admin; Max-Age=3600; SameSite=Strict; HttpOnly");
}

TEST_F(SessionsTest, WrongCredentialsAreAllAnsweredAlike) {
  const api::HttpResponse unknown = log_in("carol", "alice's secret");
  const api::HttpResponse wrong = log_in("alice", "bob's secret");
  EXPECT_EQ(outcome(unknown), "401 invalid_credentials");
  EXPECT_EQ(unknown.body, wrong.body);
  EXPECT_TRUE(cookies.empty());
  // Whoever is unknown is compared with the session key: that is no secret to log in with.
  EXPECT_EQ(outcome(log_in("carol", keys.session_key)), "401 invalid_credentials");
}

TEST_F(SessionsTest, BadBodiesOfALoginAreNamed) {
  for (const auto& [body, message] : std::map<std::string, std::string>{
           {"{", "body: "},
           {"[]", "body: must be a JSON object"},
           {R"({"access_key":"alice"})", "secret_key: is missing"},
           {R"({"access_key":7,"secret_key":"x"})", "access_key: must be a string"},
           {R"({"access_key":"a","secret_key":""})", "secret_key: is empty"},
           {R"({"access_key":"a\u0000","secret_key":"x"})", "access_key: has a NUL in it"},
           {R"({"access_key":"a","secret_key":"x","role":"full"})", "role: unknown field"},
           {R"({"access_key":"a","secret_key":"x"} x)", "body: "}}) {
    peer = "10.1.0." + std::to_string(message.size()) + body.substr(0, 3) + ":1";
    const api::HttpResponse response = ask("POST", "auth/login", body);
    EXPECT_EQ(outcome(response), "400 invalid_body") << body;
    EXPECT_NE(response.body.find(message), std::string::npos) << response.body;
  }
  EXPECT_EQ(outcome(ask("POST", "auth/login", "x", {{"Content-Type", "text/plain"}})),
            "415 unsupported_media_type");
  EXPECT_EQ(outcome(ask("GET", "auth/login")), "405 method_not_allowed");
}

TEST_F(SessionsTest, AttemptsToLogInAreLimited) {
  for (int i = 0; i < 5; ++i) EXPECT_EQ(log_in("alice", "x").status, 401);
  const api::HttpResponse refused = log_in("alice", "alice's secret");
  EXPECT_EQ(outcome(refused), "429 rate_limited");
  EXPECT_EQ(refused.headers.get("Retry-After"), "60");
  clock.advance_to(clock.now() + 60s);
  EXPECT_EQ(log_in("alice", "alice's secret").status, 200);
}

TEST_F(SessionsTest, WithoutASessionThereIsNothingToSee) {
  for (const char* endpoint : {"cluster", "overview", "s3/buckets", "audit", "events", "nothing"}) {
    EXPECT_EQ(outcome(ask("GET", endpoint)), "401 unauthenticated") << endpoint;
  }
  cookies["admin_session"] = "made.up.token";
  EXPECT_EQ(outcome(ask("GET", "cluster")), "401 unauthenticated");
}

TEST_F(SessionsTest, AWriteRepeatsTheCookieOfItsOwnSession) {
  log_in("alice", "alice's secret");
  const std::string own = std::exchange(csrf, "");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "403 csrf_missing");
  EXPECT_EQ(ask("GET", "cluster").status, 200);
  csrf = own.substr(1) + "x";
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "403 csrf_mismatch");
  // Planted in the browser, as a neighbouring host could: equal, and of no session.
  cookies["admin_csrf"] = csrf;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "403 csrf_mismatch");
  EXPECT_TRUE(store.values.empty());
  cookies["admin_csrf"] = csrf = own;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "201 ");
}

TEST_F(SessionsTest, WhoMayOnlyReadIsRefusedEveryWrite) {
  EXPECT_EQ(log_in("bob", "bob's secret").status, 200);
  EXPECT_EQ(ask("GET", "s3/buckets").headers.get("X-Admin-Role"), "read_only");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "403 forbidden");
  EXPECT_EQ(outcome(ask("DELETE", "dynamo/tables/t")), "403 forbidden");
  EXPECT_EQ(outcome(ask("POST", "cluster/drain", "{}")), "403 forbidden");
  EXPECT_EQ(outcome(ask("GET", "cluster/backup")), "403 forbidden");
  EXPECT_EQ(outcome(ask("GET", "audit")), "403 forbidden");
  EXPECT_EQ(control.stops, 0);
}

TEST_F(SessionsTest, ARoleHoldsFromTheNextRequestOn) {
  log_in("alice", "alice's secret");
  keys.operators["alice"].role = AdminRole::read_only;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "403 forbidden");
  EXPECT_EQ(ask("GET", "cluster").headers.get("X-Admin-Role"), "read_only");
  keys.operators.erase("alice");
  EXPECT_EQ(outcome(ask("GET", "cluster")), "401 unauthenticated");
}

TEST_F(SessionsTest, ALogoutEndsTheSessionOnEveryNode) {
  log_in("alice", "alice's secret");
  const auto stolen = cookies;
  const std::string stolen_csrf = csrf;
  // Another node: other memory, the same store and keys.
  AdminListener other(ground(cluster, control, log, keys), {});
  const auto ask_other = [&] {
    api::HttpRequest request = api::make_request("GET", "/admin/api/v1/cluster");
    request.headers.add("Cookie", "a=b; admin_session=" + stolen.at("admin_session"));
    return on_fiber([&] { return other.handler().handle(request, Deadline::in(clock, 5s)); });
  };
  EXPECT_EQ(ask_other().status, 200);
  const api::HttpResponse out = ask("POST", "auth/logout", "{}");
  EXPECT_EQ(out.status, 204);
  EXPECT_EQ(attributes_of(out, "admin_session"),
            "; Path=/admin; Max-Age=0; SameSite=Strict; Secure; HttpOnly");
  EXPECT_EQ(outcome(ask("GET", "cluster")), "401 unauthenticated");
  EXPECT_EQ(outcome(ask_other()), "401 unauthenticated");
  cookies = stolen;
  csrf = stolen_csrf;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "401 unauthenticated");
}

TEST_F(SessionsTest, WithoutAMajorityASessionReadsAndDoesNotWrite) {
  log_in("alice", "alice's secret");
  store.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(ask("GET", "cluster").status, 200);
  const api::HttpResponse refused = ask("POST", "s3/buckets", kBucketRequest);
  EXPECT_EQ(outcome(refused), "503 leader_unavailable");
  EXPECT_EQ(refused.headers.get("Retry-After"), "1");
  EXPECT_EQ(outcome(ask("POST", "auth/logout", "{}")), "503 leader_unavailable");
}

TEST_F(SessionsTest, ASessionThatMayHaveEndedReadsOnlyTheStateOfTheCluster) {
  log_in("alice", "alice's secret");
  store.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(ask("GET", "cluster").status, 200);
  for (const char* const endpoint : {"audit", "cluster/backup", "recovery", "users", "s3/buckets"})
    EXPECT_EQ(outcome(ask("GET", endpoint)), "503 session_unknown") << endpoint;
}

class ProvisionalSessionTest : public SessionsTest {
 protected:
  void SetUp() override {
    store.failure = Error{ErrorCode::unavailable, "no leader"};
    ASSERT_EQ(log_in("alice", "alice's secret").status, 200);
  }

  api::HttpResponse ask_other_node(const std::string& method, const std::string& endpoint) {
    api::HttpRequest request = api::make_request(method, "/admin/api/v1/" + endpoint);
    request.headers.add("Cookie",
                        "admin_session=" + cookies.at("admin_session") + "; admin_csrf=" + csrf);
    request.headers.add("X-Admin-CSRF", csrf);
    AdminListener other(ground(cluster, control, log, keys), {});
    return on_fiber([&] { return other.handler().handle(request, Deadline::in(clock, 5s)); });
  }
};

TEST_F(ProvisionalSessionTest, ReadsDataOnlyAtItsOwnNodeAndForAMinute) {
  EXPECT_EQ(ask("GET", "audit").status, 200);
  EXPECT_EQ(outcome(ask_other_node("GET", "audit")), "503 session_unknown");
  clock.advance_to(clock.now() + 61s);
  EXPECT_EQ(outcome(ask("GET", "audit")), "503 session_unknown");
}

TEST_F(ProvisionalSessionTest, AnotherNodeEndsItButDoesNotConfirmThat) {
  store.failure.reset();
  const api::HttpResponse out = ask_other_node("POST", "auth/logout");
  EXPECT_EQ(outcome(out), "503 logout_pending");
  EXPECT_TRUE(attributes_of(out, "admin_session").contains("Max-Age=0"));
  EXPECT_EQ(outcome(ask("GET", "audit")), "401 unauthenticated");
}

TEST_F(ProvisionalSessionTest, AnotherNodeConfirmsALaterLogout) {
  store.failure.reset();
  clock.advance_to(clock.now() + 121s);
  EXPECT_EQ(ask_other_node("POST", "auth/logout").status, 204);
}

TEST_F(ProvisionalSessionTest, ItsOwnNodeConfirmsALogoutAtOnce) {
  store.failure.reset();
  EXPECT_EQ(ask("POST", "auth/logout", "{}").status, 204);
}

class ElectionTest : public SessionsTest {
 protected:
  // Nobody leads until then.
  class LeaderlessStore : public api::FakeStore {
   public:
    explicit LeaderlessStore(ElectionTest& test) : test_(test) {}
    Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                               Deadline deadline) override {
      test_.scheduler.sleep_until(std::min(led_at, deadline.at));
      if (test_.clock.now() < led_at) return Error{ErrorCode::timed_out, "no leader"};
      return FakeStore::get(std::move(keys), deadline);
    }
    Instant led_at;

   private:
    ElectionTest& test_;
  };
  kv::Store& data() override { return leaderless; }

  LeaderlessStore leaderless{*this};
};

TEST_F(ElectionTest, IsWaitedForByAWriteAndNotByAPage) {
  log_in("alice", "alice's secret");
  const Instant begun = clock.now();
  leaderless.led_at = begun + 5s;
  EXPECT_EQ(ask("GET", "cluster").status, 200);
  EXPECT_LT(clock.now(), begun + 2s);
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest)), "201 ");
}

TEST_F(SessionsTest, RowsOfSessionsThatExpiredLongAgoGoWithALaterLogout) {
  log_in("alice", "alice's secret");
  EXPECT_EQ(ask("POST", "auth/logout", "{}").status, 204);
  EXPECT_EQ(store.values.size(), 1u);
  clock.advance_to(clock.now() + std::chrono::hours(26));
  log_in("alice", "alice's secret");
  EXPECT_EQ(ask("POST", "auth/logout", "{}").status, 204);
  EXPECT_EQ(store.values.size(), 2u) << "the log's time does not confirm this clock yet";
  store.version = kv::timestamp_of(clock.wall_ms()).value;
  log_in("alice", "alice's secret");
  EXPECT_EQ(ask("POST", "auth/logout", "{}").status, 204);
  EXPECT_EQ(store.values.size(), 2u);
}

TEST_F(SessionsTest, ATokenWorksBesideSessionsAndNeedsNoCookie) {
  settings.access.token = "sixteen octets at least";
  const api::HttpHeaders token{{"Authorization", "Bearer sixteen octets at least"}};
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kBucketRequest, token)), "201 ");
  EXPECT_EQ(ask("GET", "cluster", "", token).headers.get("X-Admin-Role"), "full");
  EXPECT_EQ(outcome(ask("GET", "cluster", "", {{"Authorization", "Bearer x"}})),
            "401 unauthenticated");
  EXPECT_EQ(log_in("bob", "bob's secret").status, 200);
  EXPECT_EQ(ask("GET", "cluster").status, 200);
}

TEST_F(SessionsTest, AForwardedOrderIsAuthorisedAnewByTheLeader) {
  log_in("alice", "alice's secret");
  follow();
  constexpr const char* kRemoveN1 = R"({"node":"n1","configuration_index":17})";
  EXPECT_EQ(outcome(ask("POST", "cluster/groups/g0/remove", kRemoveN1)), "200 ");
  EXPECT_EQ(its_control.changes.size(), 1u);
  ASSERT_EQ(its_log.lines.size(), 1u);
  EXPECT_EQ(its_log.lines[0],
            "admin: audit: operator by alice, POST /admin/api/v1/cluster/groups/g0/remove, "
            "status 200, 0 ms, forwarded_from n2, role full");
  // There she may only look: what this node believes of her does not count.
  its_keys.operators["alice"].role = AdminRole::read_only;
  EXPECT_EQ(outcome(ask("POST", "cluster/groups/g0/remove", kRemoveN1)), "403 forbidden");
  EXPECT_EQ(its_control.changes.size(), 1u);
}

TEST_F(SessionsTest, ANewSecretEndsTheSessionsOfTheOldOne) {
  log_in("alice", "alice's secret");
  keys.operators.at("bob").secret_key = "new";
  EXPECT_EQ(outcome(ask("GET", "cluster")), "200 ");
  keys.operators.at("alice").secret_key = "new";
  EXPECT_EQ(outcome(ask("GET", "cluster")), "401 unauthenticated");
  log_in("alice", "new");
  EXPECT_EQ(outcome(ask("GET", "cluster")), "200 ");
}

}  // namespace
}  // namespace keelson::admin
