// Tested by tests/core/node/damage_test.cc and the scenario damaged_values.
#include "core/repair/value_repair.h"

#include <algorithm>
#include <optional>
#include <set>

#include "core/base/packed.h"
#include "core/kv/command.h"
#include "core/kv/lost_value.h"
#include "core/placement/checked_file.h"

namespace keelson {

namespace {

//   request = group:u64 version:u64 checksum:u64 key
//   reply   = "v" value | "n"     "n": this replica has no good copy. Others tell nothing.
constexpr char kHasCopy = 'v';
constexpr BytesView kHasNoCopy = "n";

constexpr std::size_t kNamedSeriesMax = 100;

placement::CheckedFile damage_file() {
  return {"DAMAGE", "keelson damage 1\n"};
}

std::optional<Bytes> find_in_command(BytesView data, const kv::DamagedValue& value) {
  const auto stamped = kv::decode_command(data);
  if (!stamped) return std::nullopt;
  const bool is_batch = std::holds_alternative<kv::Batch>(stamped->command);
  if (is_batch && stamped->stamp.at.value != value.version) return std::nullopt;
  const auto find = [&](const auto& command) -> std::optional<Bytes> {
    if constexpr (requires { command.mutations; }) {
      for (const kv::Mutation& mutation : command.mutations) {
        if (mutation.value && hash64(*mutation.value) == value.body.checksum) return mutation.value;
      }
    } else if constexpr (requires { command.rows; }) {
      for (const kv::Row& row : command.rows) {
        if (hash64(row.value.value) == value.body.checksum) return row.value.value;
      }
    }
    return std::nullopt;
  };
  return std::visit(find, stamped->command);
}

// The newest entries are also in memory, so even a single node may have a second copy.
std::optional<Bytes> find_in_log(const raft::Raft& core, const kv::DamagedValue& value) {
  for (auto index = core.last_log_index(); index > core.log_start().index;
       index = index.previous()) {
    const raft::Entry& entry = core.log_entry(index);
    if (entry.kind != raft::EntryKind::command || entry.data.size() < value.body.size) continue;
    if (auto copy = find_in_command(entry.data, value)) return copy;
  }
  return std::nullopt;
}

}  // namespace

std::string advice_on_unreadable(const std::string& error) {
  return fmt::format("A file cannot be used now ({}). Check its owner, its mode and the disk.",
                     error);
}

ValueRepair::ValueRepair(Env& env, const RepairOptions& options, raft::RaftNode& raft,
                         kv::StateStore& state, storage::Wal& wal, kv::PeerCaller& peers)
    : env_(env),
      options_(options),
      raft_(raft),
      state_(state),
      wal_(wal),
      peers_(peers),
      fiber_(env.scheduler) {
  state_.damage().set_source(this);
}

ValueRepair::~ValueRepair() {
  state_.damage().set_source(nullptr);
}

void ValueRepair::start() {
  fiber_.spawn("value repair", [this] { run(); });
}

// It asks one peer at a time, so that only one copy travels.
Result<Bytes> ValueRepair::fetch(GroupId group, const kv::DamagedValue& value) {
  Error failure = kv::value_is_lost();
  if (!raft_.has_group(group)) return failure;
  const raft::Configuration members = raft_.core(group).configuration();
  const Bytes request = packed(group, value.version, value.body.checksum, sized(value.key));
  for (const NodeId peer : members.nodes()) {
    if (peer == options_.node_id) continue;
    auto reply =
        peers_.call(peer, request, Deadline::in(env_.clock, 4 * options_.election_timeout));
    if (reply && *reply == kHasNoCopy) continue;
    if (reply && reply->starts_with(kHasCopy)) {
      bytes_fetched_ += reply->erase(0, 1).size();
      if (reply->size() == value.body.size && hash64(*reply) == value.body.checksum) return reply;
    }
    failure = {ErrorCode::unavailable,
               "the stored data is damaged, and " + to_string(peer) + " has not given its copy"};
  }
  const bool is_in_log = value.body.place.segment + wal_.segment_count() > wal_.segment_number() &&
                         value.body.place.segment <= wal_.segment_number();
  if (!is_in_log) return failure;
  std::optional<Bytes> copy = find_in_log(raft_.core(group), value);
  if (!copy) return failure;
  SOMETIMES(env_.marks, "repair: a value came from the log in memory");
  return *std::move(copy);
}

Bytes ValueRepair::serve(BytesView request) {
  GroupId group;
  kv::DamagedValue wanted;
  if (!unpack(request, group, wanted.version, wanted.body.checksum, sized(wanted.key))) return {};
  if (!raft_.has_group(group)) return Bytes(kHasNoCopy);
  const raft::Raft& core = raft_.core(group);
  // Only the recovery gets a sealed replica past a damaged entry, and it waits for this answer.
  const bool is_stuck = core.is_replaced() && core.last_applicable() < core.last_log_index();
  if (is_stuck)
    SOMETIMES(env_.marks, "repair: a replica that is stuck at an entry was asked for a value");
  const bool may_be_in_log = !core.needs_snapshot() && !is_stuck &&
                             state_.applied_index(group) < core.last_log_index() &&
                             state_.memory(group).clock.last.value < wanted.version;
  using State = kv::ValueCopy::State;
  const kv::ValueCopy copy = state_.damage().look_for(group, wanted);
  if (copy.state == State::good) return kHasCopy + copy.value;
  wanted.body.size = static_cast<std::uint32_t>(options_.body_bytes_least);
  if (const auto logged = find_in_log(core, wanted)) return kHasCopy + *logged;
  if (const auto* const lock =
          state_.memory(group).locks.writer_of(wanted.key, kv::Timestamp(wanted.version))) {
    const Bytes key = Bytes(kv::kPreparedRows) + lock->transaction;
    const auto rows = state_.scan(group, key, key + '\0', 1);
    if (!rows && rows.error().code == ErrorCode::io_error) return {};
    const auto held =
        find_in_command(rows && !rows->empty() ? rows->front().value.value : "", wanted);
    if (held) return kHasCopy + *held;
  }
  return may_be_in_log || copy.state == State::unreadable ? Bytes() : Bytes(kHasNoCopy);
}

std::string ValueRepair::name_of(BytesView key) {
  return name_ ? name_(key) : "key " + api::percent_encode(key);
}

// Values that were just found come first. Those that had no copy take a tenth of the time at most.
void ValueRepair::run() {
  kv::StateStore::Damage& damage = state_.damage();
  recall_damage();
  has_recalled_damage_ = true;
  Instant retry_at = env_.clock.now();
  while (true) {
    wait_for_recoveries();
    const Instant begun = env_.clock.now();
    const bool retries = begun >= retry_at;
    store_damage();
    std::set<Bytes> tried;
    for (const auto& [group, value] : damage.values()) {
      if (!retries && unrepaired_.contains(value.key)) continue;
      damage.try_again(group, value);
      tried.insert(value.key);
      // Without a copy to look for, an attempt takes next to no time.
      value.body.place.segment == 0 ? pause_now_and_then() : env_.scheduler.sleep_for(Duration(1));
    }
    for (const GroupId group : name_unrepaired(tried)) find_all_lost(group);
    store_damage();
    const Instant now = env_.clock.now();
    if (retries) retry_at = now + 2 * options_.election_timeout + 10 * (now - begun);
    const auto is_known = [this](const auto& each) {
      return unrepaired_.contains(each.second.key);
    };
    if (!std::ranges::all_of(damage.values(), is_known)) continue;
    damage.wait(unrepaired_.empty() ? Deadline::never() : Deadline{retry_at});
  }
}

// A loss may have very many values, and each pause may take a millisecond.
void ValueRepair::pause_now_and_then() {
  if (++steps_ % 64 == 0) env_.scheduler.sleep_for(Duration(1));
}

// No row can be named while a recovery is still marking the lost ones.
void ValueRepair::wait_for_recoveries() {
  const auto is_being_marked = [this](const std::pair<GroupId, kv::DamagedValue>& each) {
    const auto& [group, value] = each;
    return value.body.checksum == kv::kChecksumOfUndecided && raft_.has_group(group) &&
           raft_.core(group).is_sealed() && !raft_.core(group).leader();
  };
  while (std::ranges::any_of(state_.damage().values(), is_being_marked)) {
    env_.scheduler.sleep_for(options_.election_timeout);
  }
}

// Returns the groups that have new ones. A name may become clearer once a repair is done.
std::set<GroupId> ValueRepair::name_unrepaired(const std::set<Bytes>& tried) {
  std::set<GroupId> groups;
  std::map<Bytes, std::string> left;
  for (const auto& [group, value] : state_.damage().values()) {
    const auto known = unrepaired_.find(value.key);
    if (!tried.contains(value.key)) {
      if (known != unrepaired_.end()) left.insert(*known);
      continue;
    }
    pause_now_and_then();
    const std::string& name = left[value.key] = name_of(value.key);
    if (known != unrepaired_.end() && known->second == name) continue;
    const auto error = state_.damage().file_error(value);
    env_.log.event("kv", error.value_or("finds no good copy of " + name));
    if (!error && known == unrepaired_.end() && kv::is_user_key(value.key)) groups.insert(group);
  }
  unrepaired_ = std::move(left);
  return groups;
}

// It also meets those for which the list of damaged values has no room.
void ValueRepair::find_all_lost(GroupId group) {
  constexpr std::size_t kRowsAtOnce = 8;  // Each may have 1 MiB.
  for (Bytes from = kv::first_user_key({}); state_.applied_index(group) > raft::LogIndex();) {
    const auto rows = state_.scan_with_lost(group, from, {}, kRowsAtOnce);
    if (!rows || rows->empty()) return;
    for (const kv::Row& row : *rows) {
      if (!row.is_lost || unrepaired_.contains(row.key)) continue;
      const std::string name = name_of(row.key);
      unrepaired_[row.key] = name;
      env_.log.event("kv", "finds no good copy of " + name);
    }
    from = rows->back().key + '\0';
    pause_now_and_then();
  }
}

// A read notes the damage that is still there.
void ValueRepair::recall_damage() {
  const auto file = damage_file().read(env_.disk, Deadline::never());
  if (!file || !*file || !unpack(**file, stored_)) return;
  for (const auto& [group, key] : stored_) {
    if (state_.applied_index(group) == raft::LogIndex()) continue;
    if (!key.empty()) {
      (void)state_.scan(group, key, key + '\0', 1);
    } else if (const auto snapshot = state_.open_snapshot(group)) {
      const auto checked = (*snapshot)->check_rest(UINT64_MAX);
      if (!checked) state_.damage().note(group, checked.error());
    }
  }
}

void ValueRepair::store_damage() {
  std::set<std::pair<GroupId, Bytes>> known;
  for (const auto& [group, value] : state_.damage().values()) known.emplace(group, value.key);
  for (const auto& [group, error] : state_.damage().groups()) known.emplace(group, Bytes());
  if (known == stored_) return;
  if (damage_file().write(env_.disk, packed(known), Deadline::never())) stored_ = std::move(known);
}

std::string ValueRepair::problem() const {
  for (const auto& [group, value] : state_.damage().values()) {
    if (const auto error = state_.damage().file_error(value)) return advice_on_unreadable(*error);
  }
  return {};
}

std::vector<std::string> ValueRepair::unrepaired() const {
  std::set<std::string> names;
  for (const auto& [group, value] : state_.damage().values()) {
    const auto known = unrepaired_.find(value.key);
    if (known == unrepaired_.end() || state_.damage().file_error(value)) continue;
    if (kv::is_user_key(value.key)) names.insert(known->second);  // An old version goes by itself.
  }
  return {names.begin(), names.end()};
}

void ValueRepair::refresh(api::Metrics& metrics) const {
  metrics.counter("keelson_values_repaired_total", "Damaged values that a peer's copy has replaced")
      .set_total(state_.damage().values_repaired());
  metrics.counter("keelson_value_repair_bytes_total", "Bytes of values fetched from peers")
      .set_total(bytes_fetched_);
  std::vector<std::string> names = unrepaired();
  metrics.gauge("keelson_damaged_values", "Damaged values of which no good copy was found")
      .set(static_cast<std::int64_t>(names.size()));
  names.resize(std::min(names.size(), kNamedSeriesMax));
  metrics.clear_gauge("keelson_damaged_value");
  for (const std::string& name : names) {
    metrics.gauge("keelson_damaged_value", "Names one of those values", {{"name", name}}).set(1);
  }
}

}  // namespace keelson
