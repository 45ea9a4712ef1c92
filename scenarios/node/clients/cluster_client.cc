// Tested by tests/properties/promises_test.cc.
#include "scenarios/node/clients/cluster_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/http/http.h"
#include "core/http/xml.h"
#include "scenarios/base/words.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/clients/json_clients.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kItemCondition = "ConditionExpression";

void add_item_values(const ItemValues& values, boost::json::object& json) {
  for (const auto& [name, value] : values) {
    boost::json::object typed;
    typed[value.type] = value.text;
    if (value.type == "BOOL") typed[value.type] = value.text == "true";
    if (json.emplace(name, typed).first->value().as_object() != typed)
      misuse(fmt::format("the expressions of one request give '{}' two values", name));
  }
}

void add_attribute_names(const std::string& expression, boost::json::object& names) {
  for (std::size_t at = expression.find('#'); at != std::string::npos;
       at = expression.find('#', at + 1)) {
    std::size_t end = at + 1;
    while (std::isalnum(expression[end] & 0xff) != 0 || expression[end] == '_') ++end;
    names[expression.substr(at, end - at)] = expression.substr(at + 1, end - at - 1);
  }
}

std::string say_item_values(const ItemValues& values) {
  std::string text;
  for (const auto& [name, value] : values)
    text += fmt::format("{}{}={}", text.empty() ? " {" : ", ", name, value.text);
  return text.empty() ? text : text + "}";
}

using JsonObject = boost::json::object;

struct ProbeRoute {
  const char* listener;
  int port;
  const char* target = "/healthz/leader";
  Endpoint::Access access = Endpoint::Access::anonymous;
};

const ProbeRoute& route_of(ProbedListener listener) {
  static constexpr ProbeRoute kRoutes[] = {
      {"s3", kS3Port},
      {"dynamodb", kDynamodbPort},
      {"sqs", kSqsPort},
      {"admin", kAdminPort, "/admin/healthz/leader", Endpoint::Access::direct}};
  return kRoutes[static_cast<std::size_t>(listener)];
}

// A probe asks a question, so its 503 is an answer. That of any other request is a failure.
bool is_probe(const HttpRequest& request) {
  constexpr std::string_view kPaths[] = {"/healthz/", "/admin/healthz/", "/sqs_leader_health"};
  return std::ranges::any_of(kPaths, [&](auto path) { return request.target.starts_with(path); });
}

template <typename Value, typename Other>
Reply<Value> with_value(const Reply<Other>& reply, Value value) {
  return {reply.outcome, reply.error, reply.span, std::move(value), reply.etag};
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

std::vector<HttpField> headers_for(const ObjectCondition& condition) {
  std::vector<HttpField> headers;
  if (condition.if_match) headers.push_back({"If-Match", *condition.if_match});
  if (condition.if_absent) headers.push_back({"If-None-Match", "*"});
  return headers;
}

std::vector<std::string> keys_in_listing(const Bytes& xml) {
  std::vector<std::string> keys;
  const api::XmlElement page = *api::parse_xml(xml);
  for (const api::XmlElement& entry : page.children) {
    if (entry.name != "Contents") continue;
    std::string key(entry.get("Key"));
    std::ranges::replace(key, '+', ' ');
    keys.push_back(api::percent_decode(key).value_or(key));
  }
  return keys;
}

ClusterClient::Item item_at(const JsonText& json, const std::string& pointer) {
  ClusterClient::Item item;
  for (const auto& [name, attribute] : json.members(pointer)) {
    for (const auto& [type, value] : attribute.members("")) {
      const bool is_scalar = type == "S" || type == "N" || type == "B" || type == "BOOL";
      item[name] = is_scalar ? value.text("") : attribute.json();
    }
  }
  return item;
}

std::optional<ClusterClient::Item> item_if_any(const JsonText& json, const std::string& pointer) {
  const ClusterClient::Item item = item_at(json, pointer);
  return item.empty() ? std::nullopt : std::optional(item);
}

// --- requests and answers, as reports show them ---

// SNS wraps its <Error> in another element, and S3 does not.
std::string message_in_xml(const Bytes& body) {
  const Result<api::XmlElement> root = api::parse_xml(body);
  if (!root) return {};
  const api::XmlElement* const inner = root->find("Error");
  return std::string((inner != nullptr ? *inner : *root).get("Message"));
}

std::string say_value(std::monostate /*nothing*/) {
  return "";
}
std::string say_value(bool leads) {
  return leads ? "200" : "503";
}
std::string say_value(const ProbeAnswer& answer) {
  return fmt::format("{} in term {}", answer.status, answer.term);
}
std::string say_value(const std::string& text) {
  constexpr std::size_t kBytesShown = 200;
  return '"' + text.substr(0, kBytesShown) + (text.size() > kBytesShown ? "...\"" : "\"");
}
std::string say_value(const ClusterClient::Message& message) {
  return say_value(message.body);
}
std::string say_value(const ClusterClient::Item& item) {
  std::string text;
  for (const auto& [name, value] : item)
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, value);
  return "{" + text + "}";
}
template <typename Value>
std::string say_value(const std::optional<Value>& value) {
  return value ? say_value(*value) : "none";
}
template <typename Value>
std::string say_value(const std::vector<Value>& values) {
  std::string text;
  for (const Value& value : values) text += (text.empty() ? "" : ", ") + say_value(value);
  return "[" + text + "]";
}

