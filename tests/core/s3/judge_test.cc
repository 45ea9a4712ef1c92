#include "core/s3/access/judge.h"

#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {

class S3JudgeTest : public S3Fixture {
 protected:
  S3JudgeTest() {
    credentials_.add("key", "secret");
    closed_ = make(&credentials_, {});
    EXPECT_EQ(put("content").status, 200);
  }

  std::string unsigned_ask(const std::string& method, const std::string& target,
                           HttpHeaders headers = {}, const Bytes& body = {}) {
    if (!body.empty()) headers.add("Content-Length", std::to_string(body.size()));
    HttpRequest request = make_request(method, target, std::move(headers), body);
    request.peer = "10.1.2.3:4567";
    return error_of(ask(*closed_, request));
  }
  std::string root_ask(const std::string& method, const std::string& target,
                       const HttpHeaders& headers = {}, const Bytes& body = {}) {
    return error_of(ask(method, target, headers, body));
  }

  // One statement, written with ' in the place of ".
  std::string set_policy(const std::string& statement) {
    return root_ask("PUT", "/bucket?policy", {}, quoted("{'Statement':{" + statement + "}}"));
  }

  const std::string everyone_reads_ =
      "'Effect':'Allow','Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:s3:::bucket/*'";

  Credentials credentials_;
  std::unique_ptr<S3Adapter> closed_;
};

TEST_F(S3JudgeTest, KeepsAPolicyToTheOctet) {
  EXPECT_EQ(root_ask("GET", "/bucket?policy"), "404 NoSuchBucketPolicy");
  EXPECT_EQ(root_ask("GET", "/bucket?policyStatus"), "404 NoSuchBucketPolicy");
  EXPECT_EQ(root_ask("GET", "/nobody?policy"), "404 NoSuchBucket");
  const std::string text = quoted("{ 'Statement' :\n {" + everyone_reads_ + "} }");
  EXPECT_EQ(ask("PUT", "/bucket?policy", {}, text).status, 204);
  EXPECT_EQ(ask("GET", "/bucket?policy").body, text);
  EXPECT_EQ(xml_of(ask("GET", "/bucket?policyStatus")).get("IsPublic"), "true");
  EXPECT_EQ(ask("DELETE", "/bucket?policy").status, 204);
  EXPECT_EQ(ask("DELETE", "/bucket?policy").status, 204);
  EXPECT_EQ(root_ask("GET", "/bucket?policy"), "404 NoSuchBucketPolicy");
}

