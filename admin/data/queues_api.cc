// Tested by tests/admin/queues_api_test.cc.
#include "admin/data/queues_api.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "admin/requests/catalogue.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/base/text.h"
#include "core/http/date.h"
#include "core/sqs/operations/move_tasks.h"
#include "core/sqs/operations/peek.h"
#include "core/sqs/operations/queues.h"
#include "core/sqs/operations/receipts.h"
#include "core/sqs/operations/receives.h"
#include "core/sqs/operations/sends.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_metrics.h"

namespace keelson::admin {

namespace json = boost::json;
namespace sqs = api::sqs;

namespace {

constexpr std::size_t kMessagesOnPage = 20;
constexpr std::size_t kMessagesOnPageMax = 100;
constexpr std::size_t kBodyShownMax = 16 << 10;
constexpr int kSourcesShownMax = 100;
constexpr int kReceiptSeconds = 120;

// A refusal of SQS, in this API's words.
api::HttpResponse explain_sqs(const sqs::Refusal& refusal) {
  using sqs::ErrorType;
  switch (refusal.type) {
    case ErrorType::queue_does_not_exist:
    case ErrorType::resource_not_found:
      return api::json_error(404, "not_found", refusal.message);
    case ErrorType::queue_name_exists:
      return api::json_error(409, "already_exists", refusal.message);
    case ErrorType::unsupported_operation:
      return api::json_error(409, "conflict", refusal.message);
    case ErrorType::purge_in_progress:
      return api::json_error(429, "rate_limited", refusal.message);
    case ErrorType::service_unavailable:
      return leader_unavailable(refusal.message, false);
    case ErrorType::internal_failure:
      return leader_unavailable(refusal.message, true);
    default:
      return invalid_request(refusal.message);
  }
}

std::string name_in_url(const json::value& url) {
  const std::string text(url.as_string());
  return text.substr(text.rfind('/') + 1);
}

json::object json_of_attributes(const sqs::MessageAttributes& attributes) {
  json::object all;
  for (const auto& [name, attribute] : attributes) {
    // As a client would send it, but that octets are in base64url, as everywhere in this API.
    all[name] =
        json::object{{"DataType", attribute.type},
                     {attribute.is_binary() ? "BinaryValue" : "StringValue",
                      attribute.is_binary() ? base64url_encode(attribute.value) : attribute.value}};
  }
  return all;
}

json::object json_of_message(const sqs::PeekedMessage& peeked) {
  const sqs::Message& message = peeked.message;
  const sqs::MessageState& state = peeked.state;
  json::object object{{"id", sqs::to_uuid(message.id)},
                      {"body", message.body},
                      {"size", peeked.body_octets},
                      {"state", peeked.is_visible     ? "visible"
                                : state.receives == 0 ? "delayed"
                                                      : "in_flight"},
                      {"visible_at", api::iso_date(peeked.visible_at_ms)},
                      {"sent_at", api::iso_date(state.sent_ms)},
                      {"receives", state.receives}};
  if (!message.group.empty()) object["group"] = message.group;
  if (!message.source.empty()) object["source"] = message.source;
  if (!message.attributes.empty()) object["attributes"] = json_of_attributes(message.attributes);
  return object;
}

// A task as ListMessageMoveTasks tells of it.
json::object json_of_task(const json::object& task) {
  json::object object{{"status", to_lower(task.at("Status").as_string())},
                      {"moved", task.at("ApproximateNumberOfMessagesMoved")},
                      {"to_move", task.at("ApproximateNumberOfMessagesToMove")},
                      {"started_at", api::iso_date(task.at("StartedTimestamp").as_int64())}};
  if (const json::value* const arn = task.if_contains("DestinationArn")) {
    const std::string text(arn->as_string());
    object["destination"] = text.substr(text.rfind(':') + 1);
  }
  if (const json::value* const why = task.if_contains("FailureReason")) object["failure"] = *why;
  return object;
}

}  // namespace

OrRefusal<json::object> QueuesApi::ask(Action action, json::object request, Deadline deadline) {
  const json::value value(std::move(request));
  const auto members = sqs::Members::of(value, "The request");
  CHECK(members.has_value());
  auto answer = action(
      *queues_, {.request = *members, .deadline = deadline, .sender = std::string(sqs::kAccount)});
  if (!answer) return explain_sqs(answer.error());
  return *std::move(answer);
}

OrRefusal<sqs::Queue> QueuesApi::find(const std::string& name, Deadline deadline) {
  auto queue = queues_->store.read(name, deadline);
  if (!queue) return explain_sqs(queue.error());
  return *std::move(queue);
}

api::HttpResponse QueuesApi::handle(const api::HttpRequest& request, const Caller& caller,
                                    std::string_view rest, Deadline deadline) {
  TRY(const NamedPath path,
      NamedPath::of(rest, {"attributes", "messages", "redrive", "receipts", "receipts/"}));
  if (queues_ == nullptr) return api::json_error(404, "not_found", "this node has no queues");
  TRY(expect_allowed(request, caller));
  // One request may take several actions, so they share a store.
  const sqs::RequestContext own(*queues_);
  api::HttpResponse response = QueuesApi(store_, &own.get()).route(request, path, deadline);
  if (response.status < 400 || is_of_unknown_outcome(response)) return response;
  if (!own.get().store.may_have_written()) return response;
  return explain_sqs(sqs::Refusal::of({api::StoreFailure::Kind::unknown, {}}));
}

api::HttpResponse QueuesApi::route(const api::HttpRequest& request, const NamedPath& path,
                                   Deadline deadline) {
  if (path.name.empty()) return queues(request, deadline);
  if (path.part.empty()) return queue(request, path.name, deadline);
  if (path.part == "attributes") return set_attributes(request, path.name, deadline);
  if (path.part == "messages") return messages(request, path.name, deadline);
  if (path.id) return use_receipt(request, path.name, *path.id, deadline);
  if (path.part == "receipts") return receive(request, path.name, deadline);
  return redrive(request, path.name, deadline);
}

// --- queues ---

api::HttpResponse QueuesApi::queues(const api::HttpRequest& request, Deadline deadline) {
  if (request.method == "POST") return create(request, deadline);
  const auto add = [](json::array& list, const std::string& name,
                      const kv::VersionedValue& record) {
    const auto queue = sqs::Queue::decode(record.value, record.version);
    if (!queue) return;
    json::object entry{{"name", name}, {"created_at", api::iso_date(queue->created_ms)}};
    if (const auto policy = queue->redrive_policy()) {
      entry["dead_letter_queue"] = policy->dead_letter_queue;
    }
    list.push_back(std::move(entry));
  };
  return list_names(request, store_,
                    {.member = "queues", .key_beginning = sqs::queue_record_key({}), .add = add},
                    deadline);
}

api::HttpResponse QueuesApi::create(const api::HttpRequest& request, Deadline deadline) {
  TRY(const JsonBody body, JsonBody::of(request, {"queue_name", "attributes"}));
  TRY(const std::string name, body.text("queue_name"));
  TRY(const json::object* const given, body.object("attributes"));
  json::object attributes = given == nullptr ? json::object() : *given;
  // The name says it already, and SQS wants to hear it twice.
  if (sqs::Queue::is_fifo_name(name)) attributes.emplace("FifoQueue", "true");
  // To SQS, whoever creates the same queue again has succeeded.
  if (queues_->store.read(name, deadline)) {
    return api::json_error(409, "already_exists", "a queue of this name already exists");
  }
  TRY(ask(sqs::create_queue, {{"QueueName", name}, {"Attributes", std::move(attributes)}},
          deadline));
  return json_answer(201, json::object{{"name", name}});
}

api::HttpResponse QueuesApi::queue(const api::HttpRequest& request, const std::string& name,
                                   Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "DELETE"}));
  if (is_read(request)) return describe(name, deadline);
  TRY(ask(sqs::delete_queue, {{"QueueUrl", name}}, deadline));
  return no_content();
}