template <typename Value>
std::string say_reply(const Reply<Value>& reply) {
  return say_value(reply.value);
}
std::string say_reply(const JsonReply& reply) {
  return reply.json();
}
std::string say_reply(const S3Reply& reply) {
  return fmt::format("{} {}", reply.status, say_value(reply.response.body));
}

std::string say_content(const HttpRequest& request) {
  std::string text = request.body.empty() ? "" : " " + say_value(request.body);
  for (const HttpField& field : request.headers) text += ", " + field.name + ": " + field.value;
  return text;
}

// Returns the name and the message of a refusal by any listener. Without a name it has the status.
std::pair<std::string, std::string> refusal_in(const HttpResponse& response) {
  const JsonText json(response.body);
  const std::string type = json.text("/__type");
  std::string name = type.empty() ? s3_error_code(response.body) : type.substr(type.find('#') + 1);
  if (name.empty()) return {std::to_string(response.status), response.body};
  return {name, message_in_xml(response.body) + json.text("/message") + json.text("/Message")};
}

}  // namespace

Exchange send_watched(CallWatcher* watcher, Env& env, const Endpoint& to,
                      const HttpRequest& request, Deadline deadline) {
  if (watcher == nullptr) return send_request(env, to, request, deadline);
  watcher->before_call(request.method,
                       fmt::format("{} at n{}{}", request.target, to.node, say_content(request)));
  Exchange got = send_request(env, to, request, deadline);
  if ((got.status >= 300 && got.status < 500) || got.status == 501) {
    const auto [name, message] = refusal_in(got.response);
    watcher->on_answer(message);
    watcher->after_call(Outcome::fail, name, "");
  } else {
    const std::string answer = fmt::format("{} {}", got.status, say_value(got.response.body));
    const Outcome outcome = got.status == 503 && is_probe(request) ? Outcome::ok : got.outcome;
    watcher->after_call(outcome, "", got.status == 0 ? "" : answer);
  }
  return got;
}

ItemValue ItemValue::of_digits(std::string digits) {
  ItemValue number(0);
  number.text = std::move(digits);
  return number;
}

ItemRequest ItemRequest::put(const std::string& table, const ItemValues& item,
                             const ItemExpression& condition) {
  return {"Put", table, item, {{kItemCondition, condition}}};
}

ItemRequest ItemRequest::update(const std::string& table, const ItemKey& key,
                                const ItemExpression& change, const ItemExpression& condition) {
  return {"Update", table, key.values, {{"UpdateExpression", change}, {kItemCondition, condition}}};
}

ItemRequest ItemRequest::erase(const std::string& table, const ItemKey& key,
                               const ItemExpression& condition) {
  return {"Delete", table, key.values, {{kItemCondition, condition}}};
}

ItemRequest ItemRequest::check(const std::string& table, const ItemKey& key,
                               const ItemExpression& condition) {
  return {"ConditionCheck", table, key.values, {{kItemCondition, condition}}};
}

boost::json::object ItemRequest::to_json() const {
  boost::json::object json;
  json["TableName"] = table;
  if (!values.empty())
    add_item_values(values, json[action == "Put" ? "Item" : "Key"].emplace_object());
  boost::json::object names;
  boost::json::object operands;
  for (const auto& [member, expression] : expressions) {
    if (!expression.text.empty()) json[member] = expression.text;
    add_attribute_names(expression.text, names);
    add_item_values(expression.values, operands);
  }
  if (!names.empty()) json["ExpressionAttributeNames"] = names;
  if (!operands.empty()) json["ExpressionAttributeValues"] = operands;
  return json;
}

