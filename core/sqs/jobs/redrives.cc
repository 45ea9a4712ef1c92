// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/jobs/redrives.h"

#include <algorithm>
#include <utility>

#include "core/runtime/knob.h"
#include "core/sqs/store/catalogue_watch.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kTasksPerPage{"sqs.redrives.tasks_per_page", 500, 2};
constexpr Knob<Duration> kPauseAfterFailure{"sqs.redrives.pause_after_failure",
                                            std::chrono::seconds(1), std::chrono::milliseconds(50)};
constexpr Duration kPauseAfterConflict = std::chrono::milliseconds(20);

}  // namespace

Outcome<std::vector<MoveTask>> Redrives::find_unfinished() {
  std::vector<MoveTask> tasks;
  for (kv::KeyRange range = move_task_keys(); range.from < range.to;) {
    TRY(const kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kTasksPerPage()},
                            deadline()));
    for (const kv::ScannedRow& row : reply.rows) {
      auto task = MoveTask::decode(row.key, row.value);
      if (!task) return internal_failure(task.error().message);
      if (!task->is_over()) tasks.push_back(*std::move(task));
    }
    range.from = reply.covered_to;
  }
  return tasks;
}

Outcome<void> Redrives::start_new() {
  TRY(const std::vector<MoveTask> tasks, find_unfinished());
  for (const MoveTask& task : tasks) {
    if (running_.insert(task.id).second) fibers_.spawn("sqs redrive", [this, task] { run(task); });
  }
  return {};
}

Outcome<void> Redrives::finish_all() {
  TRY(std::vector<MoveTask> tasks, find_unfinished());
  for (MoveTask& task : tasks) {
    while (!task.is_over() && leadership_.is_leader()) TRY(step(task));
  }
  return {};
}

void Redrives::stop() {
  fibers_.stop();
  running_.clear();
}

void Redrives::run(MoveTask task) {
  const std::string job = "The redrive of the queue " + task.source;
  while (!task.is_over() && leadership_.is_leader()) {
    const std::uint64_t moved_before = task.moved;
    const Outcome<void> stepped = step(task);
    if (!stepped) {
      health_.note(job, stepped);
      context_.scheduler.sleep_for(kPauseAfterFailure());
    } else if (task.moved == moved_before) {
      health_.note_failure(job, "its messages or queues change before each move");
    } else {
      health_.forget(job);
    }
  }
  health_.forget(job);
  running_.erase(task.id);
  // This node may lead again before the janitor has noticed that it did not.
  if (!task.is_over()) context_.catalogue.note_change();
}

// Moves a few messages, and then waits for as long as the task's rate asks.
Outcome<void> Redrives::step(MoveTask& task) {
  const Instant begun = context_.clock.now();
  // A client may have cancelled the task during the pause.
  const Bytes key = move_task_key(task.id);
  TRY(const auto found, context_.store.get({key}, deadline()));
  if (!found[0]) {
    task.status = MoveTask::Status::failed;
    return {};
  }
  auto current = MoveTask::decode(key, *found[0]);
  if (!current) return internal_failure(current.error().message);
  // The record lacks the moves of a step that failed halfway.
  const std::uint64_t moved_before = current->moved = std::max(current->moved, task.moved);
  const Outcome<void> advanced =
      current->is_over() ? Outcome<void>() : advance_task(context_, *current, deadline());
  task.moved = current->moved;
  TRY(advanced);
  task = *std::move(current);
  if (task.is_over()) return {};
  const auto moved = static_cast<std::int64_t>(task.moved - moved_before);
  if (moved == 0) {
    context_.scheduler.sleep_for(kPauseAfterConflict);
  } else if (task.rate > 0) {
    context_.scheduler.sleep_until(begun + Duration(std::chrono::seconds(moved)) / task.rate);
  }
  return {};
}

}  // namespace keelson::api::sqs
