// Finds the faults that a real cluster went through, from what the replays of its nodes show.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "net/recorder/replay.h"
#include "scenarios/base/faults/fault_plan.h"

namespace keelson::simulate {

enum class KnownLeader : std::uint8_t { none, another, itself };

// One process of a node, from its start to its end. All times are by the wall clock.
struct RecordedProcess {
  std::size_t node = 0;  // Its position among the peers.
  std::size_t nodes = 0;
  std::int64_t election_timeout_ms = 0;
  recorder::Replay::Report report;
  std::map<std::int64_t, KnownLeader> leader_changes;
};

struct RecordedFault {
  scenarios::FaultKind kind;
  std::size_t node;
  std::int64_t at_ms;
  std::int64_t end_ms;
  bool hit_leader;
};

// Returns the faults in the order of time. `processes` are sorted by node, and then by time.
std::vector<RecordedFault> find_faults(const std::vector<RecordedProcess>& processes);

// Returns the start of the `span_ms` that a storm repeats. The latest faults matter most, however
// long the recordings go on after them.
std::int64_t start_of_last_faults(const std::vector<RecordedProcess>& processes,
                                  const std::vector<RecordedFault>& faults, std::int64_t span_ms);

}  // namespace keelson::simulate
