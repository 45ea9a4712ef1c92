// Two nodes over one store: n2 is asked, n3 leads.
#include "admin/data/data_forwarding.h"

#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

constexpr const char* kNewBucket = R"({"bucket_name":"photos"})";

class DataForwardingTest : public ListenerTest {
 protected:
  DataForwardingTest() {
    settings.s3.inline_bytes_max = 16;
    settings.s3.chunk_bytes = 100'000;
    log_in("alice", "alice's secret");
    log.lines.clear();
    follow();
    control.on_wait = [this](Deadline deadline) { clock.advance_to(deadline.at); };
  }

  // The first answer of the leader is lost on its way.
  void lose_an_answer() {
    control.call_result = [this, is_lost = false](BytesView request) mutable -> Result<Bytes> {
      Bytes answer = leader().serve_peer(NodeId(2), request);
      if (std::exchange(is_lost, true)) return answer;
      return Error{ErrorCode::connection_lost, "cut"};
    };
  }

  std::size_t buckets() {
    return json_of(ask("GET", "s3/buckets")).at("buckets").as_array().size();
  }
};

TEST_F(DataForwardingTest, AWriteIsCarriedOutByTheLeaderAndBothHaveARecord) {
  const api::HttpResponse created = ask("POST", "s3/buckets", kNewBucket);
  EXPECT_EQ(outcome(created), "201 ");
  EXPECT_EQ(created.body, R"({"name":"photos","acl":"private"})");
  EXPECT_EQ(created.headers.get("Content-Type"), "application/json; charset=utf-8");
  ASSERT_EQ(its_log.lines.size(), 1u);
  EXPECT_EQ(its_log.lines[0],
            "admin: audit: operator by alice, POST /admin/api/v1/s3/buckets, status 201, 0 ms, "
            "from 10.0.0.9:1234, forwarded_from n2, role full");
  ASSERT_EQ(log.lines.size(), 1u);
  EXPECT_EQ(log.lines[0],
            "admin: audit: operator by alice, POST /admin/api/v1/s3/buckets, status 201, 0 ms, "
            "from 10.0.0.9:1234, role full");
  EXPECT_EQ(control.calls.at(0).first, NodeId(3));
  // Together they are one record, which the answer has named.
  const Json records = json_of(ask("GET", "audit?operation=buckets")).at("records");
  ASSERT_EQ(records.as_array().size(), 1u);
  EXPECT_EQ(records.at(0).at("node"), "n3");
  EXPECT_EQ(records.at(0).at("forwarded_from"), "n2");
  EXPECT_EQ(records.at(0).at("id").as_string(), created.headers.get("X-Request-Id"));
}

// During an upgrade the other node may be of the previous release.
TEST_F(DataForwardingTest, AWriteIsPassedOnAsThePreviousReleaseHasIt) {
  Bytes answer;
  control.call_result = [&](BytesView request) -> Result<Bytes> {
    answer = leader().serve_peer(NodeId(2), request);
    return answer;
  };
  const std::string id(ask("POST", "s3/buckets", kNewBucket).headers.get("X-Request-Id"));
  const std::string proof = "Session " + cookies.at("admin_session");
  EXPECT_EQ(control.calls.at(0).second,
            R"({"ask":"data","about":"{\"method\":\"POST\",)"
            R"(\"target\":\"%2Fadmin%2Fapi%2Fv1%2Fs3%2Fbuckets\",\"from\":\"10.0.0.9:1234\",)"
            R"(\"id\":\")" +
                id + R"(\",\"token\":\")" + id +
                R"(\",\"headers\":\"Content-Type=application%2Fjson\"}",)"
                R"("remaining_us":10000000,"authorization":")" +
                proof + "\"}" + Bytes(1, '\0') + kNewBucket);
  EXPECT_EQ(answer, R"({"status":200,"body":"{\"status\":201,\"headers\":)"
                    R"(\"Content-Type=application%2Fjson%3B%20charset%3Dutf-8&)"
                    R"(X-Content-Type-Options=nosniff&Cache-Control=no-store\"}"})" +
                        Bytes(1, '\0') + R"({"name":"photos","acl":"private"})");
}

TEST_F(DataForwardingTest, MetadataIsReadWhereItIsAskedForAndContentAtTheLeader) {
  EXPECT_EQ(ask("POST", "s3/buckets", kNewBucket).status, 201);
  control.calls.clear();
  EXPECT_EQ(ask("GET", "s3/buckets").status, 200);
  EXPECT_EQ(ask("GET", "s3/buckets/photos").status, 200);
  EXPECT_EQ(ask("GET", "dynamo/tables").status, 200);
  EXPECT_TRUE(control.calls.empty());
  EXPECT_EQ(ask("GET", "s3/buckets/photos/objects").status, 200);
  EXPECT_EQ(control.calls.size(), 1u);
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people/items")), "404 not_found");
  EXPECT_EQ(control.calls.size(), 2u);
}

