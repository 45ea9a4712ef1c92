// Tested by tests/core/node/doubtful_rows_test.cc.
#include "scenarios/node/storms/harm/overwrites.h"

#include <algorithm>

namespace keelson::scenarios {

namespace {

Overwrite::Request table_with(const std::string& more) {
  return {"dynamodb CreateTable",
          R"({"TableName":"$N","BillingMode":"PAY_PER_REQUEST","KeySchema":[)"
          R"({"AttributeName":"id","KeyType":"HASH"},{"AttributeName":"at","KeyType":"RANGE"}],)"
          R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"},)"
          R"({"AttributeName":"at","AttributeType":"S"})" +
              more + "}"};
}

Overwrite::Request table_with_index(const std::string& kind, const std::string& keys) {
  return table_with(R"(,{"AttributeName":"by","AttributeType":"S"}],")" + kind +
                    R"(SecondaryIndexes":[{"IndexName":"other","Projection":)"
                    R"({"ProjectionType":"ALL"},"KeySchema":[)" +
                    keys + "]}]");
}

std::vector<Overwrite::Kind> kinds_of_s3() {
  const Overwrite::Request bucket{"PUT /$N"};
  const std::string tags =
      "<Tagging><TagSet><Tag><Key>k</Key><Value>$V</Value></Tag></TagSet></Tagging>";
  const auto versioning = [](const std::string& state) {
    return Overwrite::Request{"PUT /$N?versioning", "<VersioningConfiguration><Status>" + state +
                                                        "</Status></VersioningConfiguration>"};
  };
  return {
      {"kind-object", {bucket}, {"PUT /$N/key", "$V"}, {"GET /$N/key"}},
      {"kind-chunks", {bucket}, {"PUT /$N/key", "$L"}, {"GET /$N/key"}},
      {"kind-null-version",
       {bucket, {"PUT /$N/key", "null"}, versioning("Enabled"), {"PUT /$N/key", "later"}},
       {"PUT /$N/key?tagging&versionId=null", tags},
       {"GET /$N/key?tagging&versionId=null"}},
      {"kind-part",
       {bucket, {"POST /$N/key?uploads"}},
       {"PUT /$N/key?partNumber=1&uploadId=$U", "$V"},
       {"GET /$N/key?uploadId=$U"},
       "<Size>8<"},
      {"kind-bucket-policy",
       {bucket, {"PUT /$N/key", "stays"}},
       {"PUT /$N?policy",
        R"({"Version":"2012-10-17","Statement":[{"Sid":"$V","Effect":"Allow","Principal":)"
        R"({"AWS":"000000000000"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::$N/*"}]})"},
       {"GET /$N?policy"}},
      {"kind-bucket-tags",
       {bucket, {"PUT /$N/key", "stays"}},
       {"PUT /$N?tagging", tags},
       {"GET /$N?tagging"}},
      {"kind-versioning",
       {bucket},
       versioning("$V"),
       {"GET /$N?versioning"},
       "$V",
       "Suspended",
       "Enabled"},
      {"kind-lifecycle",
       {bucket},
       {"PUT /$N?lifecycle",
        "<LifecycleConfiguration><Rule><ID>$V</ID><Filter/><Status>Disabled</Status><Expiration>"
        "<Days>9</Days></Expiration></Rule></LifecycleConfiguration>"},
       {"GET /$N?lifecycle"}}};
}

std::vector<Overwrite::Kind> kinds_of_dynamodb() {
  const Overwrite::Request put{"dynamodb PutItem",
                               R"({"TableName":"$N","Item":{"id":{"S":"a"},"at":{"S":"0"},)"
                               R"("by":{"S":"b"},"text":{"S":"$V"}}})"};
  const Overwrite::Request scan_index{"dynamodb Scan", R"({"TableName":"$N","IndexName":"other"})"};
  const std::string arn = R"({"ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/$N")";
  return {{"kind-item", {table_with("]")}, put, {"dynamodb Scan", R"({"TableName":"$N"})"}},
          {"kind-global-index",
           {table_with_index("Global", R"({"AttributeName":"by","KeyType":"HASH"})")},
           put,
           scan_index},
          {"kind-local-index",
           {table_with_index("Local", R"({"AttributeName":"id","KeyType":"HASH"},)"
                                      R"({"AttributeName":"by","KeyType":"RANGE"})")},
           put,
           scan_index},
          {"kind-table-tags",
           {table_with("]"), put},
           {"dynamodb TagResource", arn + R"(,"Tags":[{"Key":"k","Value":"$V"}]})"},
           {"dynamodb ListTagsOfResource", arn + "}"}}};
}

