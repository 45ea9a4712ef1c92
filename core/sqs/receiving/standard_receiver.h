// StandardReceiver: receives from a standard queue. Which messages are visible it learns from a
// scan, and after that from what its own replica writes; whether they still are is a condition.
//
// Receivers on several nodes see the same messages. Once one was lost to another node, each node
// begins with its own share of them, and leaves the others alone for a moment.
//
// Oldest first, unless they are the backlog of one tenant: overtakers.h.
#pragma once

#include <utility>
#include <vector>

#include "core/sqs/receiving/overtakers.h"
#include "core/sqs/receiving/queue_receiver.h"

namespace keelson::api::sqs {

class StandardReceiver final : public QueueReceiver {
 public:
  using QueueReceiver::QueueReceiver;

 private:
  Outcome<bool> take() override;
  void note_write(BytesView key, const kv::VersionedValue* value) override;
  void forget_rows() override;
  void put_back(std::vector<ReceivedMessage> messages) override;

  Outcome<void> look(std::size_t wanted);
  Outcome<void> search_behind();
  void note_row(BytesView key, const MessageState& state, std::uint64_t version);
  std::vector<KnownRows::const_iterator> by_age_and_load() const;
  std::vector<KnownRows::const_iterator> in_order_of_choice();
  bool is_own(BytesView place) const;
  Outcome<bool> refile_what_is_hidden();
  Outcome<bool> set_aside_what_is_over();
  void forget(BytesView key);

  KnownRows visible_;      // The oldest ones.
  bool has_more_ = false;  // Whether the last scan ended before the last visible one.
  Instant looked_at_{INT64_MIN};
  // Nothing lies before this among the due rows, as far as is known; what was deleted there may
  // still cost a scan that begins before it.
  Bytes first_;
  Bytes first_heard_;  // The first key that was written during a scan.
  Bytes front_end_;    // Where the last scan of the oldest ones ended.
  Overtakers overtakers_;
  Instant lost_one_{INT64_MIN};  // To another node.
};

}  // namespace keelson::api::sqs
