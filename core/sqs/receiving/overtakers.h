// Overtakers: keeps a tenant's backlog from delaying the others on a standard queue. A tenant is a
// MessageGroupId (tenant_of() of queue_keys.h); a message without one is a tenant of its own.
//
// A tenant is busy while 30 of the last 300 messages that were handed out were its. As long as the
// oldest messages are those of a busy tenant, messages of tenants that had less come before them,
// the least busy first. No message waits for ever: who overtakes becomes busy himself.
//
// The messages that may overtake lie anywhere behind the oldest ones. Those that are sent are heard
// of; the rest is searched page by page, besides what receivers ask for, so a receive costs the
// same however many messages and tenants there are. What is known is bounded, per tenant and
// altogether.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "core/sqs/store/message.h"

namespace keelson::api::sqs {

// A message as its due row was last seen.
struct KnownRow {
  MessageState state;
  std::uint64_t version = 0;

  // `key` is that of the row.
  std::int64_t visible_ms(BytesView key) const;
};
using KnownRows = std::map<Bytes, KnownRow, std::less<>>;  // By the key of their due row.

class Overtakers {
 public:
  // A message was handed out, by whichever node.
  void note_received(BytesView place);
  // How many of the last ones were its tenant's; 0 unless that is busy.
  std::size_t load_of(BytesView place) const;

  // Tells which messages are the oldest; none if the queue is empty. Only while there is a busy
  // tenant among them may others overtake.
  void set_front(const KnownRows& oldest);

  // Keeps the row if its message may overtake.
  void offer(BytesView key, const KnownRow& row, std::int64_t now_ms);
  void erase(BytesView key);
  // Rows before this are known otherwise.
  void erase_before(BytesView key);
  void clear();
  const KnownRows& rows() const { return rows_; }

  // Where to go on searching; `front_end`: behind the oldest ones. Nothing while all is known.
  std::optional<Bytes> next_page(BytesView front_end, Instant now);
  // The search has come so far. `is_end`: nothing is visible behind.
  void note_searched(Bytes to, bool is_end, Instant now);

 private:
  using Tenant = std::optional<std::uint16_t>;

  std::deque<Tenant> latest_;  // The tenants of the last messages that were handed out.
  std::map<std::uint16_t, std::size_t> received_;
  bool is_front_busy_ = false;
  std::set<std::uint16_t> front_tenants_;

  KnownRows rows_;
  std::map<Tenant, std::size_t> kept_;  // How many of the rows are whose.
  Bytes searched_to_;                   // Empty: from the front.
  Bytes left_out_from_;                 // The first that found no room, if one did not.
  Instant rests_until_{INT64_MIN};
};

}  // namespace keelson::api::sqs
