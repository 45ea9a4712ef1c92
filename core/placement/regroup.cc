// Tested by tests/core/placement/regroup_test.cc and the scenarios of growth.
#include "core/placement/regroup.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <utility>

#include "core/placement/cuts.h"

namespace keelson::placement {

namespace {

// Two groups are merged below this fraction of the limits for a split, so no split follows soon.
constexpr std::uint64_t kMergeDivisor = 4;

class Regrouper {
 public:
  Regrouper(const Directory& directory, const Survey& survey, const Ledger& ledger,
            const std::function<bool(const GroupReport&)>& is_free)
      : directory_(directory), survey_(survey), ledger_(ledger), is_free_(is_free) {
    for (std::size_t i = 0; i < survey.shards.size(); ++i) {
      shards_[survey.shards[i].group].push_back(i);
    }
    for (const Task& task : directory.tasks) {
      const bool is_recent = survey.now_ms < task.ended_ms + directory.rest_ms();
      if (task.rule != Rule::split || !is_recent) continue;
      resting_.insert({task.group, task.source});
    }
    for (const Account& machine : ledger.accounts()) {
      if (!machine.is_leaving) wanted_ += directory.groups_per_machine;
    }
  }

  Regrouping run() && {
    empty_default_group();
    if (directory_.groups_per_machine == 0) return std::move(next_);
    for (const GroupReport& group : survey_.groups) {
      if (!next_.task && may_give(group)) split_if_too_large(group);
    }
    const std::size_t in_use = shards_.size() - shards_.count(kDefaultGroup);
    if (!next_.task && in_use < wanted_) split_widest(in_use);
    if (!next_.task && in_use > wanted_) merge_smallest();
    return std::move(next_);
  }

 private:
  bool has_keys(const GroupReport& group) const { return shards_.contains(group.id); }
  bool may_give(const GroupReport& group) const {
    return group.id != kDefaultGroup && has_keys(group) && is_free_(group);
  }
  const Bytes& first_key_of(const GroupReport& group) const {
    return survey_.shards[shards_.at(group.id).front()].from;
  }

  bool is_whole(const GroupReport& group) const {
    return is_free_(group) && group.voters.size() >= directory_.replicas &&
           std::all_of(group.voters.begin(), group.voters.end(),
                       [this](NodeId voter) { return ledger_[voter].is_up; });
  }
  bool may_take(const GroupReport& group, std::uint64_t bytes) const {
    return group.id != kDefaultGroup && is_whole(group) &&
           std::all_of(group.voters.begin(), group.voters.end(),
                       [&](NodeId voter) { return ledger_[voter].has_room(bytes); });
  }

  void empty_default_group() {
    const GroupReport& source = survey_.groups.front();
    if (!has_keys(source) || !is_free_(source)) return;
    Task task{.rule = Rule::keys,
              .shard = first_key_of(source),
              .source = source.id,
              .bytes = *source.bytes,
              .reason = "every machine holds g0, so it should hold no user data"};
    const GroupReport* best = nullptr;
    for (const GroupReport& group : survey_.groups) {
      if (!may_take(group, *source.bytes)) continue;
      if (best == nullptr || group.bytes < best->bytes) best = &group;
    }
    if (best != nullptr) return give_to(*best, std::move(task));
    if (survey_.groups.size() == 1 && directory_.groups_per_machine > 0) {
      return create_group(*source.bytes, task.reason);
    }
    next_.waits.emplace_back("g0 keeps its keys until a group is free and has room");
  }

