#include "admin/data/buckets_api.h"

#include <boost/json.hpp>

#include "admin/data/s3_calls.h"
#include "admin/requests/base64url.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

class BucketsApiTest : public ListenerTest {
 protected:
  BucketsApiTest() {
    keys.operators.clear();  // Whoever reaches the listener may do everything.
    settings.s3.inline_bytes_max = 16;
    EXPECT_EQ(create("photos"), "201 ");
  }
  std::string create(const std::string& name) {
    return outcome(ask("POST", "s3/buckets", R"({"bucket_name":")" + name + "\"}"));
  }
  static std::string path_of(const std::string& key) {
    return "s3/buckets/photos/objects/" + base64url_encode(key);
  }
  api::HttpResponse put(const std::string& key, const std::string& body) {
    return ask("PUT", path_of(key), body, {{"Content-Type", "text/html"}});
  }
  Bytes body_of(api::HttpResponse response) {
    if (!response.source) return std::move(response.body);
    return on_fiber([&] {
      Bytes all;
      while (true) {
        const auto piece = response.source->next(Deadline::in(clock, std::chrono::seconds(1)));
        CHECK(piece.has_value());
        if (piece->empty()) return all;
        all += *piece;
      }
    });
  }
};

TEST_F(BucketsApiTest, BucketsAreCreatedListedDescribedAndRemoved) {
  EXPECT_EQ(create("photos"), "409 already_exists");
  EXPECT_EQ(create("No Name"), "400 invalid_request");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", R"({"name":"x"})")), "400 invalid_body");
  EXPECT_EQ(outcome(ask("POST", "s3/buckets", "{}", {{"Content-Type", "text/plain"}})),
            "415 unsupported_media_type");
  EXPECT_EQ(ask("GET", "s3/buckets").body,
            R"({"buckets":[{"name":"photos","created_at":"2023-11-14T22:13:20.000Z"}]})");
  EXPECT_EQ(ask("GET", "s3/buckets/photos").body,
            R"({"name":"photos","created_at":"2023-11-14T22:13:20.000Z","acl":"private"})");
  EXPECT_EQ(ask("PUT", "s3/buckets/photos/acl", R"({"acl":"public-read"})").status, 204);
  EXPECT_EQ(json_of(ask("GET", "s3/buckets/photos")).at("acl"), "public-read");
  EXPECT_EQ(ask("PUT", "s3/buckets/photos/acl", R"({"acl":"everyone"})").status, 400);
  EXPECT_EQ(put("cat", "meow").status, 204);
  EXPECT_EQ(outcome(ask("DELETE", "s3/buckets/photos")), "409 bucket_not_empty");
  EXPECT_EQ(ask("DELETE", path_of("cat")).status, 204);
  EXPECT_EQ(ask("DELETE", "s3/buckets/photos").status, 204);
  EXPECT_EQ(outcome(ask("GET", "s3/buckets/photos")), "404 not_found");
  EXPECT_EQ(outcome(ask("DELETE", "s3/buckets/photos")), "404 not_found");
}

TEST_F(BucketsApiTest, ListsComeInPagesAndByPrefix) {
  for (const char* name : {"alpha", "beta-1", "beta-2", "beta-3"}) EXPECT_EQ(create(name), "201 ");
  std::vector<std::string> names;
  std::string token;
  int pages = 0;
  do {
    const Json page = json_of(ask("GET", "s3/buckets?prefix=beta&limit=2&next_token=" + token));
    for (const Json& each : page.at("buckets").as_array()) {
      names.push_back(boost::json::value_to<std::string>(each.at("name")));
    }
    const Json* const next = page.as_object().if_contains("next_token");
    token = next == nullptr ? "" : boost::json::value_to<std::string>(*next);
    ++pages;
  } while (!token.empty() && pages < 9);
  EXPECT_EQ(names, (std::vector<std::string>{"beta-1", "beta-2", "beta-3"}));
  EXPECT_EQ(pages, 2);
  for (const char* limit : {"0", "1001", "x", "-1", "1x"}) {
    EXPECT_EQ(outcome(ask("GET", std::string("s3/buckets?limit=") + limit)), "400 invalid_request");
  }
}

