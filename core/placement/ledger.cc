// Tested by tests/core/placement/planner_test.cc.
#include "core/placement/ledger.h"

#include <tuple>

#include "core/base/check.h"

namespace keelson::placement {

namespace {

template <typename Accounts>
auto& account_in(Accounts& accounts, NodeId id) {
  auto* const account = find_by_id(accounts, id);
  CHECK(account != nullptr);
  return *account;
}

}  // namespace

std::uint64_t weight_of(const GroupReport& group) {
  if (group.id == kDefaultGroup) return 0;  // Every machine has a replica of it.
  return std::max<std::uint64_t>(group.bytes.value_or(0), 64 << 20);
}

bool may_vote(const GroupReport& group, NodeId node, NodeId from) {
  if (group.id == kDefaultGroup && core_of(node) > 0) return false;
  return std::none_of(group.voters.begin(), group.voters.end(), [=](NodeId voter) {
    return voter == node || (voter != from && share_machine(voter, node));
  });
}

Ledger::Ledger(const Directory& directory, const Survey& survey) : survey_(survey) {
  for (const MachineReport& machine : survey.machines) {
    const std::int64_t patience = directory.lost_after_ms * (machine.is_stopping ? 4 : 1);
    accounts_.push_back({.id = machine.id,
                         .is_up = machine.is_up(),
                         .is_lost = machine.silent_ms >= patience,
                         .capacity = std::min(machine.free_bytes, std::uint64_t{1} << 60)});
  }
  for (const MachineSettings& settings : directory.machines) {
    if (Account* const account = find_by_id(accounts_, settings.id)) {
      account->zone = settings.zone;
      account->rack = settings.rack;
      account->is_leaving = settings.is_leaving;
    }
  }
  for (Account& account : accounts_) {
    if (core_of(account.id) == 0) continue;
    const Account* const first = find_by_id(accounts_, machine_of(account.id));
    if (first == nullptr) continue;
    account.zone = first->zone;
    account.rack = first->rack;
    account.is_leaving = account.is_leaving || first->is_leaving;
  }
  for (const GroupReport& group : survey.groups) {
    if (group.leader != kNoNode) account_in(accounts_, group.leader).load += load_of(group);
    if (group.id == kDefaultGroup) continue;
    for (const NodeId voter : group.voters) {
      Account& account = account_in(accounts_, voter);
      account.held += group.bytes.value_or(0);
      account.capacity += group.bytes.value_or(0);
      account.weight += weight_of(group);
      account.groups.push_back(&group);
    }
  }
  for (const Task& task : directory.tasks) {
    if (task.state == Task::State::open) book(task);
    if (task.rule != Rule::lead || survey.now_ms >= task.begun_ms + directory.lead_interval_ms()) {
      continue;
    }
    if (Account* const to = find_by_id(accounts_, task.to)) to->took_lead = true;
  }
}

void Ledger::book(const Task& task) {
  const GroupReport* const group = find_by_id(survey_.groups, task.group);
  if (group == nullptr) return;
  Account* const from = find_by_id(accounts_, task.from);
  Account* const to = find_by_id(accounts_, task.to);
  if (task.moves_shard()) {
    for (const NodeId voter : group->voters) account_in(accounts_, voter).arriving += task.bytes;
  }
  if (task.rule == Rule::lead && from != nullptr && to != nullptr && group->leader == task.from) {
    from->load -= load_of(*group);
    to->load += load_of(*group);
    to->took_lead = true;
  }
  if (!task.moves_replica() || task.group == kDefaultGroup) return;
  if (from != nullptr && contains(group->voters, task.from)) {
    ++from->tasks;
    from->departing += group->bytes.value_or(0);
    from->weight -= weight_of(*group);
  }
  if (to != nullptr && !contains(group->voters, task.to)) {
    ++to->tasks;
    to->arriving += group->bytes.value_or(task.bytes);
    to->weight += weight_of(*group);
  }
}

const Account& Ledger::operator[](NodeId id) const {
  return account_in(accounts_, id);
}

Neighbours Ledger::neighbours(const GroupReport& group, const Account& machine,
                              NodeId without) const {
  Neighbours count;
  if (machine.zone.empty() && machine.rack.empty()) return count;
  for (const NodeId voter : group.voters) {
    const Account& other = (*this)[voter];
    if (voter == machine.id || voter == without || other.zone != machine.zone) continue;
    if (!machine.zone.empty()) ++count.in_zone;
    if (!machine.rack.empty() && other.rack == machine.rack) ++count.in_rack;
  }
  return count;
}

const Account* Ledger::best_place(const GroupReport& group, NodeId from) const {
  const Account* best = nullptr;
  std::tuple<Neighbours, bool, bool, std::uint64_t> best_rank;
  for (const Account& machine : accounts_) {
    if (!machine.is_usable() || !may_vote(group, machine.id, from)) continue;
    const bool is_learner = group.id == kDefaultGroup || contains(group.learners, machine.id);
    const bool has_data = group.id == kDefaultGroup || contains(group.caught_up, machine.id);
    if (!has_data && !machine.has_room(group.bytes.value_or(0))) continue;
    const std::tuple rank(neighbours(group, machine, from), !is_learner, machine.is_busy(),
                          machine.weight);
    if (best != nullptr && rank >= best_rank) continue;
    best = &machine;
    best_rank = rank;
  }
  return best;
}

}  // namespace keelson::placement
