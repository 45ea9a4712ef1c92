// Storage: what one C-Raft server keeps on its disk: term and vote, log, latest snapshot. Each is
// durable when the call that wrote it returns. Whatever a loss of power may leave of a write that
// has not returned is found and cut off, or passed over, at the next start.
//
// Files: "term" has two places that are written in turn; "log" has records, of which the last may
// be torn; "snapshot" is replaced as a whole. A disk that fails ends the process.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/examples/guests/c_raft/library.h"
#include "scenarios/examples/guests/c_raft/messages.h"

namespace keelson::c_raft {

struct StoredSnapshot {
  raft_index index = 0;
  raft_term term = 0;
  raft_index configuration_index = 0;
  Bytes configuration;
  Bytes data;
};

class Storage {
 public:
  explicit Storage(Env& env) : env_(env) {}

  // Reads everything. The other functions want it called first.
  void open();

  raft_term term() const { return term_; }
  raft_id vote() const { return vote_; }
  const std::deque<StoredEntry>& entries() const { return entries_; }
  raft_index first_index() const { return first_index_; }  // Of the first entry, or of the next.
  const std::optional<StoredSnapshot>& snapshot() const { return snapshot_; }
  bool is_pristine() const { return term_ == 0 && entries_.empty() && !snapshot_; }

  void set_term(raft_term term, raft_id vote);
  void append(std::deque<StoredEntry> entries);
  // A deliberate mistake: the same, but it returns before anything is durable.
  void append_without_sync(std::deque<StoredEntry> entries);
  // Entries from this one on are gone.
  void truncate(raft_index index);
  // Keeps as many entries before the snapshot's last as `trailing` says; 0: replaces them all.
  void put(StoredSnapshot snapshot, unsigned trailing);

 private:
  void read_term();
  void read_log();
  void read_snapshot();
  void write_entries(const std::deque<StoredEntry>& entries);
  void write_log_anew();
  void must(const Result<void>& done);
  template <typename T>
  T must(Result<T> done);

  Env& env_;
  std::unique_ptr<File> term_file_;
  std::uint64_t term_version_ = 0;
  raft_term term_ = 0;
  raft_id vote_ = 0;
  std::unique_ptr<File> log_file_;
  std::uint64_t log_size_ = 0;
  raft_index first_index_ = 1;
  std::deque<StoredEntry> entries_;
  std::optional<StoredSnapshot> snapshot_;
};

}  // namespace keelson::c_raft