TEST_F(BucketsApiTest, ObjectsAreListedLikeFolders) {
  for (const char* key : {"2023/a&b <c>.txt", "2023/b", "2024/a", "top"}) {
    EXPECT_EQ(put(key, "0123456789").status, 204);
  }
  const Json top = json_of(ask("GET", "s3/buckets/photos/objects?delimiter=%2F"));
  EXPECT_EQ(top.at("prefixes"), (boost::json::array{"2023/", "2024/"}));
  ASSERT_EQ(top.at("objects").as_array().size(), 1u);
  EXPECT_EQ(top.at("objects").at(0).at("key"), "top");
  EXPECT_EQ(top.at("objects").at(0).at("size"), 10);
  const Json below = json_of(ask("GET", "s3/buckets/photos/objects?prefix=2023%2F&limit=1"));
  EXPECT_EQ(below.at("objects").at(0).at("key"), "2023/a&b <c>.txt");
  EXPECT_EQ(below.at("objects").at(0).at("id").as_string(), base64url_encode("2023/a&b <c>.txt"));
  const auto token = boost::json::value_to<std::string>(below.at("next_token"));
  const Json rest = json_of(ask(
      "GET", "s3/buckets/photos/objects?prefix=2023%2F&next_token=" + api::percent_encode(token)));
  EXPECT_EQ(rest.at("objects").at(0).at("key"), "2023/b");
  EXPECT_FALSE(rest.as_object().contains("next_token"));
  EXPECT_EQ(outcome(ask("GET", "s3/buckets/nothing/objects")), "404 not_found");
}

TEST_F(BucketsApiTest, NoQueryMakesAListThatCannotBeRead) {
  EXPECT_EQ(put("a&#0;b", "x").status, 204);
  for (const char* odd : {"%00", "%01", "%ff", "%26%230%3B", "%0D%0A", "%EF%BF%BF", "%C3%A9"}) {
    for (const char* parameter : {"prefix", "delimiter", "next_token"}) {
      const std::string query = std::string("?") + parameter + "=" + odd;
      const int status = ask("GET", "s3/buckets/photos/objects" + query).status;
      EXPECT_TRUE(status == 200 || status == 400) << query << ": " << status;
    }
  }
}

TEST_F(BucketsApiTest, AnObjectComesAsAHarmlessAttachment) {
  const std::string page = "<script>alert('a page of a stranger')</script>";
  EXPECT_EQ(put("a/päge.html", page).status, 204);
  const api::HttpResponse got = ask("GET", path_of("a/päge.html"));
  EXPECT_EQ(got.status, 200);
  EXPECT_EQ(got.headers.get("Content-Disposition"), "attachment; filename*=UTF-8''p%C3%A4ge.html");
  EXPECT_EQ(got.headers.get("Content-Security-Policy"), "sandbox; default-src 'none'");
  EXPECT_EQ(got.headers.get("X-Content-Type-Options"), "nosniff");
  EXPECT_EQ(body_of(ask("GET", path_of("a/päge.html"))), page);
  api::HttpResponse part = ask("GET", path_of("a/päge.html"), "", {{"Range", "bytes=1-6"}});
  EXPECT_EQ(part.status, 206);
  EXPECT_EQ(body_of(std::move(part)), "script");
  EXPECT_EQ(outcome(ask("GET", path_of("nothing"))), "404 not_found");
  EXPECT_EQ(outcome(ask("GET", "s3/buckets/photos/objects/a+b")), "400 invalid_path");
  EXPECT_EQ(outcome(ask("POST", path_of("x"), "{}")), "405 method_not_allowed");
}

TEST_F(BucketsApiTest, AnUploadIsReadFromTheConnectionPieceByPiece) {
  class Pieces : public api::BodySource {
   public:
    Result<Bytes> next(Deadline) override { return ++asked_ <= 3 ? Bytes(40, 'x') : Bytes(); }
    int asked_ = 0;
  } pieces;
  api::HttpRequest request =
      api::make_request("PUT", "/admin/api/v1/" + path_of("large"), {{"Content-Length", "120"}});
  request.body.clear();
  request.body_source = &pieces;
  request.step_time = std::chrono::seconds(1);
  const api::HttpResponse stored = on_fiber([&] {
    return listener().handler().handle(request, Deadline::in(clock, std::chrono::seconds(1)));
  });
  EXPECT_EQ(stored.status, 204);
  EXPECT_EQ(pieces.asked_, 4);
  EXPECT_EQ(body_of(ask("GET", path_of("large"))), Bytes(120, 'x'));
}

