// The steps of a task. No progress is stored: the next step follows from the task and the group's
// membership, so any later planner can continue. Each step names the configuration that it rests
// on, so a step of a deposed planner does no harm.
#pragma once

#include <optional>

#include "core/placement/directory.h"
#include "core/placement/survey.h"

namespace keelson::placement {

struct Step {
  enum class Kind { add_learner, promote, replace, demote, remove, hand_over, move_shard };

  Kind kind = Kind::add_learner;
  GroupId group = {};
  raft::LogIndex configuration = {};
  NodeId from = {};  // This member is replaced, demoted or removed.
  NodeId to = {};    // This machine is added, promoted or given the lead.
  Bytes shard = {};
  GroupId source = {};
};

bool is_done(const Task& task, const Survey& survey);
// Returns the step that the group's leader should take now, or none if the task must wait.
std::optional<Step> next_step(const Task& task, const Directory& directory, const Survey& survey);

}  // namespace keelson::placement
