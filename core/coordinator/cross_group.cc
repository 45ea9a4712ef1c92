// Calls of Store whose keys belong to several groups. Tested by
// tests/core/coordinator/shard_test.cc.
#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/coordinator/coordinator.h"
#include "core/coordinator/token_rows.h"
#include "core/kv/job_mark.h"

namespace keelson::kv {

namespace {

// Between attempts that met somebody else at work.
constexpr Duration kPause = std::chrono::milliseconds(5);

// The conditions of a batch, each part where it belongs.
class SplitConditions {
 public:
  // A range in which nothing is has parts in which nothing is; of any other nobody knows.
  SplitConditions(const std::vector<Condition>& conditions, const ShardMap& shards,
                  std::map<GroupId, GroupCommit::Part>& parts) {
    for (std::size_t i = 0; i < conditions.size(); ++i) {
      const Condition& condition = conditions[i];
      if (condition.kind != Condition::Kind::range_is) {
        add(i, shards.group_of(condition.key), condition, parts);
        continue;
      }
      CHECK(condition.version == RangeDigest().value());
      for (auto& [group, range] : shards.parts_of({condition.key, condition.end})) {
        add(i, group, nothing_between(std::move(range.from), std::move(range.to)), parts);
      }
    }
  }

  // Returns the first position in the batch that any group has refused. Callers order their
  // conditions by which error goes first.
  std::size_t first_failed(const std::map<GroupId, GroupCommit::Part>& parts) const {
    std::size_t first = SIZE_MAX;
    for (const auto& [group, part] : parts) {
      if (!part.failed_condition) continue;
      first = std::min(first, positions_.at(group).at(*part.failed_condition));
    }
    return first;
  }

  void add(std::size_t position, GroupId group, Condition condition,
           std::map<GroupId, GroupCommit::Part>& parts) {
    positions_[group].push_back(position);
    parts[group].conditions.push_back(std::move(condition));
  }

 private:
  std::map<GroupId, std::vector<std::size_t>> positions_;
};

// What is folded may go on in the next shard; and of old versions there may be more than was asked
// for.
void append_rows(ReadReply reply, std::size_t limit, ScanReply& all) {
  for (Row& row : reply.rows) {
    CHECK(all.rows.empty() ||
          (all.is_backward ? row.key < all.rows.back().key : all.rows.back().key <= row.key));
    const bool is_folded = row.value.version == 0;
    if (is_folded && !all.rows.empty() && all.rows.back().key == row.key) continue;
    if (all.rows.size() == limit) {
      all.covered_to = all.is_backward ? all.rows.back().key : row.key;
      return;
    }
    all.rows.push_back({std::move(row.key), std::move(row.value), is_folded});
  }
  all.covered_to = std::move(reply.covered_to);
}

}  // namespace

std::optional<GroupId> Coordinator::only_group_of(const Batch& batch) const {
  std::optional<GroupId> only;
  const auto is_of_another = [&](GroupId group) {
    if (!only) only = group;
    return group != *only;
  };
  for (const Condition& condition : batch.conditions) {
    if (condition.kind != Condition::Kind::range_is) {
      if (is_of_another(group_of(condition.key))) return std::nullopt;
      continue;
    }
    for (const auto& [group, part] : shards().parts_of({condition.key, condition.end})) {
      if (is_of_another(group)) return std::nullopt;
    }
  }
  for (const Mutation& mutation : batch.mutations) {
    if (is_of_another(group_of(mutation.key))) return std::nullopt;
  }
  return only.value_or(default_group());
}

std::optional<GroupId> Coordinator::only_group_of(const std::vector<Bytes>& keys) const {
  if (keys.empty()) return default_group();
  const GroupId only = group_of(keys.front());
  const bool is_only = std::all_of(keys.begin(), keys.end(),
                                   [&](const Bytes& key) { return group_of(key) == only; });
  return is_only ? std::optional(only) : std::nullopt;
}

// A transaction that has read nothing: its conditions are the batch's. One that was in the way of
// another is begun anew, under another name, since nothing of it is left.
// With a `home`, it also writes its token's row there. If that exists, the condition after the
// batch's last one has failed.
Result<BatchOutcome> Coordinator::execute_across(const Batch& batch, Deadline deadline,
                                                 std::optional<GroupId> home) {
  SOMETIMES(env_.marks, "kv: a batch over several groups");
  const std::uint64_t map_version = shards().version();
  while (true) {
    GroupCommit commit = begin_commit(marked_like(batch.token, new_identifier()));
    SplitConditions split(batch.conditions, shards(), commit.parts);
    if (home) {
      if (shards().version() != map_version) return Error{ErrorCode::conflict, "a shard has moved"};
      Mutation row = own_token_row(batch, {.applied = true});
      split.add(batch.conditions.size(), *home, {.key = row.key, .kind = Condition::Kind::absent},
                commit.parts);
      commit.parts[*home].mutations.push_back(std::move(row));
    }
    for (const Mutation& mutation : batch.mutations) {
      commit.parts[group_of(mutation.key)].mutations.push_back(mutation);
    }
    const CommitOutcome outcome = commit.run(deadline);
    switch (outcome.kind) {
      case CommitOutcome::Kind::committed:
        return BatchOutcome{.applied = true, .version = outcome.at.value};
      case CommitOutcome::Kind::unknown: return Error{ErrorCode::timed_out, outcome.why};
      case CommitOutcome::Kind::aborted: break;
    }
    if (commit.failed_condition()) {
      const auto has_failed = [](const auto& part) {
        return part.second.failed_condition.has_value();
      };
      if (std::ranges::count_if(commit.parts, has_failed) > 1)
        SOMETIMES(env_.marks, "kv: conditions of a batch failed in several groups");
      return BatchOutcome{.applied = false, .failed_condition = split.first_failed(commit.parts)};
    }
    if (commit.has_moved()) return Error{ErrorCode::conflict, outcome.why};
    const auto is_given_up = [this](GroupId group) { return client_.has_given_up(group); };
    if (env_.clock.now() + kPause >= deadline.at ||
        std::ranges::any_of(commit.parts, is_given_up,
                            [](const auto& part) { return part.first; })) {
      return Error{ErrorCode::unavailable, outcome.why};
    }
    env_.scheduler.sleep_for(kPause);
  }
}

// The group of the first key keeps the token (token_rows.h).
Result<BatchOutcome> Coordinator::execute_across_once(const Batch& batch, Deadline deadline) {
  CHECK(!batch.conditions.empty() && batch.conditions.front().kind != Condition::Kind::range_is);
  const std::uint64_t map_version = shards().version();
  const Bytes& key = batch.conditions.front().key;
  const GroupId home = group_of(key);
  ReadRequest request = token_request(batch.token);
  request.keys = {key};
  while (true) {
    const auto reply = client_.read(home, request, deadline);
    if (!reply && reply.error().code == ErrorCode::timed_out) {
      return Error{ErrorCode::unavailable, reply.error().message};
    }
    if (!reply) return reply.error();
    TRY(const std::optional<BatchOutcome> known, outcome_in(*reply));
    if (known) SOMETIMES(env_.marks, "kv: a batch over several groups was repeated");
    if (known) return *known;
    // With another map, another sending may have been applied in one group after this read.
    if (shards().version() != map_version) return Error{ErrorCode::conflict, "a shard has moved"};
    TRY(BatchOutcome outcome, execute_across(batch, deadline, home));
    if (outcome.applied || outcome.failed_condition != batch.conditions.size()) return outcome;
  }
}

// A time that is after everything the groups have stamped before: what had been answered before the
// call is there, and what begins after it is not. Until when each group is uncertain about that.
Result<std::map<GroupId, Timestamp>> Coordinator::begin_across(const std::vector<GroupId>& groups,
                                                               Timestamp& at, Deadline deadline) {
  std::map<GroupId, Timestamp> uncertain_until;
  for (const GroupId group : groups) {
    if (uncertain_until.contains(group)) continue;
    TRY(const ReadReply reply, client_.read(group, {.at = Timestamp()}, deadline));
    at = std::max(at, reply.at);
    uncertain_until[group] = reply.uncertain_until;
  }
  return uncertain_until;
}

Result<std::vector<std::optional<VersionedValue>>> Coordinator::get_across(
    const std::vector<Bytes>& keys, Deadline deadline) {
  SOMETIMES(env_.marks, "kv: a read over several groups");
  std::vector<GroupId> groups;
  for (const Bytes& key : keys) groups.push_back(group_of(key));
  Timestamp at;
  TRY(const auto uncertain_until, begin_across(groups, at, deadline));
  std::vector<std::optional<VersionedValue>> values(keys.size());
  for (const auto& [group, until] : uncertain_until) {
    ReadRequest request{.at = at, .uncertain_until = until};
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (groups[i] == group) request.keys.push_back(keys[i]);
    }
    TRY(ReadReply reply, client_.read(group, std::move(request), deadline));
    auto value = reply.values.begin();
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (groups[i] == group) values[i] = std::move(*value++);
    }
  }
  return values;
}

