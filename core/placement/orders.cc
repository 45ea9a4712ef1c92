// Tested by tests/core/placement/planner_test.cc.
#include "core/placement/orders.h"

#include <fmt/format.h>

#include "core/placement/cuts.h"
#include "core/placement/ledger.h"

namespace keelson::placement {

namespace {

bool has_one_machine(const Survey& survey) {
  return std::all_of(survey.machines.begin(), survey.machines.end(), [&](const auto& node) {
    return share_machine(node.id, survey.machines.front().id);
  });
}

Result<void> check_ranges(const Configure& order, const Survey& survey) {
  constexpr std::uint64_t kWeekMs = 604'800'000;
  const bool is_single = order.replicas == 1U && has_one_machine(survey);
  if (order.replicas && !is_single && (*order.replicas < 3 || *order.replicas > 99)) {
    return Error{ErrorCode::invalid_argument,
                 "replicas must be from 3 to 99, or 1 in a cluster of one machine"};
  }
  if (order.lost_after_ms && (*order.lost_after_ms < 1000 || *order.lost_after_ms > kWeekMs)) {
    return Error{ErrorCode::invalid_argument, "lost_after_ms must be from a second to a week"};
  }
  if (order.groups_per_machine > 100U) {
    return Error{ErrorCode::invalid_argument, "groups_per_machine must be from 0 to 100"};
  }
  if (order.split_bytes && *order.split_bytes < 1024) {
    return Error{ErrorCode::invalid_argument, "split_bytes must be at least 1024"};
  }
  if (order.split_load && (*order.split_load == 0 || *order.split_load > 1'000'000)) {
    return Error{ErrorCode::invalid_argument, "split_load_us must be from 1 to 1000000"};
  }
  return {};
}

Result<void> take(Directory& directory, const Configure& order, const Survey& survey) {
  TRY(check_ranges(order, survey));
  if (order.is_on == true && !directory.is_on) {
    for (const MachineReport& machine : survey.machines) {
      if (machine.silent_ms == 0) continue;
      return Error{ErrorCode::conflict, to_string(machine.id) + " does not answer"};
    }
  }
  directory.is_on = order.is_on.value_or(directory.is_on);
  directory.is_repair_paused = order.is_repair_paused.value_or(directory.is_repair_paused);
  directory.is_balance_paused = order.is_balance_paused.value_or(directory.is_balance_paused);
  if (order.replicas) directory.replicas = static_cast<std::uint32_t>(*order.replicas);
  if (order.lost_after_ms)
    directory.lost_after_ms = static_cast<std::int64_t>(*order.lost_after_ms);
  directory.groups_per_machine =
      static_cast<std::uint32_t>(order.groups_per_machine.value_or(directory.groups_per_machine));
  directory.split_bytes = order.split_bytes.value_or(directory.split_bytes);
  directory.split_load = order.split_load.value_or(directory.split_load);
  for (Task& task : directory.tasks) {
    if (directory.is_on || task.state != Task::State::open) continue;
    task.state = Task::State::cancelled;
    task.ended_ms = survey.now_ms;
  }
  return {};
}

// Checks that the machines that stay can take the replicas of all that leave.
Result<void> check_room_to_leave(const Directory& directory, const Survey& survey) {
  const Ledger ledger(directory, survey);
  std::size_t staying = 0;
  std::uint64_t room = 0;
  std::uint64_t needed = 0;
  for (const Account& machine : ledger.accounts()) {
    if (machine.is_leaving || machine.is_lost) continue;
    if (core_of(machine.id) == 0) ++staying;
    room = std::min(room + machine.capacity / 100 * kFillPercentMax, std::uint64_t{1} << 62);
  }
  for (const GroupReport& group : survey.groups) {
    needed += directory.replicas * group.bytes.value_or(0);
  }
  if (staying < directory.replicas) {
    return Error{ErrorCode::conflict, fmt::format("{} machines would stay, and each group needs {}",
                                                  staying, directory.replicas)};
  }
  if (needed <= room) return {};
  return Error{
      ErrorCode::conflict,
      fmt::format("the machines that would stay have room for {} MiB, and {} MiB are needed",
                  room >> 20, needed >> 20)};
}

Result<void> take(Directory& directory, const ConfigureMachine& order, const Survey& survey) {
  constexpr std::size_t kNameBytesMax = 64;
  if (find_by_id(survey.machines, order.id) == nullptr) {
    return Error{ErrorCode::not_found, to_string(order.id) + " is not in the cluster"};
  }
  if (std::max(order.zone.value_or("").size(), order.rack.value_or("").size()) > kNameBytesMax) {
    return Error{ErrorCode::invalid_argument, "the name of a zone or rack has at most 64 bytes"};
  }
  if (core_of(order.id) > 0 && (order.zone || order.rack)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{} has the zone and rack of its machine, {}", to_string(order.id),
                             to_string(machine_of(order.id)))};
  }
  MachineSettings settings = directory.settings_of(order.id);
  settings.zone = order.zone.value_or(settings.zone);
  settings.rack = order.rack.value_or(settings.rack);
  settings.is_leaving = order.is_leaving.value_or(settings.is_leaving);
  std::erase_if(directory.machines, [&](const auto& machine) { return machine.id == order.id; });
  directory.machines.push_back(settings);
  if (order.is_leaving != true) return {};
  if (!directory.is_on) return Error{ErrorCode::conflict, "growth is off, so nothing would move"};
  return check_room_to_leave(directory, survey);
}

