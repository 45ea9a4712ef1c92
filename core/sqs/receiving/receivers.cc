// Tested by tests/core/sqs/receive_test.cc.
#include "core/sqs/receiving/receivers.h"

#include "core/runtime/knob.h"
#include "core/sqs/receiving/fifo_receiver.h"
#include "core/sqs/receiving/standard_receiver.h"
#include "core/sqs/store/catalogue_watch.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

// More that nobody waits at are forgotten: they know only what saves a look.
constexpr Knob<std::size_t> kReceiversKeptMax{"sqs.receivers.receivers_kept_max", 1000, 1};

}  // namespace

QueueReceiver& Receivers::receiver_of(const Queue& queue) {
  Bytes key = queue.content;
  append_u64(key, queue.version);
  const auto known = receivers_.find(key);
  if (known != receivers_.end() && !known->second->is_outdated()) return *known->second;
  if (known != receivers_.end()) {
    outdated_.push_back(std::move(known->second));
    receivers_.erase(known);
  }
  std::erase_if(outdated_, [](const auto& receiver) { return receiver->is_idle(); });
  std::erase_if(receivers_, [this](const auto& entry) {
    return entry.second->is_idle() &&
           (entry.second->is_outdated() || receivers_.size() > kReceiversKeptMax());
  });
  std::unique_ptr<QueueReceiver> made;
  if (queue.is_fifo()) {
    made = std::make_unique<FifoReceiver>(context_, queue);
  } else {
    made = std::make_unique<StandardReceiver>(context_, queue);
  }
  if (is_ending_) made->end_waits();
  return *receivers_.emplace(std::move(key), std::move(made)).first->second;
}

Outcome<std::optional<std::vector<ReceivedMessage>>> Receivers::receive(const Queue& queue,
                                                                        const ReceiveWish& wish,
                                                                        Deadline deadline) {
  return receiver_of(queue).receive(wish, deadline);
}

void Receivers::on_write(BytesView key, const kv::VersionedValue* value) {
  if (is_of_catalogue(key)) return context_.catalogue.note_change();
  const BytesView content = content_of_key(key);
  if (content.empty()) return;
  context_.store.counted_pages().on_write(key);
  for (auto at = receivers_.lower_bound(content);
       at != receivers_.end() && at->first.starts_with(content); ++at) {
    at->second->on_write(key, value);
  }
}

void Receivers::on_replaced() {
  context_.store.counted_pages().on_replaced();
  context_.catalogue.note_change();
  for (const auto& [key, receiver] : receivers_) receiver->on_replaced();
}

void Receivers::end_waits() {
  is_ending_ = true;
  for (const auto& [key, receiver] : receivers_) receiver->end_waits();
}

}  // namespace keelson::api::sqs
