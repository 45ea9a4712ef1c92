// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/message_batches.h"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "core/aws_faults/replies.h"
#include "core/base/check.h"
#include "core/http/xml.h"

namespace keelson::aws_faults {

namespace json = boost::json;

namespace {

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

}  // namespace

std::optional<api::HttpResponse> do_part_of_message_batch(Exchange& exchange,
                                                          const Upstream& node) {
  if (!exchange.call.operation.ends_with("Batch")) return std::nullopt;
  return exchange.call.service == Service::sns ? do_part_for_topic(exchange, node)
                                               : do_part_for_queue(exchange, node);
}

}  // namespace keelson::aws_faults
