// The log as a copy of the rows that a salvaged state already includes.
#pragma once

#include <map>
#include <optional>

#include "core/raft/log.h"
#include "core/recovery/doubts.h"
#include "core/state/set_aside_state.h"

namespace keelson::recovery {

// Returns the rows that the entries after `oldest` and up to `newest` may have written, or nothing
// if the log cannot tell.
std::optional<kv::UnsureRows> rows_written(const raft::Log& log, raft::LogIndex oldest,
                                           const raft::LogStart& newest);

// Finds the last write of each wanted key. A write took effect if its outcome says so, or if a page
// has one of its rows with its version.
class LoggedRows {
 public:
  // The references outlive this object.
  LoggedRows(const std::set<Bytes>& wanted, const kv::UnsureRows& found)
      : wanted_(wanted), found_(found) {}

  bool wants(const kv::KeyRange& range) const {
    const auto first = wanted_.lower_bound(range.from);
    return first != wanted_.end() && range.contains(*first);
  }
  bool wants(const kv::Batch& batch) const;
  // These take the commands in the order of the log.
  void add(const kv::StampedCommand& stamped, const std::optional<kv::BatchOutcome>& outcome);
  void add_damaged(const Result<kv::StampedCommand>& summary);

  // Returns the key's row, no row if it was removed, or null if the log does not tell.
  const std::vector<kv::Row>* newest(const Bytes& key) const;
  // Returns the version that a wanted key had before the next command, or 0 if it had no row.
  std::optional<std::uint64_t> version_before(const Bytes& key, kv::Timestamp at) const;
  // True if every write that names the key is known to have failed.
  bool is_untouched(const Bytes& key) const;

 private:
  bool is_on_a_page(const std::vector<kv::Mutation>& mutations, kv::Timestamp version) const;
  bool end_transaction(const Bytes& id, kv::Timestamp version);
  void write(const std::vector<kv::Mutation>& mutations, kv::Timestamp version);
  void doubt(const kv::Command* command);

  const std::set<Bytes>& wanted_;
  const kv::UnsureRows& found_;
  std::map<Bytes, std::vector<kv::Row>> newest_;
  std::map<Bytes, std::vector<kv::Mutation>> prepared_;  // A list is emptied once it is written.
  Doubts unsure_;
};

}  // namespace keelson::recovery
