// Tested by tests/scenarios/node/explore/explored_cluster_test.cc and the scenario raft_walk.
#include "scenarios/node/explore/log_summary.h"

#include <bit>
#include <cstring>

#include "core/base/check.h"
#include "core/raft/messages.h"

namespace keelson::scenarios {

VoterSets VoterSets::of(const raft::Configuration& configuration) {
  const auto voters_among = [](const std::map<NodeId, raft::Member>& members) {
    DiskSet voters = 0;
    for (const auto& [id, member] : members) {
      if (member.is_voter) voters |= DiskSet{1} << disk_number(id, member.incarnation);
    }
    return voters;
  };
  return {voters_among(configuration.members), voters_among(configuration.outgoing)};
}

bool VoterSets::have_quorum_in(DiskSet disks) const {
  const auto has_majority_of = [disks](DiskSet voters) {
    return 2 * std::popcount(disks & voters) > std::popcount(voters);
  };
  return has_majority_of(incoming) && (outgoing == 0 || has_majority_of(outgoing));
}

std::uint64_t hash_of_prefix(std::uint64_t before, const raft::Entry& entry) {
  return hash64(entry.data,
                before * 31 + entry.term.value * 7 + static_cast<std::uint64_t>(entry.kind) + 1);
}

bool LogSummary::holds(const raft::LogStart& entry) const {
  return length_at(entry.index) <= length() && at(length_at(entry.index)).term == entry.term;
}

void LogSummary::put(const raft::Entry& entry) {
  CHECK(length_at(entry.index) <= length() + 1);
  items_.resize(length_at(entry.index));
  Item item{entry.term, hash_of_prefix(last().prefix, entry), last().voters};
  if (is_configuration(entry.kind)) {
    const auto configuration = raft::decode_configuration(entry.data);
    CHECK(configuration.has_value());
    item.voters = VoterSets::of(*configuration);
  }
  items_.push_back(item);
}

void LogSummary::cut_after(raft::LogIndex index) {
  CHECK(length_at(index) <= length());
  items_.resize(length_at(index) + 1);
}

void LogSummary::follow(const raft::Log& log) {
  raft::LogIndex common = log.last_index();
  while (!holds({common, log.term_at(common)})) common = common.previous();
  cut_after(common);
  for (; common < log.last_index(); common = common.next()) put(log.at(common.next()));
}

Bytes LogSummary::to_bytes() const {
  Bytes bytes(items_.size() * sizeof(Item), '\0');
  std::memcpy(bytes.data(), items_.data(), bytes.size());
  return bytes;
}

void LogSummary::assign(BytesView bytes) {
  CHECK(!bytes.empty() && bytes.size() % sizeof(Item) == 0);
  items_.resize(bytes.size() / sizeof(Item));
  std::memcpy(items_.data(), bytes.data(), bytes.size());
}

}  // namespace keelson::scenarios
