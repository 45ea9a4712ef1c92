// What the invariants need to know of a Raft log, including the part that compaction has cut.
// Quorums are counted here a second time, because the core's own arithmetic is under test.
#pragma once

#include <cstdint>
#include <vector>

#include "core/raft/epoch.h"
#include "core/raft/log.h"

namespace keelson::scenarios {

// A set of disks, with one bit for each.
using DiskSet = std::uint64_t;

// Explored nodes count their incarnations from 0. REQUIRES: if any has a second disk, ids are < 8.
inline std::size_t disk_number(NodeId id, Incarnation incarnation) {
  return id.value + 8 * incarnation.value;
}

struct VoterSets {
  DiskSet incoming = 0;
  DiskSet outgoing = 0;  // Is empty unless the configuration is joint.

  static VoterSets of(const raft::Configuration& configuration);
  bool have_quorum_in(DiskSet disks) const;
  bool operator==(const VoterSets&) const = default;
};

// Returns how many entries of its epoch a log has up to this index.
inline std::size_t length_at(raft::LogIndex index) {
  const bool is_recovered = index.value >> raft::kBitsInEpoch != 0;
  return (index.value & UINT32_MAX) + (is_recovered ? 1 : 0);
}

std::uint64_t hash_of_prefix(std::uint64_t before, const raft::Entry& entry);

// Has the entries of one epoch, from the first.
class LogSummary {
 public:
  struct Item {
    raft::Term term;
    std::uint64_t prefix = 0;  // The hash of the log up to this entry.
    VoterSets voters;          // They are in force after this entry.
  };

  explicit LogSummary(const VoterSets& founders) : items_{{.term = {}, .voters = founders}} {}

  std::size_t length() const { return items_.size() - 1; }
  // Describes the prefix of this length, which may be 0.
  const Item& at(std::size_t prefix_length) const { return items_.at(prefix_length); }
  const Item& last() const { return items_.back(); }
  bool holds(const raft::LogStart& entry) const;

  // Replaces all entries of its index and above.
  void put(const raft::Entry& entry);
  void cut_after(raft::LogIndex index);
  // Becomes equal to the log. REQUIRES: it holds the log's start.
  void follow(const raft::Log& log);

  // A snapshot carries these bytes. They never leave the process.
  Bytes to_bytes() const;
  void assign(BytesView bytes);

 private:
  std::vector<Item> items_;
};

}  // namespace keelson::scenarios
