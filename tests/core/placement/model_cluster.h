// A cluster as tables, on which the planner's steps take effect at once. It checks the rules that
// must always hold after each step.
#pragma once

#include <gtest/gtest.h>

#include "core/placement/cuts.h"
#include "core/placement/orders.h"
#include "core/placement/planner.h"
#include "core/placement/steps.h"

namespace keelson::placement {

constexpr std::uint64_t kGiB = std::uint64_t{1} << 30;
constexpr std::int64_t kMinute = 60'000;

class ModelCluster {
 public:
  // Each group has `copies` voters on neighbouring machines, and the lowest of them leads.
  ModelCluster(std::size_t machines, std::size_t groups, std::size_t copies) {
    directory.is_on = true;
    survey.groups.push_back({.id = kDefaultGroup, .leader = NodeId(1), .bytes = 0});
    for (std::size_t i = 0; i < machines; ++i) add_machine(100 * kGiB);
    for (std::size_t i = 1; i <= std::min<std::size_t>(machines, 5); ++i) {
      take({.kind = Step::Kind::promote, .to = NodeId(i)});
    }
    for (std::size_t number = 1; number <= groups; ++number) {
      survey.groups.push_back({.id = GroupId(number), .bytes = kGiB});
      for (std::size_t i = 0; i < copies; ++i) {
        const NodeId to(1 + (number + i) % machines);
        take({.kind = Step::Kind::add_learner, .group = GroupId(number), .to = to});
        take({.kind = Step::Kind::promote, .group = GroupId(number), .to = to});
      }
      const auto& voters = survey.groups.back().voters;
      survey.groups.back().leader = *std::min_element(voters.begin(), voters.end());
    }
  }

  NodeId add_machine(std::uint64_t bytes) {
    const NodeId id(survey.machines.size() + 1);
    survey.machines.push_back({.id = id, .free_bytes = bytes});
    take({.kind = Step::Kind::add_learner, .to = id});
    return id;
  }

  MachineReport& machine(NodeId id) { return *find_by_id(survey.machines, id); }

  void silence(NodeId id) {
    machine(id).silent_ms = 1;
    for (GroupReport& group : survey.groups) {
      for (const NodeId voter : group.voters) {
        if (group.leader == id && machine(voter).is_up()) group.leader = voter;
      }
    }
  }

  Result<void> order(const Order& order) {
    TRY(directory, after_order(directory, order, survey));
    return {};
  }

  // Lets the time pass, plans once, and takes one step of each task. Returns the number of steps.
  std::size_t round(std::int64_t ms) {
    survey.now_ms += ms;
    for (MachineReport& one : survey.machines) one.silent_ms += one.silent_ms > 0 ? ms : 0;
    for (MachineReport& one : survey.machines) one.groups_known = survey.groups.size();
    Plan made = plan(std::move(directory), survey);
    directory = std::move(made.directory);
    waits = std::move(made.waits);
    std::size_t steps = found_groups();
    for (const Task& task : directory.tasks) {
      if (const auto step = next_step(task, directory, survey)) {
        take(*step);
        EXPECT_GE(survey.groups[task.group.value].voters.size(), 3U);
        ++steps;
      }
    }
    return steps;
  }

  // Runs until nothing happens, even after all times of rest have passed.
  void settle() {
    for (int i = 0; i < 2000; ++i) {
      if (round(kMinute) == 0 && round(61 * kMinute) == 0) return;
    }
    ADD_FAILURE() << "the planner does not come to rest";
  }

  std::size_t groups_on(NodeId id) const {
    return static_cast<std::size_t>(
        std::count_if(survey.groups.begin() + 1, survey.groups.end(),
                      [id](const GroupReport& group) { return contains(group.voters, id); }));
  }

  // Gives each group the size of its rows, as its leader would.
  void measure() {
    for (GroupReport& group : survey.groups) {
      Sizes sizes(group.id, survey.shards);
      for (const auto& [key, bytes] : rows) {
        if (group_of(survey.shards, key) == group.id) sizes.add(key, bytes);
      }
      group.bytes = sizes.total();
      group.half = sizes.half();
    }
  }

  std::map<Bytes, std::uint64_t> rows;  // Has the size of each row, for tests with shards.
  Directory directory;
  Survey survey;
  std::vector<std::string> waits;
  std::size_t moves_undone = 0;  // Counts replicas that came back to a machine within an hour.

 private:
  std::size_t found_groups() {
    if (directory.new_groups.empty()) return 0;
    const NewGroup& last = directory.new_groups.back();
    if (last.id.value < survey.groups.size()) return 0;
    survey.groups.push_back({.id = last.id, .leader = last.founders.front().id, .bytes = 0});
    for (const Founder& founder : last.founders) {
      take({.kind = Step::Kind::add_learner, .group = last.id, .to = founder.id});
      take({.kind = Step::Kind::promote, .group = last.id, .to = founder.id});
    }
    return 1;
  }

  void move_shard(const Step& step) {
    ASSERT_EQ(group_of(survey.shards, step.shard), step.source);
    auto at = std::partition_point(survey.shards.begin(), survey.shards.end(),
                                   [&](const Shard& shard) { return shard.from < step.shard; });
    if (at == survey.shards.end() || at->from != step.shard) at = survey.shards.insert(at, Shard{});
    *at = {step.shard, step.group};
    measure();
  }

  void take(const Step& step) {
    using Kind = Step::Kind;
    if (step.kind == Kind::move_shard) return move_shard(step);
    GroupReport& group = survey.groups[step.group.value];
    if (step.kind == Kind::add_learner && find_by_id(survey.machines, step.to) == nullptr) {
      const auto after = std::partition_point(survey.machines.begin(), survey.machines.end(),
                                              [&](const auto& one) { return one.id < step.to; });
      survey.machines.insert(after, {.id = step.to, .free_bytes = 100 * kGiB});
    }
    if (step.kind == Kind::hand_over) group.leader = step.to;
    if (step.kind == Kind::add_learner) {
      ASSERT_GE(machine(step.to).free_bytes, *group.bytes) << "a move fills a disk";
      machine(step.to).free_bytes -= *group.bytes;
      group.learners.push_back(step.to);
      group.caught_up.push_back(step.to);
      const auto left = left_at_.find({group.id, step.to});
      if (left != left_at_.end() && survey.now_ms < left->second + 60 * kMinute) ++moves_undone;
    }
    if (step.kind == Kind::promote || step.kind == Kind::replace) {
      ASSERT_EQ(std::erase(group.learners, step.to), 1U);
      group.voters.push_back(step.to);
    }
    if (step.kind == Kind::demote) {
      std::erase(group.voters, step.from);
      group.learners.push_back(step.from);
    }
    if (step.kind == Kind::remove || step.kind == Kind::replace) {
      ASSERT_NE(group.leader, step.from) << "the lead must leave first";
      for (auto* nodes : {&group.voters, &group.learners, &group.caught_up})
        std::erase(*nodes, step.from);
      machine(step.from).free_bytes += *group.bytes;
      left_at_[{group.id, step.from}] = survey.now_ms;
      if (group.id == kDefaultGroup) {
        std::erase_if(survey.machines, [&](const auto& one) { return one.id == step.from; });
      }
    }
  }

  std::map<std::pair<GroupId, NodeId>, std::int64_t> left_at_;
};

}  // namespace keelson::placement
