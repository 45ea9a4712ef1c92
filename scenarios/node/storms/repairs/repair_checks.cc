// Tested by the planted bugs R08 and following.
#include "scenarios/node/storms/repairs/repair_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/recovery/recovery.h"
#include "scenarios/node/routines/vault.h"

namespace keelson::scenarios {

using recovery::range_of_key;

// --- the logs ---

void RepairChecks::learn_logs() {
  for (std::size_t node = 1; node <= cluster_.size(); ++node) {
    if (cluster_.node(node) != nullptr) states_.learn(core_of(node).log());
  }
}

void RepairChecks::on_started(const sim::Machine& machine) {
  const std::size_t node = cluster_.number_of(machine);
  holders_[node].is_absent = false;
  copies_.clear();  // The node has forgotten what it took from them, and what it could give.
  learn_logs();
  move_to(node, label_of(node));
  cluster_.node(node)->recovery().observe_merges([this, node](const recovery::Merge& merge) {
    if (merge.group() == group_) on_merged(node, merge);
  });
}

void RepairChecks::on_applied(const sim::Machine& machine, GroupId group,
                              const raft::Entry& entry) {
  for (const kv::Mutation& row : mutations_in(entry.data))
    is_pass_due_ = is_pass_due_ && row.key != BytesView("\0ud", 3);  // See repairs.h.
  if (group != group_ || is_frozen_) return;
  const std::size_t node = cluster_.number_of(machine);
  const raft::LogStart at{entry.index, entry.term};
  learn_logs();
  move_to(node, at);
  // A sealed replica also applies what was never committed.
  if (cluster_.node(node) == nullptr || core_of(node).is_replaced()) return;
  if (has_lost_track_ || at.index < committed_.front().index) return;
  const auto [older, newer] = std::minmax(at, committed_.back());
  if (!states_.leads_to(older, newer)) {
    context_.fail("repair", "a committed entry was dropped",
                  fmt::format("n{} has applied another entry {}", node, older.index.value));
  }
  if (at <= committed_.back()) return;
  committed_.push_back(at);
  // In another group, the healthy catalogue shows that there is no such table.
  const auto stamped = kv::decode_command(entry.data);
  const auto* const batch = stamped ? std::get_if<kv::Batch>(&stamped->command) : nullptr;
  if (group == GroupId(0) && batch != nullptr && !batch->mutations.empty() &&
      std::ranges::count(batch->conditions, mark(), &kv::Condition::key) > 0)
    context_.fail("repair", "a silent loss", "the repair removes a table that it had to keep");
}

void RepairChecks::on_installed(const sim::Machine& machine, GroupId group,
                                const raft::StateLabel& label) {
  if (group == group_) move_to(cluster_.number_of(machine), {label.index, label.term});
}

void RepairChecks::move_to(std::size_t node, const raft::LogStart& at) {
  const raft::Epoch epoch = raft::epoch_of(at.term);
  if (has_lost_track_) return;
  if (epoch > raft::epoch_of(committed_.back().term)) begin_epoch(node, epoch);
  if (std::exchange(positions_[node], at) != at) merged_.erase(node);
}

void RepairChecks::begin_epoch(std::size_t founder, raft::Epoch epoch) {
  context_.report.count("recoveries checked");
  is_pass_due_ = true;
  check_history(founder);
  committed_ = {{raft::first_index_of(epoch).next(), raft::first_term_of(epoch)}};
  const auto merged = merged_.extract(founder);
  states_.begin_epoch(committed_.back(),
                      merged ? merged.mapped() : states_.at(positions_[founder]));
  copies_.clear();
}

void RepairChecks::check_history(std::size_t founder) {
  const auto is_kept = [&](const auto& at) { return states_.leads_to(at, positions_[founder]); };
  const auto dropped = std::ranges::partition_point(committed_, is_kept);
  const auto refuse = [&](const char* kind, const std::string& what) {
    context_.fail("repair", kind, fmt::format("a recovery goes on from n{}, {}", founder, what));
  };
  for (const auto& [node, holder] : holders_) {
    if (holder.is_absent && !holder.is_given_up)
      refuse("a member was left out", fmt::format("but n{} is only down", node));
    if (dropped == committed_.end() || holder.may_lack_any_row()) continue;
    // A damaged entry is no copy. The node drops it if no quorum that it knows can have stored it.
    if (holder.damage.entries.contains({group_, dropped->index, dropped->term})) continue;
    if (states_.leads_to(*dropped, holder.stored)) {
      refuse("a good copy was not used",
             fmt::format("but n{} also has entry {}, in {}", node, dropped->index.value,
                         files_with_entry(node, *dropped)));
    }
  }
  if (dropped != committed_.end() && !has_consent_)
    refuse("a loss without consent", "which lacks a committed entry");
}

// --- the rows ---

void RepairChecks::check_replica(std::size_t node) {
  const Copy copy{node, label_of(node), {}};
  if (const auto rows = read_rows(copy)) (void)check_good_rows(copy, *rows);
}

void RepairChecks::on_merged(std::size_t node, const recovery::Merge& merge) {
  if (!merge.is_current()) return;
  const Copy copy{node, label_of(node), recovery::Doubts(merge.doubted())};
  // A node may begin an epoch, and lose that state before the world has seen it.
  if (raft::epoch_of(copy.at.term) > raft::epoch_of(committed_.back().term)) has_lost_track_ = true;
  move_to(node, copy.at);
  const std::optional<Rows> rows = read_rows(copy);
  const std::optional<TrueState> truth = rows ? check_good_rows(copy, *rows) : std::nullopt;
  if (!truth) {
    has_lost_track_ = has_lost_track_ || merge.is_finished();
    return;
  }
  context_.report.count("steps of merges checked");
  check_doubts(copy, *truth);
  copies_.push_back(copy);
  if (!merge.is_finished()) return;
  for (std::size_t peer = 1; peer <= cluster_.size(); ++peer) {
    const bool is_sealed = cluster_.node(peer) != nullptr && core_of(peer).is_sealed();
    if (is_sealed && holders_[peer].damage.parts == 0 && !core_of(peer).needs_snapshot())
      copies_.push_back({peer, label_of(peer), {}});
  }
  const Copy last{node, copy.at, recovery::Doubts(merge.lost())};
  for (const auto& [key, mention] : truth->mentions) {
    if (is_checked(key) && last.doubts.intersects(range_of_key(key))) check_loss(last, key, *truth);
  }
  merged_[node] = check_remains(last, *rows, *truth);
}

// A read of a large value would repair it. So such a row has only its size, and the version 0.
std::optional<RepairChecks::Rows> RepairChecks::read_rows(const Copy& copy) {
  kv::StateStore& state = cluster_.node(copy.node)->state();
  const auto sizes = state.scan_sizes(group_, {}, {}, SIZE_MAX, kv::kMayBeEmpty);
  if (!sizes || has_lost_track_) return std::nullopt;
  Rows rows;
  for (const auto& [key, bytes] : *sizes) {
    if (!is_checked(key) && key != kv::kGapsRow) continue;
    if (kv::is_user_key(key) && bytes >= key.size() + Vault::kLargeBytes) {
      rows[key].value.resize(bytes - key.size());
      continue;
    }
    auto found = state.scan_with_lost(group_, key, key + '\0', 1);
    if (!found || found->empty()) return std::nullopt;
    rows[key] = std::move(found->front().value);
    if (found->front().is_lost) rows[key].value = TrueState::kUndecided;
  }
  if (label_of(copy.node) != copy.at) return std::nullopt;
  return rows;
}

// Returns the true state. A recovery may blank any damaged entries that were never committed.
std::optional<TrueState> RepairChecks::check_good_rows(const Copy& copy, const Rows& rows) {
  learn_logs();
  const std::optional<Bytes> wrong = find_wrong_row(copy, rows, states_.at(copy.at));
  if (!wrong) return states_.at(copy.at);
  const raft::Log& log = core_of(copy.node).log();
  std::vector<std::set<raft::LogIndex>> subsets(1);
  for (const raft::LogIndex index : log.damaged()) {
    if (states_.leads_to({index, log.term_at(index)}, committed_.back())) continue;
    for (std::set<raft::LogIndex> blank : std::vector(subsets)) {
      blank.insert(index);
      TrueState truth = states_.without(blank, copy.at);
      if (!find_wrong_row(copy, rows, truth)) return truth;
      subsets.push_back(std::move(blank));
    }
  }
  // See doubts.h for a transaction whose name is lost. It affects its keys, and replayed entries.
  const TrueState& truth = states_.at(copy.at);
  const bool is_beyond_reach = truth.mentions.contains(*wrong) &&
                               truth.mentions.at(*wrong).entry.index <= log.start().index &&
                               truth.memory.locks.holder_of(*wrong) == nullptr;
  for (const kv::Lock& lock : truth.memory.locks.locks()) {
    const Bytes row = Bytes(kv::kPreparedRows) + lock.transaction;
    if (copy.doubts.intersects(range_of_key(row)) && !copy.doubts.keys().contains(row))
      has_lost_track_ = has_lost_track_ || !is_beyond_reach;
  }
  if (!has_lost_track_)
    fail("a wrong row passed as good", copy, *wrong, "differs from that of an undamaged replica");
  return std::nullopt;
}

std::optional<Bytes> RepairChecks::find_wrong_row(const Copy& copy, const Rows& rows,
                                                  const TrueState& truth) const {
  const auto is_vouched = [&](const Bytes& key) {
    return is_checked(key) && !copy.doubts.intersects(range_of_key(key));
  };
  for (const auto& [key, row] : truth.rows.map()) {
    if (!rows.contains(key) && is_vouched(key)) return key;
  }
  for (const auto& [key, row] : rows) {
    const kv::VersionedValue* const right = truth.find(key);
    const bool is_right =
        right != nullptr && row.value.size() == right->value.size() &&
        (row.version == 0 || (row.version == right->version && row.value == right->value));
    if (!is_right && is_vouched(key)) return key;
  }
  return std::nullopt;
}

// A doubt spreads only through the entries that a merge applies, and never through a blind write.
void RepairChecks::check_doubts(const Copy& copy, const TrueState& truth) {
  const Holder& own = holders_[copy.node];
  if (own.may_lack_any_row()) return;
  for (const auto& [key, mention] : truth.mentions) {
    const bool is_cut = mention.entry.index <= core_of(copy.node).log_start().index;
    if (!mention.is_blind && !is_cut) continue;
    if (own.damage.rows.contains(key) || own.damage.logged_rows.contains(key)) continue;
    if (is_checked(key) && copy.doubts.intersects(range_of_key(key)))
      fail("a good row was doubted", copy, key, "is in doubt, but no damage has reached it");
  }
}

void RepairChecks::check_loss(const Copy& last, const Bytes& key, const TrueState& truth) {
  const TrueState::Mention& mention = truth.mentions.at(key);
  context_.report.reached("repair walk: a recovery gave up a row");
  if (!has_consent_) fail("a loss without consent", last, key, "is given up without an operator");
  const raft::Log& log = core_of(last.node).log();
  const bool has_token = !holders_[last.node].may_lack_any_row() && truth.has_token_of(mention);
  if (mention.is_blind && has_token && log.has_intact(mention.entry.index)) {
    fail("a good copy was not used", last, key,
         fmt::format("is given up, but its log has the last write in entry {}, in {}",
                     mention.entry.index.value, files_with_entry(last.node, mention.entry)));
  }
  // Only the log can show that a copy is still current.
  for (const Copy& copy : copies_) {
    if (holders_[copy.node].may_lack_any_row() || copy.doubts.intersects(range_of_key(key)) ||
        copy.at.index < mention.entry.index || !states_.leads_to(copy.at, last.at) ||
        (copy.at.index < log.start().index && !can_follow_log_to(copy, log.start()))) {
      continue;
    }
    fail("a good copy was not used", last, key,
         "is given up, but " + name_copy(copy.node, copy.at, key));
  }
}

// The nodes choose where a merge stops, so a copy also counts at the entries that they pass over.
bool RepairChecks::can_follow_log_to(const Copy& copy, const raft::LogStart& entry) {
  const Holder& holder = holders_[copy.node];
  if (cluster_.node(copy.node) == nullptr || !holder.damage.entries.empty() ||
      copy.doubts.intersects({Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)})) {
    return false;
  }
  return core_of(copy.node).log_start().index <= copy.at.index &&
         states_.leads_to(entry, holder.stored);
}

