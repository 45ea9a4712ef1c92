// Uses of the AWS SDK that the tutorial lacks. test_sdk.py builds and runs them.
#include <aws/core/AmazonSerializableWebServiceRequest.h>
#include <aws/core/auth/AWSAuthSigner.h>
#include <aws/core/auth/AWSCredentialsProviderChain.h>
#include <aws/core/client/AWSClient.h>
#include <aws/core/client/AWSErrorMarshaller.h>
#include <aws/s3/S3Client.h>
#include <aws/s3/model/CreateBucketRequest.h>
#include <aws/s3/model/GetObjectRequest.h>
#include <aws/s3/model/ListObjectsV2Request.h>
#include <aws/s3/model/PutObjectRequest.h>
#include <keelson/aws.h>

#include <iterator>

#include "planted.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using namespace Aws::S3::Model;

// conda-forge leaves out the SDK's DynamoDBClient. That class is this base class with typed
// requests.
class Tables : public Aws::Client::AWSJsonClient {
  struct Request : Aws::AmazonSerializableWebServiceRequest {
    Request(const char* its_operation, std::string its_json)
        : operation(its_operation), json(std::move(its_json)) {}
    const char* GetServiceRequestName() const override { return operation; }
    Aws::String SerializePayload() const override { return json; }
    Aws::Http::HeaderValueCollection GetHeaders() const override {
      return {{"content-type", "application/x-amz-json-1.0"},
              {"X-Amz-Target", std::string("DynamoDB_20120810.") + operation}};
    }
    const char* operation;
    std::string json;
  };

 public:
  Tables()
      : AWSJsonClient({},
                      std::make_shared<Aws::Client::AWSAuthV4Signer>(
                          std::make_shared<Aws::Auth::DefaultAWSCredentialsProviderChain>(),
                          "dynamodb", "us-east-1"),
                      std::make_shared<Aws::Client::JsonErrorMarshaller>()) {}

  Aws::Client::JsonOutcome call(const char* operation, const std::string& json) const {
    return MakeRequest(Aws::Http::URI("https://dynamodb.us-east-1.amazonaws.com"),
                       Request(operation, json));
  }
};

auto until_success(auto call) {
  for (;; std::this_thread::sleep_for(100ms)) {
    if (auto outcome = call(); outcome.IsSuccess()) return outcome.GetResultWithOwnership();
  }
}

ClusterOptions options_of_variant() {
  if (has_bug("keys") || has_bug("wrong key")) return {.with = {"keys"}};
  return has_bug("aws") ? ClusterOptions{.with = {"aws_faults"}} : ClusterOptions{};
}

// The test itself never repeats an ADD.
KEELSON_TEST(Sdk, AddsEachNumberOnce) {
  ClusterStorm storm(context, options_of_variant());
  connect_aws_sdk(storm);
  int added = 0;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mine"); }); });
  storm.add_workload(rc::gen::just(1), [&](ClusterClient&, int) {
    ++added;
    const auto outcome = Tables().call("UpdateItem", R"({"TableName":"mine","Key":{"id":{"S":"a"}},
        "UpdateExpression":"ADD n :1",
        "ExpressionAttributeValues":{":1":{"N":"1"}},"ReturnValues":"ALL_NEW"})");
    if (!outcome.IsSuccess()) return;
    const auto item = outcome.GetResult().GetPayload().View().GetObject("Attributes");
    EXPECT_LE(std::stoi(item.GetObject("n").GetString("N")), added);
  });
  storm.run();
}

KEELSON_TEST(Sdk, StoresObjects) {
  ClusterStorm storm(context, options_of_variant());
  connect_aws_sdk(storm);
  if (has_bug("wrong key")) setenv("AWS_SECRET_ACCESS_KEY", "guessed", 1);
  storm.before_faults([](auto& s3) { s3.until_done([&] { return s3.create_bucket("mine"); }); });
  const auto use = [](ClusterClient& client) {
    Aws::S3::S3ClientConfiguration config;
    if (client.name() == "user3") {
      config.endpointOverride = "http://localhost:9000";
      config.useVirtualAddressing = !has_bug("keys");
    }
    const Aws::S3::S3Client s3(config);
    for (const std::size_t size : {0, 3, 200'000}) {
      const std::string key = client.name() + "/a b+ü?" + std::to_string(size);
      const std::string body(size, 'x');
      until_success([&] {
        auto request = PutObjectRequest().WithBucket("mine").WithKey(key);
        request.SetBody(std::make_shared<Aws::StringStream>(body));
        return s3.PutObject(request);
      });
      const auto read = until_success(
          [&] { return s3.GetObject(GetObjectRequest().WithBucket("mine").WithKey(key)); });
      EXPECT_EQ(std::string(std::istreambuf_iterator<char>(read.GetBody()), {}), body);
    }
    if (has_bug("thread"))
      s3.ListObjectsV2Callable(ListObjectsV2Request().WithBucket("mine")).get();
  };
  storm.add_client(use);
  storm.add_client(use);
  storm.run();
}

// A team's own main() or fixture has mostly started the SDK already.
struct Started : testing::Test {
  static void SetUpTestSuite() {
    setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
    Aws::InitAPI({});
  }
};

KEELSON_TEST_F(Started, MakesABucket) {
  ClusterStorm storm(context);
  connect_aws_sdk(storm);
  storm.add_client([](ClusterClient&) {
    until_success(
        [] { return Aws::S3::S3Client().CreateBucket(CreateBucketRequest().WithBucket("mine")); });
  });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
