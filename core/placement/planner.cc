// Tested by tests/core/placement/planner_test.cc and the scenarios of growth.
// Tested by tests/core/placement/stalls_test.cc.
#include "core/placement/planner.h"

#include <fmt/format.h>

#include <set>
#include <tuple>
#include <utility>

#include "core/placement/ledger.h"
#include "core/placement/regroup.h"
#include "core/placement/steps.h"
#include "core/runtime/knob.h"

namespace keelson::placement {

namespace {

constexpr Knob<std::uint64_t> kTasksKept{"placement.planner.tasks_kept", 200, 1};

// True if the reason for an open task is gone, or the task cannot end. A learner that it leaves
// behind is removed as a surplus.
bool is_obsolete(const Task& task, const Directory& directory, const Survey& survey,
                 const Ledger& ledger) {
  const GroupReport* const group = find_by_id(survey.groups, task.group);
  if (task.rule == Rule::create) return false;
  if (task.rule == Rule::join) return directory.is_paused(task.rule);
  if (group == nullptr) return true;
  if (task.moves_shard()) {
    return !survey.is_shard_moving && (directory.is_paused(task.rule) || group->leader == kNoNode);
  }
  if (group->leader == kNoNode || group->is_changing) return false;
  const Account* const from = find_by_id(ledger.accounts(), task.from);
  const Account* const to = find_by_id(ledger.accounts(), task.to);
  if (task.rule == Rule::lead) {
    return group->leader != task.from || !contains(group->voters, task.to) || !to->is_usable() ||
           contains(group->unfit, task.to) || directory.is_paused(task.rule);
  }
  if (from != nullptr && task.rule == Rule::repair && from->is_up) return true;
  if (from != nullptr && task.rule == Rule::leave && !from->is_leaving) return true;
  if (directory.is_repair_paused && directory.is_paused(task.rule)) return false;
  // A task that is paused or cannot remove its voter must not keep the group from being repaired.
  if (task.to == kNoNode || contains(group->voters, task.to)) {
    return !next_step(task, directory, survey);
  }
  if (to == nullptr || to->is_lost || to->is_leaving || directory.is_paused(task.rule)) return true;
  if (!may_vote(*group, task.to, task.from)) return true;
  return task.group != kDefaultGroup && to->is_up && to->percent_full() > kTooFullPercent;
}

void end_tasks(Directory& directory, const Survey& survey) {
  const Ledger ledger(directory, survey);
  for (Task& task : directory.tasks) {
    if (task.state != Task::State::open) continue;
    const bool has_succeeded = is_done(task, survey);
    if (!has_succeeded && !is_obsolete(task, directory, survey, ledger)) continue;
    task.state = has_succeeded ? Task::State::done : Task::State::cancelled;
    task.ended_ms = survey.now_ms;
  }
  std::erase_if(directory.tasks, [&](const Task& task) {
    return task.state != Task::State::open && task.number + kTasksKept() <= directory.last_task &&
           task.ended_ms + directory.rest_ms() < survey.now_ms;
  });
}

class Planner {
 public:
  Planner(Plan& plan, const Survey& survey)
      : directory_(plan.directory),
        waits_(plan.waits),
        stalls_(plan.stalls),
        survey_(survey),
        ledger_(directory_, survey) {
    for (const Task& task : directory_.tasks) {
      if (task.state == Task::State::open) note_open(task);
      const bool is_recent = survey.now_ms < task.ended_ms + directory_.rest_ms();
      if (task.state != Task::State::done || !is_recent) continue;
      if (task.rule == Rule::lead) former_leaders_.emplace(task.group, task.from);
      if (task.moves_replica() && task.to != kNoNode) resting_.insert(task.group);
    }
  }

