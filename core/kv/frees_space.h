// The rule for nodes without space: whatever frees space may always be written, and nothing else is
// while the disk is full. Without it a full disk would stay full, since deleting is writing, too.
//
// Commands that free space:
//   * batches that remove keys, and write little beside that: deletes of clients; what collectors
//     and janitors remove of deleted, overwritten, aborted, expired things, or note for that; a
//     queue's receives, as a consumer has to receive a message before it can delete it
//   * transactions that do the same, judged by all that they write; and every step that ends one,
//     since its locks would keep deletes waiting
//   * the removal of old versions and of the rows of a shard that has moved away
#pragma once

#include <cstddef>
#include <vector>

#include "core/kv/command.h"

namespace keelson::kv {

// Counts what a batch or a transaction writes and removes.
class SpaceBalance {
 public:
  void add(const std::vector<Mutation>& mutations);
  bool frees_space() const;

 private:
  std::size_t removed_ = 0;        // Keys.
  std::size_t written_bytes_ = 0;  // The size of all written values.
};

bool frees_space(const Batch& batch);
bool frees_space(const Command& command);

}  // namespace keelson::kv
