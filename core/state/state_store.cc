// Applying, making durable, and reading. Tested by tests/core/state/state_store_test.cc.
#include "core/state/state_store.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/kv/command.h"
#include "core/kv/frees_space.h"
#include "core/kv/lost_value.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/state/state_parts.h"
#include "core/state/state_room.h"
#include "core/state/state_schema.h"
#include "core/state/state_slices.h"

namespace keelson::kv {

// One call of apply(): what it changes is in memory, and in the database with the next save().
class StateStore::Application {
 public:
  explicit Application(Parts& parts) : parts_(parts) {}

  Result<Bytes> apply(GroupId id, const raft::Entry& entry) {
    GroupState& group = group_of(id);
    CHECK(entry.index == group.label.index.next() ||
          (raft::begins_epoch(entry) && entry.index > group.label.index));
    CHECK(entry.term >= group.label.term);
    const auto before = group.before_entry.value_or(std::pair(group.label.index, group.digest));
    group.label.index = entry.index;
    group.label.term = entry.term;
    group.is_saved = false;
    FieldDigest digest(group.digest);
    digest.add(entry.index.value);
    group.digest = digest.value();
    switch (entry.kind) {
      case raft::EntryKind::no_op: return Bytes();
      case raft::EntryKind::configuration:
      case raft::EntryKind::joint_configuration: {
        auto configuration = raft::decode_configuration(entry.data);
        CHECK(configuration.has_value());  // Consensus has acted on it already.
        group.label.configuration = *std::move(configuration);
        return Bytes();
      }
      case raft::EntryKind::command: break;
    }
    group.before_entry = before;
    Result<Bytes> result = apply_command(id, group, entry.data);
    if (result) group.before_entry.reset();
    return result;
  }

 private:
  GroupState& group_of(GroupId id) {
    const auto [found, is_new] =
        parts_.applied.groups.try_emplace(id, parts_.options.tokens_remembered);
    if (is_new) found->second.store = parts_.writer.new_store();
    return found->second;
  }

  Result<Bytes> apply_command(GroupId id, GroupState& group, BytesView data) {
    FieldDigest digest(group.digest);
    digest.add(data);
    auto stamped = decode_command(data);
    Bytes result;
    if (!stamped) {
      // A version before or after this one proposed it. It is the same nothing for every node.
      SOMETIMES(parts_.env.marks, "kv: an entry that is no command");
      result = encode(CommandResult{});
    } else {
      if (!std::holds_alternative<RaiseCeiling>(stamped->command)) ++parts_.applied.changes;
      EntryValues values(id, group.label.index, data);
      StoreRows rows(parts_.reader, group.store, &values);
      GroupMachine machine(rows, group.memory, parts_.env.marks);
      const bool is_taken = machine.take_stamp(*stamped);
      if (!is_taken) SOMETIMES(parts_.env.marks, "kv: a stamp that went back");
      if (Batch* const batch = std::get_if<Batch>(&stamped->command)) {
        BatchResult done;
        if (is_taken) {
          TRY(done, apply_batch(group, rows, machine, stamped->stamp, *batch));
        }
        result = encode(done);
      } else {
        CommandResult done;
        if (is_taken) {
          TRY(done, machine.apply(stamped->stamp, stamped->command));
        }
        if (std::holds_alternative<ResetGroup>(stamped->command)) {
          group.tokens.doubt_until(group.memory.clock.last);
        }
        result = encode(done);
      }
    }
    digest.add(BytesView(result));
    group.digest = digest.value();
    return result;
  }