std::string RepairChecks::name_copy(std::size_t node, const raft::LogStart& at, const Bytes& key) {
  const kv::VersionedValue* const row = states_.at(at).find(key);
  if (row == nullptr)
    return fmt::format("n{} shows as of entry {} that it is absent", node, at.index.value);
  return fmt::format("n{} has it as of entry {}, in {}", node, at.index.value,
                     files_with_row(cluster_.machine(node).disk(), key, row->value));
}

std::string RepairChecks::files_with_entry(std::size_t node, const raft::LogStart& entry) {
  return files_with(cluster_.machine(node).disk(), EntryName{group_, entry.index, entry.term});
}

// Returns the state with what the node has left of the lost rows.
TrueState RepairChecks::check_remains(const Copy& last, Rows rows, const TrueState& truth) {
  const auto is_listed = [&](const Bytes& key) {
    return last.doubts.intersects(range_of_key(key));
  };
  TrueState next = truth;
  next.rows.remove(kv::kGapsRow);
  for (const auto& [key, row] : truth.rows.map()) {
    if (is_checked(key) && is_listed(key)) next.rows.remove(key);
  }
  for (auto& [key, row] : rows) {
    if (!is_listed(key) && key != kv::kGapsRow) continue;
    if (kv::is_user_key(key) && key != mark() && last.doubts.keys().contains(key) &&
        row.value != TrueState::kUndecided) {
      fail("a doubtful row was kept", last, key, "is listed as lost, but keeps a value");
    }
    if (row.version == 0) {
      const auto large = cluster_.node(last.node)->state().scan(group_, key, key + '\0', 1);
      has_lost_track_ = has_lost_track_ || !large || large->empty();
      if (!has_lost_track_) row = large->front().value;
    }
    next.rows.put(key, row);
  }
  next.memory.locks = kv::GroupMemory::load(next.rows)->locks;
  for (const Bytes& key : keys_) {
    const bool must_fail = is_listed(key) || truth.is_lost(key);
    const bool may_fail =
        must_fail || is_listed(Bytes(kv::kGapsRow)) || truth.gaps().intersects(range_of_key(key));
    if (must_fail && !next.is_lost(key)) fail("a silent loss", last, key, "stops no reader");
    if (!may_fail && next.is_lost(key)) fail("a silent loss", last, key, "is not listed as lost");
  }
  return next;
}

