// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/queue_faults.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/lagging_counts.h"
#include "core/aws_faults/message_batches.h"
#include "core/aws_faults/replies.h"
#include "core/aws_faults/resource_lists.h"
#include "core/base/check.h"

namespace keelson::aws_faults {

namespace json = boost::json;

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

}  // namespace keelson::aws_faults
