// What operators see of queues: their numbers of messages, counters of what this node has done, and
// the age of each queue's oldest message, which the janitor finds on the node that it works on. The
// metrics name the first 1,000 queues; all others are one.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/http/metrics.h"
#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

class QueueMetrics {
 public:
  // `metrics` outlives this object.
  explicit QueueMetrics(Metrics& metrics) : metrics_(metrics) {}

  void note_sent(std::string_view queue, std::size_t messages) {
    counters_of(queue).sent->add(messages);
  }
  void note_received(std::string_view queue, std::size_t messages) {
    counters_of(queue).received->add(messages);
  }
  void note_deleted(std::string_view queue, std::size_t messages) {
    counters_of(queue).deleted->add(messages);
  }

  // Ages as of one sweep over the queues, in the place of those of the last one.
  void set_oldest_ages(const std::map<std::string, std::int64_t>& seconds_by_queue);

 private:
  struct Counters {
    Counter* sent;
    Counter* received;
    Counter* deleted;
  };
  Counters& counters_of(std::string_view queue);

  Metrics& metrics_;
  std::map<std::string, Counters, std::less<>> counters_;
};

// How many messages a queue has, counted when somebody asks.
// Reads the first thousand messages and the last ones, and of the others only the pages that have
// changed (counted_pages.h). It is exact if nothing changes meanwhile, and this node's replica is
// current. A node without a replica may use pages that are ten seconds old.
Outcome<QueueCounts> count_messages(const Context& context, const Queue& queue, Deadline deadline);

}  // namespace keelson::api::sqs
