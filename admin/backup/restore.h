// A backup made into the data directory of one node of a new cluster, which begins with the content
// of the old one: the state of every group at the backup's index, and a log that begins after it.
// Nothing of the old cluster's membership is taken over: the founders are those of the identity.
// A group that the backup lacks begins empty.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "admin/backup/backup_format.h"
#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/runtime/env.h"
#include "core/state/state_store.h"
#include "core/storage/data_directory.h"

namespace keelson::admin {

// RestoredAccess: who can sign requests after a restore. A key that was removed since the backup
// works again, so the operator must see them all.
struct RestoredAccess {
  struct User {
    std::string name;
    bool is_disabled = false;
    std::vector<std::string> access_keys = {};
  };

  // Takes whole records of a snapshot. Errors: invalid_argument, corrupt.
  Result<void> add(BytesView records, std::int64_t now_ms);

  std::vector<User> users;
  std::size_t sessions = 0;  // This counts the temporary credentials that have not expired.
};

class Restore : private backup::Visitor {
 public:
  // `env` outlives this object; its Disk is the directory. REQUIRES: that is empty. With
  // `replicas`, the cluster starts with placement on, and the directory gets only its share of the
  // groups (admin/backup/restore.h).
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

// The layout of a cluster that is restored with placement. Each machine restores its own directory
// from the same backup, and all must agree without talking. So the layout, and the identity of each
// directory, are functions of the backup's header and the operator's flags.

// Returns `identity` with derived incarnations for all its founders. Machines that were given
// another backup or other flags get another cluster identity, and refuse each other.
storage::Identity derive_identity(storage::Identity identity, const backup::Header& header,
                                  std::size_t replicas);

// Deals the groups out to the founders in turn. Every founder is a member of the default group.
// REQUIRES: 0 < replicas <= the number of founders.
std::map<NodeId, raft::Member> members_of(GroupId group,
                                          const std::map<NodeId, Incarnation>& founders,
                                          std::size_t replicas);

}  // namespace keelson::admin
