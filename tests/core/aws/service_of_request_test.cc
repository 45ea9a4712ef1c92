#include "core/aws/service_of_request.h"

#include <gtest/gtest.h>

namespace keelson::api {
namespace {

constexpr Service s3 = Service::s3;
constexpr Service dynamodb = Service::dynamodb;
constexpr Service sqs = Service::sqs;

std::string signed_for(const std::string& scope) {
  return "AWS4-HMAC-SHA256 Credential=" + scope + ", SignedHeaders=host, Signature=00";
}

TEST(ServiceOfRequest, IsToldByTheHead) {
  constexpr const char* kForm = "application/x-www-form-urlencoded";
  const struct {
    const char* method;
    const char* target;
    HttpHeaders headers;
    Service expected;
  } kTable[] = {
      {"POST", "/", {{"x-amz-target", "DynamoDB_20120810.PutItem"}}, dynamodb},
      {"POST", "/", {{"X-Amz-Target", "DynamoDBStreams_20120810.ListStreams"}}, dynamodb},
      {"POST", "/", {{"X-Amz-Target", "AmazonSQS.SendMessage"}}, sqs},
      // The action counts before the signature, as that is what the client will understand.
      {"POST",
       "/",
       {{"X-Amz-Target", "AmazonSQS.SendMessage"},
        {"Authorization", signed_for("KEY/20261220/us-east-1/dynamodb/aws4_request")}},
       sqs},
      {"GET", "/", {{"authorization", signed_for("KEY/20261220/us-east-1/s3/aws4_request")}}, s3},
      {"POST",
       "/",
       {{"Authorization", signed_for("a/key/20261220/eu-west-1/sqs/aws4_request")},
        {"Content-Type", kForm}},
       sqs},
      {"POST", "/", {{"Authorization", signed_for("K/1/r/dynamodb/aws4_request")}}, dynamodb},
      // The S3 adapter refuses a service that is not here.
      {"POST",
       "/",
       {{"Authorization", signed_for("K/1/r/iam/aws4_request")}, {"Content-Type", kForm}},
       s3},
      {"POST", "/", {{"X-Amz-Target", "Kinesis_20131202.PutRecord"}}, s3},
      {"GET", "/?Action=GetCallerIdentity", {}, s3},
      {"GET", "/photos/cat?Action=download", {}, s3},
      {"GET", "/photos?Action=ListQueues", {}, s3},
      {"DELETE", "/000000000000/cat?Action=x", {}, s3},
      {"GET", "/000000000000/orders?Action=ReceiveMessage", {}, sqs},
      {"OPTIONS", "/", {}, sqs},
      {"OPTIONS", "/000000000000/orders", {}, sqs},
      {"OPTIONS", "/queue/orders", {{"Access-Control-Request-Headers", "a,x-amz-target"}}, sqs},
      {"OPTIONS", "/photos/cat", {}, s3},
      {"POST",
       "/",
       {{"Authorization", signed_for("K/1/r/sts/aws4_request")}, {"Content-Type", kForm}},
       s3},
      {"GET", "/b/k", {{"Authorization", "AWS KEY:signature"}}, s3},
      {"GET", "/b/k?X-Amz-Credential=KEY%2F20261220%2Fus-east-1%2Fs3%2Faws4_request", {}, s3},
      {"GET", "/?X-Amz-Credential=KEY%2F2%2Fr%2Fsqs%2Faws4_request&Action=ListQueues", {}, sqs},
      {"GET", "/?Action=ListQueues", {}, sqs},
      {"POST", "/000000000000/orders", {{"Content-Type", kForm}}, sqs},
      {"POST", "/", {{"Content-Type", "Application/X-WWW-Form-Urlencoded; charset=utf-8"}}, sqs},
      // curl says of every posted body that it is such a form.
      {"POST", "/photos?delete", {{"Content-Type", kForm}}, s3},
      {"POST", "/photos", {{"Content-Type", "multipart/form-data; boundary=x"}}, s3},
      {"PUT", "/photos/cat", {{"Content-Type", kForm}}, s3},
      {"GET", "/photos?list-type=2&prefix=Action", {}, s3},
      {"GET", "/photos?prefix=%zz", {}, s3},
      {"GET", "/", {}, s3},
  };
  for (const auto& row : kTable) {
    HttpRequest head;
    head.method = row.method;
    head.set_target(row.target);
    head.headers = row.headers;
    EXPECT_EQ(service_of(head), row.expected)
        << row.method << " " << row.target << " " << row.headers.size();
  }
}

TEST(ServiceOfRequest, EveryPathOfABucketsHostIsS3s) {
  for (const char* const method : {"GET", "OPTIONS"}) {
    HttpRequest head;
    head.method = method;
    head.set_target("/?Action=ListQueues");
    EXPECT_EQ(service_of(head, /*host_is_bucket=*/true), s3) << method;
  }
}

TEST(ServiceOfRequest, OnlyTheUserAgentsOfAwsNameAService) {
  for (const auto& [agent, expected] :
       {std::pair("aws-cli/2.9.19 prompt/off command/s3api.put-object", "s3"),
        {"aws-cli/2.27.0 md/prompt#off md/command#lambda.delete-function", "lambda"},
        {"aws-cli/2.27.0 md/command#cloudformation.package", ""},
        {"aws-sdk-js/3.600.0 ua/2.0 api/dynamodb-streams#3.600.0", "dynamodb"},
        {"aws-sdk-java/2.31.0 md/io#sync api/S3#2.31.x", "s3"},
        {"backup/1.0 api/v2", ""}}) {
    HttpRequest head;
    head.headers.add("User-Agent", agent);
    EXPECT_EQ(named_service(head), expected) << agent;
  }
}

TEST(ServiceOfRequest, ConsoleTakesUnsignedRequestsBelowAdmin) {
  const struct {
    const char* target;
    HttpHeaders headers;
    bool expected;
  } kTable[] = {
      {"/admin", {}, true},
      {"/admin/", {}, true},
      {"/admin?next=queues", {}, true},
      {"/admin/api/v1/s3/buckets?Action=x", {}, true},
      {"/admin/healthz/leader", {}, true},
      {"/admin/api/v1/cluster", {{"Authorization", "Bearer token"}}, true},
      {"/admin/api/v1/auth/login", {{"Content-Type", "application/x-www-form-urlencoded"}}, true},
      // A bucket of that name.
      {"/admin/cat", {{"Authorization", signed_for("K/20261220/r/s3/aws4_request")}}, false},
      {"/admin/cat", {{"Authorization", "AWS KEY:signature"}}, false},
      {"/admin/cat?X-Amz-Credential=K%2F1%2Fr%2Fs3%2Faws4_request", {}, false},
      {"/admin/cat?AWSAccessKeyId=K&Signature=x", {}, false},
      {"/admin", {{"X-Amz-Target", "AmazonSQS.SendMessage"}}, false},
      {"/", {}, false},
      {"/administrators", {}, false},
      {"/photos/admin", {}, false},
      {"//admin", {}, false},
  };
  for (const auto& row : kTable) {
    HttpRequest head;
    head.set_target(row.target);
    head.headers = row.headers;
    EXPECT_EQ(is_for_console(head), row.expected) << row.target << " " << row.headers.size();
  }
}

}  // namespace
}  // namespace keelson::api
