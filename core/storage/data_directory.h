// The data directory of a node: whose it is, and the log in it.
//
// The file IDENTITY says so, in text:
//   identity = "keelson data directory" NL "format " version NL "cluster " id NL "node " number NL
//              "incarnation " hex NL founder* "checksum " hex NL
//   founder  = "founder " number " " hex NL       ; by number; a node, and its incarnation
//   hex      = 16 hex digits; the checksum is XXH3 over the lines above it
//
// A cluster's name is chosen by people, who may call two clusters alike. What tells them apart is
// the founders: each has drawn its incarnation, and every member has the same list, whether it is a
// founder or came later. So directories of all formats have an identity of their cluster, and nodes
// of any release agree on it without a word.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/base/cluster_identity.h"
#include "core/raft/types.h"
#include "core/runtime/env.h"
#include "core/storage/wal.h"

namespace keelson::storage {

// Of data directories, since the state refers to what the log has (core/state/state_bodies.h).
constexpr std::uint64_t kDirectoryFormat = 3;

// This empty file says that a cluster with one founder has lost machines in a recovery.
inline constexpr const char* kSurvivorFile = "SURVIVOR";

struct Identity {
  std::string cluster_id;  // Printable, without white space, at most 128 octets.
  NodeId node_id;
  Incarnation incarnation{};  // Of this directory: drawn when it is claimed, never 0 then.
  // The data directories that the cluster was founded with. Empty until the node was told.
  std::map<NodeId, Incarnation> founders{};
  std::uint64_t format = kDirectoryFormat;  // As it was read; kDirectoryFormat is written.

  bool operator==(const Identity&) const = default;
};

// For a directory that is claimed: never 0, and never that of another one.
Incarnation draw_incarnation(Env& env);

// The identity of the cluster that these directories founded; 0 without directories.
ClusterIdentity identity_of_cluster(const std::map<NodeId, Incarnation>& founders);

// Whether a cluster may be called so: 1 to 128 printable characters of ASCII, without blanks.
bool is_valid_cluster_id(std::string_view cluster_id);

// Whose the directory is; nothing when it is nobody's yet. Errors: invalid_argument (it is of a
// format that this program does not know; the message names both), corrupt, io_error.
Result<std::optional<Identity>> read_identity(Disk& disk, Deadline deadline);

// Decodes the text of the file IDENTITY. Errors: invalid_argument and corrupt, as above.
Result<Identity> decode_identity(BytesView text);

// Whether `found` is of the cluster and the node that are expected; looks at nothing else. Errors:
// invalid_argument (the message names both values).
Result<void> check_owner(const Identity& found, const Identity& expected);

// Both: true when the directory belongs to `expected`, false when it belongs to nobody yet.
Result<bool> check_identity(Disk& disk, const Identity& expected, Deadline deadline);

// Writes down whose the directory is, in the place of what is there: atomic, and durable when it
// returns. Errors: invalid_argument (not a valid identity, or one without an incarnation),
// io_error, no_space (the old one stands).
Result<void> write_identity(Disk& disk, const Identity& identity, Deadline deadline);

// What a node does at its start: checks the owner, opens the log, and claims a new directory once
// it has a log, with the founders of `identity` and an incarnation that is drawn then. So a
// directory that has an identity and no log has lost it, and is refused (corrupt): a node that
// forgot its votes must not vote under its old name. (read_identity() tells the incarnation.)
// A directory of format 2, in which no row refers to the log, becomes one of kDirectoryFormat,
// unless there is no space for it.
Result<std::unique_ptr<Wal>> open_data_directory(Env& env, const Identity& identity,
                                                 WalOptions options, Deadline deadline);

}  // namespace keelson::storage
