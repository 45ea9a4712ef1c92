// The faults that only SQS and SNS have. FIFO queues keep their order, and deliver no duplicates.
// Topics and bucket events reach a program through queues, so they meet these faults there.
#pragma once

#include <boost/json/fwd.hpp>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/upstream.h"
#include "core/runtime/scheduler.h"

namespace keelson::aws_faults {

// A duplicate has a receipt handle that the node does not know. This turns it into the node's.
void restore_receipt_handles(Call& call);

class QueueFaults {
 public:
  // The references outlive this object.
  QueueFaults(const Clock& clock, Scheduler& scheduler, const Upstream& node,
              Duration longest_delay)
      : clock_(clock), scheduler_(scheduler), node_(node), longest_delay_(longest_delay) {}

  // Carries out a call to SQS or SNS, perhaps with a fault. Suspends.
  api::HttpResponse perform(Exchange& exchange);
  // Carries out a ReceiveMessage without faults. Suspends.
  api::HttpResponse receive_plainly(const Call& call);
  void forget(const std::string& queue) { deliveries_.erase(queue); }

 private:
  struct Delivery {
    Instant at;
    std::string attributes_asked;  // Only a receive that asks for the same can get a copy.
    std::string message;           // JSON.
    std::string id;
    std::string handle;  // Only the handle of the latest delivery deletes a message.
  };

  api::HttpResponse receive(Exchange& exchange);
  std::optional<api::HttpResponse> deliver_again(Exchange& exchange);
  bool shorten_receive(Exchange& exchange, boost::json::object& request);
  void remember(const Call& call, const boost::json::array& messages);
  std::optional<api::HttpResponse> delay_message(Exchange& exchange);
  void renew_handles(const Call& call, const boost::json::array& messages);
  bool disturb_messages(Exchange& exchange, boost::json::array& messages, std::size_t wanted);
  boost::json::object duplicate_of(boost::json::object message, const std::string& handle);

  const Clock& clock_;
  Scheduler& scheduler_;
  const Upstream& node_;
  const Duration longest_delay_;
  std::map<std::string, std::deque<Delivery>> deliveries_;  // By queue. The oldest is first.
  std::uint64_t duplicates_ = 0;
};

// LaggingCounts: gives a queue's approximate counts as they were at some moment of the last minute.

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
