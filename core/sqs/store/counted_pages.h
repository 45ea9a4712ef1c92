// CountedPages: the counts of ranges of messages that have not changed since this node counted
// them.
//
// A stored counter would make all senders of a queue write one row, and could not follow the clock,
// which ends delays and expires messages. So a count reads the rows, but only where some have
// changed.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>

#include "core/base/bytes.h"
#include "core/runtime/knob.h"

namespace keelson::api::sqs {

// A page has this many rows at most. The count of a queue that fits into one is always exact.
inline constexpr Knob<std::size_t> kCountedAtOnce{"cluster.sqs_counted_at_once", 1000, 4};

struct QueueCounts {
  std::uint64_t visible = 0;  // In a FIFO queue, this includes those behind one that is in flight.
  std::uint64_t delayed = 0;
  std::uint64_t in_flight = 0;
  std::int64_t oldest_sent_ms = 0;  // It is 0 if there is no message.
};

struct CountedPage {
  Bytes from;
  Bytes to;
  std::uint64_t queue_version = 0;
  std::size_t rows = 0;
  QueueCounts counts = {};
  std::int64_t until_ms = INT64_MAX;  // A message becomes visible then, or expires.
};

class CountedPages {
 public:
  // A Reading lives while a page is read. A write in that time may be missing from the page.
  class Reading {
   public:
    Reading(CountedPages& pages, Bytes from);
    ~Reading() { pages_.readings_.erase(place_); }
    Reading(const Reading&) = delete;
    Reading& operator=(const Reading&) = delete;

    // Replaces the pages that this one overlaps, and keeps it unless it was written meanwhile.
    void keep(const CountedPage& page);

   private:
    friend class CountedPages;

    CountedPages& pages_;
    const std::list<Reading*>::iterator place_;
    const Bytes from_;
    std::optional<Bytes> lowest_written_;
  };

  // Returns the first page that begins at this key or later, or null. It is valid until the caller
  // suspends.
  const CountedPage* first_from(BytesView key) const;

  // The node's replica has written this row, or has replaced all rows.
  void on_write(BytesView key);
  void on_replaced();

 private:
  void forget_page_of(BytesView key);

  std::map<Bytes, CountedPage, std::less<>> pages_;  // The key is `from`. No two pages overlap.
  std::list<Reading*> readings_;
};

}  // namespace keelson::api::sqs
