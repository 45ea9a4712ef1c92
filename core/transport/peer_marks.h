// PeerMarks: how far the log of each peer had come. With them a node finds out that its own disk
// has gone back to an earlier state. tests/proof/rollback_model.py has the model.
//
// A log counts the batches that it has synced, and every vote or acknowledgement rests on one. A
// node tells its peers that count ahead of each such promise. At the beginning of a session, each
// side recalls the highest count that it was told, and the other compares that with its own log.
// Only synced batches are told, and only their owner compares. So neither a torn tail nor a late
// message looks like a rollback.
//
// A node also stores its own mark, so that even the only node notices a shortened log.
//
// The marks are written in the background, and no request waits for that:
//
//   MARKS  = first_line record*                                32 bytes each
//   record = incarnation:u64 run:u64 synced:u64 checksum:u64   XXH3 of the 24 bytes before it
//
// The file is overwritten in place. Each record that was ever written stays true, so any mix of old
// and new records is valid. A damaged record is skipped.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "core/raft/types.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"

namespace keelson::raft {

// Each start of a node draws one. It is never 0.
using RunId = StrongInt<struct RunIdTag>;

struct LogMark {
  RunId run;
  std::uint64_t synced = 0;  // The log had synced this many batches in that run or before it.
};

class PeerMarks {
 public:
  static constexpr const char* kPath = "MARKS";
  // A replaced directory keeps its mark, because its image may be started once more.
  using ByDirectory = std::map<Incarnation, LogMark>;

  // `env` outlives this object. The start has found `batches` in this node's log.
  PeerMarks(Env& env, std::uint64_t batches);

  // Reads the file, and from then on writes it at most once in `pause`. Without room for the file,
  // the marks last only until the node ends. Errors: io_error (a read error that may pass).
  Result<void> start(Duration pause, Deadline deadline);
  void stop(Deadline deadline);

  const LogMark& own() const { return own_; }
  void note_synced(std::uint64_t batches) {
    own_.synced = batches;
    if (directory_) note_peer(*directory_, own_);
  }
  // From now on, the file has this node's own mark under that name.
  void store_own_as(Incarnation directory) { directory_ = directory; }
  // True if a peer recalls a batch that this node's log has lost.
  bool has_forgotten(const LogMark& recalled) const;

  void note_peer(Incarnation directory, const LogMark& told);
  LogMark recall(Incarnation directory) const;

  static ByDirectory decode(BytesView file);
  // Errors: not_found, corrupt (a bad sector), io_error (a read error that may pass).
  static Result<ByDirectory> read(Disk& disk, Deadline deadline);

 private:
  Result<void> load(Deadline deadline);
  Result<void> write(Deadline deadline);
  void write_loop(Duration pause);

  Env& env_;
  const std::uint64_t found_at_start_;
  LogMark own_;
  std::optional<Incarnation> directory_;
  ByDirectory peers_;
  std::unique_ptr<File> file_;
  bool has_news_ = false;
  WaitQueue news_;
  TaskGroup writer_;
};

}  // namespace keelson::raft