TEST_F(BucketsApiTest, WhatMayHaveHappenedSaysSo) {
  // What is read before the write is answered.
  store.before_execute = [this] { store.failure = Error{ErrorCode::timed_out, "nobody knows"}; };
  const api::HttpResponse unknown = ask("POST", "s3/buckets", R"({"bucket_name":"more"})");
  store.before_execute = nullptr;
  EXPECT_EQ(outcome(unknown), "503 leader_unavailable");
  EXPECT_EQ(json_of(unknown).at("outcome"), "unknown");
  EXPECT_EQ(unknown.headers.get("Retry-After"), "1");
  store.failure = Error{ErrorCode::unavailable, "no leader"};
  const api::HttpResponse refused = ask("POST", "s3/buckets", R"({"bucket_name":"more"})");
  EXPECT_EQ(outcome(refused), "503 leader_unavailable");
  EXPECT_EQ(refused.body.find("outcome"), std::string::npos);
}

TEST_F(BucketsApiTest, EveryWriteLeavesARecord) {
  const std::size_t before = log.lines.size();
  EXPECT_EQ(put("cat", "meow").status, 204);
  (void)ask("GET", path_of("cat"));
  ASSERT_EQ(log.lines.size(), before + 1);
  EXPECT_EQ(log.lines.back(), "admin: audit: operator by loopback, PUT /admin/api/v1/" +
                                  path_of("cat") +
                                  ", status 204, 0 ms, from 10.0.0.9:1234, role full");
}

TEST_F(BucketsApiTest, ManyObjectsAreDeletedUnlessTheyHaveChanged) {
  for (const char* key : {"a\rb", "a\nb", "changed"}) EXPECT_EQ(put(key, "x").status, 204);
  EXPECT_EQ(ask("POST", "s3/buckets/photos/deletions",
                R"({"objects":[{"key":"a\rb"},{"key":"changed","etag":"0"}]})")
                .body,
            R"({"deleted":1,"kept":[{"key":"changed",)"
            R"("message":"It was replaced after it was listed."}]})");
  EXPECT_EQ(ask("GET", path_of("a\rb")).status, 404);
  EXPECT_EQ(ask("GET", path_of("a\nb")).status, 200);
  EXPECT_EQ(ask("GET", path_of("changed")).status, 200);
}

TEST_F(BucketsApiTest, AnOldVersionIsComparedWithItsOwnETag) {
  for (const char* key : {"replaced", "deleted"}) EXPECT_EQ(put(key, "first").status, 204);
  const std::string etag(ask("HEAD", path_of("replaced")).headers.get("ETag"));
  EXPECT_EQ(ask("PUT", "s3/buckets/photos/versioning", R"({"enabled":true})").status, 204);
  EXPECT_EQ(put("replaced", "second").status, 204);
  EXPECT_EQ(ask("DELETE", path_of("deleted")).status, 204);
  for (const std::string key : {"replaced", "deleted"}) {
    const auto deleted = [&](const std::string& quoted_etag) {
      const std::string body =
          R"({"objects":[{"version":"null","key":")" + key + R"(","etag":)" + quoted_etag + "}]}";
      return json_of(ask("POST", "s3/buckets/photos/deletions", body)).at("deleted");
    };
    EXPECT_EQ(deleted(R"("0")"), 0);
    EXPECT_EQ(body_of(ask("GET", path_of(key) + "?version=null")), "first");
    EXPECT_EQ(deleted(etag), 1);
    EXPECT_EQ(ask("GET", path_of(key) + "?version=null").status, 404);
  }
  EXPECT_EQ(body_of(ask("GET", path_of("replaced"))), "second");
}

TEST_F(BucketsApiTest, AnOldVersionThatIsReplacedDuringItsDeletionIsKept) {
  const auto set_versioning = [&](const std::string& flag) {
    EXPECT_EQ(ask("PUT", "s3/buckets/photos/versioning", R"({"enabled":)" + flag + "}").status,
              204);
  };
  for (const char* key : {"replaced", "deleted"}) EXPECT_EQ(put(key, "first").status, 204);
  const std::string etag(ask("HEAD", path_of("replaced")).headers.get("ETag"));
  set_versioning("true");
  EXPECT_EQ(put("replaced", "second").status, 204);
  EXPECT_EQ(ask("DELETE", path_of("deleted")).status, 204);
  set_versioning("false");
  for (const std::string key : {"replaced", "deleted"}) {
    // A client's write takes effect just before the deletion would.
    auto rows = store.values;
    EXPECT_EQ(put(key, "unseen").status, 204);
    std::swap(rows, store.values);
    store.before_execute = [&] {
      if (!rows.empty()) store.values = std::exchange(rows, {});
    };
    const std::string body =
        R"({"objects":[{"version":"null","key":")" + key + R"(","etag":)" + etag + "}]}";
    EXPECT_EQ(json_of(ask("POST", "s3/buckets/photos/deletions", body)).at("deleted"), 0) << key;
    store.before_execute = nullptr;
    EXPECT_EQ(body_of(ask("GET", path_of(key))), "unseen") << key;
  }
}