std::string ItemRequest::to_text() const {
  std::string text = table + say_item_values(values);
  for (const auto& [member, expression] : expressions) {
    if (expression.text.empty()) continue;
    text += (member == kItemCondition ? ", if " : ", ") + expression.text +
            say_item_values(expression.values);
  }
  return text;
}

ClusterClient::ClusterClient(Env& env, sim::Machine& machine, Report& report, std::size_t nodes,
                             CallWatcher* watcher)
    : env_(env),
      machine_(machine),
      report_(report),
      nodes_(nodes),
      watcher_(watcher),
      chance_(machine.world().choices().stream(machine.name() + "/manners")),
      dynamodb_(DynamoDbClient(env, machine, chance_, nodes)),
      sqs_(SqsClient(env, machine, chance_, nodes)) {}

void ClusterClient::sleep_for(Duration span) const {
  if (watcher_ != nullptr) watcher_->before_sleep(span);
  env_.scheduler.sleep_for(span);
}

void ClusterClient::wait_to_repeat() const {
  if (watcher_ != nullptr) watcher_->before_repeat(last_answer_);
  sleep_for(std::chrono::milliseconds(20));
}

void ClusterClient::use_node(std::size_t node) {
  s3_.node = wrapped(node);
  dynamodb_.move_to(s3_.node);
  sqs_.move_to(s3_.node);
}

template <typename Call>
auto ClusterClient::watched(std::string_view operation, const std::string& arguments, Call call) {
  if (watcher_ == nullptr) return call();
  watcher_->before_call(operation, arguments);
  last_refusal_.clear();
  const sim::TrueTime begun = now();
  auto reply = call();
  const bool is_answered = reply.is_done() || !last_refusal_.empty();
  if (is_answered) watcher_->on_answer(reply.is_done() ? say_reply(reply) : last_message_);
  if (is_answered && watcher_->loses_answer()) {
    reply = decltype(reply)();
    if constexpr (requires { reply.span; }) reply.span = {begun, now()};
    last_refusal_.clear();
    last_answer_ = fmt::format("{} {:.100} got no answer", operation, arguments);
  }
  watcher_->after_call(reply.outcome, reply.is_done() ? "" : last_refusal_,
                       reply.is_done() ? say_reply(reply) : "");
  return reply;
}

Reply<bool> ClusterClient::probe(std::size_t node) {
  return watched("probe", fmt::format("n{}", wrapped(node)), [&] {
    const Reply<ProbeAnswer> reply = ask_probe(wrapped(node), ProbedListener::s3);
    return with_value(reply, reply.value.status == 200);
  });
}

Reply<ProbeAnswer> ClusterClient::probe(std::size_t node, ProbedListener listener) {
  return watched("probe", fmt::format("n{} {}", wrapped(node), route_of(listener).listener),
                 [&] { return ask_probe(wrapped(node), listener); });
}

Reply<ProbeAnswer> ClusterClient::ask_probe(std::size_t node, ProbedListener listener) {
  const ProbeRoute& route = route_of(listener);
  const sim::TrueTime begun = now();
  const auto read = [&](Exchange& got) {
    const int status = got.response.status;
    got.outcome = status == 200 || status == 503 ? Outcome::ok : Outcome::fail;
    std::string answer = status == 0 ? got.why : std::to_string(status);
    last_answer_ = fmt::format("the probe of n{} got {}", node, answer);
    return answer;
  };
  if (watcher_ != nullptr) watcher_->before_probe(node, route.target, route.port);
  const Exchange got = send_request(env_, {machine_.world(), node, route.port, route.access},
                                    {.target = route.target}, Deadline::in(env_.clock, kPatience),
                                    {.words = concat({"GET ", route.target}), .read = read});
  if (watcher_ != nullptr) watcher_->after_probe(got.response.status);
  const std::string* const term = got.response.header("X-Keelson-Term");
  return {got.outcome,
          {},
          {begun, now()},
          {got.response.status, term == nullptr ? 0 : parse_number(*term).value_or(0)}};
}

// --- S3 ---

Reply<> ClusterClient::create_bucket(const std::string& bucket) {
  return watched("create_bucket", bucket, [&] {
    return without_value(ask_s3_for_body({"PUT", "/" + api::percent_encode(bucket)}),
                         "BucketAlreadyOwnedByYou");
  });
}

