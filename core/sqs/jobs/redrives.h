// Redrives: carries out the move tasks (move_tasks.h). Each task has its own fiber and its own
// pace, so a slow or failing task delays no other.
#pragma once

#include <set>
#include <vector>

#include "core/aws/job_health.h"
#include "core/runtime/task_group.h"
#include "core/sqs/operations/move_tasks.h"

namespace keelson::api::sqs {

class Redrives {
 public:
  // The references outlive this object.
  Redrives(const Context& context, const kv::Leadership& leadership, JobHealth& health)
      : context_(context), leadership_(leadership), health_(health), fibers_(context.scheduler) {}

  // Gives each unfinished task a fiber, which works until the task is over or another node leads.
  // Suspends. Errors: those of the store.
  Outcome<void> start_new();
  // Carries out all unfinished tasks on the caller's fiber. Suspends. Errors: those of the store.
  Outcome<void> finish_all();
  void stop();

 private:
  Outcome<std::vector<MoveTask>> find_unfinished();
  void run(MoveTask task);
  Outcome<void> step(MoveTask& task);
  Deadline deadline() const { return Deadline::in(context_.clock, context_.options.action_time); }

  const Context& context_;
  const kv::Leadership& leadership_;
  JobHealth& health_;
  std::set<Bytes> running_;  // The ids of the tasks that have a fiber.
  TaskGroup fibers_;
};

}  // namespace keelson::api::sqs