TEST_F(DataForwardingTest, TheLeaderAuthorisesAnewAndLooksAtTheBodyAgain) {
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", R"({"name":"photos"})")), "400 invalid_body");
  its_keys.operators["alice"].role = AdminRole::read_only;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "403 forbidden");
  its_keys.operators.erase("alice");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "401 unauthenticated");
  EXPECT_EQ(buckets(), 0u);
  EXPECT_EQ(its_log.lines.size(), 2u);  // Nobody is known who could be named in a third.
}

TEST_F(DataForwardingTest, AWriteWhoseAnswerWasLostIsSentAgainAndActsOnce) {
  lose_an_answer();
  const api::HttpResponse created = ask("POST", "s3/buckets", kNewBucket);
  EXPECT_EQ(outcome(created), "201 ");
  EXPECT_EQ(created.headers.get("Idempotent-Replayed"), "true");
  EXPECT_EQ(control.calls.size(), 2u);
}

TEST_F(DataForwardingTest, AClientsTokenHoldsOnEveryNode) {
  const api::HttpHeaders token{{"Idempotency-Key", "mine & mine alone"}};
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket, token)), "201 ");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket, token)), "201 ");
  // This node leads now.
  cluster.now.groups[0].is_leader = true;
  cluster.now.groups[0].leader_id = NodeId(2);
  const api::HttpResponse again = ask("POST", "s3/buckets", kNewBucket, token);
  EXPECT_EQ(outcome(again), "201 ");
  EXPECT_EQ(again.body, R"({"name":"photos","acl":"private"})");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", R"({"bucket_name":"other"})", token)),
            "409 token_reused");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "409 already_exists");
  EXPECT_EQ(
      outcome(ask("POST", "s3/buckets", kNewBucket, {{"Idempotency-Key", std::string(256, 'x')}})),
      "400 invalid_request");
}

TEST_F(DataForwardingTest, ARefusalIsRememberedToo) {
  const api::HttpHeaders token{{"Idempotency-Key", "1"}};
  EXPECT_EQ(outcome(ask("DELETE", "s3/buckets/photos", "", token)), "404 not_found");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "201 ");
  EXPECT_EQ(outcome(ask("DELETE", "s3/buckets/photos", "", token)), "404 not_found");
  EXPECT_EQ(buckets(), 1u);
}

TEST_F(DataForwardingTest, WhatSurelyDidNotHappenCanBeSentAgainWithItsToken) {
  const api::HttpHeaders token{{"Idempotency-Key", "1"}};
  int executed = 0;
  store.before_execute = [&] {
    // The row of the token is written, and then nothing.
    store.failure =
        ++executed == 2 ? std::optional(Error{ErrorCode::unavailable, "no leader"}) : std::nullopt;
  };
  const api::HttpResponse refused = ask("POST", "s3/buckets", kNewBucket, token);
  EXPECT_EQ(outcome(refused), "503 leader_unavailable");
  EXPECT_EQ(refused.body.find("outcome"), std::string::npos);
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket, token)), "201 ");
}

TEST_F(DataForwardingTest, WhatMayHaveHappenedIsNotDoneAgain) {
  const api::HttpHeaders token{{"Idempotency-Key", "1"}};
  int executed = 0;
  store.before_execute = [&] {
    store.failure =
        ++executed == 2 ? std::optional(Error{ErrorCode::timed_out, "nobody knows"}) : std::nullopt;
  };
  for (int sending = 1; sending <= 2; ++sending) {
    const api::HttpResponse unknown = ask("POST", "s3/buckets", kNewBucket, token);
    EXPECT_EQ(outcome(unknown), "503 leader_unavailable");
    EXPECT_EQ(json_of(unknown).at("outcome"), "unknown");
    EXPECT_EQ(unknown.headers.get("Retry-After"), "1");
    store.before_execute = nullptr;
    store.failure = std::nullopt;
  }
  EXPECT_EQ(buckets(), 0u);
}

TEST_F(DataForwardingTest, WithoutALeaderNothingHappens) {
  cluster.now.groups[0].leader_id = std::nullopt;
  const api::HttpResponse refused = ask("POST", "s3/buckets", kNewBucket);
  EXPECT_EQ(outcome(refused), "503 leader_unavailable");
  EXPECT_EQ(refused.headers.get("Retry-After"), "1");
  EXPECT_EQ(refused.body.find("outcome"), std::string::npos);
  EXPECT_EQ(log.lines.size(), 1u);
}

