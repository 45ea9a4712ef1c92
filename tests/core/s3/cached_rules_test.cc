#include <random>

#include "core/digest/checksums.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {

// Root changes the rules through one node. A stranger, whom they limit like a user, asks another.
class S3CachedRulesTest : public S3Fixture {
 protected:
  struct Asked {
    std::string method;
    std::string target;
    Bytes body = {};
    HttpHeaders headers = {};
  };

  S3CachedRulesTest() {
    credentials_.add("key", "secret");
    other_ = make(&credentials_, {});
    send(*s3_, policy(statement("Allow", "s3:*")));
    put("content");
  }

  static std::string statement(const std::string& effect, const std::string& action,
                               const std::string& more = "") {
    return "{'Effect':'" + effect + "','Principal':'*','Action':'" + action +
           "','Resource':['arn:aws:s3:::bucket','arn:aws:s3:::bucket/*']" + more + "}";
  }
  static Asked policy(const std::string& statements) {
    return {"PUT", "/bucket?policy", quoted("{'Statement':[" + statements + "]}")};
  }

  // Returns the status and the first error code, which a batch of deletions has inside a 200.
  std::string send(S3Adapter& node, const Asked& asked) {
    HttpRequest request = make_request(asked.method, asked.target, asked.headers, asked.body);
    request.headers.add("Content-MD5", base64_encode(md5(asked.body)));
    return error_of(ask(node, request));
  }

  int rounds_of(S3Adapter& node, const Asked& asked) {
    send(node, asked);
    put("content");
    int rounds = 0;
    store_.before_call = [&] { ++rounds; };
    EXPECT_TRUE(send(node, asked).starts_with("20")) << asked.method << asked.target;
    store_.before_call = nullptr;
    return rounds;
  }

  const std::vector<Asked> requests_ = {
      {"GET", "/bucket/key"},
      {"HEAD", "/bucket/key"},
      {"GET", "/bucket/key?tagging"},
      {"GET", "/bucket/key?acl"},
      {"HEAD", "/bucket"},
      {"GET", "/bucket"},
      {"GET", "/bucket?list-type=2"},
      {"GET", "/bucket?versions"},
      {"GET", "/bucket?uploads"},
      {"GET", "/bucket?location"},
      {"PUT", "/bucket/key", "new"},
      {"PUT", "/bucket/copy", "", {{"x-amz-copy-source", "bucket/key"}}},
      {"PUT", "/bucket/key?tagging", "<Tagging><TagSet/></Tagging>"},
      {"POST", "/bucket/key?uploads"},
      {"DELETE", "/bucket/key"},
      {"POST", "/bucket?delete", "<Delete><Object><Key>key</Key></Object></Delete>"}};
  Credentials credentials_;
  std::unique_ptr<S3Adapter> other_;
};

TEST_F(S3CachedRulesTest, ALimitedCallerNeedsNoMoreRoundsThanRoot) {
  for (const Asked& asked : requests_) {
    EXPECT_LE(rounds_of(*other_, asked), rounds_of(*s3_, asked)) << asked.method << asked.target;
  }
  EXPECT_EQ(rounds_of(*other_, {"GET", "/bucket/key"}), 1);
  EXPECT_EQ(rounds_of(*other_, {"PUT", "/bucket/key", "new"}), 1);
}

TEST_F(S3CachedRulesTest, ANodeWithACacheAnswersLikeOneThatHasJustStarted) {
  const std::string if_tagged = ",'Condition':{'StringEquals':{'s3:ExistingObjectTag/a':'b'}}";
  const std::string all = statement("Allow", "s3:*");
  const std::vector<Asked> changes = {
      policy(all),
      policy(statement("Allow", "s3:Get*")),
      policy(statement("Allow", "s3:Put*")),
      policy(statement("Allow", "s3:GetObject", if_tagged)),
      policy(all + "," + statement("Deny", "s3:GetObject", if_tagged)),
      policy(all + "," + statement("Deny", "s3:DeleteObject")),
      {"DELETE", "/bucket?policy"},
      {"PUT", "/bucket?publicAccessBlock",
       "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets>"
       "</PublicAccessBlockConfiguration>"},
      {"DELETE", "/bucket?publicAccessBlock"},
      {"PUT", "/bucket?acl", "", {{"x-amz-acl", "public-read"}}},
      {"PUT", "/bucket?acl", "", {{"x-amz-acl", "private"}}},
      {"PUT", "/bucket/key", "x", {{"x-amz-acl", "public-read"}}},
      {"PUT", "/bucket/key", "x", {{"x-amz-tagging", "a=b"}}},
      {"PUT", "/bucket/key", "x"},
      {"DELETE", "/bucket/key"}};
  std::mt19937 random(1);
  for (int step = 0; step < 5000; ++step) {
    send(*s3_, changes[random() % changes.size()]);
    const Asked& asked = requests_[random() % requests_.size()];
    const auto rows = store_.values;
    const auto try_on = [&](S3Adapter& node) {
      const std::uint64_t version = store_.version;
      const std::string answer = send(node, asked);
      store_.values = rows;
      return answer + (store_.version == version ? "" : ", and wrote");
    };
    ASSERT_EQ(try_on(*other_), try_on(*make(&credentials_, {})))
        << step << ": " << asked.method << asked.target;
  }
}

TEST_F(S3CachedRulesTest, AReadShowsNothingThatWasWrittenAfterItsRightHadEnded) {
  const auto open = store_.values;
  ask("DELETE", "/bucket?policy");
  put("secret", {{"x-amz-tagging", "a=secret"}});
  ask("PUT", "/bucket/secret", {}, "x");
  ask("POST", "/bucket/secret?uploads");
  const auto closed = store_.values;
  for (const Asked& asked : requests_) {
    for (int change_at = 0; asked.method == "GET" && change_at < 4; ++change_at) {
      store_.values = open;
      send(*other_, asked);
      store_.before_call = [&, call = 0]() mutable {
        if (call++ == change_at) store_.values = closed;
      };
      const Bytes body = body_of(ask(*other_, make_request("GET", asked.target)));
      store_.before_call = nullptr;
      EXPECT_EQ(body.find("secret"), Bytes::npos) << asked.target << " " << change_at;
    }
  }
}

}  // namespace keelson::api::s3
