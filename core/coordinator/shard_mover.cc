// Tested by tests/core/coordinator/shard_test.cc and the scenarios move_range and split_under_load.
#include "core/coordinator/shard_mover.h"

#include <algorithm>
#include <utility>

#include "core/coordinator/shard_copy.h"
#include "core/raft/protocol_version.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

// While a shard moves it is looked at so much more often: a move that was held up goes on.
constexpr int kBusyTimes = 10;
constexpr Knob<Duration> kStepTime{"coordinator.shard_mover.step_time", std::chrono::seconds(5),
                                   std::chrono::milliseconds(300)};
constexpr Duration kLockPatience = std::chrono::milliseconds(10);

// Of one ReceiveRows, unless a single row is larger.
constexpr Knob<std::size_t> kBytesAtOnce{"coordinator.shard_mover.bytes_at_once", 512 << 10, 256};
constexpr Knob<std::size_t> kRowsAtOnce{"coordinator.shard_mover.rows_at_once", 256, 3};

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
    if (move && client_.leads(move->source)) (void)carry_on(*move);
  }
}

void ShardMover::found_shards() {
  const GroupId group = options_.default_group();
  if (shards_.map().version() != 0 || !client_.leads(group)) return;
  if (!raft_.all_members_speak(group, raft::kVersionOfShards)) return;
  (void)shards_.change(FoundShards{options_.groups}, 0, Deadline::in(env_.clock, kStepTime()));
}

Result<void> ShardMover::carry_on(const ShardMove& move) {
  if (!move.is_switched) {
    TRY(copy_and_fence(move));
    TRY(const CommandResult owned, command(move.target, OwnRange{move.number}, time_of(move)));
    CHECK(owned.status == CommandResult::Status::done);
    return shards_.change(SwitchShard{move.number}, shards_.map().version(),
                          Deadline::in(env_.clock, kStepTime()));
  }
  TRY(drop_rows(move));
  TRY(shards_.change(EndMove{move.number}, shards_.map().version(),
                     Deadline::in(env_.clock, kStepTime())));
  ++counts_.moved;
  SOMETIMES(env_.marks, "kv: a shard has moved");
  return {};
}

Result<void> ShardMover::copy_and_fence(const ShardMove& move) {
  ShardCopy copy(env_, client_, raft_, state_, move);
  const auto copied = copy.copy_all();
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
    const auto is_gone =
        resolver_.resolve(move.source, *fenced.lock, Deadline::in(env_.clock, kStepTime()));
    if (!is_gone || !*is_gone) env_.scheduler.sleep_for(kLockPatience);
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

Result<CommandResult> ShardMover::command(GroupId group, const Command& command,
                                          Timestamp at_least) {
  return client_.command(group, command, at_least, Deadline::in(env_.clock, kStepTime()));
}

}  // namespace keelson::kv