TEST_F(DataForwardingTest, ALeaderThatDoesNotAnswerLeavesAWriteUnknownAndNotARead) {
  control.call_result = [this](BytesView) -> Result<Bytes> {
    clock.advance_to(clock.now() + 1s);
    return Error{ErrorCode::timed_out, "no reply"};
  };
  EXPECT_EQ(json_of(ask("POST", "s3/buckets", kNewBucket)).at("outcome"), "unknown");
  const api::HttpResponse read = ask("GET", "s3/buckets/photos/objects");
  EXPECT_EQ(outcome(read), "503 leader_unavailable");
  EXPECT_EQ(read.body.find("outcome"), std::string::npos);
}

TEST_F(DataForwardingTest, WhatWasPassedOnIsNotPassedOnOnceMore) {
  there.now.groups[0].is_leader = false;
  there.now.groups[0].leader_id = NodeId(2);
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "503 leader_unavailable");
  EXPECT_FALSE(control.calls.empty());
  EXPECT_TRUE(its_control.calls.empty());
}

TEST_F(DataForwardingTest, WhoHasLostTheLeadOrIsAboutToWritesNothing) {
  its_control.confirm_result = Error{ErrorCode::not_leader, "deposed"};
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "503 leader_unavailable");
  its_control.confirm_result = raft::LogIndex(41);
  there.now.groups[0].is_transferring = true;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "503 leader_unavailable");
  there.now.groups[0].is_transferring = false;
  there.node.is_draining = true;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "503 leader_unavailable");
  EXPECT_TRUE(store.values.empty());
  there.node.is_draining = false;
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "201 ");
}

// One rule for orders about groups and for requests about data: core/coordinator/ask_leader.h.
TEST_F(DataForwardingTest, WhatAClientIsToldWhenTheLeaderIsLost) {
  using Reach = std::function<Result<Bytes>(BytesView request, int attempt)>;
  const auto ask_it = [this](BytesView request) { return leader().serve_peer(NodeId(2), request); };
  const auto fail_once = [&](ErrorCode code) -> Reach {
    return [=](BytesView request, int attempt) -> Result<Bytes> {
      if (attempt == 1 && code == ErrorCode::connection_lost) (void)ask_it(request);
      if (attempt == 1) return Error{code, ""};
      return ask_it(request);
    };
  };
  struct Row {
    const char* situation;
    Reach reach;  // Null: no leader is known.
    std::string order_read, order_written, data_read, data_written;
  };
  const std::string refused = "503 leader_unavailable";
  const std::string unknown = refused + ", unknown";
  const Row rows[] = {{"no leader is known", nullptr, refused, refused, refused, refused},
                      {"it answers", [&](BytesView request, int) { return ask_it(request); },
                       "200 ", "200 ", "404 not_found", "201 "},
                      {"the lead is lost, and won again",
                       [&](BytesView request, int attempt) -> Result<Bytes> {
                         there.now.groups[0].is_leader = attempt > 1;
                         its_control.confirm_result =
                             attempt > 1 ? Result<raft::LogIndex>(raft::LogIndex(41))
                                         : Error{ErrorCode::not_leader, "deposed"};
                         return ask_it(request);
                       },
                       "200 ", "200 ", "404 not_found", "201 "},
                      {"the connection ends before sending", fail_once(ErrorCode::unavailable),
                       "200 ", "200 ", "404 not_found", "201 "},
                      {"the connection ends after sending", fail_once(ErrorCode::connection_lost),
                       "200 ", unknown, "404 not_found", "201 "},
                      {"the deadline passes",
                       [this](BytesView, int) -> Result<Bytes> {
                         clock.advance_to(clock.now() + 4s);
                         return Error{ErrorCode::timed_out, ""};
                       },
                       refused, unknown, refused, unknown}};
  int made = 0;
  for (const Row& row : rows) {
    cluster.now.groups[0].leader_id = row.reach ? std::optional(NodeId(3)) : std::nullopt;
    const auto told = [&](const char* method, const std::string& endpoint,
                          const std::string& body = "") {
      control.call_result = [&, attempt = 0](BytesView request) mutable {
        return row.reach(request, ++attempt);
      };
      const api::HttpResponse answer = ask(method, endpoint, body);
      EXPECT_EQ(answer.headers.get("Retry-After"), answer.status == 503 ? "1" : "");
      const bool is_unknown = answer.body.find(R"("outcome":"unknown")") != Bytes::npos;
      return outcome(answer) + (is_unknown ? ", unknown" : "");
    };
    const std::string name = "bucket-" + std::to_string(++made);
    EXPECT_EQ(told("GET", "cluster/groups/g0"), row.order_read) << row.situation;
    EXPECT_EQ(told("POST", "cluster/groups/g0/remove", R"({"node":"n1","configuration_index":17})"),
              row.order_written)
        << row.situation;
    EXPECT_EQ(told("GET", "s3/buckets/" + name + "/objects"), row.data_read) << row.situation;
    EXPECT_EQ(told("POST", "s3/buckets", R"({"bucket_name":")" + name + "\"}"), row.data_written)
        << row.situation;
  }
}