  void split_if_too_large(const GroupReport& group) {
    const bool is_large = *group.bytes > directory_.split_bytes;
    // The load is a mean of minutes, so it says nothing soon after a split.
    const bool is_busy = group.load > directory_.split_load && !resting_.contains(group.id);
    if (!is_large && !is_busy) return;
    std::string reason =
        is_large ? fmt::format("{} has {} MiB", to_string(group.id), *group.bytes >> 20)
                 : fmt::format("{} needs {} % of a core", to_string(group.id), group.load / 10'000);
    if (!group.half) {
      return next_.waits.push_back(
          reason + ", and is not split: nearly all its data is one bucket, partition or queue");
    }
    // A measurement from before the last split names keys that are gone.
    if (group_of(survey_.shards, group.half->from) != group.id) return;
    split(group, *group.half, std::move(reason));
  }

  // Halves the widest range of spreads, so that buckets of the future are spread evenly.
  void split_widest(std::size_t in_use) {
    std::optional<std::size_t> widest;
    std::uint64_t width = 1;
    for (std::size_t i = 0; i < survey_.shards.size(); ++i) {
      const GroupReport* const group = find_by_id(survey_.groups, survey_.shards[i].group);
      if (group == nullptr || group->id == kDefaultGroup || directory_.is_pinned(group->id)) {
        continue;
      }
      if (width_of(survey_.shards, i) <= width) continue;
      widest = i;
      width = width_of(survey_.shards, i);
    }
    if (!widest) return;
    const GroupReport& group = *find_by_id(survey_.groups, survey_.shards[*widest].group);
    if (!is_free_(group)) return;
    split(group, {middle_of(survey_.shards, *widest), *group.bytes},
          fmt::format("the machines want {} groups with keys, and have {}", wanted_, in_use));
  }

  // Gives the part to a group without keys, or first creates one.
  void split(const GroupReport& source, const Part& part, std::string reason) {
    bool is_one_coming = false;
    for (const GroupReport& group : survey_.groups) {
      if (group.id == kDefaultGroup || has_keys(group) || directory_.is_pinned(group.id)) continue;
      if (may_take(group, part.bytes)) {
        return give_to(group, {.rule = Rule::split,
                               .shard = part.from,
                               .source = source.id,
                               .bytes = part.bytes,
                               .reason = std::move(reason)});
      }
      is_one_coming = is_one_coming || !is_whole(group);
    }
    if (!is_one_coming) create_group(part.bytes, reason);
  }

  // The group with the higher number gives, so two groups never swap their shards.
  void merge_smallest() {
    std::vector<const GroupReport*> cold;
    for (const GroupReport& group : survey_.groups) {
      const bool is_cold = group.load <= directory_.split_load / kMergeDivisor / 2;
      if (may_give(group) && is_cold && !resting_.contains(group.id)) cold.push_back(&group);
    }
    if (cold.size() < 2) return;
    std::stable_sort(cold.begin(), cold.end(),
                     [](const auto* a, const auto* b) { return a->bytes < b->bytes; });
    const bool is_in_order = cold[0]->id < cold[1]->id;
    const GroupReport& target = *cold[is_in_order ? 0 : 1];
    const GroupReport& source = *cold[is_in_order ? 1 : 0];
    const std::uint64_t together = *source.bytes + *target.bytes;
    if (together >= directory_.split_bytes / kMergeDivisor) return;
    if (!may_take(target, *source.bytes)) return;
    give_to(target,
            {.rule = Rule::merge,
             .shard = first_key_of(source),
             .source = source.id,
             .bytes = *source.bytes,
             .reason = fmt::format("both have little load, and {} MiB together", together >> 20)});
  }

  void give_to(const GroupReport& target, Task task) {
    task.group = target.id;
    next_.task = std::move(task);
  }

  // Returns the reason why no group can be created now, or an empty text.
  std::string obstacle() const {
    if (survey_.groups.size() >= kGroupsMax) return fmt::format("there are {}", kGroupsMax);
    for (const MachineReport& machine : survey_.machines) {
      if (!machine.is_up() || machine.groups_known == survey_.groups.size()) continue;
      return fmt::format("{} knows {} of {} groups", to_string(machine.id), machine.groups_known,
                         survey_.groups.size());
    }
    return {};
  }

  void create_group(std::uint64_t bytes, const std::string& reason) {
    GroupReport group{.id = GroupId(survey_.groups.size()), .bytes = bytes};
    NewGroup created{.id = group.id};
    std::string why_not = obstacle();
    while (why_not.empty() && group.voters.size() < directory_.replicas) {
      if (const Account* const place = ledger_.best_place(group, kNoNode)) {
        group.voters.push_back(place->id);
        created.founders.push_back(
            {place->id, find_by_id(survey_.machines, place->id)->incarnation});
      } else {
        why_not = fmt::format("it needs {} machines with room", directory_.replicas);
      }
    }
    if (!why_not.empty()) {
      return next_.waits.push_back(fmt::format("{}, but no group is created: {}", reason, why_not));
    }
    next_.new_group = std::move(created);
    give_to(group, {.rule = Rule::create, .reason = reason});
  }

  const Directory& directory_;
  const Survey& survey_;
  const Ledger& ledger_;
  const std::function<bool(const GroupReport&)>& is_free_;
  std::map<GroupId, std::vector<std::size_t>> shards_;  // Has the positions of each group's shards.
  std::set<GroupId> resting_;                           // These groups were split a short time ago.
  std::size_t wanted_ = 0;                              // The number of groups with keys.
  Regrouping next_;
};

}  // namespace

Regrouping regroup(const Directory& directory, const Survey& survey, const Ledger& ledger,
                   const std::function<bool(const GroupReport&)>& is_free) {
  return Regrouper(directory, survey, ledger, is_free).run();
}

}  // namespace keelson::placement
