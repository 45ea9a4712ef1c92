// Tested by tests/core/coordinator/shard_test.cc and the scenarios move_range and split_under_load.
#include "core/coordinator/shard_mover.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/kv/gaps.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

// While a shard moves it is looked at so much more often: a move that was held up goes on.
constexpr int kBusyTimes = 10;
constexpr Knob<Duration> kStepTime{"coordinator.shard_mover.step_time", std::chrono::seconds(5),
                                   std::chrono::milliseconds(300)};
constexpr Duration kLockPause = std::chrono::milliseconds(10);

// Only a peer of 0.12.0 still asks for fenced rows, and storms have no such peer.
constexpr Knob<bool> kCopiesBeforeFence{"cluster.shard_mover.copies_before_fence", true, false};

// Of one ReceiveRows, unless a single row is larger.
constexpr Knob<std::size_t> kBytesAtOnce{"coordinator.shard_mover.bytes_at_once", 512 << 10, 256};
constexpr Knob<std::size_t> kRowsAtOnce{"coordinator.shard_mover.rows_at_once", 256, 3};

// Tested by tests/core/coordinator/shard_test.cc and the scenarios move_range and split_under_load.

constexpr Knob<Duration> kCopyStepTime{"coordinator.shard_copy.copy_step_time",
                                       std::chrono::seconds(5), std::chrono::milliseconds(300)};
// These limit one command, unless a single row is larger.
constexpr Knob<std::size_t> kCopiedBytesMax{"coordinator.shard_copy.copied_bytes_max", 256 << 10,
                                            256};
constexpr Knob<std::size_t> kCopiedRowsMax{"coordinator.shard_copy.copied_rows_max", 256, 3};
// Writers may be faster than the copy. After this many rounds the fence stops them.
constexpr Knob<int> kRoundsMax{"coordinator.shard_copy.rounds_max", 8, 1};
constexpr Knob<std::size_t> kFewChanges{"coordinator.shard_copy.few_changes", 16, 0};
constexpr Knob<std::size_t> kCopiedTokensMax{"coordinator.shard_copy.copied_tokens_max", 1024, 50};

}  // namespace

ShardMover::ShardMover(Env& env, const CoordinatorOptions& options, GroupClient& client,
                       ShardDirectory& shards, Resolver& resolver, raft::RaftNode& raft,
                       StateStore& state)
    : env_(env), options_(options), client_(client), shards_(shards), resolver_(resolver),
      raft_(raft), state_(state), fibers_(env.scheduler) {}

void ShardMover::start() {
  fibers_.spawn("shards", [this] { loop(); });
}

void ShardMover::stop() { fibers_.stop(); }

void ShardMover::loop() {
  while (true) {
    const bool is_moving = shards_.map().move().has_value();
    const Duration interval = options_.shard_interval;
    env_.scheduler.sleep_for(is_moving ? interval / kBusyTimes : interval);
    found_shards();
    const std::optional<ShardMove> move = shards_.map().move();
    // A map from before a recovery of the default group may name a move that was lost with it.
    const raft::Epoch epoch = raft::epoch_of(raft_.core(options_.default_group()).current_term());
    if (shards_.map().version() < raft::first_index_of(epoch).value) continue;
    // What fails is begun again, here or at the next leader.
    if (!move || !client_.leads(move->source)) continue;
    if (const auto done = carry_on(*move); !done) note_obstacle(*move, done.error().message);
  }
}

void ShardMover::note_obstacle(const ShardMove& move, std::string why) {
  held_up_ = move;
  obstacle_ = std::move(why);
}

std::string ShardMover::obstacle(GroupId source) const {
  const bool is_current = shards_.map().move() == held_up_ && held_up_.source == source;
  return is_current && client_.leads(source) ? obstacle_ : std::string();
}

void ShardMover::found_shards() {
  const GroupId group = options_.default_group();
  if (shards_.map().version() != 0 || !client_.leads(group)) return;
  (void)shards_.change(FoundShards{options_.groups}, 0, Deadline::in(env_.clock, kStepTime()));
}

Result<void> ShardMover::carry_on(const ShardMove& move) {
  if (!move.is_switched) {
    TRY(copy_and_fence(move));
    TRY(const CommandResult owned, command(move.target, OwnRange{move.number}, time_of(move)));
    // A recovery of the target may have lost all rows that had arrived.
    if (owned.status == CommandResult::Status::pending)
      return Error{ErrorCode::unavailable, "the target has lost the shard's rows"};
    CHECK(owned.status == CommandResult::Status::done);
    return shards_.change(SwitchShard{move.number}, shards_.map().version(),
                          Deadline::in(env_.clock, kStepTime()));
  }
  TRY(drop_rows(move));
  (void)drop_token_rows(move);  // They also expire.
  TRY(shards_.change(EndMove{move.number}, shards_.map().version(),
                     Deadline::in(env_.clock, kStepTime())));
  ++counts_.moved;
  SOMETIMES(env_.marks, "kv: a shard has moved");
  return {};
}

