// FifoReceiver: receives from a FIFO queue. A message group is handed out from its first message up
// to the first that is hidden, so nothing of it is while a part of it is in flight.
//
// The group that has waited longest comes first. It waits from when its first message was sent, or
// from when that message came back, so a message that always fails does not starve other groups.
//
// A due row that a send, a deletion or a receive has put says that a group has to be looked at, and
// not how long it has waited. A receiver that looks, and does not take the group, files the row
// under that time. So a group is looked at once for each thing that happened to it.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "core/kv/key_range.h"
#include "core/sqs/receiving/queue_receiver.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

class FifoReceiver final : public QueueReceiver {
 public:
  using QueueReceiver::QueueReceiver;

 private:
  // A message group, as a due row names it, and what can be taken of it.
  struct Group {
    kv::ScannedRow due_row;
    Bytes id;
    std::vector<MovedMessage> visible = {};
    std::vector<MovedMessage> over = {};
    std::optional<std::int64_t> hidden_until_ms = {};  // Where the first message is.

    bool is_filed() const { return !due_row.value.value.empty(); }
    // When the first visible message was sent. REQUIRES: there is one.
    kv::Timestamp sent() const { return number_of_place(visible.front().place); }
    // REQUIRES: there is a visible message.
    kv::Timestamp waits_since() const;
  };

  Outcome<bool> take() override;
  void put_back(std::vector<ReceivedMessage> messages) override;

  struct Groups {
    std::vector<Group> some;
    bool are_all = true;
  };
  Outcome<Groups> groups_due(std::size_t wanted);
  Outcome<void> look_at(std::vector<Group>& groups);
  Outcome<void> look_at(Group& group);
  void sort(std::vector<Group>& groups) const;
  Outcome<bool> hand_out_groups(const std::vector<Group>& groups);
  Outcome<bool> file(const std::vector<Group>& groups);
  void add_filing(const Group& group, kv::Batch& batch) const;
  Outcome<bool> tidy(const std::vector<Group>& groups);
  bool is_own(const Group& group) const;

  int filed_in_a_row_ = 0;       // How often, without handing anything out.
  Instant lost_one_{INT64_MIN};  // To another node.
};

// A receive from a FIFO queue that is made again, as its answer was lost: under the same
// ReceiveRequestAttemptId it has the same messages, with the same receipts, for 5 minutes.

inline constexpr std::int64_t kAttemptMs = 300'000;

// What was handed out, in its version.
struct AttemptRecord {
  kv::Timestamp due;
  std::vector<Bytes> places = {};

  Bytes encode() const;
  // Errors: corrupt.
  static Result<AttemptRecord> decode(BytesView record);
};

// What the attempt was given, hidden for as long again; nothing if there is no such attempt, or
// none of its messages is still in its hands.
Outcome<std::vector<ReceivedMessage>> repeat_attempt(const Context& context, const Queue& queue,
                                                     const ReceiveWish& wish, Deadline deadline);

}  // namespace keelson::api::sqs
