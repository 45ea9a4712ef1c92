// Reads the rows of messages so that a damaged one does not hold up the others.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_store.h"

namespace keelson::api::sqs {

// No stored row has this version.
inline constexpr std::uint64_t kVersionOfDamagedRow = 0;

// As QueueStore::get(), but a row whose value is lost is empty and has kVersionOfDamagedRow. The
// row of a message never changes, so the rows need not be read at one moment.
inline Outcome<QueueStore::Values> read_message_rows(QueueStore& store,
                                                     const std::vector<Bytes>& keys,
                                                     Deadline deadline) {
  KEELSON_TRY(QueueStore::Values rows, store.get_around_lost(keys, deadline));
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!rows[i] || !is_lost_row(*rows[i])) continue;
    rows[i]->version = kVersionOfDamagedRow;
    store.note_lost(keys[i]);
  }
  return rows;
}

// True if the message is gone, or if an operator has accepted its loss.
inline Outcome<bool> may_pass_lost(QueueStore& store, const Queue& queue, BytesView place,
                                   Deadline deadline) {
  const Bytes key = message_key(queue, place);
  KEELSON_TRY(const QueueStore::Values rows, store.get_around_lost({key}, deadline));
  if (!rows[0]) return true;
  Outcome<bool> may_pass = store.is_loss_accepted(key, rows[0]->version, deadline);
  if (may_pass && *may_pass && queue.is_fifo()) store.note_passed(queue, place);
  return may_pass;
}

inline std::string stopped_at_message(BytesView place) {
  return kv::stopped_at_loss("The message in row " + to_hex(place));
}

}  // namespace keelson::api::sqs
