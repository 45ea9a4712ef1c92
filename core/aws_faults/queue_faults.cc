// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/queue_faults.h"

#include <algorithm>
#include <boost/json.hpp>
#include <optional>
#include <set>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/replies.h"
#include "core/aws_faults/resource_lists.h"
#include "core/aws_faults/upstream.h"
#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/http/xml.h"

namespace keelson::aws_faults {

namespace {

namespace json = boost::json;

// Returns the ids of the entries that fail. A batch that the node will refuse has none.
std::set<std::string> draw_failed_ids(Exchange& exchange, const std::vector<std::string>& ids) {
  constexpr std::size_t kEntriesMax = 10;
  const std::set<std::string> distinct(ids.begin(), ids.end());
  const bool is_valid = !ids.empty() && ids.size() <= kEntriesMax &&
                        distinct.size() == ids.size() && !distinct.contains("");
  auto dice = is_valid ? exchange.draw(Fault::partial_batch) : std::nullopt;
  if (!dice) return {};
  const std::vector<bool> fails = dice->pick(ids.size(), ids.size(), exchange.call.is_on_fifo());
  std::set<std::string> failed;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (fails[i]) failed.insert(ids[i]);
  }
  return failed;
}

void strike_batch(Exchange& exchange, std::size_t failed, std::size_t count) {
  CHECK(failed > 0 && failed <= count);
  exchange.strike(Fault::partial_batch, say_share(failed, count) +
                                            " entries were not done; the reply is a 200 that "
                                            "lists them as Failed");
}

std::optional<api::HttpResponse> do_part_for_queue(Exchange& exchange, const Upstream& node) {
  const Call& call = exchange.call;
  json::object request = object_of(call.document);
  const json::array entries = array_in(request, "Entries");
  std::vector<std::string> ids;
  for (const json::value& entry : entries) ids.push_back(text_in(entry, "Id"));
  const std::set<std::string> failed_ids = draw_failed_ids(exchange, ids);
  if (failed_ids.empty()) return std::nullopt;
  json::array& rest = request["Entries"].emplace_array();
  for (const json::value& entry : entries) {
    if (!failed_ids.contains(text_in(entry, "Id"))) rest.push_back(entry);
  }
  // A batch for a queue that does not exist fails as a whole.
  api::HttpResponse reply = rest.empty()
                                ? node.ask(call, "GetQueueUrl", {{"QueueName", call.resource}})
                                : node.ask(call, call.operation, request);
  if (reply.status != 200) return in_protocol_of(call, std::move(reply));
  json::object result = rest.empty() ? json::object() : object_of(reply.body);
  json::array failed = array_in(result, "Failed");
  for (const std::string& id : failed_ids) {
    failed.push_back(json::object{{"Id", id},
                                  {"SenderFault", false},
                                  {"Code", "InternalError"},
                                  {"Message", std::string(kTryAgainMessage)}});
  }
  result["Failed"] = std::move(failed);
  strike_batch(exchange, failed_ids.size(), ids.size());
  return result_reply(call, result);
}

std::string publish_batch_result(const std::string& node_reply,
                                 const std::set<std::string>& failed_ids) {
  api::XmlWriter xml("PublishBatchResponse", kSnsNamespace);
  xml.begin("PublishBatchResult");
  xml.begin("Successful");
  const auto parsed = api::parse_xml(node_reply);
  const api::XmlElement* const result = parsed ? parsed->find("PublishBatchResult") : nullptr;
  if (const auto* const successful = result != nullptr ? result->find("Successful") : nullptr) {
    for (const api::XmlElement& member : successful->children) {
      xml.begin("member");
      for (const api::XmlElement& field : member.children) xml.add(field.name, field.text);
      xml.end();
    }
  }
  xml.end();
  xml.begin("Failed");
  for (const std::string& id : failed_ids) {
    xml.begin("member");
    xml.add("Id", id);
    xml.add("Code", "InternalError");
    xml.add("Message", kTryAgainMessage);
    xml.add("SenderFault", "false");
    xml.end();
  }
  xml.end();
  xml.end();
  xml.begin("ResponseMetadata");
  xml.add("RequestId", kRequestId);
  xml.end();
  return xml.finish();
}

// An entry is all parameters that begin with "PublishBatchRequestEntries.member.N.".
std::optional<api::HttpResponse> do_part_for_topic(Exchange& exchange, const Upstream& node) {
  const Call& call = exchange.call;
  const auto prefix_of = [](std::size_t i) {
    return "PublishBatchRequestEntries.member." + std::to_string(i + 1) + ".";
  };
  std::vector<std::string> ids;
  while (!call.parameter(prefix_of(ids.size()) + "Id").empty()) {
    ids.emplace_back(call.parameter(prefix_of(ids.size()) + "Id"));
  }
  const std::set<std::string> failed_ids = draw_failed_ids(exchange, ids);
  if (failed_ids.empty()) return std::nullopt;
  std::vector<api::QueryParameter> rest = call.parameters;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (!failed_ids.contains(ids[i])) continue;
    std::erase_if(rest, [&](const auto& each) { return each.name.starts_with(prefix_of(i)); });
  }
  // A batch for a topic that does not exist fails as a whole.
  for (api::QueryParameter& each : rest) {
    if (each.name == "Action" && failed_ids.size() == ids.size()) each.value = "GetTopicAttributes";
  }
  api::HttpRequest request = call.http;
  request.method = "POST";
  request.query.clear();
  request.body = encode_parameters(rest);
  remove_headers(request, {"content-"});
  request.headers.add("Content-Type", "application/x-www-form-urlencoded");
  api::HttpResponse reply = node.send(request);
  if (reply.status != 200) return reply;
  reply.body = publish_batch_result(reply.body, failed_ids);
  strike_batch(exchange, failed_ids.size(), ids.size());
  return reply;
}

