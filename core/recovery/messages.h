// The node that runs a recovery sends these requests, and gets these replies.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/raft/entry_repair.h"
#include "core/recovery/images.h"
#include "core/recovery/survey.h"

namespace keelson::recovery {

// Asks for a report. With groups, the node first enters the epoch in them and applies their logs.
struct ReportRequest {
  std::vector<GroupId> seal = {};
  raft::Epoch epoch = {};
  bool examines = false;   // A damaged node finds out which rows it cannot read.
  ResumePoint point = {};  // The node stores this, unless it is empty.
  // The node first checks the pages of these groups.
  std::vector<GroupId> check = {};
  std::vector<Fork> forks = {};  // The node stores these before the seal.
};

// Asks for the first rows of a range in the node's own replica, however old that is.
struct RowsRequest {
  GroupId group;
  kv::KeyRange range = {};
  std::size_t limit = 0;
  bool has_unapplied = false;  // Adds the rows of unapplied.h.
};

// Asks the node to begin the epoch from its own replica.
struct RefoundRequest {
  raft::Epoch epoch;
  GroupId group = {};
  kv::ShardMap shards = {};
  kv::Timestamp at = {};
  std::vector<NodeId> donors = {};  // A salvaged replica takes missing rows from these.
  raft::Configuration members = {};
  std::uint64_t digest = 0;  // If it is set, others begin too, so the replica must have this one.
  // A founder without equals must still have the replica that it reported after the seal and the
  // merge.
  std::optional<Replica> sealed = {};
  // The end of a merge may put more rows in doubt. With a limit, the node refuses to give up any
  // beyond `greatest_loss`.
  bool has_limit = false;
  std::vector<kv::KeyRange> greatest_loss = {};
};

// Asks for some entries that follow this one in the node's log. They come in Reply::chunk.
struct TailRequest {
  GroupId group;
  raft::LogStart after = {};
};

// Asks a sealed replica to append and apply the entries that another sealed log has beyond its own.
struct CatchUpRequest {
  GroupId group;
  NodeId source = {};
};

// Asks the node to set its damaged state aside, and to end.
struct RestartRequest {
  bool unused = false;
};

// Asks what the node has of an entry (core/raft/entry_repair.h).
struct EntryRequest {
  GroupId group;
  raft::LogStart entry = {};
  NodeId asker = {};
};

// Asks a node that need not lead for a chunk of its snapshot. Chunk 0 opens a new one.
struct ChunkRequest {
  GroupId group;
  std::uint64_t snapshot = 0;  // The asker draws this number.
  std::uint64_t chunk = 0;
};

// Asks how far a sealed replica has applied its log, and which rows it doubts.
struct DoubtsRequest {
  GroupId group;
};

// Asks for Merge::advance().
struct MergeRequest {
  GroupId group;
  raft::LogIndex last = {};
  std::vector<NodeId> donors = {};
};

// Asks for nothing but an answer.
struct Ping {
  bool unused = false;
};

struct Request {
  std::variant<Ping, ReportRequest, RowsRequest, RefoundRequest, RestartRequest, EntryRequest,
               DoubtsRequest, MergeRequest, ChunkRequest, TailRequest, CatchUpRequest>
      what;
};

struct Reply {
  NodeReport report = {};
  std::vector<kv::Row> rows = {};
  std::string refusal = {};
  raft::LogStart at = {};  // It names the entry, or the state that the rows and ranges are of.
  Bytes entry = {};
  std::vector<kv::KeyRange> missing = {};
  raft::EntryAnswer answer = {};  // Its data travels in `entry`.
  Bytes chunk = {};               // It is an encoded raft::InstallSnapshot or AppendEntries.
};

// The state of a replica can go after the survey, and then seems to have no rows. `reply` answers a
// RowsRequest without `has_unapplied`. Errors: unavailable.
inline Result<void> check_has_state(const Replica& surveyed, const Reply& reply) {
  if (surveyed.applied == raft::LogIndex() || reply.at.index > raft::LogIndex()) return {};
  return Error{ErrorCode::unavailable,
               to_string(surveyed.node) + " has lost its state of " + to_string(surveyed.group)};
}

Bytes encode(const Request& request);
// The result is never empty. A node that does not know these calls answers with nothing.
Bytes encode(const Reply& reply);
// Errors of both: corrupt.
Result<Request> decode_request(BytesView bytes);
Result<Reply> decode_reply(BytesView bytes);

}  // namespace keelson::recovery
