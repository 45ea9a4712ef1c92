// Tested by tests/core/state/state_saver_test.cc and state_saving_test.cc.
#include "core/state/state_saver.h"

#include <algorithm>
#include <utility>

#include "core/raft/messages.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

// Between two transactions that delete garbage, for others who write.
constexpr Duration kSweepPause = std::chrono::milliseconds(20);
// Asking for the free space is a system call, which a lone client would pay for with each write.
constexpr Duration kRoomIsTrusted = std::chrono::milliseconds(10);

}  // namespace

void StateSaver::start() {
  fiber_.spawn("state saver", [this] {
    while (true) {
      (void)wanted_.wait(writer_.has_garbage() ? Deadline::in(env_.clock, kSweepPause)
                                               : Deadline::never());
      // What fails is told to whoever applies next.
      if (are_scans_slowed()) SOMETIMES(env_.marks, "state: saved for slow scans");
      if (applied_.unsaved.bytes() >= unsaved_limit() || are_scans_slowed()) {
        (void)save();
      } else if (writer_.has_garbage()) {
        sweep_some();
      }
    }
  });
}

void StateSaver::sweep_some() {
  const FiberLock::Hold writing(writer_.lock);
  const auto swept =
      writer_.in_transaction([&] { return writer_.sweep(rows_with_room(env_.disk, 256)); });
  if (swept) applied_.has_removed = true;
}

// A scan passes over each unsaved removal in its range, in memory and in the database. A save ends
// that. It is due once the scans have passed as many rows as it has to write.
bool StateSaver::are_scans_slowed() const {
  static constexpr Knob<std::uint64_t> kRemovalsLeast{"state.state_saver.removals_least", 10'000,
                                                      4};
  const std::uint64_t rows = applied_.unsaved.bytes() / Unsaved::kRowBytes;
  return !error_ && applied_.removals_passed >= std::max(rows, kRemovalsLeast());
}

Result<void> StateSaver::make_room() {
  if (error_) return error_->code == ErrorCode::no_space ? save() : *error_;
  const std::uint64_t limit = unsaved_limit();
  if (applied_.unsaved.bytes() < limit) return {};
  wanted_.notify_one();
  if (applied_.unsaved.bytes() >= 2 * limit) return save();
  return {};
}

// No more than what the disk has room for.
std::uint64_t StateSaver::unsaved_limit() {
  constexpr std::uint64_t kFewRows = 16;
  const std::uint64_t limit = options_.unsaved_bytes_limit;
  if (applied_.unsaved.bytes() < kFewRows * Unsaved::kRowBytes) return limit;
  const Instant now = env_.clock.now();
  if (had_room_at_ && now - *had_room_at_ < kRoomIsTrusted) return limit;
  const std::uint64_t room = rows_with_room(env_.disk, limit) * Unsaved::kRowBytes;
  if (room >= limit) had_room_at_ = now;
  return std::min(limit, room);
}

Result<void> StateSaver::save() {
  const GrowingWriter writing(env_.disk, writer_, &checkpoints_);
  if (!applied_.saving.is_empty()) TRY(write_saving(writing));
  {
    const FiberLock::Hold applying(applied_.lock);
    begin_saving();
  }
  return write_saving(writing);
}

Result<void> StateSaver::save_everything(const GrowingWriter& writing) {
  if (!applied_.saving.is_empty()) TRY(write_saving(writing));
  begin_saving();
  return write_saving(writing);
}

void StateSaver::begin_saving() {
  CHECK(applied_.saving.is_empty() && applied_.lock.is_held());
  for (auto& [id, group] : applied_.groups) {
    if (group.is_saved) continue;
    applied_.unsaved.put(group.store, kClockRow,
                         VersionedValue{.value = encode(group.memory.clock)});
    applied_.unsaved.put_group(id, {.store = group.store,
                                    .label = {.index = group.label.index, .term = group.label.term},
                                    .configuration = raft::encode(group.label.configuration),
                                    .digest = group.digest,
                                    .tokens = group.tokens.next()});
    group.is_saved = true;
  }
  std::swap(applied_.saving, applied_.unsaved);
  applied_.removals_passed = 0;
}

Result<void> StateSaver::write_saving(const GrowingWriter& writing) {
  if (applied_.saving.is_empty() && !writer_.has_garbage()) return {};
  std::uint64_t rows_written = 0;
  auto done = writing.in_transaction([&]() -> Result<void> {
    for (const auto& [store, rows] : applied_.saving.stores()) {
      // Removals come first: new rows take the pages that these free, and the file need not grow.
      for (const bool is_removal : {true, false}) {
        for (const auto& [key, value] : rows.content) {
          if (value.has_value() == is_removal) continue;
          TRY(write_row(store, rows, key, value));
          pause_if_ahead(++rows_written);
        }
      }
      // Of more tokens than fit, only the newest have a place.
      const std::size_t count =
          std::min<std::size_t>(rows.tokens.size(), options_.tokens_remembered);
      for (auto token = rows.tokens.end() - count; token != rows.tokens.end();) {
        TRY(std::size_t written, writer_.put_some_tokens(store, token, rows.tokens.end()));
        for (; written > 0; --written, ++token) pause_if_ahead(++rows_written);
      }
    }
    TRY(writer_.sweep(rows_with_room(env_.disk, 256)));
    for (const auto& [id, row] : applied_.saving.groups()) TRY(writer_.put_group(id, row));
    return {};
  });
  if (!done) {
    error_ = done.error();
    return done;
  }
  error_.reset();
  bodies_.note_saved();
  applied_.saving = {};
  return {};
}

Result<void> StateSaver::write_row(std::uint64_t store, const UnsavedRows& rows, const Bytes& key,
                                   const std::optional<VersionedValue>& value) {
  TRY(bodies_.let_go(store, key));
  if (!value) return writer_.remove(store, key);
  if (const auto source = rows.sources.find(key); source != rows.sources.end()) {
    const auto reference = bodies_.refer(source->second, value->value);
    if (reference) return writer_.put(store, key, value->version, encode(*reference), true);
  }
  return writer_.put(store, key, value->version, value->value);
}

// Lets everybody else have a turn after some rows; not while more is applied than is saved.
void StateSaver::pause_if_ahead(std::uint64_t rows_written) {
  static constexpr Knob<std::uint64_t> kRowsAtOnce{"state.state_saver.rows_at_once", 64, 2};
  if (rows_written % kRowsAtOnce() != 0) return;
  if (applied_.unsaved.bytes() < options_.unsaved_bytes_limit) {
    env_.scheduler.sleep_for(Duration(1));
  }
}

}  // namespace keelson::kv