Result<ScanReply> Coordinator::scan_all(const ScanRequest& request, Deadline deadline) {
  auto parts = shards().parts_of({request.from, request.to});
  std::vector<GroupId> groups;
  for (const auto& [group, range] : parts) groups.push_back(group);
  std::optional<Timestamp> at;
  std::map<GroupId, Timestamp> uncertain_until;
  if (std::any_of(groups.begin(), groups.end(), [&](GroupId g) { return g != groups.front(); })) {
    SOMETIMES(env_.marks, "kv: a scan over several groups");
    at.emplace();
    TRY(uncertain_until, begin_across(groups, *at, deadline));
  } else {
    parts = {{groups.front(), KeyRange{request.from, request.to}}};
  }
  ScanReply all{.rows = {}, .covered_to = request.from, .is_backward = request.is_backward};
  if (request.is_backward) std::reverse(parts.begin(), parts.end());
  for (auto& [group, range] : parts) {
    ReadRequest wanted{.range = std::move(range),
                       .rows_limit = request.rows_limit - all.rows.size(),
                       .value_octets = request.value_octets,
                       .folding = request.folding,
                       .at = at,
                       .uncertain_until = uncertain_until[group],
                       .is_backward = request.is_backward};
    const Bytes end = request.is_backward ? wanted.range->from : wanted.range->to;
    TRY(ReadReply reply, client_.read(group, std::move(wanted), deadline));
    if (reply.is_backward != request.is_backward) return ScanReply{{}, request.from};
    append_rows(std::move(reply), request.rows_limit, all);
    if (all.covered_to != end || all.rows.size() == request.rows_limit) break;
  }
  // The end of a shard may be in the middle of what was folded.
  if (!all.rows.empty() && all.rows.back().is_folded) {
    const Bytes after = end_of(all.rows.back().key);
    const bool is_beyond = after.empty() || (!request.to.empty() && request.to < after);
    all.covered_to = is_beyond ? request.to : std::max(all.covered_to, after);
  }
  return all;
}

}  // namespace keelson::kv