Result<void> ShardMover::copy_and_fence(const ShardMove& move) {
  // A gap may reach beyond its group's shards, and readers would take arriving rows for lost ones.
  if (raft_.has_group(move.target) && !is_fenced(move) &&
      raft::epoch_of(raft_.core(move.target).current_term()) != raft::Epoch()) {
    TRY(const ReadReply gaps, client_.read(move.target, {.keys = {Bytes(kGapsRow)}},
                                           Deadline::in(env_.clock, kStepTime())));
    if (gaps.values.at(0) && Gaps::of(*gaps.values[0]).intersects(move.range)) {
      SOMETIMES(env_.marks, "kv: a move waited for the gaps of its target");
      return Error{ErrorCode::unavailable, "the target's gaps are not accepted"};
    }
  }
  ShardCopy copy(env_, client_, raft_, state_, move);
  const Result<void> copied =
      kCopiesBeforeFence() ? copy.copy_all() : Error{ErrorCode::unsupported, "fenced rows only"};
  if (!copied && copied.error().code != ErrorCode::unsupported) return copied;
  TRY(copy.copy_tokens());  // Only the few that follow are copied while clients wait.
  TRY(fence(move));
  if (!is_fenced(move)) return Error{ErrorCode::not_leader, "another leader moves the shard"};
  TRY(copy.copy_tokens());
  if (!copied) return send_rows(move);
  TRY(copy.copy_changes());
  counts_.rows_sent += copy.rows_sent();
  return {};
}

// Until nobody holds a lock in the range.
Result<void> ShardMover::fence(const ShardMove& move) {
  while (true) {
    TRY(const CommandResult fenced, command(move.source, FenceRange{move.number, move.range}));
    if (!fenced.lock) return {};
    SOMETIMES(env_.marks, "kv: a move waited for a transaction");
    note_obstacle(move, "a transaction holds a lock in the shard");
    const auto is_gone =
        resolver_.resolve(move.source, *fenced.lock, Deadline::in(env_.clock, kStepTime()));
    if (!is_gone || !*is_gone) env_.scheduler.sleep_for(kLockPause);
  }
}

// After all that was stamped, or promised to a reader to be complete, where the rows come from.
Timestamp ShardMover::time_of(const ShardMove& move) const {
  return state_.memory(move.source).clock.last;
}

// In the state of this node, and with nothing to be added any more.
bool ShardMover::is_fenced(const ShardMove& move) const {
  const GroupMemory& source = state_.memory(move.source);
  return source.ownership.find(move.number, Ownership::State::fenced) != nullptr &&
         source.locks.holder_in(move.range) == nullptr;
}

// From the state of this node. It may not lead any more: then it is behind perhaps, and does not
// know of the fence yet; or another has come so far that rows are dropped.
// 0.12.0 moves a shard this way while a member is down, and CopyRows cannot finish such a move.
Result<void> ShardMover::send_rows(const ShardMove& move) {
  Bytes next = first_user_key(move.range.from);
  std::size_t limit = kRowsAtOnce();
  while (true) {
    const bool was_fenced = is_fenced(move);
    TRY(auto rows, read_rows_to_move(raft_, state_, move, {next, move.range.to}, limit));
    if (!was_fenced || !is_fenced(move)) {
      return Error{ErrorCode::not_leader, "another node moves this shard"};
    }
    const bool is_last = rows.size() < limit;
    std::size_t bytes = 0;
    for (const Row& row : rows) bytes += row.key.size() + row.value.value.size();
    if (bytes > kBytesAtOnce() && rows.size() > 1) {
      limit = rows.size() / 2;
      continue;
    }
    if (!rows.empty()) {
      CHECK(move.range.contains(rows.back().key));
      next = rows.back().key + '\0';
    }
    counts_.rows_sent += rows.size();
    TRY(command(move.target, ReceiveRows{move.number, move.range, std::move(rows)},
                time_of(move)));
    if (is_last) return {};
    limit = std::min(2 * limit, kRowsAtOnce());
  }
}

Result<void> ShardMover::drop_rows(const ShardMove& move) {
  while (true) {
    TRY(const CommandResult dropped, command(move.source, DropRange{move.number}));
    if (dropped.status == CommandResult::Status::done) return {};
  }
}

