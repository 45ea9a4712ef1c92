// Versions of what nodes say to each other. Each hello (handshake.h) names the lowest and the
// highest that its node speaks, and both sides use the highest they have in common.
//
//   1   the first: a frame for each Raft message.
//   2   heartbeats and their answers of many groups in one frame (heartbeats.h).
//   3   joint configurations, and TimeoutNow: what a peer of an older one could not read.
//   4   commands that change the shard map and move shards (core/kv/shard_map.h).
//   5   frames between nodes that share a secret are sealed by GMAC (core/transport/frame.h); the
//       blobs of S3 may have several owners (core/s3/store/blobs.h).
//   6   buckets of S3 may have settings that every node must heed: versions, locks, rules, policies
//       (core/s3/store/versions.h).
//   7   tables may have streams, buckets may send events, and queues may have policies; each group
//       has its own ceiling, shards are copied while they are served, and a planner places groups.
//   8   a body that is too large for one frame travels in parts (core/transport/parts.h).
//   9   a shard that moves may have rows whose values are lost (core/kv/lost_value.h).
//   10  each change of a bucket's policy rewrites its record (core/s3/cached_rules.cc).
//   11  nodes tell each other how far their logs have come (core/transport/peer_marks.h), and
//       what their clocks say (core/date/majority_clock.h).
//   12  a forwarded batch says when it was first sent (core/coordinator/batch_sendings.h), and
//       leaders know tagged tokens (core/kv/tokens.h).
//
// A node is only ever sent what belongs to the version agreed with it (MessageSender::version_of),
// so a rolling upgrade mixes two versions in any order of nodes.
#pragma once

#include <cstdint>

namespace keelson::raft {

constexpr std::uint32_t kProtocolVersionMin = 1;
constexpr std::uint32_t kProtocolVersionMax = 12;

// The first that knows FrameKind::heartbeats.
constexpr std::uint32_t kVersionOfHeartbeatFrames = 2;
// The first that knows joint configurations and TimeoutNow.
constexpr std::uint32_t kVersionOfMembership = 3;
// The first whose state machine knows shards.
constexpr std::uint32_t kVersionOfShards = 4;
// The first whose frames are sealed by GMAC.
constexpr std::uint32_t kVersionOfGmacSeals = 5;
// The first whose collector heeds all owners of a blob.
constexpr std::uint32_t kVersionOfSharedBlobs = 5;
// The first that heeds versions, locks, rules and policies of buckets.
constexpr std::uint32_t kVersionOfBucketSettings = 6;
// The first version that writes stream records and S3 events, and enforces queue policies.
constexpr std::uint32_t kVersionOfStreams = 7;
// The first version with a ceiling in each group, CopyRows, and calls of the planner.
constexpr std::uint32_t kVersionOfGrowth = 7;
// The first version that knows FrameKind::part.
constexpr std::uint32_t kVersionOfParts = 8;
// The first version whose state machine knows Row::is_lost.
constexpr std::uint32_t kVersionOfLostValues = 9;
// The first version that gives a bucket's record a new version with each change of its policy.
constexpr std::uint32_t kVersionOfCachedRules = 10;
// The first version that knows FrameKind::recall, and whose pings have a body.
constexpr std::uint32_t kVersionOfMarks = 11;
// The first version whose leaders heed ForwardRequest::first_sent, and know tagged tokens.
constexpr std::uint32_t kVersionOfDatedBatches = 12;
// The first version whose leaders give damaged voters their turns
// (core/repair/state_replacement.h).
constexpr std::uint32_t kVersionOfTurns = 12;

}  // namespace keelson::raft