  void run() {
    for (const GroupReport& group : survey_.groups) {
      if (group.leader == kNoNode) wait("{} has no leader and is left alone", to_string(group.id));
    }
    std::size_t machines = 0;
    std::size_t silent = 0;
    for (const Account& node : ledger_.accounts()) {
      if (core_of(node.id) > 0) continue;
      ++machines;
      if (!node.is_up && !node.is_leaving) ++silent;
    }
    if (3 * silent >= machines) {
      return stall("{} of {} machines are silent. The network may be at fault, so nothing moves",
                   silent, machines);
    }
    apply(Rule::repair, &Planner::repair);
    apply(Rule::leave, &Planner::empty_leaving_machines);
    apply(Rule::surplus, &Planner::remove_surplus);
    apply(Rule::zones, &Planner::spread_over_zones);
    move_keys();
    admit_siblings();
    relieve_full_disks();
    // Weights say little while replicas are still being removed.
    if (!has_surplus_) balance_replicas();
    if (!has_surplus_) apply(Rule::lead, &Planner::balance_lead);
  }

 private:
  void apply(Rule rule, void (Planner::*to_group)(const GroupReport&)) {
    for (const GroupReport& group : survey_.groups) {
      if (may_move(group, rule)) (this->*to_group)(group);
    }
  }

  bool may_move(const GroupReport& group, Rule rule) const {
    if (directory_.is_paused(rule) || group.leader == kNoNode || group.is_changing ||
        !group.bytes || occupied_.contains(group.id)) {
      return false;
    }
    if (rule == Rule::repair || rule == Rule::leave) return true;
    const bool rests =
        (rule == Rule::space || rule == Rule::balance) && resting_.contains(group.id);
    return !rests && !directory_.is_pinned(group.id);
  }

  void repair(const GroupReport& group) {
    for (const NodeId voter : group.voters) {
      if (ledger_[voter].is_lost && !ledger_[voter].is_leaving) {
        return move(group, Rule::repair, voter, to_string(voter) + " is lost");
      }
    }
    const std::size_t wanted = directory_.voters_wanted(group.id);
    if (group.voters.size() >= wanted) return;
    // The default group makes do with fewer voters in a small cluster.
    if (group.voters.size() >= directory_.replicas && !ledger_.best_place(group, kNoNode)) return;
    move(group, Rule::repair, kNoNode,
         fmt::format("it has {} of {} voters", group.voters.size(), wanted));
  }

  void empty_leaving_machines(const GroupReport& group) {
    for (const auto* const members : {&group.voters, &group.learners}) {
      for (const NodeId member : *members) {
        if (!ledger_[member].is_leaving) continue;
        // The default group has its address, so a machine leaves that group last.
        if (group.id == kDefaultGroup && (may_hold_data(member) || has_siblings(member))) continue;
        return move(group, Rule::leave, member, to_string(member) + " is leaving");
      }
    }
  }

  // True for a machine's first node while others of it are members.
  bool has_siblings(NodeId first) const {
    return std::any_of(survey_.machines.begin(), survey_.machines.end(), [first](const auto& node) {
      return node.id != first && machine_of(node.id) == first;
    });
  }

  bool may_hold_data(NodeId machine) const {
    return std::any_of(survey_.groups.begin() + 1, survey_.groups.end(), [&](const auto& group) {
      return group.leader == kNoNode || group.is_changing || contains(group.voters, machine) ||
             contains(group.learners, machine);
    });
  }

  void remove_surplus(const GroupReport& group) {
    const std::size_t wanted = directory_.voters_wanted(group.id);
    if (group.voters.size() < wanted) return;
    if (group.id != kDefaultGroup && !group.learners.empty()) {
      return move(group, Rule::surplus, group.learners.front(), "no task needs this learner");
    }
    if (group.voters.size() == wanted) return;
    const auto rank = [&](NodeId id) {
      const Account& machine = ledger_[id];
      const std::uint64_t weight = group.id == kDefaultGroup ? 0 : machine.weight;
      return std::tuple(ledger_.neighbours(group, machine, kNoNode), !machine.is_up, weight,
                        id != group.leader);
    };
    const NodeId worst = *std::max_element(group.voters.begin(), group.voters.end(),
                                           [&](NodeId a, NodeId b) { return rank(a) < rank(b); });
    move(group, Rule::surplus, worst,
         fmt::format("it has {} voters and needs {}", group.voters.size(), wanted));
  }