// The condition keeps a late batch from removing the rows of a shard that is coming back.
Result<void> ShardMover::drop_token_rows(const ShardMove& move) {
  const auto is_in_source = [&](const auto& part) { return part.first == move.source; };
  for (Bytes next(kTokenRows);;) {
    TRY(const auto rows, state_.scan(move.source, next, end_of(kTokenRows), kCopiedTokensMax()));
    if (state_.memory(move.source).ownership.newest_move() != move.number) return {};
    Batch batch;
    for (const Row& row : rows) {
      TRY(const TokenRow token, TokenRow::decode(row));
      if (std::ranges::any_of(shards_.map().parts_of(token.range), is_in_source)) continue;
      batch.conditions.push_back({row.key, Condition::Kind::version_is, row.value.version});
      batch.mutations.push_back({row.key, std::nullopt});
    }
    if (!batch.mutations.empty()) {
      TRY(client_.execute(move.source, std::move(batch), Deadline::in(env_.clock, kStepTime())));
    }
    if (rows.size() < kCopiedTokensMax()) return {};
    next = rows.back().key + '\0';
  }
}

Result<CommandResult> ShardMover::command(GroupId group, const Command& command,
                                          Timestamp at_least) {
  return client_.command(group, command, at_least, Deadline::in(env_.clock, kStepTime()));
}

Result<std::vector<Row>> read_rows_to_move(raft::RaftNode& raft, StateStore& state,
                                           const ShardMove& move, const KeyRange& range,
                                           std::size_t limit) {
  if (raft::epoch_of(state.label(move.source).term) != raft::Epoch()) {
    TRY(const auto gaps, state.scan(move.source, kGapsRow, end_of(kGapsRow), 1));
    if (!gaps.empty() && Gaps::of(gaps.front().value).intersects(move.range)) {
      return Error{ErrorCode::unavailable, "the shard's gaps are not accepted"};
    }
  }
  TRY(std::vector<Row> rows, state.scan_with_lost(move.source, range.from, range.to, limit));
  if (std::ranges::none_of(rows, &Row::is_lost)) return rows;
  // A member that is down may have the last good copy, which the end of the move would drop.
  for (const GroupId group : {GroupId(0), move.target}) {
    if (raft.has_group(group) && raft.reaches_all_members(group)) continue;
    return Error{ErrorCode::unavailable, "a value of the shard is lost, and a member of " +
                                             to_string(group) +
                                             " is down. Start or remove that member"};
  }
  return rows;
}

ShardCopy::ShardCopy(Env& env, GroupClient& client, raft::RaftNode& raft, StateStore& state,
                     ShardMove move)
    : env_(env),
      client_(client),
      raft_(raft),
      state_(state),
      move_(std::move(move)),
      term_(raft.core(move_.source).current_term()),
      changed_{.group = move_.source, .range = move_.range} {
  state_.watch(&changed_);
}

ShardCopy::~ShardCopy() {
  state_.watch(nullptr);
}

Result<void> ShardCopy::copy_all() {
  TRY(raft_.linearizable_read(move_.source, Deadline::in(env_.clock, kCopyStepTime())));
  KeyRange rest{first_user_key(move_.range.from), move_.range.to};
  do {
    KeyRange part = rest;
    std::size_t bytes = 0;
    std::size_t rows = 0;
    TRY(const std::vector<RowSize> sizes, sizes_in(rest));
    for (const RowSize& row : sizes) {
      if (rows > 0 && (bytes + row.bytes > kCopiedBytesMax() || rows == kCopiedRowsMax())) {
        part.to = row.key;
        break;
      }
      bytes += row.bytes;
      ++rows;
    }
    rest.from = part.to;
    TRY(send({std::move(part)}));
    if (changed_.keys.size() >= kCopiedRowsMax()) TRY(copy_changes());
  } while (rest.from != rest.to);
  for (int round = 0; round < kRoundsMax() && changed_.keys.size() > kFewChanges(); ++round) {
    TRY(copy_changes());
  }
  return {};
}

Result<void> ShardCopy::copy_changes() {
  std::vector<KeyRange> ranges;
  std::size_t bytes = 0;
  for (const Bytes& key : std::exchange(changed_.keys, {})) {
    SOMETIMES(env_.marks, "kv: a key changed while its shard was copied");
    KeyRange range{key, key + '\0'};
    TRY(const std::vector<RowSize> found, sizes_in(range));
    const std::size_t size = 2 * key.size() + (found.empty() ? 0 : found.front().bytes);
    if (!ranges.empty() &&
        (bytes + size > kCopiedBytesMax() || ranges.size() == kCopiedRowsMax())) {
      TRY(send(std::exchange(ranges, {})));
      bytes = 0;
    }
    ranges.push_back(std::move(range));
    bytes += size;
  }
  return ranges.empty() ? check_leadership() : send(std::move(ranges));
}

