// Tested by the scenario aws_referee.
#include "core/aws_faults/lagging_counts.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/replies.h"

namespace keelson::aws_faults {

namespace json = boost::json;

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
  if (clock_.wall_ms() - created_ms < kCountsSettleWithin.count()) return wanted;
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