bool RepairChecks::may_lose_value(const Bytes& key) {
  const kv::VersionedValue* const row = committed().find(key);
  if (row == nullptr || row->value.size() < Vault::kLargeBytes) return false;
  if (!undamaged_holder_of(key)) lost_values_.emplace(key, row->version);
  return lost_values_.contains({key, row->version});
}

std::string RepairChecks::name_good_copy(const Bytes& key) {
  if (const auto node = undamaged_holder_of(key))
    return name_copy(*node, holders_[*node].stored, key);
  return fmt::format("no recovery up to entry {} has given it up", committed_.back().index.value);
}

std::optional<std::size_t> RepairChecks::undamaged_holder_of(const Bytes& key) {
  const kv::VersionedValue* const row = committed().find(key);
  for (const auto& [node, holder] : holders_) {
    if (row == nullptr || holder.may_lack_any_row() || holder.damage.rows.contains(key)) continue;
    const kv::VersionedValue* const copy = states_.at(holder.stored).find(key);
    if (copy != nullptr && copy->version == row->version) return node;
  }
  return std::nullopt;
}

raft::LogStart RepairChecks::label_of(std::size_t node) {
  const raft::StateLabel label = cluster_.node(node)->state().label(group_);
  return {label.index, label.term};
}

bool RepairChecks::is_checked(const Bytes& key) const {
  return std::ranges::binary_search(keys_, key) || key == mark() ||
         key.starts_with(kv::kPreparedRows) || key.starts_with(kv::kRecordRows);
}

void RepairChecks::fail(std::string_view kind, const Copy& copy, const Bytes& key,
                        std::string_view what) {
  context_.fail("repair", kind,
                fmt::format("on n{} after entry {}, the row {:?} {}", copy.node,
                            copy.at.index.value, key.substr(0, 16), what));
}

}  // namespace keelson::scenarios