Result<void> take(Directory& directory, const Pin& order, const Survey& survey) {
  if (find_by_id(survey.groups, order.group) == nullptr) {
    return Error{ErrorCode::not_found, "there is no " + to_string(order.group)};
  }
  std::erase(directory.pinned, order.group);
  if (order.is_pinned) directory.pinned.push_back(order.group);
  return {};
}

Result<void> check_shard_way_back(const Task& back, const Directory& directory,
                                  const Survey& survey) {
  if (group_of(survey.shards, back.shard) != back.source) {
    return Error{ErrorCode::conflict, "the shard has moved again since then"};
  }
  const Ledger ledger(directory, survey);
  const std::uint64_t bytes = find_by_id(survey.groups, back.source)->bytes.value_or(0);
  for (const NodeId voter : find_by_id(survey.groups, back.group)->voters) {
    if (ledger[voter].has_room(bytes)) continue;
    return Error{ErrorCode::conflict, to_string(voter) + " has no room"};
  }
  return {};
}

Result<void> check_way_back(const Task& back, const Directory& directory, const Survey& survey) {
  const auto refuse = [](const std::string& why) { return Error{ErrorCode::conflict, why}; };
  if (!directory.is_on) return refuse("growth is off, so nothing would move");
  for (const Task& task : directory.tasks) {
    const bool is_in_the_way =
        task.group == back.group || (task.moves_shard() && task.source == back.group) ||
        (back.moves_shard() && (task.moves_shard() || task.group == back.source));
    if (task.state != Task::State::open || !is_in_the_way) continue;
    return refuse(fmt::format("{} is busy with task {}", to_string(task.group), task.number));
  }
  const GroupReport& group = *find_by_id(survey.groups, back.group);
  if (back.moves_shard()) return check_shard_way_back(back, directory, survey);
  const bool has_moved_on = back.rule == Rule::lead
                                ? group.leader != back.from || !contains(group.voters, back.to)
                                : !may_vote(group, back.to, back.from) ||
                                      (back.from != kNoNode && !contains(group.voters, back.from));
  if (has_moved_on) return refuse(to_string(group.id) + " has moved again since then");
  if (back.to == kNoNode) {
    if (group.voters.size() > directory.voters_wanted(group.id)) return {};
    return refuse(to_string(group.id) + " would have too few voters");
  }
  const Ledger ledger(directory, survey);
  const Account* const to = find_by_id(ledger.accounts(), back.to);
  if (to == nullptr || !to->is_usable()) return refuse(to_string(back.to) + " is down or leaving");
  if (back.rule == Rule::lead || to->has_room(group.bytes.value_or(0))) return {};
  return refuse(to_string(back.to) + " has no room");
}

Result<void> take(Directory& directory, const Undo& order, const Survey& survey) {
  const auto task = std::find_if(directory.tasks.begin(), directory.tasks.end(),
                                 [&](const Task& one) { return one.number == order.task; });
  if (task == directory.tasks.end()) {
    return Error{ErrorCode::not_found, fmt::format("there is no task {}", order.task)};
  }
  if (task->rule == Rule::create) {
    return Error{ErrorCode::conflict, "a group cannot be removed; pin it to keep it empty"};
  }
  if (task->rule == Rule::join) {
    return Error{ErrorCode::conflict, "tell " + to_string(task->to) + " to leave instead"};
  }
  if (task->moves_shard()) TRY(take(directory, Pin{task->source}, survey));
  TRY(take(directory, Pin{task->group}, survey));
  if (task->state == Task::State::open) {
    task->state = Task::State::cancelled;
    task->ended_ms = survey.now_ms;
  }
  if (task->state == Task::State::cancelled) return {};
  Task back{.rule = task->moves_replica() ? Rule::undo : task->rule,
            .group = task->group,
            .from = task->to,
            .to = task->from,
            .shard = task->shard,
            .source = task->source,
            .bytes = task->bytes,
            .reason = fmt::format("an operator undoes task {}", order.task)};
  if (back.moves_shard()) std::swap(back.group, back.source);
  TRY(check_way_back(back, directory, survey));
  directory.add(back, survey.now_ms);
  return {};
}

}  // namespace

Result<Directory> after_order(Directory directory, const Order& order, const Survey& survey) {
  TRY(std::visit([&](const auto& one) { return take(directory, one, survey); }, order));
  return directory;
}

}  // namespace keelson::placement
