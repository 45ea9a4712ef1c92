// Tested by tests/admin/backup_comparison_test.cc.
#include "admin/backup/backup_comparison.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/raft/epoch.h"

namespace keelson::admin::backup {

namespace {

std::vector<GroupId> missing_in(const Header& header) {
  return header.gaps ? header.gaps->missing() : std::vector<GroupId>();
}

const Summary::Content* find_group(const Summary& summary, GroupId group) {
  const auto found =
      std::ranges::find(summary.groups, group, [](const auto& each) { return each.group.group; });
  return found == summary.groups.end() ? nullptr : &*found;
}

// Whether the last write of `present` is in the history of `next`. Returns nothing if there was no
// write, or if `next` no longer remembers that far back.
std::optional<bool> has_last_write(const kv::SnapshotOrigin& next,
                                   const kv::SnapshotOrigin& present) {
  const std::uint64_t end = present.first_token + present.tokens.size();
  if (present.tokens.empty() || end <= next.first_token) return std::nullopt;
  const std::uint64_t position = end - 1 - next.first_token;
  return position < next.tokens.size() && next.tokens[position] == present.tokens.back();
}

// Within one cluster and one epoch, Raft makes a later state continue an earlier one.
std::string why_group_is_not_continued(const Summary::Content& next,
                                       const Summary::Content* present) {
  const std::string name = to_string(next.group.group);
  // A group that is new may have taken keys from the others before it was recovered.
  const raft::Term term_before = present == nullptr ? raft::Term() : present->group.term;
  if (raft::epoch_of(next.group.term) != raft::epoch_of(term_before)) {
    return fmt::format("a recovery of {} may have lost data since", name);
  }
  if (present == nullptr) return {};
  const std::optional<bool> has_write = has_last_write(next.origin, present->origin);
  if (next.origin.cluster.value == 0 || present->origin.cluster.value == 0) {
    if (has_write != true) return "an earlier release did not record the cluster's identity";
  } else if (next.origin.cluster != present->origin.cluster) {
    return "it is of another cluster with the same name";
  }
  if (next.group.index < present->group.index || next.group.term < present->group.term ||
      has_write == false) {
    return fmt::format("it lacks the latest writes to {}", name);
  }
  return {};
}

}  // namespace

std::string why_not_continued(const Summary& next, const Summary& present) {
  if (next.header.cluster_id != present.header.cluster_id) {
    return fmt::format("it is of cluster {}, not {}", next.header.cluster_id,
                       present.header.cluster_id);
  }
  if (present.groups.empty()) return "the two have no group in common";
  for (const Summary::Content& content : present.groups) {
    const GroupId group = content.group.group;
    if (find_group(next, group) == nullptr) return "it lacks " + to_string(group);
  }
  for (const auto& [key, name] : next.lost_values) {
    if (!present.lost_values.contains(key)) return "it lacks the data of " + name;
  }
  // Keys may have passed through an absent group, of whose recoveries nothing is known.
  const std::optional<Gaps>& gaps = next.header.gaps;
  if (gaps && (!present.header.gaps || gaps->shards != present.header.gaps->shards)) {
    return "it lacks " + names_of(gaps->absent);
  }
  for (const Summary::Content& content : next.groups) {
    std::string why = why_group_is_not_continued(content, find_group(present, content.group.group));
    if (!why.empty()) return why;
  }
  return {};
}

std::vector<GroupId> newly_missing(const Header& next, const Header& present) {
  std::vector<GroupId> lost = missing_in(next);
  const std::vector<GroupId> lost_before = missing_in(present);
  std::erase_if(lost, [&](GroupId group) { return std::ranges::count(lost_before, group) > 0; });
  return lost;
}

}  // namespace keelson::admin::backup
