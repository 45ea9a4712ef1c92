// Bucket policies of the kinds that people write. Each is accepted, lets one request pass and,
// where a request can meet it, refuses another.
#include "core/http/xml.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

enum class Signed { no, in_header, in_url, in_old_url };

struct Probe {
  std::string line;  // "GET /bucket/key"; empty: no such request exists.
  HttpHeaders headers = {};
  Signed by = Signed::in_header;
  std::string body = {};
  bool is_secure = false;
};

struct OrdinaryPolicy {
  std::string purpose;
  std::string statements;
  Probe passes;
  Probe refused = {};
};

std::string statement_of(const std::string& effect, const std::string& principal,
                         const std::string& actions, const std::string& condition,
                         const std::string& resource) {
  return "{'Effect':'" + effect + "'," + principal + ",'Action':[" + actions + "],'Resource':[" +
         resource + "]" + (condition.empty() ? "" : ",'Condition':{" + condition + "}") + "}";
}

constexpr const char* kAll = "'arn:aws:s3:::bucket','arn:aws:s3:::bucket/*'";

std::string deny(const std::string& actions, const std::string& condition,
                 const std::string& principal = "'Principal':'*'") {
  return statement_of("Deny", principal, actions, condition, kAll);
}
std::string allow(const std::string& actions, const std::string& condition = "",
                  const std::string& resource = kAll) {
  return statement_of("Allow", "'Principal':'*'", actions, condition, resource);
}
std::string allow_service(const std::string& service, const std::string& actions,
                          const std::string& condition) {
  return statement_of("Allow", "'Principal':{'Service':'" + service + ".amazonaws.com'}", actions,
                      condition, kAll);
}

const Probe kGet{"GET /bucket/key"};
const Probe kPut{"PUT /bucket/new"};
const Probe kStrangersGet{"GET /bucket/key", {}, Signed::no};
const Probe kStrangersPut{"PUT /bucket/new", {}, Signed::no};

Probe put_with(const std::string& header, const std::string& value) {
  return {"PUT /bucket/new", {{header, value}}};
}
Probe tagging(const std::string& key) {
  return {"PUT /bucket/key?tagging",
          {},
          Signed::in_header,
          "<Tagging><TagSet><Tag><Key>" + key + "</Key><Value>x</Value></Tag></TagSet></Tagging>"};
}
Probe retention(const std::string& mode, const std::string& until) {
  return {"PUT /bucket/key?retention",
          {},
          Signed::in_header,
          "<Retention><Mode>" + mode + "</Mode><RetainUntilDate>" + until +
              "T00:00:00Z</RetainUntilDate></Retention>"};
}

std::vector<OrdinaryPolicy> policies_about_readers() {
  const std::string get = "'s3:GetObject'";
  return {
      {"a public website", allow(get), kStrangersGet, kStrangersPut},
      {"one public folder",
       allow(get, "", "'arn:aws:s3:::bucket/public/*','arn:aws:s3:::bucket/key'"),
       kStrangersGet,
       {"GET /bucket/other", {}, Signed::no}},
      {"no hotlinking",
       allow(get, "'StringLike':{'aws:Referer':'https://shop.example/*'}"),
       {"GET /bucket/key", {{"Referer", "https://shop.example/cart"}}, Signed::no},
       kStrangersGet},
      {"a CDN's secret agent",
       allow(get, "'StringEquals':{'aws:UserAgent':'cdn-secret'}"),
       {"GET /bucket/key", {{"User-Agent", "cdn-secret"}}, Signed::no},
       kStrangersGet},
      {"the office reads", allow(get, "'IpAddress':{'aws:SourceIp':'10.1.0.0/16'}"), kStrangersGet,
       kStrangersPut},
      {"public if tagged", allow(get, "'StringEquals':{'s3:ExistingObjectTag/open':'yes'}"), kGet,
       kStrangersGet},
      {"listing one prefix",
       allow("'s3:ListBucket'", "'StringLike':{'s3:prefix':'pub/*'}"),
       {"GET /bucket?prefix=pub/", {}, Signed::no},
       {"GET /bucket", {}, Signed::no}},
      {"a folder for each user id",
       allow("'s3:PutObject'", "", "'arn:aws:s3:::bucket/home/${aws:userid}/*'"),
       {"PUT /bucket/home/anonymous/a", {}, Signed::no},
       {"PUT /bucket/home/ada/a", {}, Signed::no}},
      {"objects of one's team",
       allow(get, "'StringEquals':{'s3:ExistingObjectTag/team':'${aws:PrincipalTag/team}'}"), kGet,
       kStrangersGet},
      {"an offer that has ended",
       allow(get, "'DateLessThan':{'aws:CurrentTime':'2020-01-01T00:00:00Z'}"), kGet,
       kStrangersGet},
      {"one version is withdrawn",
       deny("'s3:GetObjectVersion'", "'StringEquals':{'s3:VersionId':'null'}"),
       kGet,
       {"GET /bucket/key?versionId=null"}},
  };
}