Result<void> ShardCopy::send(std::vector<KeyRange> ranges) {
  const auto source_time = [this] { return state_.memory(move_.source).clock.last; };
  CopyRows copy{.move = move_.number, .range = move_.range, .as_of = source_time().next()};
  for (const KeyRange& range : ranges) {
    TRY(std::vector<Row> rows, read_rows_to_move(raft_, state_, move_, range, SIZE_MAX));
    for (Row& row : rows) copy.rows.push_back(std::move(row));
  }
  TRY(check_leadership());
  copy.covered = std::move(ranges);
  rows_sent_ += copy.rows.size();
  const Command command(std::move(copy));
  const Timestamp at_least = source_time();
  while (true) {
    const auto result =
        client_.command(move_.target, command, at_least, Deadline::in(env_.clock, kCopyStepTime()));
    if (!result) return result.error();
    if (result->status == CommandResult::Status::done) return {};
    if (result->status == CommandResult::Status::aborted)
      return Error{ErrorCode::unsupported, "the target takes fenced rows only"};
    if (result->status != CommandResult::Status::pending) {
      return Error{ErrorCode::conflict, "the target has a newer copy"};
    }
  }
}

// --- tokens ---

Result<void> ShardCopy::copy_tokens() {
  const std::set<Bytes> written = std::exchange(changed_.token_rows, {});
  if (next_token_) {
    for (const Bytes& key : written) TRY(copy_token_rows({key, key + '\0'}));
  } else {
    next_token_ = 0;
    TRY(copy_token_rows({Bytes(kTokenRows), end_of(kTokenRows)}));
  }
  TRY(copy_ring());
  TRY(send_tokens());
  return check_leadership();
}

Result<void> ShardCopy::copy_ring() {
  // Other shards may add tokens faster than they are copied, so one ring's length is the limit.
  const std::uint64_t most = state_.tokens_remembered(move_.source);
  for (std::uint64_t copied = 0; copied < most;) {
    TRY(const auto page, state_.tokens(move_.source, *next_token_, kCopiedTokensMax()));
    if (page.empty()) break;
    copied = page.size() < kCopiedTokensMax() ? most : copied + page.size();
    next_token_ = page.back().number + 1;
    for (const RememberedToken& token : page) {
      const TokenParts parts = TokenParts::of(token.token);
      const std::optional<BatchOutcome> outcome = parts.for_other_batches(token.outcome);
      // A node repeats its own batch only in the group that it first sent it to.
      if (parts.form == TokenParts::Form::own || !outcome) continue;
      TRY(add_token({TokenFilter::name_of(token.token), *outcome, token.time, parts.range()}));
    }
  }
  return {};
}

Result<void> ShardCopy::copy_token_rows(KeyRange range) {
  while (true) {
    TRY(const auto rows, state_.scan(move_.source, range.from, range.to, kCopiedTokensMax()));
    for (const Row& row : rows) {
      TRY(const TokenRow token, TokenRow::decode(row));
      TRY(add_token(token));
    }
    if (rows.size() < kCopiedTokensMax()) return {};
    range.from = rows.back().key + '\0';
  }
}

Result<void> ShardCopy::add_token(const TokenRow& token) {
  const bool is_old = token.time + kTokenRowLife < state_.memory(move_.source).clock.last;
  if (is_old || !token.range.intersects(move_.range)) return {};
  token_rows_.push_back(token.moved_with(token.range));
  return token_rows_.size() < kCopiedTokensMax() ? Result<void>() : send_tokens();
}

Result<void> ShardCopy::send_tokens() {
  if (token_rows_.empty()) return {};
  Batch batch{.token = own_token(env_.random.identifier()),
              .mutations = std::exchange(token_rows_, {})};
  const Deadline deadline = Deadline::in(env_.clock, kCopyStepTime());
  TRY(const BatchOutcome outcome, client_.execute(move_.target, std::move(batch), deadline));
  CHECK(outcome.applied);  // It has no conditions.
  return {};
}

// A follower may install a snapshot, and would not see which keys that changes.
Result<void> ShardCopy::check_leadership() const {
  if (client_.leads(move_.source) && raft_.core(move_.source).current_term() == term_) return {};
  return Error{ErrorCode::not_leader, "another leader moves the shard"};
}

Result<std::vector<RowSize>> ShardCopy::sizes_in(const KeyRange& range) {
  return state_.scan_sizes(move_.source, range.from, range.to, kCopiedRowsMax() + 1);
}

}  // namespace keelson::kv