// Fails some entries of a batch of SQS or SNS. In a FIFO batch they are the last ones, so that no
// message overtakes another.
// Returns nothing, and has done nothing, if the call is no batch or the fault spares it. Suspends.
std::optional<api::HttpResponse> do_part_of_message_batch(Exchange& exchange,
                                                          const Upstream& node) {
  if (!exchange.call.operation.ends_with("Batch")) return std::nullopt;
  return exchange.call.service == Service::sns ? do_part_for_topic(exchange, node)
                                               : do_part_for_queue(exchange, node);
}

}  // namespace

namespace {

constexpr Duration kDeliveriesKeptFor = std::chrono::seconds(60);
constexpr std::size_t kDeliveriesMax = 32;
constexpr std::int64_t kMessagesMax = 10;
constexpr std::chrono::seconds kLongestEmptyPoll(2);
// A duplicate's handle is the mark, a number, and the node's handle. It is still base64, and the
// first two are spelt the same in every protocol.
constexpr std::string_view kMarkOfDuplicate = "AQEBduplicate";
constexpr std::size_t kDigitsOfDuplicate = 11;

std::string attributes_asked_by(const Call& call) {
  const json::value request = object_of(call.document);
  std::string asked;
  for (const char* const list :
       {"AttributeNames", "MessageAttributeNames", "MessageSystemAttributeNames"}) {
    asked += json::serialize(array_in(request, list));
  }
  return asked;
}

// Returns 0 if the node will refuse the number.
std::size_t messages_wanted_by(const json::value& request) {
  const std::int64_t most = number_in(request, "MaxNumberOfMessages", 1);
  return most < 1 || most > kMessagesMax ? 0 : static_cast<std::size_t>(most);
}

void remove_marks_of_duplicates(std::string& text) {
  for (auto at = text.find(kMarkOfDuplicate); at != std::string::npos;
       at = text.find(kMarkOfDuplicate, at)) {
    text.erase(at, kMarkOfDuplicate.size() + kDigitsOfDuplicate);
  }
}

}  // namespace

void restore_receipt_handles(Call& call) {
  if (!call.operation.starts_with("DeleteMessage") &&
      !call.operation.starts_with("ChangeMessageVisibility"))
    return;
  for (std::string* const text : {&call.http.body, &call.http.query, &call.document}) {
    remove_marks_of_duplicates(*text);
  }
}

