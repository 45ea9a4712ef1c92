// Tested by the planted bug R46.
#include "scenarios/node/storms/harm/returned_machines.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws/keys.h"
#include "core/raft/quorum.h"
#include "core/recovery/recovery.h"
#include "core/repair/row_kinds.h"
#include "scenarios/node/cluster/catch_up_wait.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

constexpr Duration kChoiceBound = 20s;

// Only clients store items and objects, apart from the delete markers of lifecycle rules.
bool is_write_of_client(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::command) return false;
  const auto stamped = kv::decode_command(entry.data);
  const auto* const batch = stamped ? std::get_if<kv::Batch>(&stamped->command) : nullptr;
  const auto names_rules = [](const kv::Condition& one) {
    return api::behind_spread(one.key).starts_with("s3/lifecycle/");
  };
  if (batch == nullptr || std::ranges::any_of(batch->conditions, names_rules)) return false;
  return std::ranges::any_of(batch->mutations, [](const kv::Mutation& one) {
    if (!one.value || !kv::is_user_key(one.key)) return false;
    const std::string_view words = kind_of_row(one.key).kind.words;
    return words.starts_with("object ") || words.starts_with("item ") ||
           one.value == "written once";
  });
}

recovery::TermEnd log_end_of(const raft::Raft& core) {
  return {core.last_log_term(), core.last_log_index()};
}

raft::Epoch latest_epoch(Node* node) {
  raft::Epoch latest;
  if (node == nullptr) return latest;
  for (const auto& [group, epoch] : node->recovery().epochs().known())
    latest = std::max(latest, epoch);
  return latest;
}

}  // namespace

// --- the oracle ---

void ReturnedMachines::on_applied(const sim::Machine& machine, GroupId group,
                                  const raft::Entry& entry) {
  if (!founders_logs_.empty() || !is_write_of_client(entry)) return;
  const NodeId id = id_of(machine);
  if (const raft::Raft* const core = replica(id, group))
    last_writes_[{id, group}] = {{entry.term, entry.index}, core->incarnation()};
}

void ReturnedMachines::on_appointed(const sim::Machine& machine, GroupId group,
                                    const raft::Configuration& members) {
  epoch_ = std::max(epoch_, epoch_of_index(members.index));
  const raft::Raft* const core = replica(id_of(machine), group);
  if (!lost_.empty() && core != nullptr) founders_logs_.try_emplace(group, log_end_of(*core));
}

void ReturnedMachines::on_installed(const sim::Machine& machine, GroupId group,
                                    const raft::StateLabel& label) {
  const auto founder = founders_logs_.find(group);
  if (founder != founders_logs_.end() &&
      raft::epoch_of(label.term) > raft::epoch_of(founder->second.term)) {
    check_has_nothing_more(id_of(machine), group);
  }
}

void ReturnedMachines::on_removed(const sim::Machine& machine, GroupId group) {
  last_writes_.erase({id_of(machine), group});
}

void ReturnedMachines::check_has_nothing_more(NodeId id, GroupId group) {
  const auto write = last_writes_.find({id, group});
  const raft::Raft* const core = replica(id, group);
  if (!lost_.contains(machine_of(id)) || write == last_writes_.end() || core == nullptr) return;
  const auto& [entry, directory] = write->second;
  if (directory != core->incarnation() || entry <= founders_logs_.at(group)) return;
  s_.context().fail("recovery", "overwritten",
                    fmt::format("{} had applied a client's write as entry {} of {}, which the "
                                "recovery lacks. It was overwritten, and no operator chose that",
                                to_string(id), entry.index.value, to_string(group)));
}

// With damage, the merge may choose another founder than the plan.
void ReturnedMachines::check_has_cause(NodeId id) {
  const auto has_longer_log = [&](const auto& founder) {
    return std::ranges::any_of(s_.siblings_of(id), [&](NodeId sibling) {
      const raft::Raft* const core = replica(sibling, founder.first);
      return core != nullptr && log_end_of(*core) > founder.second;
    });
  };
  s_.require(s_.has("damage") || std::ranges::any_of(founders_logs_, has_longer_log), "recovery",
             "superseded", to_string(id) + " does not rejoin, although it has nothing more");
}

// --- the operator ---

bool ReturnedMachines::await_news(Duration bound) {
  const auto has_heard = [&](NodeId id) {
    if (!lost_.contains(machine_of(id))) return true;
    Node* const node = s_.serving_node(id);
    return latest_epoch(node) >= epoch_ || (node != nullptr && !node->kept_groups().empty());
  };
  return s_.holds_by(s_.now() + bound, [&] { return std::ranges::all_of(s_.nodes(), has_heard); });
}

void ReturnedMachines::choose_recovered_side() {
  if (founders_logs_.empty()) return;
  (void)await_news(kChoiceBound);
  for (const NodeId id : s_.nodes()) {
    Node* const node = s_.serving_node(id);
    if (node == nullptr || node->kept_groups().empty()) continue;
    s_.reached("recovery: a returned machine kept its writes");
    check_has_cause(id);
    const HttpResponse overview = s_.ask_admin(id, {.target = "/admin/api/v1/overview"});
    s_.require(overview.status != 200 || overview.body.find(R"("superseded")") != Bytes::npos,
               "recovery", "silent", "a superseded node does not say so: " + overview.body);
    for (CatchUpWait wait(s_.context(), kChoiceBound); !can_spare(machine_of(id)); s_.sleep(20ms)) {
      s_.require(!wait.is_over(), "liveness", "superseded",
                 "a group goes on needing the superseded " + to_string(id));
    }
    for (const NodeId sibling : s_.siblings_of(id)) s_.kill(sibling);
    for (const NodeId sibling : s_.siblings_of(id)) {
      s_.disk(sibling).wipe();
      s_.start_node(sibling);
    }
  }
}

// True if the other machines have a majority of each group in which this one still votes.
bool ReturnedMachines::can_spare(NodeId machine) const {
  const auto has_majority = [&](GroupId group, const raft::Configuration& members) {
    std::set<NodeId> others;
    for (const NodeId id : members.nodes()) {
      const raft::Raft* const core = replica(id, group);
      const bool is_whole = core != nullptr && !core->needs_snapshot() &&
                            core->incarnation() == members.find(id)->incarnation;
      if (is_whole && !share_machine(id, machine)) others.insert(id);
    }
    return raft::is_quorum(members, others);
  };
  for (const NodeId id : s_.siblings_of(machine)) {
    for (const GroupId group : s_.groups()) {
      const raft::Raft* const core = replica(id, group);
      if (core != nullptr && core->may_stand() && !has_majority(group, core->configuration()))
        return false;
    }
  }
  return true;
}

NodeId ReturnedMachines::id_of(const sim::Machine& machine) const {
  return s_.id_of(s_.cluster().number_of(machine));
}

const raft::Raft* ReturnedMachines::replica(NodeId id, GroupId group) const {
  Node* const node = s_.serving_node(id);
  return node != nullptr && node->raft().has_group(group) ? &node->raft().core(group) : nullptr;
}

}  // namespace keelson::scenarios