TEST_F(DataForwardingTest, AnOlderLeaderIsNotAskedAndTheNodeWritesItself) {
  control.call_result = [](BytesView) -> Result<Bytes> {
    return Bytes(R"({"status":404,"body":""})");
  };
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", kNewBucket)), "201 ");
  EXPECT_EQ(log.lines.size(), 1u);
}

TEST_F(DataForwardingTest, AnObjectComesThroughWhateverItsSize) {
  EXPECT_EQ(ask("POST", "s3/buckets", kNewBucket).status, 201);
  Bytes large;
  while (large.size() < 2'500'000) large += "0123456789 \n";
  for (const Bytes& body : {Bytes("small"), large}) {
    const std::string path =
        "s3/buckets/photos/objects/" + base64url_encode("a/" + std::to_string(body.size()));
    EXPECT_EQ(ask("PUT", path, body, {{"Content-Type", "text/\xff"}}).status, 204);
    const auto read = [&](api::HttpHeaders headers) {
      api::HttpResponse got = ask("GET", path, "", std::move(headers));
      EXPECT_EQ(got.headers.get("Content-Type"), "text/\xff");
      if (!got.source) return std::move(got.body);
      return on_fiber([&] {
        Bytes all;
        while (true) {
          const auto piece = got.source->next(Deadline::in(clock, 5s));
          CHECK(piece.has_value());
          if (piece->empty()) return all;
          all += *piece;
        }
      });
    };
    EXPECT_TRUE(read({}) == body);
    EXPECT_TRUE(read({{"Range", "bytes=2-"}}) == body.substr(2));
    EXPECT_EQ(ask("HEAD", path).status, 200);
  }
}

class StreamedUploadTest : public DataForwardingTest {
 protected:
  // 64 KiB at a time, as a connection gives them.
  class Pieces : public api::BodySource {
   public:
    explicit Pieces(Bytes whole) : whole_(std::move(whole)) {}
    Result<Bytes> next(Deadline) override {
      if (at_ >= breaks_at) return Error{ErrorCode::connection_lost, "gone"};
      Bytes piece = whole_.substr(at_, 64 << 10);
      at_ += piece.size();
      return piece;
    }
    std::size_t breaks_at = SIZE_MAX;

   private:
    const Bytes whole_;
    std::size_t at_ = 0;
  };

  api::HttpResponse upload(Pieces& pieces) {
    api::HttpRequest request = api::make_request(
        "PUT", "/admin/api/v1/" + path,
        {{"Cookie", "admin_session=" + cookies.at("admin_session") + "; admin_csrf=" + csrf},
         {"X-Admin-CSRF", csrf},
         {"Content-Length", "3000000"}});
    request.body_source = &pieces;
    request.step_time = 5s;
    return on_fiber([&] {
      return listener().handler().handle(request, Deadline::in(clock, request.step_time));
    });
  }

  const std::string path = "s3/buckets/photos/objects/" + base64url_encode("large");
};

TEST_F(StreamedUploadTest, IsReadFromTheClientAsTheLeaderAsksForIt) {
  EXPECT_EQ(ask("POST", "s3/buckets", kNewBucket).status, 201);
  Pieces pieces(Bytes(3'000'000, 'x'));
  EXPECT_EQ(outcome(upload(pieces)), "204 ");
  const Json found = json_of(ask("GET", "s3/buckets/photos/objects")).at("objects").at(0);
  EXPECT_EQ(found.at("size"), 3'000'000);
  EXPECT_EQ(its_log.lines.size(), 2u);
}

TEST_F(StreamedUploadTest, ThatIsBrokenOffLeavesNothing) {
  EXPECT_EQ(ask("POST", "s3/buckets", kNewBucket).status, 201);
  Pieces pieces(Bytes(3'000'000, 'x'));
  pieces.breaks_at = 2'000'000;
  EXPECT_GE(upload(pieces).status, 400);
  EXPECT_TRUE(json_of(ask("GET", "s3/buckets/photos/objects")).at("objects").as_array().empty());
}

}  // namespace
}  // namespace keelson::admin
