// The layout of a cluster that is restored with placement. Each machine restores its own directory
// from the same backup, and all must agree without talking. So the layout, and the identity of each
// directory, are functions of the backup's header and the operator's flags.
#pragma once

#include <map>

#include "admin/backup/backup_format.h"
#include "core/storage/data_directory.h"

namespace keelson::admin {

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
