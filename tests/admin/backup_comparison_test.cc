#include "admin/backup/backup_comparison.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/raft/epoch.h"

namespace keelson::admin::backup {
namespace {

// Returns a backup of g0 to g2, which all have keys, without the absent ones.
Summary summary_of(std::uint64_t index, std::vector<GroupId> absent = {}, raft::Term term = {}) {
  Summary summary;
  summary.header.cluster_id = "prod";
  const std::vector<GroupId> all = {GroupId(0), GroupId(1), GroupId(2)};
  for (const GroupId group : all) {
    if (std::ranges::count(absent, group) > 0) continue;
    summary.groups.push_back({.group = {group, raft::LogIndex(index), term},
                              .origin = {ClusterIdentity(7), 5, {105, 106}}});
  }
  if (absent.empty()) return summary;
  summary.header.gaps = Gaps{.absent = std::move(absent)};
  CHECK(summary.header.gaps->shards.apply(kv::FoundShards{all}));
  return summary;
}

Summary with_origin(const kv::SnapshotOrigin& origin) {
  Summary summary = summary_of(20);
  summary.groups[1].origin = origin;
  return summary;
}

Summary with_new_group(raft::Term term) {
  Summary summary = summary_of(20);
  summary.groups.push_back({.group = {GroupId(3), raft::LogIndex(1), term}});
  return summary;
}

TEST(BackupComparison, ABackupContinuesAnotherOnlyWithProof) {
  const GroupId g1(1);
  const GroupId g2(2);
  const ClusterIdentity same(7);
  Summary other_cluster = summary_of(20);
  other_cluster.header.cluster_id = "test";
  Summary new_group_is_down = summary_of(20);
  new_group_is_down.header.gaps = Gaps{.absent = {GroupId(3)}};
  const raft::Term recovered = raft::first_term_of(raft::Epoch(1));
  const struct {
    Summary next;
    std::string why;
    Summary present = summary_of(10);
  } kTable[] = {
      {summary_of(10), ""},
      {summary_of(20), ""},
      {summary_of(20), "", summary_of(10, {g1})},
      {summary_of(20, {g1}), "", summary_of(10, {g1, g2})},
      {summary_of(20, {}, recovered), "", summary_of(10, {}, recovered)},
      {with_new_group(raft::Term(1)), ""},
      {with_origin({same, 6, {106, 107}}), ""},
      {with_origin({same, 7, {107, 108}}), ""},
      {with_origin({{}, 6, {106, 107}}), ""},
      {summary_of(20, {g1}), "it lacks g1"},
      {summary_of(20, {g2}), "it lacks g2", summary_of(10, {g1})},
      {summary_of(30), "it lacks g3", with_new_group(raft::Term(1))},
      {new_group_is_down, "it lacks g3"},
      {summary_of(9), "it lacks the latest writes to g0"},
      {with_origin({same, 4, {104, 105}}), "it lacks the latest writes to g1"},
      {with_origin({same, 6, {206, 207}}), "it lacks the latest writes to g1"},
      {other_cluster, "it is of cluster test, not prod"},
      {with_origin({ClusterIdentity(8), 7, {107}}), "it is of another cluster with the same name"},
      {with_origin({{}, 7, {107}}), "an earlier release did not record the cluster's identity"},
      {summary_of(20, {}, recovered), "a recovery of g0 may have lost data since"},
      {with_new_group(recovered), "a recovery of g3 may have lost data since"},
  };
  for (const auto& row : kTable) EXPECT_EQ(why_not_continued(row.next, row.present), row.why);
}

}  // namespace
}  // namespace keelson::admin::backup