Reply<> ClusterClient::put_object(const std::string& bucket, const std::string& key,
                                  const Bytes& body, const ObjectCondition& condition) {
  const HttpRequest request{"PUT", path_of_object(bucket, key), headers_for(condition), body};
  return watched("put_object", bucket + "/" + key + say_content(request),
                 [&] { return without_value(ask_s3_for_body(request)); });
}

Reply<std::optional<Bytes>> ClusterClient::get_object(const std::string& bucket,
                                                      const std::string& key) {
  return watched("get_object", bucket + "/" + key, [&] {
    const Reply<Bytes> reply = ask_s3_for_body({"GET", path_of_object(bucket, key)});
    return with_value(without_value(reply, "NoSuchKey"),
                      reply.is_done() ? std::optional(reply.value) : std::nullopt);
  });
}

Reply<> ClusterClient::delete_object(const std::string& bucket, const std::string& key,
                                     const ObjectCondition& condition) {
  const HttpRequest request{"DELETE", path_of_object(bucket, key), headers_for(condition)};
  return watched("delete_object", bucket + "/" + key + say_content(request),
                 [&] { return without_value(ask_s3_for_body(request)); });
}

Reply<std::vector<std::string>> ClusterClient::list_objects(const std::string& bucket,
                                                            const std::string& prefix) {
  return watched("list_objects", bucket + "/" + prefix, [&] {
    const Reply<Bytes> reply = ask_s3_for_body(
        {"GET", fmt::format("/{}?list-type=2&encoding-type=url&prefix={}",
                            api::percent_encode(bucket), api::percent_encode(prefix))});
    return with_value(reply,
                      reply.is_done() ? keys_in_listing(reply.value) : std::vector<std::string>());
  });
}

S3Reply ClusterClient::s3(const HttpRequest& request) {
  return watched(request.method, request.target + say_content(request),
                 [&] { return ask_object_store(request); });
}

Reply<Bytes> ClusterClient::ask_s3_for_body(const HttpRequest& request) {
  const sim::TrueTime begun = now();
  const S3Reply told = ask_object_store(request);
  return {told.outcome, told.error, {begun, now()}, told.response.body, told.header("ETag")};
}

S3Reply ClusterClient::ask_object_store(const HttpRequest& request) {
  S3Reply told{ask_s3({machine_.world(), report_, nodes_, kPatience}, s3_, request)};
  last_answer_ = fmt::format("{} {} got {} {:.400}", request.method, request.target,
                             told.status == 0 ? "no whole answer" : std::to_string(told.status),
                             told.status >= 500 ? told.response.body : told.error);
  if ((told.status >= 300 && told.status < 500) || told.status == 501) {
    last_refusal_ = told.error.empty() ? std::to_string(told.status) : told.error;
    last_message_ = message_in_xml(told.response.body);
    if (told.status < 500 && !last_message_.empty()) last_answer_ += ": " + last_message_;
  }
  return told;
}

// --- DynamoDB ---

Reply<> ClusterClient::create_table(const std::string& table, SortKey sort_key) {
  boost::json::array schema;
  boost::json::array definitions;
  const auto add_key = [&](const char* name, const char* role, const char* type) {
    schema.push_back(JsonObject{{"AttributeName", name}, {"KeyType", role}});
    definitions.push_back(JsonObject{{"AttributeName", name}, {"AttributeType", type}});
  };
  add_key("id", "HASH", "S");
  if (sort_key != SortKey::none) add_key("sort", "RANGE", sort_key == SortKey::number ? "N" : "S");
  const JsonObject json{{"TableName", table},
                        {"BillingMode", "PAY_PER_REQUEST"},
                        {"KeySchema", schema},
                        {"AttributeDefinitions", definitions}};
  return watched("create_table", table, [&] {
    return without_value(ask_dynamodb("CreateTable", json), "ResourceInUseException");
  });
}

Reply<> ClusterClient::put_item(const std::string& table, const ItemValues& item,
                                const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::put(table, item, condition);
  return watched("put_item", request.to_text(),
                 [&] { return without_value(ask_dynamodb("PutItem", request.to_json())); });
}

