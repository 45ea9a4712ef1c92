// A backup made into the data directory of one node of a new cluster, which begins with the content
// of the old one: the state of every group at the backup's index, and a log that begins after it.
// Nothing of the old cluster's membership is taken over: the founders are those of the identity.
// A group that the backup lacks begins empty.
#pragma once

#include <memory>
#include <optional>

#include "admin/backup/backup_format.h"
#include "admin/backup/restored_access.h"
#include "core/runtime/env.h"
#include "core/state/state_store.h"
#include "core/storage/data_directory.h"

namespace keelson::admin {

class Restore : private backup::Visitor {
 public:
  // `env` outlives this object; its Disk is the directory. REQUIRES: that is empty. With
  // `replicas`, the cluster starts with placement on, and the directory gets only its share of the
  // groups (admin/backup/restore_layout.h).
  Restore(Env& env, storage::Identity identity, std::optional<std::size_t> replicas = {});
  ~Restore() override;

  // Takes the file in pieces cut anywhere. The first call makes the state. Suspends. Errors:
  // invalid_argument (the file, or an identity of the cluster that the backup is from), io_error,
  // no_space. The directory is of no use then, and no node starts in it.
  Result<void> put(BytesView bytes);

  // The file has ended: reads back what was written and compares it with the backup's digests,
  // begins the log, and writes the identity last: from then on a node can start. Suspends. Errors:
  // as above; corrupt (what was written is not what is read).
  Result<backup::Summary> finish();

  // This covers all groups of the backup, also those that the directory does not get.
  const RestoredAccess& restored_access() const { return access_; }

 private:
  Result<void> on_header(const backup::Header& header) override;
  Result<void> on_group(const backup::Group& group) override;
  Result<void> on_data(BytesView bytes) override;
  Result<void> on_group_end(const backup::Summary::Content& content) override;
  Result<void> stage(bool is_last);
  Result<void> compare(const backup::Summary::Content& content);
  bool holds(GroupId group) const;
  Result<raft::LogStart> adjust(const backup::Header& header, backup::Group group);
  Result<void> begin_log(const backup::Summary& summary);

  Env& env_;
  storage::Identity identity_;
  const std::optional<std::size_t> replicas_;
  backup::Reader reader_;
  RestoredAccess access_;
  std::unique_ptr<kv::StateStore> state_;

  // Of the group that is being read; index 0: nothing was ever applied, and there is nothing to do.
  backup::Group group_;
  std::optional<Bytes> piece_;  // The last one: whether it is the end is known afterwards.
  std::uint64_t next_chunk_ = 0;
};

}  // namespace keelson::admin