TEST_F(BucketsApiTest, AnObjectThatHasReplacedADeleteMarkerIsKept) {
  const auto set_versioning = [&](const std::string& flag) {
    EXPECT_EQ(ask("PUT", "s3/buckets/photos/versioning", R"({"enabled":)" + flag + "}").status,
              204);
  };
  set_versioning("true");
  set_versioning("false");
  for (const char* key : {"on top", "below", "replaced"}) {
    EXPECT_EQ(put(key, "first").status, 204);
    EXPECT_EQ(ask("DELETE", path_of(key)).status, 204);
  }
  EXPECT_EQ(put("replaced", "unseen").status, 204);
  set_versioning("true");
  EXPECT_EQ(put("below", "second").status, 204);
  for (const std::string key : {"on top", "below", "replaced"}) {
    const std::string body =
        R"({"objects":[{"version":"null","is_marker":true,"key":")" + key + R"("}]})";
    const bool is_kept = key == "replaced";
    EXPECT_EQ(json_of(ask("POST", "s3/buckets/photos/deletions", body)).at("deleted"),
              is_kept ? 0 : 1);
    EXPECT_EQ(ask("GET", path_of(key) + "?version=null").status, is_kept ? 200 : 404) << key;
  }
  EXPECT_EQ(body_of(ask("GET", path_of("below"))), "second");
}

TEST_F(BucketsApiTest, VersionsComeInPages) {
  EXPECT_EQ(put("a b", "1").status, 204);
  EXPECT_EQ(ask("PUT", "s3/buckets/photos/versioning", R"({"enabled":true})").status, 204);
  EXPECT_EQ(put("a b", "22").status, 204);
  const Json first = json_of(ask("GET", "s3/buckets/photos/versions?limit=1"));
  EXPECT_EQ(first.at("objects").at(0).at("size"), 2);
  const std::string token = api::percent_encode(first.at("next_token").as_string());
  const Json second = json_of(ask("GET", "s3/buckets/photos/versions?next_token=" + token));
  EXPECT_EQ(second.at("objects").at(0).at("version"), "null");
  EXPECT_EQ(body_of(ask("GET", path_of("a b") + "?version=null")), "1");
}

TEST_F(BucketsApiTest, BadSettingsAndActionsNameTheirCause) {
  struct Row {
    std::string method, part, body, cause;
  };
  for (const Row& row : std::vector<Row>{
           {"POST", "deletions", R"({"objects":[{"key":""}]})", "key: is empty"},
           {"POST", "deletions", R"({"objects":[{"key":"a","verison":"1"}]})", "unknown field"},
           {"PUT", "versioning", R"({"enabled":1})", "true or false"},
           {"PUT", "lock", "{}", "Versioning must be"},
           {"PUT", "lock", R"({"mode":"COMPLIANCE"})", "days: is missing"},
           {"PUT", "locks/YQ", R"({"mode":"firm"})", "GOVERNANCE or COMPLIANCE"},
           {"PUT", "locks/YQ", R"({"mode":"COMPLIANCE","until":"soon"})", "until: must"},
           {"POST", "rules", R"({"name":"r"})", "At least one action"},
           {"POST", "rules", R"({"name":"r","days":0})", "days: must be a whole number"},
           {"DELETE", "rules/YQ", "", "no rule of this name"},
           {"POST", "versions/YQ", "{}", "version: is missing"},
           {"POST", "links/YQ", R"({"endpoint":"s3.test"})", "endpoint: must"},
           {"POST", "links/YQ", R"({"endpoint":"http://s3.test","seconds":604801})", "604800"},
           {"POST", "links/YQ", R"({"endpoint":"http://s3.test"})", "not_found"}}) {
    const api::HttpResponse answer = ask(row.method, "s3/buckets/photos/" + row.part, row.body);
    EXPECT_EQ(answer.status / 100, 4) << row.body;
    EXPECT_NE(answer.body.find(row.cause), std::string::npos) << answer.body;
  }
}

TEST_F(BucketsApiTest, ABucketsPolicySeesTheConnectionOfTheOperator) {
  api::S3Adapter s3(clock, scheduler, chance, store, nullptr, {});
  const auto is_served = [&](const api::HttpRequest& origin, const S3Request& asked) {
    return on_fiber([&] { return ask_s3(s3, origin, asked, Deadline::never()).has_value(); });
  };
  const std::string deny = R"({"Effect":"Deny","Principal":"*","Action":"*","Resource":"*",)";
  const std::string policy = R"({"Statement":[)" + deny +
                             R"("Condition":{"Bool":{"aws:SecureTransport":false}}},)" + deny +
                             R"("Condition":{"NotIpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}]})";
  ASSERT_TRUE(is_served({}, {"PUT", "/guarded"}));
  ASSERT_TRUE(is_served({}, {"PUT", "/guarded?policy", {}, policy}));
  const std::tuple<const char*, bool, bool> rows[] = {
      {"10.0.0.9:1", true, true}, {"10.0.0.9:1", false, false}, {"192.0.2.1:1", true, false}};
  for (const auto& [client, is_secure, expected] : rows) {
    api::HttpRequest origin;
    origin.peer = client;
    origin.is_secure = is_secure;
    EXPECT_EQ(is_served(origin, {"GET", "/guarded"}), expected) << client;
  }
}

