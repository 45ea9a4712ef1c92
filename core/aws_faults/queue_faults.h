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

}  // namespace keelson::aws_faults
