// A snapshot's stream read once more on its way into or out of a backup: what its content is, apart
// from which log it was a state of and who belonged to the group; and the same content as the
// beginning of another cluster.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/cluster_identity.h"
#include "core/base/result.h"

namespace keelson::kv {

// The evidence of which history a snapshot in a backup belongs to.
struct SnapshotOrigin {
  // A backup has this in place of the group's configuration, which no release reads there.
  static Bytes encode(ClusterIdentity cluster);

  ClusterIdentity cluster = {};  // It is 0 in the backups of earlier releases.
  // The hashes of the latest writes' random tokens, by their numbers in the group's history.
  std::uint64_t first_token = 0;
  std::vector<std::uint64_t> tokens = {};
};

class SnapshotContent {
 public:
  // Takes the next bytes of the stream, cut anywhere. Appends to `renewed`, unless it is null, the
  // records that are whole by now, of a configuration without members. Errors: invalid_argument (no
  // such stream: the message says why).
  Result<void> put(BytesView bytes, Bytes* renewed);

  // The stream has come to its end, and its checksum is right.
  bool is_complete() const { return is_complete_; }

  // Over all keys, versions, values and remembered tokens in order: equal for two states exactly
  // when these are. Not over what a cluster renews by itself, the group's clock and old versions
  // (core/kv/rows.h), which only the stream's checksum covers. REQUIRES: is_complete().
  std::uint64_t digest() const;
  const SnapshotOrigin& origin() const { return origin_; }
  // Returns the keys whose values are lost, each with its name for people.
  const std::map<Bytes, std::string>& lost() const { return lost_; }

 private:
  Bytes rest_;  // Of a record whose end has not come.
  Bytes scratch_;
  SnapshotOrigin origin_;
  std::map<Bytes, std::string> lost_;
  std::uint64_t checksum_ = 0;
  std::uint64_t renewed_checksum_ = 0;
  std::uint64_t digest_ = 0;
  bool has_header_ = false;
  bool is_complete_ = false;
};

}  // namespace keelson::kv