std::vector<OrdinaryPolicy> policies_about_connections() {
  const std::string all = "'s3:*'";
  const Probe over_tls{"GET /bucket/key", {}, Signed::in_header, "", true};
  return {
      {"TLS only", deny(all, "'Bool':{'aws:SecureTransport':'false'}"), over_tls, kGet},
      {"no old TLS", deny(all, "'NumericLessThan':{'s3:TlsVersion':'1.3'}"), kGet, over_tls},
      {"the office only", deny("'s3:Put*'", "'NotIpAddress':{'aws:SourceIp':'192.0.2.0/24'}"), kGet,
       kPut},
      {"one VPC endpoint", deny("'s3:PutObject'", "'StringNotEquals':{'aws:SourceVpce':'vpce-1'}"),
       kGet, kPut},
      {"one organization",
       deny("'s3:PutObject'", "'StringNotEquals':{'aws:PrincipalOrgID':'${aws:ResourceOrgID}'}"),
       kGet, kPut},
      {"one account",
       allow(all) + "," +
           deny(all, "'StringNotEquals':{'aws:PrincipalAccount':'${aws:ResourceAccount}'}"),
       kGet, kStrangersGet},
      {"writes in Europe", deny("'s3:PutObject'", "'StringNotLike':{'aws:RequestedRegion':'eu-*'}"),
       kGet, kPut},
      {"a recent second factor to write",
       deny("'s3:PutObject'", "'Null':{'aws:MultiFactorAuthAge':'true'}") + "," +
           deny(all, "'NumericGreaterThan':{'aws:MultiFactorAuthAge':'3600'}"),
       kGet, kPut},
      {"no presigned URLs",
       deny(all, "'StringNotEquals':{'s3:authType':'REST-HEADER'}"),
       kGet,
       {"GET /bucket/key", {}, Signed::in_url}},
      {"fresh signatures",
       deny(all, "'NumericGreaterThan':{'s3:signatureAge':'600000'}"),
       {"GET /bucket/key", {}, Signed::in_url},
       {"GET /bucket/key", {}, Signed::in_old_url}},
      {"signature version 4",
       allow(all) + "," + deny(all, "'StringNotEquals':{'s3:signatureversion':'AWS4-HMAC-SHA256'}"),
       kGet, kStrangersGet},
      {"signed bodies", deny(all, "'StringEquals':{'s3:x-amz-content-sha256':'UNSIGNED-PAYLOAD'}"),
       kPut, put_with("x-amz-content-sha256", "UNSIGNED-PAYLOAD")},
  };
}

std::vector<OrdinaryPolicy> policies_about_writes() {
  const std::string put = "'s3:PutObject'";
  const std::string lock = "'s3:PutObjectRetention'";
  return {
      {"no public ACLs", deny(put, "'StringLike':{'s3:x-amz-acl':'public-*'}"), kPut,
       put_with("x-amz-acl", "public-read")},
      {"no public grants", deny(put, "'StringLike':{'s3:x-amz-grant-read':'*AllUsers*'}"), kPut},
      {"encrypted uploads", deny(put, "'Null':{'s3:x-amz-server-side-encryption':'true'}"), kGet,
       kPut},
      {"one KMS key",
       deny(put,
            "'ArnNotEquals':{'s3:x-amz-server-side-encryption-aws-kms-key-id':"
            "'arn:aws:kms:us-east-1:000000000000:key/1'}"),
       kGet, kPut},
      {"no customer keys",
       deny(put, "'Null':{'s3:x-amz-server-side-encryption-customer-algorithm':'false'}"), kPut},
      {"one storage class", deny(put, "'StringNotEquals':{'s3:x-amz-storage-class':'STANDARD_IA'}"),
       put_with("x-amz-storage-class", "STANDARD_IA"), kPut},
      {"no overwriting",
       deny(put, "'Null':{'s3:if-none-match':'true'},'Bool':{'s3:ObjectCreationOperation':'true'}"),
       {"POST /bucket/new?uploads"},
       kPut},
      {"a drop box",
       allow(put, "'Null':{'s3:if-none-match':'false'}"),
       {"PUT /bucket/new", {{"If-None-Match", "*"}}, Signed::no},
       kStrangersPut},
      {"conditional deletes",
       deny("'s3:DeleteObject'", "'Null':{'s3:if-match':'true'}"),
       {"DELETE /bucket/new", {{"If-Match", "*"}}},
       {"DELETE /bucket/new"}},
      {"no copies of secrets", deny(put, "'StringLike':{'s3:x-amz-copy-source':'bucket/k*'}"), kPut,
       put_with("x-amz-copy-source", "/bucket/%6Bey")},
      {"a tag on each upload", deny(put, "'StringNotEquals':{'s3:RequestObjectTag/Team':'a'}"),
       put_with("x-amz-tagging", "Team=a"), put_with("x-amz-tagging", "Team=b")},
      {"known tags on uploads",
       allow(put + ",'s3:PutObjectTagging'",
             "'ForAllValues:StringEquals':{'s3:RequestObjectTagKeys':['a','b']}"),
       {"PUT /bucket/new", {{"x-amz-tagging", "a=1&b=2"}}, Signed::no},
       {"PUT /bucket/new", {{"x-amz-tagging", "a=1&c=2"}}, Signed::no}},
      {"a reserved tag",
       deny("'s3:PutObjectTagging'",
            "'ForAnyValue:StringLike':{'s3:RequestObjectTagKeys':'sys-*'}"),
       tagging("team"), tagging("sys-owner")},
      {"short retention",
       deny(lock, "'NumericGreaterThan':{'s3:object-lock-remaining-retention-days':'30'}"),
       retention("GOVERNANCE", "2023-12-01"), retention("GOVERNANCE", "2024-06-01")},
      {"no compliance mode", deny(lock, "'StringEquals':{'s3:object-lock-mode':'COMPLIANCE'}"),
       retention("GOVERNANCE", "2023-12-01"), retention("COMPLIANCE", "2023-12-01")},
      {"nobody deletes",
       deny("'s3:DeleteBucket','s3:DeleteObject*'", ""),
       kPut,
       {"DELETE /bucket/key"}},
  };
}