  Result<BatchResult> apply_batch(GroupState& group, StoreRows& rows, GroupMachine& machine,
                                  const Stamp& stamp, Batch& batch) {
    if (batch.token.empty()) return machine.apply(stamp, batch);
    const std::uint64_t hash = TokenIndex::hash_of(batch.token);
    for (const std::uint64_t number : group.tokens.find(hash)) {
      TRY(const std::optional<BatchOutcome> before, rows.find_outcome(number, batch.token));
      if (!before) continue;
      // Only a log of a release before 0.11.0 has a batch twice.
      return BatchResult{.outcome = *before};
    }
    TRY(BatchResult result, machine.apply(stamp, batch));
    if (result.outcome) {
      // The oldest token makes room, by its place in the ring: age is the order of the log, so all
      // nodes forget the same one.
      const std::uint64_t number = group.tokens.next();
      group.tokens.add(hash, number, stamp.at);
      parts_.applied.unsaved.put_token(
          group.store,
          {number, std::move(batch.token), encode(BatchResult{.outcome = *result.outcome})});
    }
    return result;
  }

  Parts& parts_;
};

StateStore::StateStore(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

StateStore::~StateStore() = default;

Result<std::vector<Bytes>> StateStore::apply(const std::vector<raft::Committed>& entries) {
  // First, so that nothing is applied when there is no space.
  if (parts_->files->failure()) return *parts_->files->failure();
  TRY(parts_->saver.make_room());
  const FiberLock::Hold applying(parts_->applied.lock);
  if (parts_->writer.lock.is_held()) {
    SOMETIMES(parts_->env.marks, "kv: applied while the state was saved");
  }
  std::vector<Bytes> results;
  results.reserve(entries.size());
  Application application(*parts_);
  for (const raft::Committed& committed : entries) {
    parts_->pacer.yield_if_due();
    parts_->pacer.add_bytes(committed.entry.data.size());
    // A stop may kill this fiber inside an entry, and must not save half of it.
    struct Unfinished {
      ~Unfinished() {
        if (files != nullptr) files->abandon();
      }
      SqliteFiles* files;
    } unfinished{&*parts_->files};
    Result<Bytes> applied = application.apply(committed.group, committed.entry);
    unfinished.files = nullptr;
    TRY(Bytes result, std::move(applied));
    results.push_back(std::move(result));
    if (parts_->slices.is_awaited()) parts_->slices.read_awaited(committed.group);
  }
  return results;
}

Result<std::vector<std::pair<GroupId, raft::LogStart>>> StateStore::make_durable() {
  parts_->applied.has_removed = false;
  const std::uint64_t changes = parts_->applied.changes;
  const bool is_short = is_short_of_space(parts_->env.disk);
  if (is_short) {
    // The -wal file has room itself, once the database file has what is in it.
    const FiberLock::Hold one_at_a_time(parts_->durability.lock);
    TRY(parts_->shorten_files());
  }
  auto saved = parts_->saver.save();
  const bool wants_room = saved ? is_short && wal_extent(*parts_->files).frames * kWalFrameBytes >
                                                  parts_->options.wal_bytes_limit
                                : saved.error().code == ErrorCode::no_space;
  if (wants_room && parts_->open_snapshots == 0) {
    // Only a commit shortens the -wal file, and the rows or a snapshot may need that space. This
    // one adds none.
    const auto shorten = [&writer = parts_->writer] {
      const FiberLock::Hold writing(writer.lock);
      return writer.in_transaction(
          [&] { return writer.database().execute("PRAGMA user_version=0"); });
    };
    const auto shortened = shorten();
    if (!shortened && shortened.error().code != ErrorCode::no_space) saved = shortened;
    if (shortened && !saved) saved = parts_->saver.save();
  }
  if (!saved) {
    parts_->applied.has_removed = true;  // Another time.
    return saved.error();
  }
  if (parts_->may_have_staged) TRY(parts_->drop_overtaken_snapshots());
  std::vector<std::pair<GroupId, raft::LogStart>> labels;
  for (const auto& [id, row] : parts_->writer.committed()) labels.push_back({id, row.label});
  const FiberLock::Hold one_at_a_time(parts_->durability.lock);
  TRY(parts_->bodies.give_back_unneeded([this] { return parts_->durability.sync(); },
                                        parts_->open_snapshots));
  TRY(parts_->shorten_files());
  parts_->applied.durable_changes = std::max(parts_->applied.durable_changes, changes);
  return labels;
}

std::uint64_t StateStore::unsaved_changes() const {
  return parts_->applied.changes - parts_->applied.durable_changes;
}

bool StateStore::frees_space(BytesView command) const {
  const auto decoded = decode_command(command);
  return decoded && kv::frees_space(decoded->command);
}

void StateStore::set_write_listener(WriteListener* listener) {
  parts_->applied.listener = listener;
}

void StateStore::watch(ChangedKeys* changed) { parts_->applied.changed = changed; }

// --- reading ---

raft::StateLabel StateStore::label(GroupId group) const { return parts_->group(group).label; }

raft::LogIndex StateStore::applied_index(GroupId group) const {
  return parts_->group(group).label.index;
}

std::uint64_t StateStore::digest(GroupId group) const { return parts_->group(group).digest; }

StateStore::Digested StateStore::digested(GroupId group) const {
  const GroupState& state = parts_->group(group);
  const auto [index, digest] =
      state.before_entry.value_or(std::pair(state.label.index, state.digest));
  return {index, digest};
}

std::uint64_t StateStore::tokens_remembered(GroupId group) const {
  return parts_->group(group).tokens.count();
}

const TokenIndex& StateStore::token_index(GroupId group) const {
  return parts_->group(group).tokens;
}

const GroupMemory& StateStore::memory(GroupId group) const { return parts_->group(group).memory; }

StateStoreSizes StateStore::sizes() const {
  const auto size = [](const Result<std::uint64_t>& result) { return result ? *result : 0; };
  return {.database_bytes = size(parts_->files->database_size()),
          .wal_bytes = size(parts_->files->wal_size()),
          .open_snapshots = parts_->open_snapshots};
}

StateStore::Damage& StateStore::damage() {
  return parts_->damage;
}

StateStore::SetAside& StateStore::set_aside_state() {
  return parts_->set_aside;
}

// A repair holds no lock, since it waits for peers. So the row may change meanwhile, and the read
// begins anew even after a repair that failed.
template <typename Read>
auto StateStore::Parts::read_rows(GroupId id, raft::LogIndex needs, bool is_scan, bool marks_lost,
                                  const Read& read) {
  std::vector<DamagedValue> lost;
  std::map<std::uint64_t, Bytes> copies;  // The disk has not taken these.
  std::optional<DamagedValue> damaged;
  const auto read_once = [&]() -> std::invoke_result_t<Read, StoreRows&> {
    std::optional<FiberLock::Hold> scanning;
    if (is_scan) scanning.emplace(scans, SourceLine::here());
    // Nothing is applied while the lock is held: what is read one by one is one moment.
    const FiberLock::Hold reading(applied.lock);
    if (group(id).label.index < needs) {
      damaged.reset();
      return Error{kHasNoState, "this node does not have the state of " + to_string(id)};
    }
    StoreRows rows(reader, group(id).store);
    rows.use_copies(copies);
    if (marks_lost) {
      rows.mark_as_lost_if([&](const auto& value) { return std::ranges::count(lost, value) > 0; });
    }
    auto found = read(rows);
    damaged = rows.damaged();
    return found;
  };
  auto result = read_once();
  while (!result && damaged) {
    const DamagedValue tried = *damaged;
    const auto copy = damage.repair(id, tried);
    if (!copy && copy.error().code == kValueIsLost) lost.push_back(tried);
    result = read_once();
    if (damaged != tried) continue;
    if (!copy) {
      result = copy.error();
      break;
    }
    const bool is_new = copies.emplace(tried.body.checksum, *copy).second;
    CHECK(is_new);
    result = read_once();
  }
  if (!result) damage.note(id, result.error());
  return result;
}

Result<ReadOutcome> StateStore::read(GroupId group, const ReadRequest& request,
                                     raft::LogIndex needs) {
  const auto read_once = [&](StoreRows& rows) -> Result<ReadOutcome> {
    auto outcome = kv::read(rows, memory(group), request);
    parts_->saver.after_scan();
    if (request.token.empty() || !outcome || !outcome->reply) return outcome;
    std::optional<BatchOutcome>& known = outcome->reply->outcome;
    for (const auto number : parts_->group(group).tokens.find(TokenIndex::hash_of(request.token))) {
      TRY(const UnsavedRows::Token found, rows.token(number));
      const TokenParts other = TokenParts::of(found.token);
      const BatchOutcome its = *decode_batch_result(found.outcome).outcome;
      if (other.call != TokenParts::of(request.token).call) continue;
      keep_decisive(known, found.token == request.token ? its : other.for_other_batches(its));
    }
    return outcome;
  };
  return parts_->read_rows(group, needs, request.range.has_value(), false, read_once);
}

Result<std::vector<RememberedToken>> StateStore::tokens(GroupId group, std::uint64_t first,
                                                        std::size_t limit) {
  const auto read_once = [&](StoreRows& rows) -> Result<std::vector<RememberedToken>> {
    const TokenIndex& ring = parts_->group(group).tokens;
    std::vector<RememberedToken> found;
    for (std::uint64_t number = std::max(first, ring.next() - ring.count());
         number < ring.next() && found.size() < limit; ++number) {
      parts_->pacer.yield_if_due();
      TRY(UnsavedRows::Token token, rows.token(number));
      const std::optional<BatchOutcome> outcome = decode_batch_result(token.outcome).outcome;
      CHECK(outcome.has_value());  // The ring takes no other result.
      found.push_back({number, std::move(token.token), *outcome, ring.time_of(number)});
    }
    return found;
  };
  return parts_->read_rows(group, kFirstEntry, false, false, read_once);
}

Result<std::vector<Row>> StateStore::scan(GroupId group, BytesView from, BytesView to,
                                          std::size_t limit, raft::LogIndex needs) {
  return parts_->read_rows(group, needs, false, false,
                           [&](StoreRows& rows) { return rows.scan(from, to, limit); });
}

Result<std::vector<Row>> StateStore::scan_with_lost(GroupId group, BytesView from, BytesView to,
                                                    std::size_t limit, raft::LogIndex needs) {
  return parts_->read_rows(group, needs, false, /*marks_lost=*/true,
                           [&](StoreRows& rows) { return rows.scan(from, to, limit); });
}

Result<std::vector<RowSize>> StateStore::scan_sizes(GroupId group, BytesView from, BytesView to,
                                                    std::size_t limit, raft::LogIndex needs) {
  return parts_->read_rows(group, needs, false, false,
                           [&](StoreRows& rows) { return rows.scan_sizes(from, to, limit); });
}

Result<SliceDigest> StateStore::digest_slice(GroupId group, raft::LogIndex index,
                                             BytesView position, Deadline deadline) {
  return parts_->slices.digest(group, index, position, deadline);
}

Result<std::uint64_t> StateStore::content_digest(GroupId group) {
  const GrowingWriter writing(parts_->env.disk, parts_->writer, &parts_->durability.lock);
  const FiberLock::Hold applying(parts_->applied.lock);
  TRY(parts_->saver.save_everything(writing));
  const GroupState& state = parts_->group(group);
  FieldDigest digest(0);
  TRY(SqliteStatement rows, parts_->writer.database().prepare(sql::kWalkContent));
  rows.bind(1, state.store);
  TRY(for_each_row(rows, [&]() -> Result<void> {
    digest.add(rows.bytes(0));
    const std::uint64_t version = rows.integer(1);
    TRY(const Bytes value, parts_->bodies.value_of(rows, 2));
    digest.add(value);
    digest.add(version);
    return {};
  }));
  TRY(SqliteStatement tokens, parts_->writer.database().prepare(sql::kWalkTokens));
  tokens.bind(1, state.store).bind(2, state.tokens.next() % parts_->options.tokens_remembered);
  TRY(for_each_row(tokens, [&] {
    digest.add(tokens.bytes(1));
    digest.add(*decode_batch_result(tokens.bytes(2)).outcome);
  }));
  return digest.value();
}

}  // namespace keelson::kv
