// An outbox holds the events of one bucket that wait for one queue or topic.
//
// The batch that changes an object also writes one row for each matching notification rule. The
// rows lie in the bucket's spread, so the change and its events are one log entry and no write
// waits for a queue. core/events turns the rows into messages.
//
//   spread "s3/event/" bucket "/" destination NUL time id owner    EventRecord
//   spread "s3/events-in-use"                                      empty; written with any rule
//
// `owner` is that of the rule, and empty for root. It is in the key, where earlier releases ignore
// it, and it outlives the rule as the event does.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

inline constexpr std::string_view kTestEvent = "s3:TestEvent";

// A queue or a topic of this cluster.
struct Destination {
  bool is_topic = false;
  std::string name = {};

  // Ignores the region and the account. Returns nothing unless the ARN names a queue or a topic.
  static std::optional<Destination> of_arn(std::string_view arn);

  auto operator<=>(const Destination&) const = default;
};

struct Outbox {
  std::string bucket;
  Destination destination;

  // Returns nothing for the keys of other rows. The key may end after the NUL.
  static std::optional<Outbox> of_key(BytesView key);

  // Rows sort by the time at which their batch was built, which is not after their version.
  kv::KeyRange rows() const;
  kv::KeyRange rows_before(kv::Timestamp time) const;
  // REQUIRES: the key is one of rows().
  std::string owner_of(BytesView key) const;

  auto operator<=>(const Outbox&) const = default;
};

// Returns the rows of all outboxes of a bucket.
kv::KeyRange event_rows(std::string_view bucket);
Bytes events_in_use_key();

// The version of the row gives the event its time and its sequencer.
struct EventRecord {
  std::string name = {};  // For example "s3:ObjectCreated:Put".
  std::string rule = {};
  std::string principal = {};
  std::string source_ip = {};
  std::string request_id = {};
  std::string key = {};
  std::string version_id = {};  // Empty in a bucket without versions.
  std::string etag = {};        // Empty for removals, which have no size either.
  std::uint64_t size = 0;

  Bytes encode() const;
  // Errors: corrupt.
  static Result<EventRecord> decode(BytesView bytes);
};

// A change that is about to be committed.
struct ObjectChange {
  const Call* call;  // Null if a lifecycle rule causes the change.
  std::string_view bucket;
  std::string_view key;
  const ObjectHead& head;  // The version that is written, tagged or removed, or the new marker.
  bool creates_marker = false;
};

// Adds a row for each rule that matches. The batch must have the condition that `settings` are
// current.
void add_events(BucketStore& store, const VersioningRecord& settings, const ObjectChange& change,
                std::vector<kv::Mutation>& mutations);

// Returns a new row of the outbox.
kv::Mutation event_row(BucketStore& store, const Outbox& outbox, const EventRecord& event,
                       std::string_view owner = {});

// True if `pattern` is the name of the event, or covers it as "s3:ObjectCreated:*" does.
bool covers_event(std::string_view pattern, std::string_view event);

}  // namespace keelson::api::s3