  void spread_over_zones(const GroupReport& group) {
    for (const NodeId voter : group.voters) {
      const Account& machine = ledger_[voter];
      const Neighbours here = ledger_.neighbours(group, machine, kNoNode);
      const Account* const place =
          here == Neighbours() ? nullptr : ledger_.best_place(group, voter);
      if (place == nullptr) continue;
      const Neighbours there = ledger_.neighbours(group, *place, voter);
      if (there >= here) continue;
      return move(group, Rule::zones, voter,
                  there.in_zone < here.in_zone
                      ? fmt::format("{} voters are in zone {}", here.in_zone + 1, machine.zone)
                      : fmt::format("{} voters are in rack {}", here.in_rack + 1, machine.rack));
    }
  }

  // One shard moves at a time in the whole cluster.
  void move_keys() {
    if (survey_.shards.empty() || survey_.is_shard_moving || moves_keys_ || has_surplus_) return;
    const auto is_free = [this](const GroupReport& group) { return may_move(group, Rule::keys); };
    Regrouping next = regroup(directory_, survey_, ledger_, is_free);
    waits_.insert(waits_.end(), next.waits.begin(), next.waits.end());
    if (next.new_group) directory_.new_groups.push_back(*std::move(next.new_group));
    if (next.task) begin(*std::move(next.task));
  }

  std::optional<NodeId> next_sibling() const {
    for (const MachineReport& machine : survey_.machines) {
      if (core_of(machine.id) > 0 || !ledger_[machine.id].is_usable()) continue;
      for (std::size_t core = 1; core < machine.cores; ++core) {
        const NodeId id = node_on_core(machine.id, core);
        if (find_by_id(survey_.machines, id) != nullptr) continue;
        if (!directory_.settings_of(id).is_leaving) return id;
      }
    }
    return std::nullopt;
  }

  // Every node gets a copy of the default group, so siblings wait until that has no user data.
  void admit_siblings() {
    const auto sibling = next_sibling();
    if (!sibling || !may_move(survey_.groups.front(), Rule::join)) return;
    const auto is_default = [](const Shard& shard) { return shard.group == kDefaultGroup; };
    const std::vector<Shard>& shards = survey_.shards;
    if (shards.empty() || std::any_of(shards.begin(), shards.end(), is_default)) {
      return wait("{} joins once g0 has given its keys away", to_string(*sibling));
    }
    const MachineReport& machine = *find_by_id(survey_.machines, machine_of(*sibling));
    begin({.rule = Rule::join,
           .group = kDefaultGroup,
           .to = *sibling,
           .reason = fmt::format("{} runs on {} cores", to_string(machine.id), machine.cores)});
  }

  void relieve_full_disks() {
    for (const Account& machine : ledger_.accounts()) {
      if (!machine.is_up || machine.percent_full() <= kTooFullPercent) continue;
      const std::string reason =
          fmt::format("{} is {} % full", to_string(machine.id), machine.percent_full());
      for (const GroupReport* const group : machine.groups) {
        if (machine.percent_full() <= kTooFullPercent || !may_move(*group, Rule::space)) continue;
        const Account* const place = ledger_.best_place(*group, machine.id);
        if (place != nullptr && keeps_zones(*group, machine, *place)) {
          move(*group, Rule::space, machine.id, reason);
        }
      }
      if (machine.tasks == 0) wait("{}, and none of its groups can move now", reason);
    }
  }

  void balance_replicas() {
    std::vector<const Account*> lightest_first;
    std::uint64_t total = 0;
    for (const Account& machine : ledger_.accounts()) {
      if (machine.is_usable()) lightest_first.push_back(&machine);
      total += machine.weight;
    }
    std::stable_sort(lightest_first.begin(), lightest_first.end(),
                     [](const Account* a, const Account* b) { return a->weight < b->weight; });
    for (auto from = lightest_first.rbegin(); from != lightest_first.rend(); ++from) {
      const std::uint64_t gap_least = total / lightest_first.size() / 5;
      for (const Account* const to : lightest_first) {
        if ((*from)->is_busy()) break;
        if ((*from)->weight <= to->weight + gap_least && to->tasks == 0) break;
        if ((*from)->weight > to->weight + gap_least && !to->is_busy()) narrow_gap(**from, *to);
      }
    }
  }

