// A backup while some groups have no majority. It leaves them out, and records the shard map, so
// that a restore can make them anew, empty. Without their keys the backup is partial. If they have
// no keys, nothing is missing.
#pragma once

#include <memory>
#include <string>

#include "admin/backup/backup_parts.h"
#include "core/http/http.h"
#include "core/recovery/recovery.h"

namespace keelson::admin {

// All of these outlive the backup.
struct BackupGround {
  Env& env;
  raft::RaftNode& raft;
  kv::GroupClient& client;
  recovery::Recovery& recovery;
  BackupParts& parts;
  const std::string& cluster_id;
  ClusterIdentity cluster = {};
  bool requires_keys = false;
};

// Returns null if every group has its majority. Suspends. Errors: not_found (a group with keys is
// down, and `may_be_partial` is false), conflict (a shard still moves at the deadline, or a leader
// changes), unavailable, timed_out.
Result<std::unique_ptr<api::BodySource>> open_backup_without_lost_groups(const BackupGround& ground,
                                                                         bool may_be_partial,
                                                                         Deadline deadline);

}  // namespace keelson::admin
