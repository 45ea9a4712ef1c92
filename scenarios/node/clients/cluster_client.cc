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
#include "scenarios/node/clients/client_line.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/clients/json_clients.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kItemCondition = "ConditionExpression";

bool is_text(const std::string& type) {
  return type == "S" || type == "N" || type == "B";
}

void add_item_values(const ItemValues& values, boost::json::object& json) {
  for (const auto& [name, value] : values) {
    boost::json::object typed;
    typed[value.type] =
        is_text(value.type) ? boost::json::value(value.text) : boost::json::parse(value.text);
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
  return {reply.outcome, reply.error, reply.span, std::move(value), reply.etag, reply.items};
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

// Returns the token of the next page, if there is one.
std::string add_keys_of_listing(const Bytes& xml, std::vector<std::string>& keys) {
  const api::XmlElement page = *api::parse_xml(xml);
  for (const api::XmlElement& entry : page.children) {
    if (entry.name != "Contents") continue;
    std::string key(entry.get("Key"));
    std::ranges::replace(key, '+', ' ');
    keys.push_back(api::percent_decode(key).value_or(key));
  }
  return std::string(page.get("NextContinuationToken"));
}

// An item that exists is also added to `typed_items`.
ClusterClient::Item item_at(const JsonText& json, const std::string& pointer,
                            std::vector<ItemValues>& typed_items) {
  ClusterClient::Item item;
  ItemValues typed;
  for (const auto& [name, attribute] : json.members(pointer)) {
    for (const auto& [type, value] : attribute.members("")) {
      item[name] = is_text(type) || type == "BOOL" ? value.text("") : attribute.json();
      typed[name].type = type;
      typed[name].text = is_text(type) ? value.text("") : value.json();
    }
  }
  if (!typed.empty()) typed_items.push_back(std::move(typed));
  return item;
}

std::optional<ClusterClient::Item> item_if_any(const JsonText& json, const std::string& pointer,
                                               std::vector<ItemValues>& typed_items) {
  const ClusterClient::Item item = item_at(json, pointer, typed_items);
  return item.empty() ? std::nullopt : std::optional(item);
}

JsonObject json_of_read(const ItemRequest& request, ReadMode mode) {
  JsonObject json = request.to_json();
  if (mode == ReadMode::consistent) json["ConsistentRead"] = true;
  return json;
}

std::string say_read(const ItemRequest& request, ReadMode mode) {
  return request.to_text() + (mode == ReadMode::consistent ? ", consistent" : "");
}

// AWS does not recognize a retry, so behind its faults a write may be repeated only if that is
// safe.
bool is_safe_to_repeat(std::string_view operation) {
  constexpr std::string_view kNames[] = {"BatchGet", "CreateTable", "Describe", "Get",
                                         "List",     "Query",       "Scan",     "TransactGet"};
  return std::ranges::any_of(kNames, [&](auto name) { return operation.starts_with(name); });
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
  return say_bytes(text);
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

}  // namespace

std::string say_bytes(const std::string& text) {
  constexpr std::size_t kBytesShown = 200;
  return '"' + text.substr(0, kBytesShown) + (text.size() > kBytesShown ? "...\"" : "\"");
}

std::string say_content(const HttpRequest& request) {
  std::string text = request.body.empty() ? "" : " " + say_value(request.body);
  for (const HttpField& field : request.headers) text += ", " + field.name + ": " + field.value;
  return text;
}

std::pair<std::string, std::string> refusal_in(const HttpResponse& response) {
  const JsonText json(response.body);
  const std::string type = json.text("/__type");
  std::string name = type.empty() ? s3_error_code(response.body) : type.substr(type.find('#') + 1);
  if (name.empty()) return {std::to_string(response.status), response.body};
  return {name, message_in_xml(response.body) + json.text("/message") + json.text("/Message")};
}

Exchange send_watched(CallWatcher* watcher, Env& env, const Endpoint& to,
                      const HttpRequest& request, Deadline deadline) {
  if (watcher == nullptr) return send_request(env, to, request, deadline);
  const std::unique_ptr<WatchedCall> call = watcher->begin_call(
      request.method, fmt::format("{} at n{}{}", request.target, to.node, say_content(request)),
      deadline.at - env.clock.now());
  Exchange got = send_request(env, to, request, deadline);
  if ((got.status >= 300 && got.status < 500) || got.status == 501) {
    const auto [name, message] = refusal_in(got.response);
    call->on_answer(message);
    call->end(Outcome::fail, name, "");
  } else {
    const std::string answer = fmt::format("{} {}", got.status, say_value(got.response.body));
    const Outcome outcome = got.status == 503 && is_probe(request) ? Outcome::ok : got.outcome;
    call->end(outcome, "", got.status == 0 ? "" : answer);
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

// Takes each connection to the gateway, whichever node it is meant for.
class ClusterClient::Detour : public Network {
 public:
  Detour(Network& network, Address gateway) : network_(network), gateway_(std::move(gateway)) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    return network_.listen(address);
  }
  Result<std::unique_ptr<Connection>> connect(const Address& /*node*/, Deadline deadline) override {
    return network_.connect(gateway_, deadline);
  }

 private:
  Network& network_;
  const Address gateway_;
};

ClusterClient::ClusterClient(Env& env, sim::Machine& machine, Report& report, std::size_t nodes,
                             CallWatcher* watcher)
    : env_(env),
      machine_(machine),
      report_(report),
      nodes_(nodes),
      watcher_(watcher),
      chance_(machine.world().choices().stream(machine.name() + "/manners")),
      detour_(watcher == nullptr || watcher->destinations().gateway.empty()
                  ? nullptr
                  : std::make_unique<Detour>(env.network, watcher->destinations().gateway)),
      routed_env_{env.clock,     detour_ ? *detour_ : env.network,
                  env.disk,      env.random,
                  env.scheduler, env.workers,
                  env.process,   env.stop_requested,
                  env.log,       env.marks} {
  take_line().is_taken = false;
  if (watcher_ != nullptr) watcher_->on_client(this);
}

ClusterClient::~ClusterClient() {
  fibers_.stop();
  if (watcher_ != nullptr) watcher_->on_client(nullptr);
}

// The analyzer does not see that a std::function frees what it holds.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
ClientFiber ClusterClient::spawn(std::function<void()> function) {
  return spawn([run = std::move(function)](const std::stop_token&) { run(); });
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

ClientFiber ClusterClient::spawn(std::function<void(std::stop_token)> function) {
  return {env_.scheduler, fibers_, std::move(function)};
}

void ClusterClient::announce_sleep(Duration span) const {
  if (watcher_ != nullptr) watcher_->before_sleep(span);
}

void ClusterClient::sleep_for(Duration span) const {
  announce_sleep(span);
  env_.scheduler.sleep_for(span);
}

void ClusterClient::wait_to_repeat() const {
  if (watcher_ != nullptr) watcher_->before_repeat(last_answer_);
  sleep_for(std::chrono::milliseconds(20));
}

void ClusterClient::use_node(std::size_t node) {
  for (const auto& line : lines_) line->move_to(wrapped(node));
}

ClusterClient::Line& ClusterClient::take_line() {
  auto line = std::ranges::find(lines_, false, &Line::is_taken);
  if (line == lines_.end()) {
    line = lines_.insert(
        line, std::make_unique<Line>(S3Session{routed_env_, machine_},
                                     DynamoDbClient(routed_env_, machine_, chance_, nodes_),
                                     SqsClient(routed_env_, machine_, chance_, nodes_)));
    (*line)->move_to(lines_.front()->s3.node);
  }
  (*line)->is_taken = true;
  return **line;
}

ClusterClient::OpenCall::OpenCall(ClusterClient& client, std::string_view operation,
                                  const std::string& arguments, Duration patience)
    : watched(client.watcher_ == nullptr
                  ? nullptr
                  : client.watcher_->begin_call(operation, arguments, patience)),
      line(client.take_line()),
      begun(client.now()),
      client_(client),
      operation_(operation),
      arguments_(arguments) {}

// The client's clock may run faster than the node's.
Duration ClusterClient::OpenCall::wait_of(std::string_view operation, const std::string& json) {
  const Duration wait =
      watched ? watched->wait_of(operation, json) : client_.long_polls_.wait_of(operation, json);
  return wait + wait / 8;
}

bool ClusterClient::OpenCall::end(Outcome outcome, const std::string& value) {
  if (!watched) return true;
  const bool is_done = outcome == Outcome::ok;
  const bool is_answered = is_done || !refusal.empty();
  if (is_answered) watched->on_answer(is_done ? value : message);
  if (is_answered && watched->loses_answer()) {
    client_.last_answer_ = fmt::format("{} {:.100} got no answer", operation_, arguments_);
    watched->end(Outcome::unknown, "", "");
    return false;
  }
  watched->end(outcome, is_done ? "" : refusal, is_answered && !is_done ? "" : value);
  return true;
}

template <typename Ask>
auto ClusterClient::watched(std::string_view operation, const std::string& arguments, Ask ask) {
  OpenCall call(*this, operation, arguments);
  auto reply = ask(call);
  if (call.end(reply.outcome, call.watched && reply.is_done() ? say_reply(reply) : ""))
    return reply;
  reply = decltype(reply)();
  if constexpr (requires { reply.span; }) reply.span = {call.begun, now()};
  return reply;
}

Reply<bool> ClusterClient::probe(std::size_t node) {
  return watched("probe", fmt::format("n{}", wrapped(node)), [&](OpenCall& call) {
    const Reply<ProbeAnswer> reply = ask_probe(call, wrapped(node), ProbedListener::s3);
    return with_value(reply, reply.value.status == 200);
  });
}

Reply<ProbeAnswer> ClusterClient::probe(std::size_t node, ProbedListener listener) {
  return watched("probe", fmt::format("n{} {}", wrapped(node), route_of(listener).listener),
                 [&](OpenCall& call) { return ask_probe(call, wrapped(node), listener); });
}

Reply<ProbeAnswer> ClusterClient::ask_probe(OpenCall& call, std::size_t node,
                                            ProbedListener listener) {
  const ProbeRoute& route = route_of(listener);
  const sim::TrueTime begun = now();
  const auto read = [&](Exchange& got) {
    const int status = got.response.status;
    got.outcome = status == 200 || status == 503 ? Outcome::ok : Outcome::fail;
    std::string answer = status == 0 ? got.why : std::to_string(status);
    last_answer_ = fmt::format("the probe of n{} got {}", node, answer);
    return answer;
  };
  if (call.watched) call.watched->before_probe(node, route.target, route.port);
  const Exchange got = send_request(env_, {machine_.world(), node, route.port, route.access},
                                    {.target = route.target}, Deadline::in(env_.clock, kPatience),
                                    {.words = concat({"GET ", route.target}), .read = read});
  if (call.watched) call.watched->after_probe(got.response.status);
  const std::string* const term = got.response.header("X-Keelson-Term");
  return {got.outcome,
          {},
          {begun, now()},
          {got.response.status, term == nullptr ? 0 : parse_number(*term).value_or(0)}};
}

// --- S3 ---

Reply<> ClusterClient::create_bucket(const std::string& bucket) {
  return watched("create_bucket", bucket, [&](OpenCall& call) {
    return without_value(ask_s3_for_body(call, {"PUT", "/" + api::percent_encode(bucket)}),
                         "BucketAlreadyOwnedByYou");
  });
}

Reply<> ClusterClient::put_object(const std::string& bucket, const std::string& key,
                                  const Bytes& body, const ObjectCondition& condition) {
  const HttpRequest request{"PUT", path_of_object(bucket, key), headers_for(condition), body};
  return watched("put_object", bucket + "/" + key + say_content(request),
                 [&](OpenCall& call) { return without_value(ask_s3_for_body(call, request)); });
}

Reply<std::optional<Bytes>> ClusterClient::get_object(const std::string& bucket,
                                                      const std::string& key) {
  return watched("get_object", bucket + "/" + key, [&](OpenCall& call) {
    const Reply<Bytes> reply = ask_s3_for_body(call, {"GET", path_of_object(bucket, key)});
    return with_value(without_value(reply, "NoSuchKey"),
                      reply.is_done() ? std::optional(reply.value) : std::nullopt);
  });
}

Reply<> ClusterClient::delete_object(const std::string& bucket, const std::string& key,
                                     const ObjectCondition& condition) {
  const HttpRequest request{"DELETE", path_of_object(bucket, key), headers_for(condition)};
  return watched("delete_object", bucket + "/" + key + say_content(request),
                 [&](OpenCall& call) { return without_value(ask_s3_for_body(call, request)); });
}

Reply<std::vector<std::string>> ClusterClient::list_objects(const std::string& bucket,
                                                            const std::string& prefix) {
  return watched("list_objects", bucket + "/" + prefix, [&](OpenCall& call) {
    constexpr std::size_t kKeysMax = 1000;
    const std::string target =
        fmt::format("/{}?list-type=2&encoding-type=url&prefix={}", api::percent_encode(bucket),
                    api::percent_encode(prefix));
    // Under AWS's faults, a page may have fewer keys than it could.
    std::vector<std::string> keys;
    for (std::string more;;) {
      Reply<Bytes> page = ask_s3_for_body(call, {"GET", target + more});
      page.span.begin = call.begun;
      if (!page.is_done()) return with_value(page, std::vector<std::string>());
      const std::string token = add_keys_of_listing(page.value, keys);
      keys.resize(std::min(keys.size(), kKeysMax));
      if (token.empty() || keys.size() == kKeysMax) return with_value(page, std::move(keys));
      more = "&continuation-token=" + api::percent_encode(token);
    }
  });
}

S3Reply ClusterClient::s3(const HttpRequest& request) {
  return watched(request.method, request.target + say_content(request),
                 [&](OpenCall& call) { return ask_object_store(call, request); });
}

Reply<Bytes> ClusterClient::ask_s3_for_body(OpenCall& call, const HttpRequest& request) {
  const sim::TrueTime begun = now();
  const S3Reply told = ask_object_store(call, request);
  return {told.outcome, told.error, {begun, now()}, told.response.body, told.header("ETag")};
}

S3Reply ClusterClient::ask_object_store(OpenCall& call, const HttpRequest& request) {
  S3Reply told{ask_s3({machine_.world(), report_, nodes_, kPatience}, call.line.s3, request)};
  last_answer_ = fmt::format("{} {} got {} {:.400}", request.method, request.target,
                             told.status == 0 ? "no whole answer" : std::to_string(told.status),
                             told.status >= 500 ? told.response.body : told.error);
  if ((told.status >= 300 && told.status < 500) || told.status == 501) {
    call.refusal = told.error.empty() ? std::to_string(told.status) : told.error;
    call.message = message_in_xml(told.response.body);
    if (told.status < 500 && !call.message.empty()) last_answer_ += ": " + call.message;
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
  return watched("create_table", table, [&](OpenCall& call) {
    return without_value(ask_dynamodb(call, "CreateTable", serialize(json)),
                         "ResourceInUseException");
  });
}

Reply<> ClusterClient::put_item(const std::string& table, const ItemValues& item,
                                const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::put(table, item, condition);
  return watched("put_item", request.to_text(), [&](OpenCall& call) {
    return without_value(ask_dynamodb(call, "PutItem", serialize(request.to_json())));
  });
}

Reply<std::optional<ClusterClient::Item>> ClusterClient::get_item(const std::string& table,
                                                                  const ItemKey& key,
                                                                  ReadMode mode) {
  const ItemRequest request{"Get", table, key.values};
  return watched("get_item", say_read(request, mode), [&](OpenCall& call) {
    JsonReply reply = ask_dynamodb(call, "GetItem", serialize(json_of_read(request, mode)));
    return with_value(reply, item_if_any(reply, "/Item", reply.items));
  });
}

Reply<ClusterClient::Item> ClusterClient::update_item(const std::string& table, const ItemKey& key,
                                                      const ItemExpression& change,
                                                      const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::update(table, key, change, condition);
  JsonObject json = request.to_json();
  json["ReturnValues"] = "ALL_NEW";
  return watched("update_item", request.to_text(), [&](OpenCall& call) {
    JsonReply reply = ask_dynamodb(call, "UpdateItem", serialize(json));
    return with_value(reply, item_at(reply, "/Attributes", reply.items));
  });
}

Reply<> ClusterClient::delete_item(const std::string& table, const ItemKey& key,
                                   const ItemExpression& condition) {
  const ItemRequest request = ItemRequest::erase(table, key, condition);
  return watched("delete_item", request.to_text(), [&](OpenCall& call) {
    return without_value(ask_dynamodb(call, "DeleteItem", serialize(request.to_json())));
  });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::query(const std::string& table,
                                                             const ItemExpression& keys,
                                                             const ItemExpression& filter,
                                                             ReadMode mode) {
  const ItemRequest request{
      "Query", table, {}, {{"KeyConditionExpression", keys}, {"FilterExpression", filter}}};
  return watched("query", say_read(request, mode),
                 [&](OpenCall& call) { return ask_for_pages(call, request, mode); });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::scan(const std::string& table,
                                                            const ItemExpression& filter,
                                                            ReadMode mode) {
  const ItemRequest request{"Scan", table, {}, {{"FilterExpression", filter}}};
  return watched("scan", say_read(request, mode),
                 [&](OpenCall& call) { return ask_for_pages(call, request, mode); });
}

Reply<std::vector<ClusterClient::Item>> ClusterClient::ask_for_pages(OpenCall& call,
                                                                     const ItemRequest& request,
                                                                     ReadMode mode) {
  std::vector<Item> items;
  std::vector<ItemValues> typed;
  for (JsonObject json = json_of_read(request, mode);;) {
    const JsonReply page = ask_dynamodb(call, request.action, serialize(json));
    if (!page.is_done()) return {page.outcome, page.error, {call.begun, now()}};
    for (const std::string& each : page.elements("/Items"))
      items.push_back(item_at(page, each, typed));
    const std::string last_key = page.json("/LastEvaluatedKey");
    if (last_key.empty())
      return {page.outcome, {}, {call.begun, now()}, std::move(items), {}, std::move(typed)};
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
  return watched("transact_write", text, [&](OpenCall& call) {
    return without_value(ask_dynamodb(call, "TransactWriteItems", serialize(json)));
  });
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
  return watched("transact_get", text, [&](OpenCall& call) {
    JsonReply reply = ask_dynamodb(call, "TransactGetItems", serialize(json));
    std::vector<std::optional<Item>> items;
    for (const std::string& each : reply.elements("/Responses"))
      items.push_back(item_if_any(reply, each + "/Item", reply.items));
    return with_value(reply, items);
  });
}

JsonReply ClusterClient::dynamodb(std::string_view operation, const std::string& json) {
  return watched(operation, json,
                 [&](OpenCall& call) { return ask_dynamodb(call, operation, json); });
}

JsonReply ClusterClient::ask_dynamodb(OpenCall& call, std::string_view operation,
                                      const std::string& json) {
  return ask_json(call, call.line.dynamodb,
                  {operation, json, /*may_repeat=*/!detour_ || is_safe_to_repeat(operation)});
}

// --- SQS and SNS ---

Reply<> ClusterClient::create_queue(const std::string& queue, const Item& attributes) {
  Item all = attributes;
  if (queue.ends_with(".fifo")) all.try_emplace("FifoQueue", "true");
  const JsonObject json{{"QueueName", queue}, {"Attributes", boost::json::value_from(all)}};
  return watched("create_queue", queue, [&](OpenCall& call) {
    return without_value(ask_sqs(call, "CreateQueue", serialize(json)));
  });
}

Reply<> ClusterClient::send_message(const std::string& queue, const std::string& body,
                                    const MessageOrder& order) {
  JsonObject json{{"QueueUrl", queue}, {"MessageBody", body}};
  if (!order.group.empty()) json["MessageGroupId"] = order.group;
  if (!order.deduplication_id.empty()) json["MessageDeduplicationId"] = order.deduplication_id;
  const std::string group = order.group.empty() ? "" : ", group " + order.group;
  return watched("send_message", queue + " " + say_value(body) + group, [&](OpenCall& call) {
    return without_value(ask_sqs(call, "SendMessage", serialize(json)));
  });
}

Reply<std::vector<ClusterClient::Message>> ClusterClient::receive_messages(const std::string& queue,
                                                                           int most) {
  JsonObject json{{"QueueUrl", queue}, {"MaxNumberOfMessages", most}};
  if (queue.ends_with(".fifo"))
    json["AttributeNames"].emplace_array().emplace_back("MessageGroupId");
  return watched("receive_messages", queue, [&](OpenCall& call) {
    const JsonReply reply = ask_sqs(call, "ReceiveMessage", serialize(json));
    std::vector<Message> messages;
    for (const std::string& each : reply.elements("/Messages")) {
      messages.push_back({reply.text(each + "/MessageId"), reply.text(each + "/Body"),
                          reply.text(each + "/ReceiptHandle"),
                          reply.text(each + "/Attributes/MessageGroupId")});
    }
    return with_value(reply, messages);
  });
}

Reply<> ClusterClient::change_visibility(const std::string& queue, const std::string& receipt,
                                         std::chrono::seconds timeout) {
  const JsonObject json{
      {"QueueUrl", queue}, {"ReceiptHandle", receipt}, {"VisibilityTimeout", timeout.count()}};
  return watched("change_visibility", fmt::format("{} to {} s", queue, timeout.count()),
                 [&](OpenCall& call) {
                   return without_value(ask_sqs(call, "ChangeMessageVisibility", serialize(json)));
                 });
}

Reply<> ClusterClient::delete_message(const std::string& queue, const std::string& receipt) {
  const JsonObject json{{"QueueUrl", queue}, {"ReceiptHandle", receipt}};
  return watched("delete_message", queue, [&](OpenCall& call) {
    return without_value(ask_sqs(call, "DeleteMessage", serialize(json)));
  });
}

JsonReply ClusterClient::sqs(std::string_view operation, const std::string& json) {
  return watched(operation, json, [&](OpenCall& call) { return ask_sqs(call, operation, json); });
}

JsonReply ClusterClient::ask_sqs(OpenCall& call, std::string_view operation,
                                 const std::string& json) {
  return ask_json(call, call.line.sqs,
                  {operation, json, /*may_repeat=*/!operation.starts_with("Send"),
                   call.wait_of(operation, json)});
}

JsonReply ClusterClient::ask_json(OpenCall& call, AwsJsonClient& client,
                                  const AwsJsonRequest& request) {
  chance_.begin_item();
  const sim::TrueTime begun = now();
  const AwsJsonAnswer answer = client.ask(request, kPatience + request.wait);
  if (!answer.violation.empty()) report_.fail("agreement", "protocol", answer.violation, now());
  last_answer_ = answer.body.empty() ? client.last_failure()
                                     : fmt::format("{} {:.100} got {:.400}", request.operation,
                                                   request.body, answer.body);
  call.refusal = answer.error;
  Outcome outcome = answer.outcome;
  // An earlier attempt may have succeeded before the last one was refused.
  if (!answer.error.empty()) outcome = answer.sendings == 1 ? Outcome::fail : Outcome::unknown;
  const JsonText body(answer.body);
  call.message = body.text("/message");
  if (call.message.empty()) call.message = body.text("/Message");
  return {body, {outcome, answer.error, {begun, now()}}};
}

SnsReply ClusterClient::sns(const std::string& form) {
  const std::string action = form.substr(0, form.find('&'));
  return watched(action, form.substr(action.size()),
                 [&](OpenCall& call) { return ask_sns(call, form); });
}

SnsReply ClusterClient::ask_sns(OpenCall& call, const std::string& form) {
  const sim::TrueTime begun = now();
  const Exchange got = send_to_sns(routed_env_, machine_.world(), call.line.s3.node, form,
                                   Deadline::in(env_.clock, kPatience));
  last_answer_ = fmt::format("{} got {:.400}{}", form, got.response.body, got.why);
  SnsReply reply{{got.outcome, {}, {begun, now()}, got.response.body}};
  if (reply.is_done()) return reply;
  call.line.move_to(wrapped(call.line.s3.node + 1));
  reply.error = s3_error_code(reply.value);
  if (got.status / 100 == 4) call.refusal = reply.error;
  call.message = message_in_xml(reply.value);
  return reply;
}

}  // namespace keelson::scenarios