api::HttpResponse QueueFaults::perform(Exchange& exchange) {
  const Call& call = exchange.call;
  if (auto reply = do_part_of_message_batch(exchange, node_)) return *std::move(reply);
  if (call.operation.starts_with("List")) return list_resources(exchange, node_);
  if (call.service != Service::sqs) return node_.send(call.http);
  if (call.is("ReceiveMessage")) return receive(exchange);
  if (auto reply = delay_message(exchange)) return *std::move(reply);
  return node_.send(call.http);
}

api::HttpResponse QueueFaults::receive_plainly(const Call& call) {
  if (!deliveries_.contains(call.resource)) return node_.send(call.http);
  api::HttpResponse reply = node_.ask(call, call.operation, object_of(call.document));
  renew_handles(call, array_in(object_of(reply.body), "Messages"));
  return in_protocol_of(call, std::move(reply));
}

api::HttpResponse QueueFaults::receive(Exchange& exchange) {
  const Call& call = exchange.call;
  json::object request = object_of(call.document);
  const std::size_t wanted = messages_wanted_by(request);
  if (wanted == 0) return node_.send(call.http);
  if (auto reply = deliver_again(exchange)) return *std::move(reply);
  if (shorten_receive(exchange, request) && messages_wanted_by(request) == 0) {
    return result_reply(call, {});
  }
  api::HttpResponse reply = node_.ask(call, call.operation, request);
  json::array messages = array_in(object_of(reply.body), "Messages");
  if (!call.is_on_fifo()) {
    remember(call, messages);
    if (disturb_messages(exchange, messages, wanted)) {
      return result_reply(call, {{"Messages", std::move(messages)}});
    }
  }
  return in_protocol_of(call, std::move(reply));
}

// Returns true if a fault has changed the messages of a standard queue.
bool QueueFaults::disturb_messages(Exchange& exchange, json::array& messages, std::size_t wanted) {
  const bool has_room = !messages.empty() && messages.size() < wanted;
  if (auto dice = has_room ? exchange.draw(Fault::duplicate) : std::nullopt) {
    const json::value copy = messages[dice->roll(messages.size())];
    messages.push_back(duplicate_of(copy.as_object(), text_in(copy, "ReceiptHandle")));
    exchange.strike(Fault::duplicate,
                    "the reply has the message " + text_in(copy, "MessageId") + " twice");
    return true;
  }
  if (messages.size() < 2 || !exchange.draw(Fault::reorder)) return false;
  std::reverse(messages.begin(), messages.end());
  exchange.strike(Fault::reorder,
                  "its " + std::to_string(messages.size()) + " messages are in reverse order");
  return true;
}

json::object QueueFaults::duplicate_of(json::object message, const std::string& handle) {
  std::string number = std::to_string(++duplicates_);
  number.insert(0, kDigitsOfDuplicate - number.size(), '0');
  message["ReceiptHandle"] = std::string(kMarkOfDuplicate) + number + handle;
  return message;
}

void QueueFaults::renew_handles(const Call& call, const json::array& messages) {
  for (const json::value& message : messages) {
    for (Delivery& earlier : deliveries_[call.resource]) {
      if (earlier.id == text_in(message, "MessageId"))
        earlier.handle = text_in(message, "ReceiptHandle");
    }
  }
}

void QueueFaults::remember(const Call& call, const json::array& messages) {
  renew_handles(call, messages);
  for (const json::value& message : messages) {
    std::deque<Delivery>& deliveries = deliveries_[call.resource];
    deliveries.push_back({clock_.now(), attributes_asked_by(call), json::serialize(message),
                          text_in(message, "MessageId"), text_in(message, "ReceiptHandle")});
    if (deliveries.size() > kDeliveriesMax) deliveries.pop_front();
  }
}

