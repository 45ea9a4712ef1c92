// Tested by the scenario aws_referee.
#include "core/aws_faults/transitions.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/replies.h"

namespace keelson::aws_faults {

namespace json = boost::json;
using namespace std::chrono_literals;

void Transitions::begin(Exchange& exchange, const api::HttpResponse& reply) {
  constexpr Duration kLengths[] = {5s, 1s, 10s, 20s};
  constexpr const char* kStatuses[] = {"CREATING", "UPDATING", "DELETING"};
  const Call& call = exchange.call;
  const bool is_queue = call.is("DeleteQueue");
  auto dice = is_queue || call.operation.ends_with("Table") ? exchange.draw(Fault::not_ready)
                                                            : std::nullopt;
  if (!dice) return;
  const Kind kind = call.is("CreateTable")   ? Kind::creating
                    : call.is("UpdateTable") ? Kind::updating
                                             : Kind::deleting;
  const std::string status = kStatuses[static_cast<std::size_t>(kind)];
  const auto length = std::min<Duration>(is_queue ? 60s : kLengths[dice->roll(std::size(kLengths))],
                                         delays_.longest);
  const bool is_unknown = kind == Kind::creating && dice->roll(3) == 1;
  json::object description = object_in(object_of(reply.body), "TableDescription");
  description["TableStatus"] = status;
  if (auto* const indexes = description.if_contains("GlobalSecondaryIndexes");
      indexes != nullptr && kind != Kind::updating) {
    for (json::value& index : indexes->as_array()) index.as_object()["IndexStatus"] = status;
  }
  const Instant now = delays_.now();
  under_way_[{call.service, call.resource}] = {
      kind, now + length, is_unknown ? now + length / 5 : now, json::serialize(description)};
  exchange.strike(Fault::not_ready,
                  (is_queue ? "the name cannot be used again" : "the table is " + status) +
                      " for " + say_delay(length));
}

std::optional<api::HttpResponse> Transitions::answer(const Call& call) {
  for (const std::string& name : resources_of(call)) {
    const auto found = under_way_.find({call.service, name});
    if (found == under_way_.end()) continue;
    if (call.is("CreateQueue")) {
      api::HttpResponse reply = error_reply(
          call, 400,
          call.speaks_json ? "QueueDeletedRecently" : "AWS.SimpleQueueService.QueueDeletedRecently",
          "You must wait 60 seconds after deleting a queue before you can create another with the "
          "same name.");
      reply.headers.set("x-amzn-query-error", "AWS.SimpleQueueService.QueueDeletedRecently;Sender");
      return reply;
    }
    if (auto reply = answer_for_table(call, name, found->second)) return reply;
  }
  // These two show the node's state, whatever is under way.
  if (call.is("ListTables") || call.is("BatchExecuteStatement")) end_for(call);
  return std::nullopt;
}

void Transitions::end_for(const Call& call) {
  for (const std::string& name : resources_of(call)) under_way_.erase({call.service, name});
  if (!call.is("ListTables")) return;
  std::erase_if(under_way_, [](const auto& each) {
    return each.first.first == Service::dynamodb && each.second.kind == Kind::deleting;
  });
}

// Returns none unless a transition is under way.
std::vector<std::string> Transitions::resources_of(const Call& call) {
  std::erase_if(under_way_, [this](const auto& each) { return delays_.is_over(each.second.end); });
  if (under_way_.empty() || (call.service != Service::dynamodb && !call.is("CreateQueue")))
    return {};
  std::vector<std::string> names = {call.resource,
                                    table_name(text_in(object_of(call.document), "ResourceArn"))};
  for (const ItemHistory::ItemName& item : items_.items_named_by(call)) names.push_back(item.table);
  return names;
}

std::optional<api::HttpResponse> Transitions::answer_for_table(const Call& call,
                                                               const std::string& name,
                                                               const Transition& transition) const {
  const auto not_found = [&] {
    return error_reply(call, 400, "ResourceNotFoundException",
                       "Requested resource not found: Table: " + name + " not found");
  };
  if (call.is("DescribeTable")) {
    if (delays_.now() < transition.unknown_until) return not_found();
    return result_reply(call, {{"Table", object_of(transition.description)}});
  }
  if (call.is_on_items()) {
    if (transition.kind == Kind::creating && !call.is("BatchExecuteStatement")) return not_found();
    return std::nullopt;
  }
  if (call.is("DeleteTable") && transition.kind == Kind::deleting) {
    return result_reply(call, {{"TableDescription", object_of(transition.description)}});
  }
  if (!call.is_write || call.is("UpdateContinuousBackups")) return std::nullopt;
  if (transition.kind == Kind::updating && !call.operation.ends_with("Table")) return std::nullopt;
  return error_reply(call, 400, "ResourceInUseException",
                     "Attempt to change a resource which is still in use: Table: " + name);
}

}  // namespace keelson::aws_faults