api::HttpResponse QueuesApi::describe(const std::string& name, Deadline deadline) {
  TRY(const sqs::Queue queue, find(name, deadline));
  const auto counts = sqs::count_messages(*queues_, queue, deadline);
  if (!counts) return explain_sqs(counts.error());
  TRY(const json::object sources,
      ask(sqs::list_dead_letter_source_queues,
          {{"QueueUrl", name}, {"MaxResults", kSourcesShownMax}}, deadline));
  TRY(const json::object task, latest_task(name, deadline));
  json::object answer{{"name", name},
                      {"arn", sqs::arn_of(*queues_, name)},
                      {"created_at", api::iso_date(queue.created_ms)},
                      {"visible", counts->visible},
                      {"in_flight", counts->in_flight},
                      {"delayed", counts->delayed}};
  if (counts->oldest_sent_ms != 0) {
    answer["oldest_sent_at"] = api::iso_date(counts->oldest_sent_ms);
  }
  json::object attributes;
  for (const auto& [key, value] : sqs::settings_of(*queues_, queue)) attributes[key] = value;
  answer["attributes"] = std::move(attributes);
  if (const auto policy = queue.redrive_policy()) {
    answer["dead_letter_queue"] = policy->dead_letter_queue;
  }
  json::array names;
  for (const json::value& url : sources.at("queueUrls").as_array()) {
    names.push_back(json::string(name_in_url(url)));
  }
  answer["dead_letter_sources"] = std::move(names);
  if (!task.empty()) answer["redrive"] = json_of_task(task);
  return json_answer(200, answer);
}