// A copy on another of SQS's servers knows nothing of the visibility timeout, or of a delete.
std::optional<api::HttpResponse> QueueFaults::deliver_again(Exchange& exchange) {
  const Call& call = exchange.call;
  const auto queue = deliveries_.find(call.resource);
  if (queue == deliveries_.end() || !exchange.may_meet(Fault::duplicate)) return std::nullopt;
  const std::string asked = attributes_asked_by(call);
  std::vector<const Delivery*> recent;
  for (const Delivery& each : queue->second) {
    const bool is_recent = clock_.now() - each.at < kDeliveriesKeptFor;
    if (is_recent && each.attributes_asked == asked) recent.push_back(&each);
  }
  auto dice = recent.empty() ? std::nullopt : exchange.draw(Fault::duplicate);
  if (!dice) return std::nullopt;
  CHECK(!call.is_on_fifo());
  json::array messages;
  const Delivery& original = *recent[recent.size() - 1 - dice->roll(recent.size())];
  messages.push_back(duplicate_of(object_of(original.message), original.handle));
  exchange.strike(Fault::duplicate,
                  "the message " + text_in(messages[0], "MessageId") + " is delivered again");
  return result_reply(call, {{"Messages", std::move(messages)}});
}

// Returns true if it has lowered the request's number of messages, perhaps to 0.
bool QueueFaults::shorten_receive(Exchange& exchange, json::object& request) {
  const Call& call = exchange.call;
  // A repeated attempt must get the messages of the first one.
  if (!exchange.may_meet(Fault::short_page) || request.contains("ReceiveRequestAttemptId")) {
    return false;
  }
  const std::int64_t waiting = attribute_of_queue(node_, call, "ApproximateNumberOfMessages");
  if (waiting <= 0) return false;
  const auto full = std::min(static_cast<std::size_t>(waiting), messages_wanted_by(request));
  const std::chrono::seconds wait(
      number_in(request, "WaitTimeSeconds",
                attribute_of_queue(node_, call, "ReceiveMessageWaitTimeSeconds")));
  // A long poll asks all of SQS's servers. It misses messages only if its time is short.
  const std::size_t least = wait.count() >= 0 && wait <= kLongestEmptyPoll ? 0 : 1;
  auto dice = full > least ? exchange.draw(Fault::short_page) : std::nullopt;
  if (!dice) return false;
  const std::size_t most = dice->fewer(least, full);
  request["MaxNumberOfMessages"] = static_cast<std::int64_t>(most);
  exchange.strike(Fault::short_page,
                  "the reply has " + say_share(most, full) + " messages that it could have had");
  if (most == 0) scheduler_.sleep_for(wait);
  return true;
}

std::optional<api::HttpResponse> QueueFaults::delay_message(Exchange& exchange) {
  constexpr std::int64_t kDelaySeconds[] = {1, 2, 5};
  constexpr std::int64_t kDelaySecondsMax = 900;
  const Call& call = exchange.call;
  if (!call.operation.starts_with("SendMessage") || call.is_on_fifo()) return std::nullopt;
  auto dice = exchange.draw(Fault::reorder);
  if (!dice) return std::nullopt;
  json::object request = object_of(call.document);
  json::object* entry = &request;
  if (call.is("SendMessageBatch")) {
    if (array_in(request, "Entries").empty()) return std::nullopt;
    entry = request["Entries"].as_array()[0].if_object();
    if (entry == nullptr) return std::nullopt;
  }
  const std::int64_t more =
      std::min<std::int64_t>(kDelaySeconds[dice->roll(std::size(kDelaySeconds))],
                             std::chrono::ceil<std::chrono::seconds>(longest_delay_).count());
  const std::int64_t asked =
      number_in(*entry, "DelaySeconds", attribute_of_queue(node_, call, "DelaySeconds"));
  if (asked < 0 || asked > kDelaySecondsMax - more) return std::nullopt;
  (*entry)["DelaySeconds"] = asked + more;
  api::HttpResponse reply = node_.ask(call, call.operation, request);
  if (reply.status == 200) {
    exchange.strike(Fault::reorder, "a message arrives " + std::to_string(more) +
                                        " s late, so later ones overtake it");
  }
  return in_protocol_of(call, std::move(reply));
}

// Tested by the scenario aws_referee.

namespace {

// The reference of GetQueueAttributes gives the counts a minute to settle.
constexpr std::chrono::milliseconds kCountsSettleWithin = std::chrono::seconds(60);
// The node looks at every message to count them.
constexpr Duration kPauseBetweenSamples = std::chrono::seconds(5);

api::HttpResponse ask_attribute(const Upstream& node, const Call& call, const char* name) {
  json::object request;
  request["QueueUrl"] = call.resource;
  request["AttributeNames"].emplace_array().emplace_back(name);
  return node.ask(call, "GetQueueAttributes", request);
}

}  // namespace

