// Janitor: what is done by itself, on the node that leads the default group: removes what deleted
// and purged queues left behind, messages that have expired, and deduplication ids that count no
// more; moves dead letters for tasks; completes publications to topics. It sleeps until this node's
// replica writes something that is its business, and while there is no queue or topic it asks
// nobody anything.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/kv/key_range.h"
#include "core/kv/store.h"
#include "core/runtime/task_group.h"
#include "core/sqs/call.h"
#include "core/sqs/message.h"
#include "core/sqs/topic_service.h"

namespace keelson::api::sqs {

class Janitor {
 public:
  // The references outlive this object.
  Janitor(const Context& context, const kv::Leadership& leadership,
          const TopicService* topics = nullptr)
      : context_(context), leadership_(leadership), topics_(topics), fibers_(context.scheduler) {}

  void start();
  void stop() { fibers_.stop(); }

  // For tests: what is left behind and what tasks have to move; and everything that has expired.
  // Errors: those of the store; what fails is done the next time.
  Outcome<void> work_off();
  Outcome<void> sweep();

 private:
  using Visit = std::function<Outcome<void>(std::vector<kv::ScannedRow> rows)>;

  void run();
  Deadline deadline() const;
  // Visits the rows of the range page by page, their values cut to so many octets.
  Outcome<void> for_each_page(kv::KeyRange range, const Visit& visit);
  Outcome<void> remove_left_behind();
  Outcome<void> remove_rows(kv::KeyRange range);
  Outcome<bool> advance_tasks();
  bool finish_publications();
  Outcome<void> sweep_topics();
  Outcome<void> sweep_queue(const Queue& queue);
  Outcome<void> sweep_messages(const Queue& queue);
  void note_age(const Queue& queue, const MessageState& state);
  Outcome<void> sweep_older(kv::KeyRange range, std::int64_t age_ms);

  const Context& context_;
  const kv::Leadership& leadership_;
  const TopicService* const topics_;
  bool has_queues_ = true;                        // Or topics, as far as is known.
  std::map<std::string, std::int64_t> oldest_s_;  // Ages, by queue, in this sweep.
  TaskGroup fibers_;
};

}  // namespace keelson::api::sqs