TEST_F(BucketsApiTest, AnEditOfOneRuleKeepsARuleThatIsWrittenMeanwhile) {
  api::S3Adapter other(clock, scheduler, chance, store, nullptr, {});
  // Just before the next write, a client of S3 replaces all rules by these.
  const auto meanwhile = [&](const std::vector<std::string>& names) {
    std::string rules;
    for (const std::string& name : names) {
      rules += "<Rule><ID>" + name + "</ID><Status>Enabled</Status><Filter/>" +
               "<Expiration><Days>1</Days></Expiration></Rule>";
    }
    store.before_execute = [&, rules, is_done = false]() mutable {
      if (std::exchange(is_done, true)) return;
      const std::string body = "<LifecycleConfiguration>" + rules + "</LifecycleConfiguration>";
      EXPECT_TRUE(ask_s3(other, {}, {"PUT", "/photos?lifecycle", {}, body},
                         Deadline::in(clock, std::chrono::seconds(5)))
                      .has_value());
    };
  };
  const auto names = [&] {
    std::string all;
    const Json shown = json_of(ask("GET", "s3/buckets/photos/settings"));
    for (const Json& rule : shown.at("rules").as_array()) all += rule.at("name").as_string();
    return all;
  };
  meanwhile({"b"});
  EXPECT_EQ(ask("POST", "s3/buckets/photos/rules", R"({"name":"a","days":1})").status, 204);
  EXPECT_EQ(names(), "ba");
  meanwhile({"a"});
  EXPECT_EQ(ask("POST", "s3/buckets/photos/rules", R"({"name":"c","days":1})").status, 204);
  EXPECT_EQ(names(), "ac");
  EXPECT_EQ(ask("DELETE", "s3/buckets/photos/rules/" + base64url_encode("c")).status, 204);
  meanwhile({"a", "d"});
  EXPECT_EQ(ask("DELETE", "s3/buckets/photos/rules/" + base64url_encode("a")).status, 204);
  EXPECT_EQ(names(), "d");
}

TEST_F(BucketsApiTest, ALinkOpensItsObjectUntilItExpires) {
  EXPECT_EQ(put("a", "meow").status, 204);
  const auto share = [&] {
    return ask("POST", "s3/buckets/photos/links/YQ", R"({"endpoint":" HTTPS://S3.test:443/"})");
  };
  const std::string url(json_of(share()).at("url").as_string());
  ASSERT_TRUE(url.starts_with("https://s3.test/photos/a?")) << url;
  api::Credentials credentials;
  credentials.add("root", "secret");
  api::S3Adapter s3(clock, scheduler, chance, store, &credentials, {});
  const auto open_after = [&](int minutes) {
    clock.advance_to(clock.now() + std::chrono::minutes(minutes));
    api::HttpRequest request;
    request.method = "GET";
    request.set_target(url.substr(url.find("/photos")));
    request.headers.add("Host", "s3.test");
    return on_fiber(
        [&] { return s3.handle(request, Deadline::in(clock, std::chrono::seconds(5))).status; });
  };
  EXPECT_EQ(open_after(59), 200);
  EXPECT_EQ(open_after(2), 403);
  EXPECT_EQ(ask("PUT", "users/console-links", R"({"enabled":false})").status, 204);
  EXPECT_EQ(outcome(share()), "409 conflict");
}

}  // namespace
}  // namespace keelson::admin