std::vector<OrdinaryPolicy> policies_about_other_services() {
  const std::string all = "'s3:*'";
  return {
      {"CloudFront reads",
       allow_service("cloudfront", "'s3:GetObject'",
                     "'StringEquals':{'AWS:SourceArn':'arn:aws:cloudfront::1:distribution/E1'}"),
       kGet, kStrangersGet},
      {"CloudTrail writes",
       allow_service("cloudtrail", "'s3:GetBucketAcl','s3:PutObject'",
                     "'StringEquals':{'s3:x-amz-acl':'bucket-owner-full-control'}"),
       kPut, kStrangersPut},
      {"no access logs",
       deny("'s3:PutObject'", "", "'Principal':{'Service':'logging.s3.amazonaws.com'}"), kPut},
      {"no confused deputy",
       deny(all,
            "'StringNotEqualsIfExists':{'aws:SourceOrgID':'o-1'},'Null':{'aws:SourceAccount':"
            "'false'},'Bool':{'aws:PrincipalIsAWSService':'true'}"),
       kGet},
      {"no Athena",
       deny(all, "'ForAnyValue:StringEquals':{'aws:CalledVia':'athena.amazonaws.com'}"), kGet},
      {"access points decide",
       allow("'*'", "'StringEquals':{'s3:DataAccessPointAccount':'000000000000'}"), kGet,
       kStrangersGet},
      {"with an action of KMS", allow("'s3:GetObject','kms:Decrypt'"), kStrangersGet,
       kStrangersPut},
  };
}

class BucketPoliciesTest : public S3Fixture {
 protected:
  BucketPoliciesTest() {
    credentials_.add("key", "secret");
    closed_ = make(&credentials_, {});
    EXPECT_EQ(put("content").status, 200);
  }

