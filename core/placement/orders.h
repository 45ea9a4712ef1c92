// Orders: the changes that an operator makes to the directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "core/base/result.h"
#include "core/placement/directory.h"
#include "core/placement/survey.h"

namespace keelson::placement {

// Changes the settings that have a value.
struct Configure {
  std::optional<bool> is_on = {};
  std::optional<bool> is_repair_paused = {};
  std::optional<bool> is_balance_paused = {};
  std::optional<std::uint64_t> replicas = {};
  std::optional<std::uint64_t> lost_after_ms = {};
  std::optional<std::uint64_t> groups_per_machine = {};
  std::optional<std::uint64_t> split_bytes = {};
  std::optional<std::uint64_t> split_load = {};
};
struct ConfigureMachine {
  NodeId id;
  std::optional<std::string> zone = {};
  std::optional<bool> is_leaving = {};
  std::optional<std::string> rack = {};
};
struct Pin {
  GroupId group;
  bool is_pinned = true;
};
// Cancels an open task, or reverses a finished one. It pins the group, or the planner would repeat
// the task.
struct Undo {
  std::uint64_t task = 0;
};
using Order = std::variant<Configure, ConfigureMachine, Pin, Undo>;

// Returns the directory after the order. Errors: invalid_argument, not_found, conflict (the
// cluster's state does not allow it). The message says why.
Result<Directory> after_order(Directory directory, const Order& order, const Survey& survey);

}  // namespace keelson::placement
