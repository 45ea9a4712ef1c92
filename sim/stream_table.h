// The table of streams. Code that makes a stream of choices names its kind, and the row of that
// kind tells the shrinker and the reports what the choices mean:
//
//   choices.stream(stream_name(sim::StreamKind::slot, 4))
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace keelson::sim {

enum class StreamKind : std::uint8_t {
  // Single faults.
  slot,
  follow_up,
  named_fault,
  operator_fault,
  rolling_isolation,
  failover,
  tour,
  played_line,
  aimed_fault,
  power_loss,
  aws_fault,
  // Conditions, and what they cause.
  clocks,
  midnight,
  links,
  disks,
  syncs,
  lost_data,
  hearing_order,
  long_sleeps,
  timer_slack,
  value_sizes,
  processors,
  resume,
  delay_at_call,
  delay_at_place,
  preemption,
  spurious_wake_up,
  schedule,
  network,
  disk,
  // Inputs.
  uptime,
  random,
  client,
  referee,
  node_storm,
  // Settings. They make other choices possible, or shape a fault.
  swarm,
  fit,
  calibration,
  tactics,
  target,
  script_step,
  aimed_rate,
  operator_rate,
  power_rate,
  preemption_rate,
  aws_rates,
  test_style,
  place_plan,
  place_tactics,
  places,
  wakes,
  waking,
  left_out_kinds,
  strike,
  rot,
  shuffle,
  // The caller of a run fixes these. No seed draws them.
  control,
  no_damage,
  former_rules,
  rules_of_0_8,
  rules_of_0_10,
  script_cut,
  skipped_line,
  explored_pause,
  // Any other name is a scenario's own.
  own,
};

struct StreamRow {
  enum Trait : std::uint8_t {
    of_plan = 1 << 0,          // It holds faults or settings, which the neighbours of a run keep.
    one_fault = 1 << 1,        // The whole stream is one fault.
    fault_per_item = 1 << 2,   // Each item is a fault.
    fault_per_visit = 1 << 3,  // The nth choice decides the nth visit of a site.
    by_slot = 1 << 4,          // Its name may end with the number of a stretch of time.
    preempts = 1 << 5,
  };
  // A shrunk run that still draws from the stream needs this. A setting has no words, and neither
  // has a fault that the trace tells.
  struct Need {
    enum class Sort : std::uint8_t { condition, timing, input };
    Sort sort = Sort::input;
    std::string_view name = {};
    std::string_view words = {};
  };

  StreamKind kind;
  std::string_view name;  // If it ends with "/", it begins the names of many streams.
  // The faults of a family are removed together. A condition's family has the condition's name.
  std::string_view family = {};
  unsigned traits = of_plan;
  // This draw of a fault picks a range for its length, and the next one a length in that range.
  std::optional<std::uint64_t> length_at = {};
  Need need = {};

  // True if it has any of these traits.
  bool has(unsigned wanted) const { return (traits & wanted) != 0; }
};

std::span<const StreamRow> stream_table();

// REQUIRES: `which` is empty if the kind has only one stream.
std::string stream_name(StreamKind kind, std::string_view which = {});
std::string stream_name(StreamKind kind, std::uint64_t which);

// These two return what stream_name() was given.
const StreamRow& row_of_stream(std::string_view name);
std::string_view which_stream(std::string_view name);

}  // namespace keelson::sim