  HttpResponse send(const Probe& probe) {
    const std::size_t blank = probe.line.find(' ');
    HttpRequest request = make_request(probe.line.substr(0, blank), probe.line.substr(blank + 1),
                                       probe.headers, probe.body);
    request.peer = "10.1.2.3:4567";
    request.is_secure = probe.is_secure;
    if (probe.is_secure) request.tls_version = "1.2";
    const SigV4Signer signer{"key", "secret", "us-east-1", "s3"};
    const std::int64_t now_ms = clock_.wall_ms();
    if (probe.by == Signed::in_header) sign_request(request, signer, now_ms);
    if (probe.by == Signed::in_url) presign_request(request, signer, now_ms, 3600);
    if (probe.by == Signed::in_old_url) presign_request(request, signer, now_ms - 700'000, 3600);
    return ask(*closed_, request);
  }

  void expect_to_work(const std::vector<OrdinaryPolicy>& policies) {
    for (const OrdinaryPolicy& policy : policies) {
      SCOPED_TRACE(policy.purpose);
      const std::string document =
          quoted("{'Version':'2012-10-17','Statement':[" + policy.statements + "]}");
      const HttpResponse answer = ask("PUT", "/bucket?policy", {}, document);
      EXPECT_EQ(answer.status, 204) << answer.body;
      const HttpResponse passed = send(policy.passes);
      EXPECT_TRUE(passed.status != 403 && passed.status < 500) << passed.body;
      if (!policy.refused.line.empty()) {
        EXPECT_EQ(error_of(send(policy.refused)), "403 AccessDenied");
      }
    }
  }

  Credentials credentials_;
  std::unique_ptr<S3Adapter> closed_;
};

TEST_F(BucketPoliciesTest, AboutReaders) {
  expect_to_work(policies_about_readers());
}
TEST_F(BucketPoliciesTest, AboutConnections) {
  expect_to_work(policies_about_connections());
}
TEST_F(BucketPoliciesTest, AboutWrites) {
  expect_to_work(policies_about_writes());
}
TEST_F(BucketPoliciesTest, AboutOtherServices) {
  expect_to_work(policies_about_other_services());
}

TEST_F(BucketPoliciesTest, ADenyOfAVersionBindsCopiesAndDeleteObjects) {
  expect_to_work({{"no null version", deny("'s3:*'", "'StringEquals':{'s3:VersionId':'null'}"),
                   put_with("x-amz-copy-source", "bucket/key"),
                   put_with("x-amz-copy-source", "bucket/key?versionId=null")}});
  const std::string list =
      "<Delete><Object><Key>key</Key><VersionId>null</VersionId></Object></Delete>";
  const HttpHeaders sum = {{"Content-MD5", base64_encode(md5(list))}};
  EXPECT_EQ(error_of(send({"POST /bucket?delete", sum, Signed::in_header, list})),
            "200 AccessDenied");
}

TEST_F(BucketPoliciesTest, AnUploadOfADeletedBucketGivesNoFacts) {
  const auto begun = ask("POST", "/bucket/new?uploads", {{"x-amz-storage-class", "STANDARD_IA"}});
  const Probe part{"PUT /bucket/new?partNumber=1&uploadId=" +
                   std::string(parse_xml(begun.body)->get("UploadId"))};
  const std::string rule =
      deny("'s3:PutObject'", "'StringNotEquals':{'s3:x-amz-storage-class':'STANDARD_IA'}");
  expect_to_work({{"in its own bucket", rule, part}});
  store_.values[bucket_record_key("bucket")].value = BucketRecord{.created_ms = 1}.encode();
  expect_to_work({{"in a later bucket", rule, kGet, part}});
}

TEST_F(BucketPoliciesTest, ARepeatedCompletionHasTheFactsOfTheFirst) {
  const std::pair<HttpHeaders, std::string> cases[] = {
      {{{"x-amz-storage-class", "STANDARD_IA"}}, "'s3:x-amz-storage-class':'STANDARD_IA'"},
      {{{"x-amz-tagging", "team=a"}}, "'s3:RequestObjectTag/team':'a'"}};
  for (const auto& [header, fact] : cases) {
    ask("DELETE", "/bucket?policy");
    const auto begun = ask("POST", "/bucket/new?uploads", header);
    const std::string id = "?uploadId=" + std::string(parse_xml(begun.body)->get("UploadId"));
    const auto part = ask("PUT", "/bucket/new" + id + "&partNumber=1", {}, "x");
    const Probe completion{
        .line = "POST /bucket/new" + id,
        .body = "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
                *part.headers.find("ETag") + "</ETag></Part></CompleteMultipartUpload>"};
    const Probe of_other_key{.line = "POST /bucket/other" + id, .body = completion.body};
    const std::string rule = deny("'s3:PutObject'", "'StringNotEquals':{" + fact + "}");
    expect_to_work({{"the first time", rule, completion, of_other_key}});
    EXPECT_EQ(send(completion).status, 200) << fact;
  }
}

TEST_F(BucketPoliciesTest, S3ControlForAnotherAccountIsRefused) {
  const auto tags_in = [&](const std::string& account) {
    return send(
        {"GET /v20180820/tags/arn%3Aaws%3As3%3A%3A%3Abucket", {{"x-amz-account-id", account}}});
  };
  EXPECT_EQ(tags_in("000000000000").status, 200);
  EXPECT_EQ(tags_in("111122223333").status, 403);
}

TEST_F(BucketPoliciesTest, AnUnsignedCallThatMayBeForAnotherServiceChangesNothing) {
  const HttpHeaders boto3 = {{"User-Agent", "Boto3/1.26.27 Botocore/1.29.27"}};
  ask("PUT", "/datasets");
  ask("PUT", "/datasets/sales");
  EXPECT_EQ(error_of(ask("DELETE", "/datasets/sales", boto3)), "400 InvalidRequest");
  EXPECT_EQ(ask("GET", "/datasets/sales", boto3).status, 200);
}

}  // namespace
}  // namespace keelson::api::s3