std::vector<Overwrite::Kind> kinds_of_queues() {
  const std::string url = R"({"QueueUrl":"http://n1/000000000000/$N",)";
  const std::string topic = "TopicArn=arn:aws:sns:us-east-1:000000000000:$N";
  return {
      {"kind-queue-policy",
       {{"sqs CreateQueue", R"({"QueueName":"$N"})"},
        {"sqs SendMessage", url + R"("MessageBody":"stays"})"}},
       {"sqs SetQueueAttributes",
        url +
            R"("Attributes":{"Policy":"{\"Version\":\"2012-10-17\",\"Statement\":[{\"Sid\":\"$V\",)"
            R"(\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"000000000000\"},)"
            R"(\"Action\":\"sqs:SendMessage\",\"Resource\":\"*\"}]}"}})"},
       {"sqs GetQueueAttributes", url + R"("AttributeNames":["All"]})"}},
      {"kind-topic",
       {{"sns CreateTopic", "Name=$N"}},
       {"sns SetTopicAttributes", topic + "&AttributeName=DisplayName&AttributeValue=$V"},
       {"sns GetTopicAttributes", topic}}};
}

}  // namespace

const std::vector<Overwrite::Kind>& Overwrite::kinds() {
  static const std::vector<Kind> all = [] {
    std::vector<Kind> joined;
    for (const auto& some : {kinds_of_s3(), kinds_of_dynamodb(), kinds_of_queues()}) {
      joined.insert(joined.end(), some.begin(), some.end());
    }
    return joined;
  }();
  return all;
}

bool Overwrite::write_first(ClusterClient& client) {
  const auto prepare = [&](const Request& request) { return insist(client, request, "kept"); };
  return std::ranges::all_of(kind_.preparation, prepare) &&
         insist(client, kind_.write, kind_.first);
}

bool Overwrite::shows_first(ClusterClient& client) {
  const Bytes answer = send(client, kind_.read, "").value_or("");
  return answer.find(filled(kind_.trace, kind_.first)) != Bytes::npos;
}

bool Overwrite::insist(ClusterClient& client, const Request& request, const std::string& value) {
  for (int attempt = 0; attempt < 5; ++attempt, client.sleep_for(std::chrono::milliseconds(50))) {
    const std::optional<Bytes> answer = send(client, request, value);
    if (!answer) continue;
    constexpr std::string_view kTag = "<UploadId>";
    if (const std::size_t at = answer->find(kTag); at != Bytes::npos) {
      upload_ = answer->substr(at + kTag.size(), answer->find('<', at + 1) - at - kTag.size());
    }
    return true;
  }
  return false;
}

std::optional<Bytes> Overwrite::send(ClusterClient& client, const Request& request,
                                     const std::string& value) {
  const std::string service = request.action.substr(0, request.action.find(' '));
  const std::string what = filled(request.action.substr(service.size() + 1), value);
  const std::string body = filled(request.body, value);
  if (service == "sns") {
    const SnsReply reply = client.sns(what + "&" + body);
    return reply.is_done() ? std::optional(reply.value) : std::nullopt;
  }
  if (service == "dynamodb" || service == "sqs") {
    const JsonReply reply = service == "sqs" ? client.sqs(what, body) : client.dynamodb(what, body);
    if (reply.error == "ResourceInUseException") return Bytes();  // An earlier attempt has made it.
    return reply.is_done() ? std::optional(reply.json()) : std::nullopt;
  }
  const S3Reply reply = client.s3({.method = service, .target = what, .body = body});
  return reply.is_done() && reply.status < 300 ? std::optional(reply.response.body) : std::nullopt;
}

std::string Overwrite::filled(std::string text, const std::string& value) const {
  std::string many;
  while (!value.empty() && many.size() < 700) many += value;
  const std::pair<const char*, std::string> marks[] = {
      {"$N", kind_.name}, {"$V", value}, {"$L", many}, {"$U", upload_}};
  for (const auto& [mark, replacement] : marks) {
    for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at)) {
      text.replace(at, 2, replacement);
    }
  }
  return text;
}

}  // namespace keelson::scenarios