TEST_F(S3JudgeTest, RefusesAPolicyThatCannotBe) {
  EXPECT_EQ(set_policy("'Effect':'Allow'"), "400 MalformedPolicy");
  EXPECT_EQ(set_policy("'Effect':'Allow','Principal':'*','Action':'s3:GetObject',"
                       "'Resource':'arn:aws:s3:::other/*'"),
            "400 MalformedPolicy");
  EXPECT_EQ(set_policy("'Effect':'Allow','Sid':'" + std::string(21'000, 'x') + "'"),
            "400 PolicyTooLarge");
  EXPECT_EQ(root_ask("GET", "/bucket?policy"), "404 NoSuchBucketPolicy");
}

TEST_F(S3JudgeTest, DoesNotLeaveAPolicyToTheNextBucketOfTheName) {
  EXPECT_EQ(set_policy(everyone_reads_), "204 ");
  EXPECT_EQ(ask("DELETE", "/bucket/key").status, 204);
  EXPECT_EQ(ask("DELETE", "/bucket").status, 204);
  EXPECT_EQ(ask("PUT", "/bucket").status, 200);
  EXPECT_EQ(root_ask("GET", "/bucket?policy"), "404 NoSuchBucketPolicy");
}

TEST_F(S3JudgeTest, LetsThoseInWhomThePolicyAllows) {
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(set_policy(everyone_reads_), "204 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/none"), "403 AccessDenied");  // They may not list it.
  EXPECT_EQ(unsigned_ask("GET", "/bucket"), "403 AccessDenied");
  EXPECT_EQ(unsigned_ask("PUT", "/bucket/key", {}, "x"), "403 AccessDenied");
  EXPECT_EQ(
      set_policy("'Effect':'Allow','Principal':'*','Action':['s3:PutObject','s3:DeleteObject'],"
                 "'Resource':'arn:aws:s3:::bucket/in/*',"
                 "'Condition':{'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}}"),
      "204 ");
  EXPECT_EQ(unsigned_ask("PUT", "/bucket/in/a", {}, "x"), "200 ");
  EXPECT_EQ(unsigned_ask("PUT", "/bucket/in/a", {{"x-amz-acl", "private"}}, "x"),
            "403 AccessDenied");
  EXPECT_EQ(unsigned_ask("PUT", "/bucket/a", {}, "x"), "403 AccessDenied");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/in/a"), "403 AccessDenied");
  EXPECT_EQ(unsigned_ask("PUT", "/bucket/in/b", {{"x-amz-copy-source", "bucket/key"}}),
            "403 AccessDenied")
      << "a copy must not read what its caller may not";
  EXPECT_EQ(unsigned_ask("DELETE", "/bucket/in/a"), "204 ");
}

TEST_F(S3JudgeTest, DeniesRootToo) {
  EXPECT_EQ(set_policy("'Effect':'Deny','Principal':'*','Action':'s3:*',"
                       "'Resource':['arn:aws:s3:::bucket','arn:aws:s3:::bucket/*']"),
            "204 ");
  for (const std::string target :
       {"/bucket/key", "/bucket", "/bucket?acl", "/bucket?policyStatus"}) {
    EXPECT_EQ(root_ask("GET", target), "403 AccessDenied") << target;
  }
  EXPECT_EQ(root_ask("PUT", "/bucket/key", {}, "x"), "403 AccessDenied");
  EXPECT_EQ(root_ask("DELETE", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(root_ask("PUT", "/bucket/b", {{"x-amz-copy-source", "bucket/key"}}),
            "403 AccessDenied");
  EXPECT_EQ(root_ask("GET", "/bucket?policy"), "200 ");
  EXPECT_EQ(ask("DELETE", "/bucket?policy").status, 204);
  EXPECT_EQ(root_ask("GET", "/bucket/key"), "200 ");
}

TEST_F(S3JudgeTest, ANodeThatHasNotSeenTheFirstDenyAnswersAtOnce) {
  const auto other = make(nullptr, {});
  const auto stream = [&](const std::string& target, const Bytes& body) {
    HttpRequest request = make_request("PUT", target, {}, body);
    BytesSource source(std::exchange(request.body, {}));
    request.body_source = &source;
    request.step_time = kLimit;
    return error_of(ask(*other, request));
  };
  const std::tuple<std::string, Bytes, std::string> rows[] = {
      {"/bucket/small", "x", "200 "},
      {"/bucket/blob", Bytes(100'000, 'x'), "200 "},
      {"/bucket/large", Bytes(300'000, 'x'), "200 "},
      {"/bucket/key?tagging", "<Tagging><TagSet/></Tagging>", "200 "},
      {"/bucket/denied", "x", "403 AccessDenied"}};
  for (const auto& [target, body, answer] : rows) {
    ask("DELETE", "/bucket?policy");
    EXPECT_EQ(stream("/bucket/key", "x"), "200 ");
    set_policy("'Effect':'Deny','Principal':'*','Action':'*','Resource':'arn:aws:s3:::bucket/d*'");
    EXPECT_EQ(stream(target, body), answer) << target;
  }
  EXPECT_EQ(body_of(ask("GET", "/bucket/blob")), Bytes(100'000, 'x'));
  ask("PUT", "/second");
  EXPECT_EQ(root_ask("PUT", "/second/a", {{"x-amz-copy-source", "bucket/key"}}), "200 ");
  EXPECT_EQ(root_ask("PUT", "/second/a", {{"x-amz-copy-source", "bucket/d"}}), "403 AccessDenied");
}

TEST_F(S3JudgeTest, ANodeThatKnowsAPlainBucketFollowsEachChangeOfIt) {
  const auto other = make(nullptr, {});
  const auto put_there = [&](const std::string& bucket) {
    return ask(*other, make_request("PUT", bucket + "/key", {{"Content-Length", "1"}}, "x"));
  };
  for (const std::string bucket : {"/bucket", "/versions", "/deleted", "/again"}) {
    ask("PUT", bucket);
    EXPECT_EQ(put_there(bucket).status, 200);
  }
  set_policy("'Effect':'Deny','Principal':'*','Action':'*','Resource':'arn:aws:s3:::bucket/*'");
  EXPECT_EQ(error_of(put_there("/bucket")), "403 AccessDenied");
  ask("PUT", "/versions?versioning", {},
      "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  EXPECT_NE(put_there("/versions").headers.get("x-amz-version-id"), "");
  for (const std::string bucket : {"/deleted", "/again"}) {
    ask("DELETE", bucket + "/key");
    ask("DELETE", bucket);
  }
  ask("PUT", "/again");
  EXPECT_EQ(error_of(put_there("/deleted")), "404 NoSuchBucket");
  EXPECT_EQ(put_there("/again").status, 200);
}

TEST_F(S3JudgeTest, ANodeThatHasReadFromABucketFollowsEachChangeOfIt) {
  const auto other = make(nullptr, {});
  const auto get_there = [&] { return error_of(ask(*other, make_request("GET", "/bucket/key"))); };
  const auto expect_twice = [&](const std::string& answer, const char* after) {
    EXPECT_EQ(get_there(), answer) << after;
    EXPECT_EQ(get_there(), answer) << after << ", again";
  };
  expect_twice("200 ", "the start");
  ask("PUT", "/bucket?tagging", {},
      "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
  expect_twice("200 ", "new tags");
  set_policy("'Effect':'Deny','Principal':'*','Action':'*','Resource':'arn:aws:s3:::bucket/*'");
  expect_twice("403 AccessDenied", "a Deny");
  ask("DELETE", "/bucket?policy");
  expect_twice("200 ", "the Deny's removal");
  ask("DELETE", "/bucket/key");
  ask("DELETE", "/bucket");
  expect_twice("404 NoSuchBucket", "the bucket's removal");
}

TEST_F(S3JudgeTest, AnObjectThatChangesAllTheTimeCanBeRead) {
  set_policy(everyone_reads_);
  store_.before_get = [&] { ++store_.values.at(object_record_key("bucket", "key")).version; };
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "200 ");
}

TEST_F(S3JudgeTest, JudgesEachKeyOfDeleteObjects) {
  EXPECT_EQ(set_policy("'Effect':'Deny','Principal':'*','Action':'s3:DeleteObject',"
                       "'Resource':'arn:aws:s3:::bucket/k*'"),
            "204 ");
  EXPECT_EQ(ask("PUT", "/bucket/other", {}, "x").status, 200);
  const Bytes body =
      "<Delete><Object><Key>key</Key></Object><Object><Key>other</Key></Object></Delete>";
  const XmlElement result =
      xml_of(ask("POST", "/bucket?delete",
                 {{"Content-MD5", base64_encode(digest(DigestKind::md5, body))}}, body));
  ASSERT_NE(result.find("Error"), nullptr);
  EXPECT_EQ(result.find("Error")->get("Key"), "key");
  EXPECT_EQ(result.find("Error")->get("Code"), "AccessDenied");
  EXPECT_EQ(result.find("Deleted")->get("Key"), "other");
  EXPECT_EQ(root_ask("GET", "/bucket/key"), "200 ");
}

TEST_F(S3JudgeTest, AnETagInDeleteObjectsCountsAsIfMatch) {
  const auto error_with = [&](const std::string& etag) {
    const Bytes body = "<Delete><Object><Key>key</Key>" + etag + "</Object></Delete>";
    const XmlElement result =
        xml_of(ask("POST", "/bucket?delete", {{"Content-MD5", base64_encode(md5(body))}}, body));
    return std::string(result.children.at(0).get("Code"));
  };
  const std::string denial = "'Effect':'Deny','Principal':'*','Resource':'arn:aws:s3:::bucket/*',";
  EXPECT_EQ(
      set_policy(denial + "'Action':'s3:DeleteObject','Condition':{'Null':{'s3:if-match':'true'}}"),
      "204 ");
  EXPECT_EQ(error_with(""), "AccessDenied");
  EXPECT_EQ(error_with("<ETag>other</ETag>"), "PreconditionFailed");
  EXPECT_EQ(set_policy(denial + "'Action':'s3:GetObject'"), "204 ");
  EXPECT_EQ(error_with("<ETag>other</ETag>"), "AccessDenied");
  EXPECT_EQ(error_with("<ETag>*</ETag>"), "");
}

TEST_F(S3JudgeTest, TheAclOfAnObjectLetsABatchCompareItsETag) {
  const auto error_of_batch = [&] {
    const Bytes body = "<Delete><Object><Key>key</Key><ETag>other</ETag></Object></Delete>";
    const HttpRequest request = make_request("POST", "/bucket?delete",
                                             {{"Content-MD5", base64_encode(md5(body))},
                                              {"Content-Length", std::to_string(body.size())}},
                                             body);
    return std::string(xml_of(ask(*closed_, request)).children.at(0).get("Code"));
  };
  EXPECT_EQ(set_policy("'Effect':'Allow','Principal':'*','Action':'s3:DeleteObject',"
                       "'Resource':'arn:aws:s3:::bucket/*'"),
            "204 ");
  EXPECT_EQ(error_of_batch(), "AccessDenied");
  EXPECT_EQ(put("content", {{"x-amz-acl", "public-read"}}).status, 200);
  EXPECT_EQ(error_of_batch(), "PreconditionFailed");
}

TEST_F(S3JudgeTest, HeedsThePublicAccessBlock) {
  const auto block = [&](const std::string& flag) {
    return root_ask("PUT", "/bucket?publicAccessBlock", {},
                    "<PublicAccessBlockConfiguration><" + flag + ">true</" + flag +
                        "></PublicAccessBlockConfiguration>");
  };
  EXPECT_EQ(set_policy(everyone_reads_), "204 ");
  EXPECT_EQ(block("RestrictPublicBuckets"), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(block("BlockPublicPolicy"), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "200 ");
  EXPECT_EQ(set_policy(everyone_reads_), "403 AccessDenied");
  EXPECT_EQ(ask("DELETE", "/bucket?policy").status, 204);
  EXPECT_EQ(root_ask("PUT", "/bucket?acl", {{"x-amz-acl", "public-read"}}), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket"), "200 ");
  EXPECT_EQ(block("IgnorePublicAcls"), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket"), "403 AccessDenied");
  EXPECT_EQ(root_ask("PUT", "/bucket?acl", {{"x-amz-acl", "public-read"}}), "200 ");
  EXPECT_EQ(block("BlockPublicAcls"), "200 ");
  EXPECT_EQ(root_ask("PUT", "/bucket?acl", {{"x-amz-acl", "public-read"}}), "403 AccessDenied");
  EXPECT_EQ(root_ask("PUT", "/bucket", {{"x-amz-acl", "public-read"}}), "403 AccessDenied");
}

TEST_F(S3JudgeTest, LetsEveryoneReadAPublicObject) {
  const HttpHeaders open = {{"x-amz-acl", "public-read"}}, closed = {{"x-amz-acl", "private"}};
  EXPECT_EQ(put("content", open).status, 200);
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket"), "403 AccessDenied");
  EXPECT_EQ(root_ask("PUT", "/bucket/key?acl", closed), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(root_ask("PUT", "/bucket?acl", open), "200 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(put("content").status, 200);
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(unsigned_ask("GET", "/bucket"), "200 ");
}

TEST_F(S3JudgeTest, ABucketThatIsStoredAsPublicKeepsItsObjectsOpenUntilItIsClosed) {
  EXPECT_EQ(put("content").status, 200);
  Bytes& stored = store_.values[bucket_record_key("bucket")].value;
  BucketRecord record = *BucketRecord::decode(stored);
  record.public_read = true;
  stored = record.encode();
  const std::pair<std::string, std::string> steps[] = {{"public-read", "200 "},
                                                       {"private", "403 AccessDenied"},
                                                       {"public-read", "403 AccessDenied"}};
  for (const auto& [acl, answer] : steps) {
    EXPECT_EQ(root_ask("PUT", "/bucket?acl", {{"x-amz-acl", acl}}), "200 ");
    EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), answer) << acl;
  }
}

TEST_F(S3JudgeTest, APrefixCountsOnlyForListingsAndForMissingKeys) {
  const std::string policy = "{'Statement':[{" + everyone_reads_ +
                             "},{'Effect':'Allow','Principal':'*','Action':'s3:*','Resource':'*',"
                             "'Condition':{'StringLike':{'s3:prefix':'own/*'}}}]}";
  EXPECT_EQ(root_ask("PUT", "/bucket?policy", {}, quoted(policy)), "204 ");
  const std::pair<std::string, std::string> rows[] = {
      {"?prefix=own/", "200 "},
      {"?versions&prefix=own/", "200 "},
      {"?policy&prefix=own/", "403 AccessDenied"},
      {"/own/none", "404 NoSuchKey"},
      {"/other/none?prefix=own/", "403 AccessDenied"}};
  for (const auto& [target, answer] : rows) {
    EXPECT_EQ(unsigned_ask("GET", "/bucket" + target), answer) << target;
  }
}

TEST_F(S3JudgeTest, TagsNeedTheirPermissionsWhereverTheyTravel) {
  EXPECT_EQ(put("content", {{"x-amz-tagging", "a=b"}}).status, 200);
  const auto deny = [&](const std::string& action) {
    EXPECT_EQ(
        set_policy("'Effect':'Deny','Principal':'*','Resource':'*','Action':'" + action + "'"),
        "204 ");
  };
  HttpHeaders copy = {{"x-amz-copy-source", "bucket/key"}}, without_tags = copy;
  without_tags.add("x-amz-tagging-directive", "REPLACE");
  for (const std::string action : {"s3:GetObjectTagging", "s3:PutObjectTagging"}) {
    deny(action);
    EXPECT_EQ(root_ask("PUT", "/bucket/copy", copy), "403 AccessDenied") << action;
    EXPECT_EQ(root_ask("PUT", "/bucket/copy", without_tags), "200 ") << action;
    EXPECT_EQ(ask("GET", "/bucket/key").headers.get("x-amz-tagging-count"),
              action == "s3:GetObjectTagging" ? "" : "1");
  }
  deny("s3:TagResource");
  EXPECT_EQ(root_ask("PUT", "/bucket", {},
                     "<CreateBucketConfiguration><Tags/></CreateBucketConfiguration>"),
            "403 AccessDenied");
}

TEST_F(S3JudgeTest, DecidesByTheTagsOfAnObject) {
  EXPECT_EQ(set_policy(everyone_reads_ +
                       ",'Condition':{'StringEquals':{'s3:ExistingObjectTag/open':'yes'}}"),
            "204 ");
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "403 AccessDenied");
  EXPECT_EQ(put("content", {{"x-amz-tagging", "open=yes"}}).status, 200);
  EXPECT_EQ(unsigned_ask("GET", "/bucket/key"), "200 ");
}

}  // namespace keelson::api::s3
