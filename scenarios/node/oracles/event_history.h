// EventHistory: judges the events of one object by what clients asked and were told. It reads
// nothing from a node.
//
//   * Each event belongs to a change that may have happened, and no change has two.
//   * Each acknowledged change has its event. A deletion may have none if it found nothing.
//   * Sequencers order the changes as their answers do.
//   * Replaying the events by sequencer explains every read. This also judges writes whose outcome
//     the client never learned.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/history.h"

namespace keelson::scenarios {

struct EventHistory {
  // Times are positions in one order of all calls and answers.
  struct Span {
    std::uint64_t from = 0;
    std::uint64_t to = UINT64_MAX;
  };
  struct Change {
    std::string name;  // The name of its event, for example "ObjectCreated:Put".
    // The ETag of a put, whose body is unique. Otherwise the request id, or "" without an answer.
    std::string id;
    Outcome outcome = Outcome::unknown;
    Span span = {};
    bool may_have_expired = false;  // The queue may have deleted its event as too old.
  };
  struct Read {
    std::string etag;  // Empty if there was no object.
    Span span;
  };
  struct Event {
    std::string name;
    std::string id;  // See Change::id.
    std::string etag;
    std::string sequencer;
    std::uint64_t received = 0;
  };
  struct Complaint {
    std::string kind;
    std::string message;
  };

  // Returns the first rule that is broken, assuming that all events have arrived.
  std::optional<Complaint> check() const;

  std::vector<Change> changes = {};
  std::vector<Read> reads = {};
  std::vector<Event> events = {};  // One for each message, however often it was received.
};

}  // namespace keelson::scenarios