  // A move of more than half the gap would only make the other machine the heavier one.
  void narrow_gap(const Account& from, const Account& to) {
    for (const GroupReport* const group : from.groups) {
      if (2 * weight_of(*group) > from.weight - to.weight) continue;
      if (!may_vote(*group, to.id, from.id)) continue;
      if (!may_move(*group, Rule::balance) || !to.has_room(*group->bytes)) continue;
      if (!keeps_zones(*group, from, to)) continue;
      return begin({.rule = Rule::balance,
                    .group = group->id,
                    .from = from.id,
                    .to = to.id,
                    .reason = fmt::format("{} holds {} groups with {} MiB, {} holds {} with {} MiB",
                                          to_string(from.id), from.groups.size(), from.held >> 20,
                                          to_string(to.id), to.groups.size(), to.held >> 20)});
    }
  }

  // The default group's lead stays where it is: balancers follow it.
  void balance_lead(const GroupReport& group) {
    if (group.id == kDefaultGroup) return;
    const Account& leader = ledger_[group.leader];
    const Account* best = nullptr;
    for (const NodeId voter : group.voters) {
      const Account& machine = ledger_[voter];
      if (!leader.is_leaving && machine.load + 2 * load_of(group) > leader.load) continue;
      if (!machine.is_usable() || !contains(group.caught_up, voter)) continue;
      if (contains(group.unfit, voter) || former_leaders_.contains({group.id, voter})) continue;
      if (best == nullptr || machine.load < best->load) best = &machine;
    }
    if (best == nullptr || best->took_lead) return;
    constexpr std::uint64_t kPoint = 10'000;
    begin({.rule = Rule::lead,
           .group = group.id,
           .from = leader.id,
           .to = best->id,
           .reason = leader.is_leaving ? to_string(leader.id) + " is leaving"
                                       : fmt::format("their leads weigh {} and {} points",
                                                     leader.load / kPoint, best->load / kPoint)});
  }

  bool keeps_zones(const GroupReport& group, const Account& from, const Account& to) const {
    return ledger_.neighbours(group, to, from.id) <= ledger_.neighbours(group, from, kNoNode);
  }

  // Takes the replica off `from`, and puts one in the best place if the group needs that.
  void move(const GroupReport& group, Rule rule, NodeId from, std::string reason) {
    Task task{.rule = rule, .group = group.id, .from = from, .reason = std::move(reason)};
    const std::size_t staying = group.voters.size() - (contains(group.voters, from) ? 1 : 0);
    if (staying < directory_.voters_wanted(group.id) && !contains(group.learners, from)) {
      const Account* const place = ledger_.best_place(group, from);
      if (place == nullptr && staying < directory_.replicas) {
        return stall("{} needs another machine, and none has room: {}", to_string(group.id),
                     task.reason);
      }
      // A lost machine sends nothing, so any number of its replicas can be rebuilt at once.
      const bool is_source_busy = from != kNoNode && ledger_[from].is_up && ledger_[from].is_busy();
      if (place != nullptr && (place->is_busy() || is_source_busy)) return;
      if (place != nullptr) task.to = place->id;
    }
    if (task.to == kNoNode && !next_step(task, directory_, survey_)) {
      return wait("{} keeps {} until enough other voters are up and have caught up",
                  to_string(group.id), to_string(from));
    }
    begin(std::move(task));
  }

  void note_open(const Task& task) {
    occupied_.insert(task.group);
    if (task.moves_shard()) occupied_.insert(task.source);
    if (task.moves_shard()) moves_keys_ = true;
    if (task.rule == Rule::surplus) has_surplus_ = true;
  }

  void begin(Task task) {
    if (task.moves_replica()) task.bytes = *find_by_id(survey_.groups, task.group)->bytes;
    note_open(task);
    ledger_.book(task);
    directory_.add(std::move(task), survey_.now_ms);
  }

  template <typename... Arguments>
  void wait(fmt::format_string<Arguments...> form, Arguments&&... arguments) {
    waits_.push_back(fmt::format(form, std::forward<Arguments>(arguments)...));
  }

