// The store as the actions of SQS see it: its errors are those of SQS, and it knows queues.
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

#include "core/access/decision.h"
#include "core/aws/parsed_documents.h"
#include "core/aws/service_store.h"
#include "core/sqs/store/counted_pages.h"
#include "core/sqs/store/queue.h"

namespace keelson::api::sqs {

using api::is_absent;
using api::version_is;

class QueueStore : public RecordStore<Queue, Refusal> {
 public:
  // The references outlive this object.
  QueueStore(kv::Store& store, RandomSource& random);
  QueueStore(QueueStore& shared, ForOneRequest tag)
      : RecordStore(shared, tag), memory_(shared.memory_) {}

  kv::Timestamp now() { return kv_store().now(); }
  bool hears_of(const Queue& queue) const;
  bool hears_of_row(BytesView key) const { return kv_store().hears_of(key); }
  // True if this node applies the writes to the rows that wake the janitor.
  bool hears_of_catalogue() const;
  std::int64_t now_ms() { return kv::ms_of(now()); }
  // After now(), and after the last one: for what two senders of this node put in an order.
  kv::Timestamp next_number() {
    return memory_.last_number = std::max(now(), memory_.last_number).next();
  }

  // Like ages(). If their row stays unreadable, nothing expires, so that a group which is down does
  // not stop the queues of other groups.
  Outcome<date::Ages> ages_of_messages(const Clock& clock, Deadline deadline);
  // Returns the log's time at which a wait ends that began with the write of `version`. The leap
  // that ends a doubt about the date does not shorten a wait that began in that doubt. If the wait
  // seems over, this may suspend to read the doubts. Otherwise the result may be too early.
  std::int64_t end_of_wait(std::uint64_t version, std::int64_t wait_ms, const Clock& clock,
                           Deadline deadline);

  // Like scan(), but returns no rows only if the whole range is empty.
  Outcome<kv::ScanReply> scan_some(kv::ScanRequest request, Deadline deadline);

  // Parses a stored policy, or takes it from a cache. Returns null for "". The pointer is valid
  // until the next call.
  Outcome<const access::Policy*> parsed_policy(std::string_view document);

  // The users whose permissions deliveries have used lately (feeds.h), by name.
  struct FeedOwner {
    access::Identity who;
    Instant until;
  };
  BoundedMap<std::string, FeedOwner>& feed_owners() { return memory_.feed_owners; }

  // Receivers and moves take no message whose row this node has lately found lost. They try it
  // again afterwards, because a copy may turn up.
  static constexpr std::int64_t kLostForMs = 60'000;
  void note_lost(const Bytes& key);
  bool is_lost(const Queue& queue, BytesView place);
  // Has the place of a lost message that holds up its group, by the content of its FIFO queue.
  BoundedMap<Bytes, Bytes>& blocking_losses() { return memory_.blocking_losses; }
  // An accepted loss is named in the answer that has the next message of its FIFO group.
  void note_passed(const Queue& queue, BytesView place);
  // Returns the places that were passed on the way to this one, and forgets them.
  std::set<Bytes> take_passed(const Queue& queue, BytesView place);

  CountedPages& counted_pages() { return memory_.counted_pages; }

 private:
  struct Memory {
    CountedPages counted_pages;
    std::map<Bytes, std::int64_t> lost_until_ms;
    std::int64_t forgets_losses_at_ms = 0;
    BoundedMap<Bytes, Bytes> blocking_losses;
    BoundedMap<Bytes, std::set<Bytes>> passed_losses;  // By content and group.
    BoundedMap<std::string, FeedOwner> feed_owners{1000};
    ParsedDocuments<access::Policy> policies;
    kv::Timestamp last_number;
    std::optional<Instant> lacks_ages_since;
    date::Ages ages_of_waits;
    std::int64_t reads_ages_at_ms = 0;
  };

  const std::unique_ptr<Memory> own_memory_;  // Only the node's store has it.
  Memory& memory_;
};

// Turns the error of a queue that does not exist into an empty result.
inline Outcome<std::optional<Queue>> if_exists(Outcome<Queue> found) {
  if (found) return std::optional(*std::move(found));
  if (found.error().type == ErrorType::queue_does_not_exist) return std::optional<Queue>();
  return found.error();
}

// The queue is still as it was read.
kv::Condition is_current(const Queue& queue, SourceLine site = SourceLine::here());

// Returns the queue's record, its mark and the copy of the record.
std::vector<kv::Mutation> write_queue(const Queue& queue);

}  // namespace keelson::api::sqs