Reply<std::optional<ClusterClient::Item>> ClusterClient::get_item(const std::string& table,
                                                                  const ItemKey& key) {
  const ItemRequest request{"Get", table, key.values};
  return watched("get_item", request.to_text(), [&] {
    const JsonReply reply = ask_dynamodb("GetItem", request.to_json());
    return with_value(reply, item_if_any(reply, "/Item"));
  });
}

Reply<ClusterClient::Item> ClusterClient::update_item(const std::string& table, const ItemKey& key,
                                                      const ItemExpression& change,
                                                      const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::update(table, key, change, condition);
  JsonObject json = request.to_json();
  json["ReturnValues"] = "ALL_NEW";
  return watched("update_item", request.to_text(), [&] {
    const JsonReply reply = ask_dynamodb("UpdateItem", json);
    return with_value(reply, item_at(reply, "/Attributes"));
  });
}

Reply<> ClusterClient::delete_item(const std::string& table, const ItemKey& key,
                                   const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::erase(table, key, condition);
  return watched("delete_item", request.to_text(),
                 [&] { return without_value(ask_dynamodb("DeleteItem", request.to_json())); });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::query(const std::string& table,
                                                             const ItemExpression& keys,
                                                             const ItemExpression& filter) {
  const ItemRequest request{
      "Query", table, {}, {{"KeyConditionExpression", keys}, {"FilterExpression", filter}}};
  return watched("query", request.to_text(), [&] { return ask_for_pages(request); });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::scan(const std::string& table,
                                                            const ItemExpression& filter) {
  const ItemRequest request{"Scan", table, {}, {{"FilterExpression", filter}}};
  return watched("scan", request.to_text(), [&] { return ask_for_pages(request); });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::ask_for_pages(const ItemRequest& request) {
  const sim::TrueTime begun = now();
  std::vector<Item> items;
  for (JsonObject json = request.to_json();;) {
    const JsonReply page = ask_dynamodb(request.action, json);
    if (!page.is_done()) items.clear();
    for (const std::string& each : page.elements("/Items")) items.push_back(item_at(page, each));
    const std::string last_key = page.json("/LastEvaluatedKey");
    if (last_key.empty()) return {page.outcome, page.error, {begun, now()}, std::move(items)};
    json["ExclusiveStartKey"] = boost::json::parse(last_key);
  }
}

Reply<> ClusterClient::transact_write(const std::vector<ItemRequest>& writes) {
  boost::json::array parts;
  std::string text;
  for (const ItemRequest& write : writes) {
    parts.emplace_back(JsonObject()).as_object()[write.action] = write.to_json();
    text += (text.empty() ? "" : "; ") + write.action + " " + write.to_text();
  }
  // With the token, a repeated sending takes effect once.
  const JsonObject json{{"TransactItems", parts},
                        {"ClientRequestToken", to_hex(env_.random.identifier())}};
  return watched("transact_write", text,
                 [&] { return without_value(ask_dynamodb("TransactWriteItems", json)); });
}

Reply<std::vector<std::optional<ClusterClient::Item>>> ClusterClient::transact_get(
    const std::string& table, const std::vector<ItemKey>& keys) {
  JsonObject json;
  boost::json::array& parts = json["TransactItems"].emplace_array();
  std::string text;
  for (const ItemKey& key : keys) {
    const ItemRequest read{"Get", table, key.values};
    parts.emplace_back(JsonObject()).as_object()[read.action] = read.to_json();
    text += (text.empty() ? "" : "; ") + read.to_text();
  }
  return watched("transact_get", text, [&] {
    const JsonReply reply = ask_dynamodb("TransactGetItems", json);
    std::vector<std::optional<Item>> items;
    for (const std::string& each : reply.elements("/Responses"))
      items.push_back(item_if_any(reply, each + "/Item"));
    return with_value(reply, items);
  });
}

JsonReply ClusterClient::dynamodb(std::string_view operation, const std::string& json) {
  return watched(operation, json, [&] {
    return ask_json(dynamodb_, {operation, json, /*may_repeat=*/true});
  });
}

JsonReply ClusterClient::ask_dynamodb(std::string_view operation, const JsonObject& json) {
  return ask_json(dynamodb_, {operation, serialize(json), /*may_repeat=*/true});
}

// --- SQS and SNS ---

Reply<> ClusterClient::create_queue(const std::string& queue, const Item& attributes) {
  Item all = attributes;
  if (queue.ends_with(".fifo")) all.try_emplace("FifoQueue", "true");
  const JsonObject json{{"QueueName", queue}, {"Attributes", boost::json::value_from(all)}};
  return watched("create_queue", queue,
                 [&] { return without_value(ask_sqs("CreateQueue", serialize(json))); });
}

Reply<> ClusterClient::send_message(const std::string& queue, const std::string& body,
                                    const MessageOrder& order) {
  JsonObject json{{"QueueUrl", queue}, {"MessageBody", body}};
  if (!order.group.empty()) json["MessageGroupId"] = order.group;
  if (!order.deduplication_id.empty()) json["MessageDeduplicationId"] = order.deduplication_id;
  const std::string group = order.group.empty() ? "" : ", group " + order.group;
  return watched("send_message", queue + " " + say_value(body) + group,
                 [&] { return without_value(ask_sqs("SendMessage", serialize(json))); });
}

Reply<std::vector<ClusterClient::Message>> ClusterClient::receive_messages(
    const std::string& queue) {
  JsonObject json{{"QueueUrl", queue}, {"MaxNumberOfMessages", 10}};
  if (queue.ends_with(".fifo"))
    json["AttributeNames"].emplace_array().emplace_back("MessageGroupId");
  return watched("receive_messages", queue, [&] {
    const JsonReply reply = ask_sqs("ReceiveMessage", serialize(json));
    std::vector<Message> messages;
    for (const std::string& each : reply.elements("/Messages")) {
      messages.push_back({reply.text(each + "/MessageId"), reply.text(each + "/Body"),
                          reply.text(each + "/ReceiptHandle"),
                          reply.text(each + "/Attributes/MessageGroupId")});
    }
    return with_value(reply, messages);
  });
}

Reply<> ClusterClient::delete_message(const std::string& queue, const std::string& receipt) {
  const JsonObject json{{"QueueUrl", queue}, {"ReceiptHandle", receipt}};
  return watched("delete_message", queue,
                 [&] { return without_value(ask_sqs("DeleteMessage", serialize(json))); });
}

JsonReply ClusterClient::sqs(std::string_view operation, const std::string& json) {
  return watched(operation, json, [&] { return ask_sqs(operation, json); });
}

JsonReply ClusterClient::ask_sqs(std::string_view operation, const std::string& json) {
  const Duration wait = watcher_ != nullptr ? watcher_->wait_of(operation, json)
                                            : long_polls_.wait_of(operation, json);
  // The client's clock may run faster than the node's.
  return ask_json(
      sqs_, {operation, json, /*may_repeat=*/!operation.starts_with("Send"), wait + wait / 8});
}

JsonReply ClusterClient::ask_json(AwsJsonClient& client, const AwsJsonRequest& request) {
  chance_.begin_item();
  const sim::TrueTime begun = now();
  const AwsJsonAnswer answer = client.ask(request, kPatience + request.wait);
  if (!answer.violation.empty()) report_.fail("agreement", "protocol", answer.violation, now());
  last_answer_ = answer.body.empty() ? client.last_failure()
                                     : fmt::format("{} {:.100} got {:.400}", request.operation,
                                                   request.body, answer.body);
  last_refusal_ = answer.error;
  Outcome outcome = answer.outcome;
  // An earlier attempt may have succeeded before the last one was refused.
  if (!answer.error.empty()) outcome = answer.sendings == 1 ? Outcome::fail : Outcome::unknown;
  const JsonText body(answer.body);
  last_message_ = body.text("/message");
  if (last_message_.empty()) last_message_ = body.text("/Message");
  return {body, {outcome, answer.error, {begun, now()}}};
}

SnsReply ClusterClient::sns(const std::string& form) {
  const std::string action = form.substr(0, form.find('&'));
  return watched(action, form.substr(action.size()), [&] { return ask_sns(form); });
}

SnsReply ClusterClient::ask_sns(const std::string& form) {
  const sim::TrueTime begun = now();
  const Exchange got =
      send_to_sns(env_, machine_.world(), s3_.node, form, Deadline::in(env_.clock, kPatience));
  last_answer_ = fmt::format("{} got {:.400}{}", form, got.response.body, got.why);
  SnsReply reply{{got.outcome, {}, {begun, now()}, got.response.body}};
  if (reply.is_done()) return reply;
  use_node(s3_.node + 1);
  reply.error = s3_error_code(reply.value);
  if (got.status / 100 == 4) last_refusal_ = reply.error;
  last_message_ = message_in_xml(reply.value);
  return reply;
}

}  // namespace keelson::scenarios