  template <typename... Arguments>
  void stall(fmt::format_string<Arguments...> form, Arguments&&... arguments) {
    wait(form, std::forward<Arguments>(arguments)...);
    stalls_.push_back(waits_.back());
  }

  Directory& directory_;
  std::vector<std::string>& waits_;
  std::vector<std::string>& stalls_;
  const Survey& survey_;
  Ledger ledger_;
  std::set<GroupId> occupied_;  // A group takes part in one task at a time.
  std::set<GroupId> resting_;
  std::set<std::pair<GroupId, NodeId>> former_leaders_;  // A lead does not go back soon.
  bool moves_keys_ = false;
  bool has_surplus_ = false;
};

// A pause is the operator's wish. It is a stall only while it keeps data in danger or a machine
// from leaving.
void add_paused_work(const Directory& directory, const Survey& survey,
                     std::vector<std::string>& stalls) {
  if (!directory.is_repair_paused && !directory.is_balance_paused) return;
  Directory resumed = directory;
  resumed.is_repair_paused = false;
  resumed.is_balance_paused = false;
  const Plan next = plan(std::move(resumed), survey);
  for (const Task& task : next.directory.tasks) {
    if (task.state != Task::State::open || !directory.is_paused(task.rule)) continue;
    if (task.rule != Rule::repair && task.rule != Rule::leave && task.rule != Rule::space) continue;
    stalls.push_back(fmt::format("`growth pause` holds back a task: {}", describe(task)));
  }
}

// Every node adds a new group within moments, and no other is created until it has.
void add_missing_groups(const Directory& directory, const Survey& survey, std::int64_t patience_ms,
                        std::vector<std::string>& stalls) {
  for (const Task& task : directory.tasks) {
    if (task.rule == Rule::create && survey.now_ms < task.begun_ms + patience_ms) return;
  }
  std::uint64_t groups = survey.groups.size();
  if (!directory.new_groups.empty()) groups = directory.new_groups.back().id.value + 1;
  for (const MachineReport& machine : survey.machines) {
    if (!machine.is_up() || machine.groups_known == groups) continue;
    stalls.push_back(fmt::format("{} has {} groups, and the cluster has {}", to_string(machine.id),
                                 machine.groups_known, groups));
  }
}

}  // namespace

Plan plan(Directory directory, const Survey& survey) {
  Plan result{.directory = std::move(directory)};
  if (!result.directory.is_on) return result;
  const std::vector<NewGroup>& created = result.directory.new_groups;
  if (!created.empty() && find_by_id(survey.groups, created.back().id) == nullptr) {
    result.waits.push_back("the planner's node has not added " + to_string(created.back().id));
    return result;
  }
  end_tasks(result.directory, survey);
  // A node that has left may join again under the same name, but not while its core still runs.
  std::erase_if(result.directory.machines, [&](const MachineSettings& node) {
    if (!node.is_leaving || find_by_id(survey.machines, node.id) != nullptr) return false;
    const MachineReport* const first = find_by_id(survey.machines, machine_of(node.id));
    return first == nullptr || (first->is_up() && first->cores <= core_of(node.id));
  });
  Planner(result, survey).run();
  return result;
}

std::vector<std::string> find_stalls(const Plan& plan, const Survey& survey,
                                     std::int64_t patience_ms) {
  std::vector<std::string> stalls = plan.stalls;
  for (const Task& task : plan.directory.tasks) {
    if (task.state != Task::State::open || plan.directory.is_paused(task.rule)) continue;
    const std::int64_t age_ms = survey.now_ms - task.begun_ms;
    if (age_ms <= patience_ms + static_cast<std::int64_t>(task.bytes >> 20) * 1000) continue;
    stalls.push_back(fmt::format("task {} is not done after {} s: {}", task.number, age_ms / 1000,
                                 describe(task)));
  }
  add_paused_work(plan.directory, survey, stalls);
  add_missing_groups(plan.directory, survey, patience_ms, stalls);
  return stalls;
}

}  // namespace keelson::placement
