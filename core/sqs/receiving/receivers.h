// Receivers: the QueueReceivers of a node, and what they hear of its replicas.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/kv/store.h"
#include "core/sqs/receiving/queue_receiver.h"

namespace keelson::api::sqs {

class Receivers : public kv::WriteListener {
 public:
  // The context outlives this object, and is complete when receive() is called.
  explicit Receivers(const Context& context) : context_(context) {}

  // As QueueReceiver::receive().
  Outcome<std::optional<std::vector<ReceivedMessage>>> receive(const Queue& queue,
                                                               const ReceiveWish& wish,
                                                               Deadline deadline);

  void on_write(BytesView key, const kv::VersionedValue* value) override;
  void on_replaced() override;

  // From now on nobody waits for messages: the node is about to end.
  void end_waits();

 private:
  QueueReceiver& receiver_of(const Queue& queue);

  const Context& context_;
  // By the queue's content and its version: after a change there may be two for a moment.
  std::map<Bytes, std::unique_ptr<QueueReceiver>, std::less<>> receivers_;
  std::vector<std::unique_ptr<QueueReceiver>> outdated_;  // Somebody has yet to leave them.
  bool is_ending_ = false;
};

}  // namespace keelson::api::sqs
