// Tested by tests/scenarios/copy_census_test.cc.
#include "scenarios/node/storms/harm/copy_census.h"

#include <algorithm>

#include "core/kv/command.h"
#include "scenarios/node/routines/vault.h"

namespace keelson::scenarios {

namespace {

// A log is cut once the state has its entries, so a lost state may cost those, too.
bool is_total(const DamageCost& cost) {
  return cost.has(DamageCost::kState) || cost.has(DamageCost::kPromises);
}

void add_losses(CopyCensus::Losses& losses, const CopyCensus::Losses& more) {
  for (const auto& [machine, cost] : more) losses[machine].add(cost);
}

template <typename Predicate>
std::ptrdiff_t count_machines(const std::map<std::size_t, DamageCost>& losses, Predicate holds) {
  return std::ranges::count_if(losses, [&](const auto& each) { return holds(each.second); });
}

}  // namespace

void CopyCensus::on_applied(GroupId group, const raft::Entry& entry) {
  if (raft::epoch_of(entry.term) > raft::epoch_of(epoch_starts_[group].term)) {
    epoch_starts_[group] = {entry.index, entry.term};
    regrowing_.insert(group);
  }
  if (entry.index <= applied_[group]) return;
  applied_[group] = entry.index;
  if (entry.kind == raft::EntryKind::configuration) {
    const auto next = raft::decode_configuration(entry.data);
    if (next) members_[group] = next->nodes();
    if (next && !next->is_joint() && next->voters_count() >= options_.voters)
      regrowing_.erase(group);
  }
  if (entry.kind != raft::EntryKind::command) return;
  const auto stamped = kv::decode_command(entry.data);
  if (!stamped) return;
  // The target of a move has no current copy of a row until it owns the shard. From then on it
  // ignores a leader that repeats the move.
  const auto* const own = std::get_if<kv::OwnRange>(&stamped->command);
  if (own != nullptr && owned_moves_.insert(own->move).second) {
    for (auto& [key, write] : std::exchange(arriving_[own->move], {})) writes_[key] = write;
  }
  if (const auto* const receive = std::get_if<kv::ReceiveRows>(&stamped->command)) {
    for (const kv::Row& row : receive->rows)
      arriving_[receive->move][row.key] = {row.value.value, group, {entry.index, entry.term}};
  }
  const auto* const copy = std::get_if<kv::CopyRows>(&stamped->command);
  auto& writes = copy != nullptr ? arriving_[copy->move] : writes_;
  for (kv::Mutation& row : mutations_in(entry.data)) {
    if (!row.value) continue;
    if (row.value->size() >= Vault::kLargeBytes) large_values_[*row.value].insert(row.key);
    writes[row.key] = {*std::move(row.value), group, {entry.index, entry.term}};
  }
}

void CopyCensus::on_removed(std::size_t machine, GroupId group) {
  for (auto& [key, write] : writes_) {
    if (write.group == group) write.removed_from.insert(machine);
  }
}

void CopyCensus::note(std::size_t machine, const DamageCost& cost) {
  lost_[machine].add(cost);
  if (cost.has(DamageCost::kPromises) && !regrowing_.empty()) may_have_lost_majority_ = true;
}

kv::Row CopyCensus::row_of(const Bytes& key) const {
  const auto write = writes_.find(key);
  return {key, {write == writes_.end() ? Bytes() : write->second.value}};
}

// A peer that has cut a damaged entry has only its rows, and those may be damaged there.
bool CopyCensus::lacks_row(const DamageCost& cost, const Bytes& key) const {
  return is_total(cost) || cost.rows.contains(key) ||
         (options_.harms_states && cost.logged_rows.contains(key));
}

std::set<Bytes> CopyCensus::rows_at_risk(const Losses& losses) const {
  std::set<Bytes> keys;
  for (const auto& [machine, lost] : losses) {
    for (const Bytes& key : lost.rows) {
      const auto lacks_it = [&](const DamageCost& cost) { return lacks_row(cost, key); };
      if (is_majority(count_machines(losses, lacks_it))) keys.insert(key);
    }
  }
  return keys;
}

// A row that no command has written may be of any group.
DamageCost CopyCensus::cost_in(GroupId group, std::size_t machine, const DamageCost& cost) const {
  DamageCost part;
  for (const Bytes& key : cost.rows) {
    if (!writes_.contains(key) || writes_.at(key).group == group) part.rows.insert(key);
  }
  for (const EntryName& entry : cost.entries) {
    if (std::get<0>(entry) == group) part.entries.insert(entry);
  }
  DamageCost all = cost;
  if (lost_.contains(machine)) all.add(lost_.at(machine));
  if (is_total(all)) part.parts = DamageCost::kState;
  return part;
}

bool CopyCensus::is_in_epoch(std::size_t machine, GroupId group) const {
  const raft::LogStart& start = epoch_starts_.at(group);
  return start.index == raft::LogIndex() || logs_.has_stored(NodeId(machine + 1), group, start);
}

// Returns `voters` machines. Members with a valid copy come first, because a further one that waits
// for its snapshot takes nothing away. The first machines stand in for members that are missing.
std::set<std::size_t> CopyCensus::holders_of(GroupId group) const {
  std::vector<std::size_t> members;
  if (options_.do_replicas_move && members_.contains(group)) {
    for (const NodeId node : members_.at(group)) {
      const std::size_t machine = keelson::machine_of(node).value - 1;
      members.insert(is_in_epoch(machine, group) ? members.begin() : members.end(), machine);
    }
  }
  if (members.size() > options_.voters) members.resize(options_.voters);
  std::set<std::size_t> holders(members.begin(), members.end());
  for (std::size_t next = 0; holders.size() < options_.voters; ++next) holders.insert(next);
  return holders;
}

CopyCensus::Losses CopyCensus::with_void_copies(std::size_t machine, const DamageCost& cost,
                                                const std::set<GroupId>& founded) const {
  Losses losses{{machine, cost}};
  for (const auto& [group, start] : epoch_starts_) {
    for (const std::size_t peer : holders_of(group)) {
      const bool is_void =
          founded.contains(group) || (is_in_epoch(machine, group) && !is_in_epoch(peer, group));
      if (peer != machine && is_void) losses[peer].add(cost_in(group, machine, cost));
    }
  }
  return losses;
}

std::set<GroupId> CopyCensus::may_found(NodeId node, bool is_running) const {
  std::set<GroupId> groups;
  for (const auto& [group, start] : epoch_starts_) {
    const raft::Epoch epoch = logs_.durable_epoch(node, group);
    const std::optional<NodeId> founder = logs_.founder_of(group, epoch);
    if (epoch > raft::epoch_of(start.term) && (founder ? founder == node : is_running))
      groups.insert(group);
  }
  return groups;
}

void CopyCensus::note_while_sealed(NodeId node, GroupId group, const DamageCost& cost) {
  const std::size_t machine = keelson::machine_of(node).value - 1;
  undecided_.push_back(
      {node, group, logs_.durable_epoch(node, group), with_void_copies(machine, cost, {group})});
}

void CopyCensus::follow_recoveries() {
  for (SealedDamage& damage : std::exchange(undecided_, {})) {
    const std::optional<NodeId> founder = logs_.founder_of(damage.group, damage.epoch);
    if (founder == damage.node) {
      add_losses(lost_, damage.if_founder);
    } else if (!founder && logs_.durable_epoch(damage.node, damage.group) == damage.epoch) {
      undecided_.push_back(std::move(damage));
    }
  }
}

bool CopyCensus::can_afford(const Losses& more) const {
  Losses losses = lost_;
  add_losses(losses, more);
  for (const SealedDamage& damage : undecided_) add_losses(losses, damage.if_founder);
  const auto has_no_vote = [](const DamageCost& each) { return each.has(DamageCost::kPromises); };
  const auto forgetful = static_cast<std::size_t>(count_machines(losses, has_no_vote));
  if (2 * forgetful >= options_.voters || is_majority(count_machines(losses, is_total)))
    return false;
  for (const auto& [other, lost] : losses) {
    for (const EntryName& entry : lost.entries) {
      const auto lacks_it = [&](const DamageCost& each) {
        return is_total(each) || each.entries.contains(entry);
      };
      if (is_majority(count_machines(losses, lacks_it))) return false;
    }
  }
  return std::ranges::all_of(rows_at_risk(losses),
                             [this](const Bytes& key) { return Vault::owns(row_of(key)); });
}

bool CopyCensus::is_lost_elsewhere(std::size_t machine, const DamageCost& cost) const {
  return std::ranges::any_of(lost_, [&](const auto& other) {
    const auto is_lost = [&](const Bytes& key) { return other.second.rows.contains(key); };
    return other.first != machine && std::ranges::any_of(cost.rows, is_lost);
  });
}

bool CopyCensus::may_have_forgotten_promises(std::size_t machine) const {
  return lost_.contains(machine) && lost_.at(machine).has(DamageCost::kPromises);
}

// A checksum shows that a large value is current. Only a log shows that for the rows of a page.
bool CopyCensus::has_current_copy(std::size_t machine, const Bytes& key) const {
  const auto write = writes_.find(key);
  if (options_.do_replicas_move || write == writes_.end()) return false;
  if (lost_.contains(machine) && lacks_row(lost_.at(machine), key)) return false;
  if (write->second.removed_from.contains(machine)) return false;
  const NodeId node(machine + 1);
  return logs_.has_stored(node, write->second.group, write->second.entry) &&
         !(options_.harms_states && logs_.has_fallen_behind(node, write->second.group));
}

std::vector<kv::Row> CopyCensus::rows_without_copy() const {
  std::vector<kv::Row> rows;
  for (const Bytes& key : rows_at_risk(lost_)) {
    std::size_t holder = 0;
    while (holder < options_.voters && !has_current_copy(holder, key)) ++holder;
    if (holder == options_.voters) rows.push_back(row_of(key));
  }
  return rows;
}

std::optional<CopyCensus::Copy> CopyCensus::good_copy_without(std::size_t absent,
                                                              const EntryName& entry) const {
  const auto& [group, index, term] = entry;
  for (std::size_t machine = 0; machine < options_.voters; ++machine) {
    const bool is_damaged = lost_.contains(machine) && lost_.at(machine).entries.contains(entry);
    if (machine == absent || is_damaged) continue;
    if (logs_.has_stored(NodeId(machine + 1), group, {index, term})) return Copy{machine, entry};
  }
  return std::nullopt;
}

bool CopyCensus::has_all_without(std::size_t absent) const {
  const auto has_good_copy = [&](const EntryName& entry) {
    return good_copy_without(absent, entry).has_value();
  };
  const auto has_row = [&](const Bytes& key) {
    for (std::size_t machine = 0; machine < options_.voters; ++machine) {
      if (machine != absent && has_current_copy(machine, key)) return true;
    }
    return false;
  };
  if (options_.do_replicas_move || options_.harms_states || options_.voters < 3) return false;
  if (options_.do_shards_move && !std::ranges::all_of(rows_at_risk(lost_), has_row)) return false;
  return std::ranges::all_of(lost_, [&](const auto& each) {
    return !is_total(each.second) && std::ranges::all_of(each.second.entries, has_good_copy);
  });
}

std::optional<CopyCensus::Copy> CopyCensus::good_copy_of_row_with(BytesView text) const {
  std::optional<Copy> best;
  std::tuple<std::ptrdiff_t, raft::LogIndex, bool> best_rank;
  for (const auto& [key, write] : writes_) {
    if ((key + write.value).find(text) == Bytes::npos) continue;
    const auto lacks_it = [this, &key = key](const DamageCost& cost) {
      return lacks_row(cost, key);
    };
    for (const std::size_t machine : holders_of(write.group)) {
      if (lost_.contains(machine) && lacks_it(lost_.at(machine))) continue;
      const std::tuple rank(count_machines(lost_, lacks_it), write.entry.index,
                            has_current_copy(machine, key));
      if (best && rank <= best_rank) continue;
      best = Copy{machine, {write.group, write.entry.index, write.entry.term}, row_of(key)};
      best_rank = rank;
    }
  }
  return best;
}

std::vector<CopyCensus::Copy> CopyCensus::good_copies_of_entries_without(std::size_t absent) const {
  DamageCost all;
  for (const auto& [machine, cost] : lost_) all.add(cost);
  std::vector<Copy> copies;
  for (const EntryName& entry : all.entries) {
    if (auto copy = good_copy_without(absent, entry)) copies.push_back(*std::move(copy));
  }
  return copies;
}

}  // namespace keelson::scenarios