api::HttpResponse QueuesApi::set_attributes(const api::HttpRequest& request,
                                            const std::string& name, Deadline deadline) {
  TRY(expect_method(request, {"PUT"}));
  TRY(const JsonBody body, JsonBody::of(request, {"attributes"}));
  TRY(const json::object* const attributes, body.object("attributes"));
  if (attributes == nullptr) return bad_field("attributes", "must be an object");
  TRY(ask(sqs::set_queue_attributes, {{"QueueUrl", name}, {"Attributes", *attributes}}, deadline));
  return no_content();
}

// --- messages ---

api::HttpResponse QueuesApi::messages(const api::HttpRequest& request, const std::string& name,
                                      Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "POST", "DELETE"}));
  if (is_read(request)) return peek(request, name, deadline);
  return request.method == "POST" ? send(request, name, deadline) : purge(name, deadline);
}

api::HttpResponse QueuesApi::peek(const api::HttpRequest& request, const std::string& name,
                                  Deadline deadline) {
  TRY(const PageRequest page, PageRequest::of(request, kMessagesOnPage, kMessagesOnPageMax));
  const auto from = base64url_decode(page.next_token);
  if (!from)
    return invalid_request("next_token: is not valid; pass the one from the previous page");
  TRY(const sqs::Queue queue, find(name, deadline));
  const auto peeked = sqs::peek_messages(
      *queues_, queue,
      {.messages_max = page.limit, .body_octets_max = kBodyShownMax, .from = *from}, deadline);
  if (!peeked) return explain_sqs(peeked.error());
  json::array found;
  for (const sqs::PeekedMessage& each : peeked->messages) found.push_back(json_of_message(each));
  json::object answer{{"messages", std::move(found)}};
  if (!peeked->next.empty()) answer["next_token"] = base64url_encode(peeked->next);
  return json_answer(200, answer);
}

api::HttpResponse QueuesApi::send(const api::HttpRequest& request, const std::string& name,
                                  Deadline deadline) {
  TRY(const JsonBody body,
      JsonBody::of(request, {"body", "delay_seconds", "group", "deduplication_id", "attributes"}));
  TRY(body.text("body"));
  json::object message{{"QueueUrl", name}};
  static constexpr std::pair<const char*, const char*> kAsSqsHasIt[] = {
      {"body", "MessageBody"},
      {"delay_seconds", "DelaySeconds"},
      {"group", "MessageGroupId"},
      {"deduplication_id", "MessageDeduplicationId"},
      {"attributes", "MessageAttributes"}};
  for (const auto& [ours, theirs] : kAsSqsHasIt) {
    if (const json::value* const given = body.find(ours)) message[theirs] = *given;
  }
  TRY(const json::object sent, ask(sqs::send_message, std::move(message), deadline));
  return json_answer(201, json::object{{"id", sent.at("MessageId")}});
}