void LaggingCounts::remember(const Call& call) {
  const Instant now = clock_.now();
  const std::deque<Sample>& samples = recent_history(call.resource).samples;
  if (!samples.empty() && now - samples.back().at < kPauseBetweenSamples) return;
  Counts counts = counts_in(ask_attribute(node_, call, "All"));
  if (!counts.empty()) queues_[call.resource].samples.push_back({now, std::move(counts)});
}

api::HttpResponse LaggingCounts::get_attributes(Exchange& exchange) {
  const Call& call = exchange.call;
  api::HttpResponse reply = node_.ask(call, call.operation, object_of(call.document));
  const Counts current = counts_in(reply);
  if (current.empty()) return in_protocol_of(call, std::move(reply));
  History& history = recent_history(call.resource);
  // A program that polls must not fill the history.
  std::erase_if(history.samples, [&](const Sample& each) { return each.counts == current; });
  history.samples.push_back({clock_.now(), current});
  Counts shown = current;
  for (auto& [name, count] : shown) count = history.reported.try_emplace(name, "0").first->second;
  const bool lags = shown != current && exchange.draw(Fault::old_read);
  shown = lags ? recent_counts_like(call, shown) : draw_sample(exchange, current);
  if (shown == current || shown.empty()) {
    for (const auto& [name, count] : current) queues_[call.resource].reported[name] = count;
    return in_protocol_of(call, std::move(reply));
  }
  json::object result = object_of(reply.body);
  for (const auto& [name, count] : shown) result["Attributes"].as_object()[name] = count;
  exchange.strike(Fault::old_read, "the numbers of messages are those of an earlier moment");
  return result_reply(call, result);
}

LaggingCounts::Counts LaggingCounts::counts_in(const api::HttpResponse& reply) {
  const json::value result = object_of(reply.body);
  Counts counts;
  for (const auto& attribute : object_in(result, "Attributes")) {
    if (!attribute.key().starts_with("ApproximateNumberOf")) continue;
    counts[attribute.key_c_str()] = std::string(attribute.value().as_string());
  }
  return counts;
}

LaggingCounts::History& LaggingCounts::recent_history(const std::string& queue) {
  History& history = queues_[queue];
  while (!history.samples.empty() &&
         clock_.now() - history.samples.front().at >= kCountsSettleWithin) {
    history.samples.pop_front();
  }
  return history;
}

LaggingCounts::Counts LaggingCounts::draw_sample(Exchange& exchange, const Counts& current) {
  std::vector<Counts> others;
  for (Sample sample : recent_history(exchange.call.resource).samples) {
    std::erase_if(sample.counts, [&](const auto& each) { return !current.contains(each.first); });
    if (sample.counts.size() == current.size() && sample.counts != current)
      others.push_back(std::move(sample.counts));
  }
  auto dice = others.empty() ? std::nullopt : exchange.draw(Fault::old_read, "-sample");
  return dice ? others[dice->roll(others.size())] : current;
}

LaggingCounts::Counts LaggingCounts::recent_counts_like(const Call& call, Counts wanted) {
  const std::int64_t created_ms = 1000 * attribute_of_queue(node_, call, "CreatedTimestamp");
  // Every count that was ever reported of a new queue is recent, and so is 0.
  if (date::to_show(clock_) - created_ms < kCountsSettleWithin.count()) return wanted;
  const std::deque<Sample>& samples = recent_history(call.resource).samples;
  for (auto& [name, count] : wanted) {
    std::vector<std::string> recent;
    for (const Sample& sample : samples) {
      if (sample.counts.contains(name)) recent.push_back(sample.counts.at(name));
    }
    if (recent.empty()) return {};  // The queue has just been deleted.
    if (std::ranges::count(recent, count) == 0) count = recent.front();
  }
  return wanted;
}

std::int64_t attribute_of_queue(const Upstream& node, const Call& call, const char* name) {
  const api::HttpResponse reply = ask_attribute(node, call, name);
  return number_in(object_in(object_of(reply.body), "Attributes"), name, -1);
}

}  // namespace keelson::aws_faults
