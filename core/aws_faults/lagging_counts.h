// LaggingCounts: gives a queue's approximate counts as they were at some moment of the last minute.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/upstream.h"

namespace keelson::aws_faults {

// The methods that take a call or an exchange suspend.
class LaggingCounts {
 public:
  // The references outlive this object.
  LaggingCounts(const Clock& clock, const Upstream& node) : clock_(clock), node_(node) {}

  // Call this before a request changes the messages of its queue.
  void remember(const Call& call);
  void forget(const std::string& queue) { queues_.erase(queue); }
  // Carries out a GetQueueAttributes, perhaps with a fault.
  api::HttpResponse get_attributes(Exchange& exchange);

 private:
  using Counts = std::map<std::string, std::string>;  // By the attribute's name.
  struct Sample {
    Instant at;
    Counts counts;
  };
  struct History {
    std::deque<Sample> samples;  // The oldest is first.
    Counts reported;             // The last true replies had these.
  };

  static Counts counts_in(const api::HttpResponse& reply);
  History& recent_history(const std::string& queue);
  // Returns the counts of some recent sample if a fault strikes, and otherwise `current`.
  Counts draw_sample(Exchange& exchange, const Counts& current);
  // Returns `wanted` if the queue had these counts recently, or else the oldest that it had.
  Counts recent_counts_like(const Call& call, Counts wanted);

  const Clock& clock_;
  const Upstream& node_;
  std::map<std::string, History> queues_;
};

// Returns a numeric attribute of the call's queue, or -1 if the node does not tell. Suspends.
std::int64_t attribute_of_queue(const Upstream& node, const Call& call, const char* name);

}  // namespace keelson::aws_faults
