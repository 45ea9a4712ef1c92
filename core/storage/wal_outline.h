// The outline of a segment of the log: a second copy of all its bytes but the data of commands.
//
// Peers have the commands. Only this node knows its votes, and which entries it has acknowledged.
// With the outline, damage to a segment costs only the data of the commands that it has hit.
//
//   outline  = record*                  in copies/00000007.outline; integers are little-endian
//   record   = checksum:u64 length:u32 position:u64 (header | sums skeleton)
//   sums     = u64 u64                  Fletcher's sums of the batch, which locate one wrong bit
//   skeleton = the batch at that position, with a note in the place of each command's data
//   note     = checksum:u64 length:u32 summary          see WalOptions::summarize
//
// A record is written after its batch is durable, and no write waits for it. So an outline may lack
// the newest batches. Each start completes it from the log. Releases up to 0.7.0 ignore it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/bytes.h"

namespace keelson::storage {

using Summarize = void (*)(Bytes& out, BytesView command);

// Appends the record of a segment's header, at position 0, or that of a whole batch.
void append_to_outline(Bytes& outline, std::uint64_t position, BytesView bytes,
                       Summarize summarize = nullptr);

struct RestoredBatch {
  Bytes frame;
  std::map<std::uint64_t, Bytes> damaged;  // It has the summaries of wrong data, by its position.
  std::optional<std::uint64_t> corrected;  // The byte at this position had one wrong bit.
};

class Outline {
 public:
  // Passes over damaged records. `stored` outlives this object.
  explicit Outline(BytesView stored);

  bool is_whole() const { return is_whole_; }
  bool has_batches() const { return records_.upper_bound(0) != records_.end(); }
  // Both return nothing if the outline lacks it.
  BytesView record_at(std::uint64_t position) const;
  BytesView header() const;
  // True if the record at the position is that of this batch. REQUIRES: the batch is whole.
  bool describes(std::uint64_t position, BytesView batch) const;

  // Puts a batch together from its record and the damaged segment. REQUIRES: it has a record.
  RestoredBatch restore(std::uint64_t position, BytesView segment) const;

 private:
  std::map<std::uint64_t, BytesView> records_;  // By position.
  bool is_whole_ = true;
};

}  // namespace keelson::storage
