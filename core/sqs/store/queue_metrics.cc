// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/store/queue_metrics.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kQueuesNamedMax = 1000;
constexpr std::string_view kAllOthers = "(others)";  // No queue can be called so.
constexpr std::string_view kOldestAge = "keelson_sqs_oldest_message_age_seconds";

}  // namespace

QueueMetrics::Counters& QueueMetrics::counters_of(std::string_view queue) {
  const auto known = counters_.find(queue);
  if (known != counters_.end()) return known->second;
  if (counters_.size() >= kQueuesNamedMax && queue != kAllOthers) return counters_of(kAllOthers);
  const Metrics::Labels labels = {{"queue", std::string(queue)}};
  const Counters made{
      .sent = &metrics_.counter("keelson_sqs_messages_sent_total",
                                "Messages that this node has put into the queue.", labels),
      .received = &metrics_.counter("keelson_sqs_messages_received_total",
                                    "Messages that this node has handed out.", labels),
      .deleted = &metrics_.counter("keelson_sqs_messages_deleted_total",
                                   "Messages that clients have deleted by this node.", labels)};
  return counters_.emplace(queue, made).first->second;
}

void QueueMetrics::set_oldest_ages(const std::map<std::string, std::int64_t>& seconds_by_queue) {
  metrics_.clear_gauge(kOldestAge);
  std::size_t named = 0;
  for (const auto& [queue, seconds] : seconds_by_queue) {
    if (++named > kQueuesNamedMax) return;
    metrics_
        .gauge(kOldestAge, "Age of the oldest message, as of the last look a minute ago at most.",
               {{"queue", queue}})
        .set(seconds);
  }
}

}  // namespace keelson::api::sqs
