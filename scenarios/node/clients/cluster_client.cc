// Tested by tests/properties/promises_test.cc.
#include "scenarios/node/clients/cluster_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/http.h"
#include "core/http/xml.h"
#include "scenarios/node/clients/endpoint.h"
#include "scenarios/stage/client_trace.h"

namespace keelson::scenarios {

namespace {

using JsonObject = boost::json::object;

constexpr Duration kClientPatience = std::chrono::milliseconds(1500);

template <typename Value, typename Other>
Reply<Value> with_value(const Reply<Other>& reply, Value value) {
  return {reply.outcome, reply.error, reply.span, std::move(value)};
}

// `harmless` names a refusal that counts as success.
template <typename Other>
Reply<> without_value(const Reply<Other>& reply, std::string_view harmless = {}) {
  if (!harmless.empty() && reply.error == harmless) return {Outcome::ok, {}, reply.span};
  return with_value(reply, std::monostate());
}

// Without a key the path would name the bucket, and a delete would remove that.
std::string path_of_object(const std::string& bucket, const std::string& key) {
  if (bucket.empty() || key.empty())
    misuse("an object needs a bucket and a key that are not empty");
  return fmt::format("/{}/{}", api::percent_encode(bucket), api::percent_encode(key));
}

std::string json_about_item(const std::string& table, const char* member,
                            const ClusterClient::Item& item) {
  JsonObject attributes;
  for (const auto& [name, value] : item) attributes[name].emplace_object()["S"] = value;
  return serialize(JsonObject{{"TableName", table}, {member, attributes}});
}

std::string json_about_queue(const std::string& queue, const char* member,
                             const boost::json::value& value) {
  return serialize(JsonObject{{"QueueUrl", queue}, {member, value}});
}

}  // namespace

ClusterClient::ClusterClient(Env& env, sim::Machine& machine, Report& report, std::size_t nodes)
    : env_(env),
      machine_(machine),
      report_(report),
      nodes_(nodes),
      chance_(machine.world().choices().stream(machine.name() + "/manners")) {}

void ClusterClient::use_node(std::size_t node) {
  s3_.node = wrapped(node);
  dynamodb_.move_to(s3_.node);
  sqs_.move_to(s3_.node);
}

Reply<bool> ClusterClient::probe(std::size_t node) {
  const sim::TrueTime begun = now();
  const Endpoint endpoint{machine_.world(), wrapped(node), kS3Port};
  const std::uint64_t traced =
      trace_call(machine_, "GET /healthz/leader", fmt::format("n{}", endpoint.node));
  const CallResult result =
      HttpClient(env_.network, env_.scheduler, endpoint.address())
          .call({.target = "/healthz/leader"}, Deadline::in(env_.clock, kClientPatience));
  const int status = result.response.status;
  const Outcome outcome = status == 200 || status == 503 ? Outcome::ok : Outcome::fail;
  const std::string answer = status == 0 ? result.why : std::to_string(status);
  trace_return(machine_, traced, outcome, answer);
  last_answer_ = fmt::format("the probe of n{} got {}", endpoint.node, answer);
  return {outcome, {}, {begun, now()}, status == 200};
}

// --- S3 ---

Reply<> ClusterClient::create_bucket(const std::string& bucket) {
  return without_value(ask_s3_for_body({"PUT", "/" + api::percent_encode(bucket)}),
                       "BucketAlreadyOwnedByYou");
}

Reply<> ClusterClient::put_object(const std::string& bucket, const std::string& key,
                                  const Bytes& body) {
  return without_value(ask_s3_for_body({"PUT", path_of_object(bucket, key), {}, body}));
}

Reply<std::optional<Bytes>> ClusterClient::get_object(const std::string& bucket,
                                                      const std::string& key) {
  const Reply<Bytes> reply = ask_s3_for_body({"GET", path_of_object(bucket, key)});
  return with_value(without_value(reply, "NoSuchKey"),
                    reply.is_done() ? std::optional(reply.value) : std::nullopt);
}

Reply<> ClusterClient::delete_object(const std::string& bucket, const std::string& key) {
  return without_value(ask_s3_for_body({"DELETE", path_of_object(bucket, key)}));
}

Reply<std::vector<std::string>> ClusterClient::list_objects(const std::string& bucket,
                                                            const std::string& prefix) {
  const Reply<Bytes> reply = ask_s3_for_body(
      {"GET", fmt::format("/{}?list-type=2&encoding-type=url&prefix={}",
                          api::percent_encode(bucket), api::percent_encode(prefix))});
  std::vector<std::string> keys;
  if (!reply.is_done()) return with_value(reply, keys);
  const api::XmlElement page = *api::parse_xml(reply.value);
  for (const api::XmlElement& entry : page.children) {
    if (entry.name != "Contents") continue;
    std::string key(entry.get("Key"));
    std::ranges::replace(key, '+', ' ');
    keys.push_back(api::percent_decode(key).value_or(key));
  }
  return with_value(reply, keys);
}

Reply<Bytes> ClusterClient::ask_s3_for_body(const HttpRequest& request) {
  const sim::TrueTime begun = now();
  S3Told told = s3(request);
  return {told.status / 100 == 4 ? Outcome::fail : told.outcome,
          told.error,
          {begun, now()},
          std::move(told.response.body)};
}

S3Told ClusterClient::s3(const HttpRequest& request) {
  S3Told told = ask_s3({machine_.world(), report_, nodes_, kClientPatience}, s3_, request);
  last_answer_ = fmt::format("{} {} got {} {:.400}", request.method, request.target,
                             told.status == 0 ? "no whole answer" : std::to_string(told.status),
                             told.status >= 500 ? told.response.body : told.error);
  return told;
}

// --- DynamoDB ---

Reply<> ClusterClient::create_table(const std::string& table) {
  const std::string json =
      fmt::format(R"({{"TableName":{},"BillingMode":"PAY_PER_REQUEST",)"
                  R"("KeySchema":[{{"AttributeName":"id","KeyType":"HASH"}}],)"
                  R"("AttributeDefinitions":[{{"AttributeName":"id","AttributeType":"S"}}]}})",
                  serialize(boost::json::string(table)));
  return without_value(dynamodb("CreateTable", json), "ResourceInUseException");
}

Reply<> ClusterClient::put_item(const std::string& table, const Item& item) {
  return without_value(dynamodb("PutItem", json_about_item(table, "Item", item)));
}

Reply<std::optional<ClusterClient::Item>> ClusterClient::get_item(const std::string& table,
                                                                  const std::string& id) {
  const JsonReply reply = dynamodb("GetItem", json_about_item(table, "Key", {{"id", id}}));
  Item item;
  for (const auto& [name, attribute] : reply.members("/Item")) item[name] = attribute.text("/S");
  return with_value(reply, item.empty() ? std::nullopt : std::optional(item));
}

Reply<> ClusterClient::delete_item(const std::string& table, const std::string& id) {
  return without_value(dynamodb("DeleteItem", json_about_item(table, "Key", {{"id", id}})));
}

JsonReply ClusterClient::dynamodb(std::string_view operation, const std::string& json) {
  return ask_json(dynamodb_, {operation, json, /*may_repeat=*/true});
}

// --- SQS and SNS ---

Reply<> ClusterClient::create_queue(const std::string& queue, const Item& attributes) {
  const JsonObject json{{"QueueName", queue}, {"Attributes", boost::json::value_from(attributes)}};
  return without_value(sqs("CreateQueue", serialize(json)));
}

Reply<> ClusterClient::send_message(const std::string& queue, const std::string& body) {
  return without_value(
      sqs("SendMessage", json_about_queue(queue, "MessageBody", boost::json::string(body))));
}

Reply<std::vector<ClusterClient::Message>> ClusterClient::receive_messages(
    const std::string& queue) {
  const JsonReply reply = sqs("ReceiveMessage", json_about_queue(queue, "MaxNumberOfMessages", 10));
  std::vector<Message> messages;
  for (const std::string& each : reply.elements("/Messages")) {
    messages.push_back({reply.text(each + "/MessageId"), reply.text(each + "/Body"),
                        reply.text(each + "/ReceiptHandle")});
  }
  return with_value(reply, messages);
}

Reply<> ClusterClient::delete_message(const std::string& queue, const std::string& receipt) {
  return without_value(
      sqs("DeleteMessage", json_about_queue(queue, "ReceiptHandle", boost::json::string(receipt))));
}

JsonReply ClusterClient::sqs(std::string_view operation, const std::string& json) {
  return ask_json(sqs_, {operation, json, /*may_repeat=*/!operation.starts_with("Send")});
}

JsonReply ClusterClient::ask_json(AwsJsonClient& client, const AwsJsonRequest& request) {
  chance_.begin_item();
  const sim::TrueTime begun = now();
  const AwsJsonAnswer answer = client.ask(request, kClientPatience);
  if (!answer.violation.empty()) report_.fail("agreement", "protocol", answer.violation, now());
  last_answer_ = answer.body.empty() ? client.last_failure()
                                     : fmt::format("{} {:.100} got {:.400}", request.operation,
                                                   request.body, answer.body);
  Outcome outcome = answer.outcome;
  // An earlier attempt may have succeeded before the last one was refused.
  if (!answer.error.empty()) outcome = answer.sendings == 1 ? Outcome::fail : Outcome::unknown;
  return {JsonText(answer.body), {outcome, answer.error, {begun, now()}}};
}

Outcome ClusterClient::sns(const std::string& form) {
  const Endpoint endpoint{machine_.world(), s3_.node, kSqsPort};
  const HttpRequest request{.method = "POST",
                            .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                            .body = "Version=2010-03-31&Action=" + form};
  const CallResult result =
      HttpClient(env_.network, env_.scheduler, endpoint.address())
          .call(endpoint.signed_request(request), Deadline::in(env_.clock, kClientPatience));
  last_answer_ = fmt::format("{} got {:.400}{}", form, result.response.body, result.why);
  const bool is_answered = result.end == CallResult::End::answered;
  if (is_answered && result.response.status == 200) return Outcome::ok;
  use_node(s3_.node + 1);
  if (result.end == CallResult::End::never_sent) return Outcome::fail;
  return is_answered && result.response.status != 500 ? Outcome::fail : Outcome::unknown;
}

}  // namespace keelson::scenarios
