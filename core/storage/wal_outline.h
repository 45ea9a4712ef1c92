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
#include <memory>
#include <optional>
#include <set>

#include "core/base/bytes.h"
#include "core/runtime/env.h"
#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"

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

// This folder of the data directory holds only what other files have, too.
inline constexpr const char* kCopiesFolder = "copies";

// The file has the first `written` bytes of an outline, and `pending` follows them.
struct OutlineProgress {
  std::uint64_t written = 0;
  Bytes pending;
};

// Returns the segments that have an outline. Errors: io_error.
Result<std::set<std::uint32_t>> list_outlines(Disk& disk, Deadline deadline);
// Returns nothing for a missing file, and zeros for a bad sector. Errors: io_error.
Result<Bytes> read_outline(Disk& disk, std::uint32_t segment, Deadline deadline);

// OutlineFiles: writes the outlines of the log's segments (wal_outline.h) in the background.
//
// A failure here harms no promise of the log, so it is only tried again later.
class OutlineFiles {
 public:
  // Continues the outlines of these segments, and removes all others. `env` outlives this object.
  OutlineFiles(Env& env, Summarize summarize, std::map<std::uint32_t, OutlineProgress> found = {});

  // Takes a header or a batch that is durable. Neither call suspends.
  void add(std::uint32_t segment, std::uint64_t position, BytesView bytes);
  void remove_before(std::uint32_t segment);

  // Reads what was written of an outline. Suspends. Errors: corrupt, io_error.
  Result<void> check(std::uint32_t segment);

 private:
  struct Output {
    OutlineProgress progress;
    std::unique_ptr<File> file = {};
    bool is_synced = false;
  };

  void run();
  Result<void> remove_others();
  Result<void> write(std::uint32_t segment, Output& output);
  void sync();

  Env& env_;
  const Summarize summarize_;
  std::map<std::uint32_t, Output> outputs_;  // Only the fiber erases from it.
  std::uint32_t oldest_ = 0;
  bool has_work_ = true;
  bool has_others_ = true;
  bool has_new_name_ = false;
  Deadline sync_at_ = Deadline::never();
  WaitQueue changed_;
  TaskGroup fiber_;
};

}  // namespace keelson::storage
