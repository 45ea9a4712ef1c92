// QueueReceiver: all receives of one queue on this node. They do not fight for the same messages:
// one fiber looks for messages, takes as many as all of them want in one batch, and shares them
// out. When there is none, it waits until this node's replica writes one, or one comes due; no
// clock ticks meanwhile, and nobody is asked.
//
// How messages are found and taken differs between standard_receiver.h and fifo_receiver.h.
//
// A request's fiber may be killed wherever it waits, as its client has gone. What was taken for it
// is put back.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/store.h"
#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"
#include "core/sqs/store/call.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/message_moves.h"

namespace keelson::api::sqs {

struct ReceiveWish {
  std::size_t messages_most = 1;
  std::int64_t visibility_ms = 0;
  Duration wait = Duration::zero();  // For the first message.
  std::string attempt = {};          // ReceiveRequestAttemptId, of a FIFO queue.
};

// A message in somebody's hands.
struct ReceivedMessage {
  Bytes place;
  MessageState state;         // As the receive has left it.
  kv::Timestamp due;          // Of the row that says when it will be visible again.
  std::uint64_t version = 0;  // Of the receive.
  Message message = {};
  std::uint64_t message_version = 0;  // Of its row.
};

class QueueReceiver {
 public:
  // The context outlives this object.
  QueueReceiver(const Context& context, Queue queue);
  virtual ~QueueReceiver();
  QueueReceiver(const QueueReceiver&) = delete;
  QueueReceiver& operator=(const QueueReceiver&) = delete;

  // Nothing if the queue is another by now: look for it again. An empty list if no message came in
  // time. May suspend until the deadline, which is after the wait. Errors: ServiceUnavailable,
  // InternalFailure.
  Outcome<std::optional<std::vector<ReceivedMessage>>> receive(const ReceiveWish& wish,
                                                               Deadline deadline);

  // What this node's replica has written of the queue; never suspends.
  void on_write(BytesView key, const kv::VersionedValue* value);
  void on_replaced();

  // Whoever waits is answered with what there is; so is whoever comes.
  void end_waits();

  const Queue& queue() const { return queue_; }
  bool is_outdated() const { return is_outdated_; }
  bool is_idle() const { return requests_.empty() && !is_running_; }

 protected:
  struct Request {
    explicit Request(Scheduler& scheduler) : changed(scheduler) {}

    ReceiveWish wish;
    std::vector<ReceivedMessage> handed;
    enum class Stage { waits, is_handed, done } stage = Stage::waits;
    bool was_looked_for = false;
    std::optional<Refusal> failure;
    WaitQueue changed;
  };
  using Requests = std::map<std::uint64_t, Request*>;

  // A message for one of the requests.
  struct Handing {
    std::uint64_t request = 0;
    ReceivedMessage message;
  };

  // Takes messages for requests that wait, and hands them out: true if it should be called again at
  // once, false if there is none. Then wake_at() says when the next one is due.
  virtual Outcome<bool> take() = 0;
  // What one has to know of writes; nothing is to be woken here.
  virtual void note_write(BytesView, const kv::VersionedValue*) {}
  virtual void forget_rows() {}
  // Puts back what was taken for somebody who has gone.
  virtual void put_back(std::vector<ReceivedMessage> messages) = 0;

  // For take(): executes the batch, whose conditions begin with the queue's own, while those who
  // are handed the messages read them; and when it was applied, hands them over.
  Outcome<kv::BatchOutcome> hand_out(std::vector<Handing> handings, kv::Batch batch);
  // Which messages are no receiver's any more, and what becomes of them: true when they have gone.
  OverRules over_rules() const;
  Outcome<bool> set_aside_or_keep(std::vector<MovedMessage> over);
  // The queue has changed: all requests begin anew with it.
  void become_outdated();

  std::size_t messages_wanted() const;
  const Requests& requests() const { return requests_; }
  void wake_at(std::int64_t due_ms) { next_due_ms_ = std::min(next_due_ms_, due_ms); }
  Deadline step_deadline() const;

  const Context& context_;
  const Queue queue_;

 private:
  class Joined;

  void run();
  Outcome<void> check_queue();
  void fail_requests(std::uint64_t before, const Refusal& refusal);
  void answer_who_was_looked_for(std::uint64_t before);
  void wait_for_messages();
  // What was read of messages, by place; nothing: it is not there any more.
  using ReadMessages = std::map<Bytes, std::optional<std::pair<Message, std::uint64_t>>>;
  Outcome<void> read_messages(Request& request, ReadMessages& read, Deadline deadline);
  // Whether a message that was handed out has gone: it was not hidden for as long as reading took.
  static bool has_lost_one(const Request& request, const ReadMessages& read);
  bool is_content_gone(Deadline deadline);
  static std::vector<ReceivedMessage> with_messages(std::vector<ReceivedMessage> handed,
                                                    const ReadMessages& read);

  Requests requests_;  // In the order of their coming.
  std::uint64_t next_request_ = 1;
  bool is_running_ = false;
  bool is_outdated_ = false;
  bool is_ending_ = false;
  bool has_heard_ = false;  // Of something since take() began.
  std::int64_t next_due_ms_ = INT64_MAX;
  WaitQueue heard_;
  bool keeps_dead_letters_ = false;           // As there is nowhere to move them to.
  std::vector<ReceivedMessage> left_behind_;  // By requests that have gone.
  date::Ages ages_;  // They were read when a message last seemed to have expired.
  TaskGroup fibers_;
};

}  // namespace keelson::api::sqs