api::HttpResponse QueuesApi::receive(const api::HttpRequest& request, const std::string& name,
                                     Deadline deadline) {
  TRY(expect_method(request, {"POST"}));
  TRY(JsonBody::of(request, {}));
  json::object wish{
      {"QueueUrl", name}, {"VisibilityTimeout", kReceiptSeconds}, {"WaitTimeSeconds", 1}};
  wish["MessageAttributeNames"].emplace_array().emplace_back("All");
  TRY(const json::object received, ask(sqs::receive_message, std::move(wish), deadline));
  const json::array& messages = received.at("Messages").as_array();
  if (messages.empty()) return no_content();
  const json::object& message = messages.front().as_object();
  const std::string handle(message.at("ReceiptHandle").as_string());
  json::object answer{{"id", message.at("MessageId")},
                      {"body", message.at("Body")},
                      {"receipt", base64url_encode(handle)},
                      {"visible_at", api::iso_date(queues_->store.now_ms() +
                                                   std::int64_t{1000} * kReceiptSeconds)}};
  if (const json::value* const attributes = message.if_contains("MessageAttributes")) {
    answer["attributes"] = *attributes;
  }
  return json_answer(201, answer);
}

api::HttpResponse QueuesApi::use_receipt(const api::HttpRequest& request, const std::string& name,
                                         std::string_view receipt, Deadline deadline) {
  TRY(expect_method(request, {"PUT", "DELETE"}));
  const auto handle = base64url_decode(receipt);
  if (!handle) return api::json_error(400, "invalid_path", "the receipt is not in base64url");
  json::object asked{{"QueueUrl", name}, {"ReceiptHandle", *handle}};
  const bool puts_back = request.method == "PUT";
  if (puts_back) asked["VisibilityTimeout"] = 0;
  TRY(ask(puts_back ? sqs::change_message_visibility : sqs::delete_message, std::move(asked),
          deadline));
  return no_content();
}

api::HttpResponse QueuesApi::purge(const std::string& name, Deadline deadline) {
  auto purged = ask(sqs::purge_queue, {{"QueueUrl", name}}, deadline);
  if (purged) return no_content();
  api::HttpResponse refused = std::move(purged).error();
  if (refused.status != 429) return refused;
  const auto queue = queues_->store.read(name, deadline);
  const std::int64_t left_ms =
      queue ? queue->purged_ms + sqs::kPurgePauseMs - queues_->store.now_ms() : 0;
  const std::int64_t seconds = std::max<std::int64_t>(1, (left_ms + 999) / 1000);
  refused.headers.add("Retry-After", std::to_string(seconds));
  return refused;
}

// --- dead letters ---

OrRefusal<json::object> QueuesApi::latest_task(const std::string& name, Deadline deadline) {
  TRY(const json::object tasks,
      ask(sqs::list_message_move_tasks, {{"SourceArn", sqs::arn_of(*queues_, name)}}, deadline));
  const json::array& results = tasks.at("Results").as_array();
  return results.empty() ? json::object() : results.front().as_object();
}

api::HttpResponse QueuesApi::redrive(const api::HttpRequest& request, const std::string& name,
                                     Deadline deadline) {
  TRY(expect_method(request, {"POST", "DELETE"}));
  if (request.method == "DELETE") {
    TRY(const json::object task, latest_task(name, deadline));
    const json::value* const handle = task.if_contains("TaskHandle");
    if (handle == nullptr) return api::json_error(404, "not_found", "nothing is being moved");
    TRY(ask(sqs::cancel_message_move_task, {{"TaskHandle", *handle}}, deadline));
    return no_content();
  }
  TRY(const JsonBody body, JsonBody::of(request, {"destination", "messages_per_second"}));
  json::object task{{"SourceArn", sqs::arn_of(*queues_, name)}};
  if (body.find("destination") != nullptr) {
    TRY(const std::string destination, body.text("destination"));
    task["DestinationArn"] = sqs::arn_of(*queues_, destination);
  }
  if (const json::value* const rate = body.find("messages_per_second")) {
    task["MaxNumberOfMessagesPerSecond"] = *rate;
  }
  TRY(ask(sqs::start_message_move_task, std::move(task), deadline));
  TRY(const json::object running, latest_task(name, deadline));
  return json_answer(201, json_of_task(running));
}

}  // namespace keelson::admin
