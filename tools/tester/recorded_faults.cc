#include "tools/tester/recorded_faults.h"

#include <algorithm>

namespace keelson::simulate {

namespace {

using scenarios::FaultKind;

KnownLeader leader_at(const RecordedProcess& process, std::int64_t ms) {
  const auto next = process.leader_changes.upper_bound(ms);
  if (next == process.leader_changes.begin() || ms > process.report.end_ms) {
    return KnownLeader::none;
  }
  return std::prev(next)->second;
}

std::int64_t end_of(const recorder::Replay::Pause& pause) {
  return pause.at_ms + pause.span / std::chrono::milliseconds(1);
}

std::int64_t end_of(const std::vector<RecordedProcess>& processes) {
  std::int64_t end_ms = 0;
  for (const auto& process : processes) end_ms = std::max(end_ms, process.report.end_ms);
  return end_ms;
}

// True if `witness` shows that the cluster has a working leader at `ms`, although another node lost
// its leader at `lost_ms`.
bool shows_working_leader(const RecordedProcess& witness, std::int64_t ms, std::int64_t lost_ms) {
  for (const auto& pause : witness.report.pauses) {
    if (pause.at_ms <= ms && ms < end_of(pause)) return false;
  }
  const KnownLeader leader = leader_at(witness, ms);
  // Timeouts are random, so one follower trusts a dead leader up to a timeout longer than another.
  return leader == KnownLeader::itself ||
         (leader == KnownLeader::another && ms >= lost_ms + witness.election_timeout_ms);
}

// A node was cut off if the cluster had a working leader, and the node still knew none half an
// election timeout later. A heartbeat would have reached it by then.
void find_cuts(const RecordedProcess& process, const std::vector<RecordedProcess>& processes,
               std::vector<RecordedFault>& faults) {
  const auto& changes = process.leader_changes;
  for (auto change = changes.begin(); change != changes.end(); ++change) {
    const std::int64_t lost_ms = change->first;
    const KnownLeader before = leader_at(process, lost_ms - 1);
    if (change->second != KnownLeader::none || before == KnownLeader::none) continue;
    const auto found = std::find_if(
        change, changes.end(), [](const auto& later) { return later.second != KnownLeader::none; });
    const std::int64_t end_ms = found == changes.end() ? process.report.end_ms : found->first;
    const std::int64_t checked_ms = end_ms - process.election_timeout_ms / 2;
    const auto has_leader = [&](const RecordedProcess& other) {
      return other.node != process.node && shows_working_leader(other, checked_ms, lost_ms);
    };
    if (checked_ms < lost_ms || std::ranges::none_of(processes, has_leader)) continue;
    // A node takes an election timeout to notice a cut.
    const std::int64_t cut_ms = lost_ms - process.election_timeout_ms;
    faults.push_back({.kind = FaultKind::isolate,
                      .node = process.node,
                      .at_ms = std::max(cut_ms, process.report.start_ms),
                      .end_ms = end_ms,
                      .hit_leader = before == KnownLeader::itself});
  }
}

void find_pauses(const RecordedProcess& process, std::vector<RecordedFault>& faults) {
  for (const auto& pause : process.report.pauses) {
    // No other node notices a pause of about one heartbeat.
    if (end_of(pause) - pause.at_ms < process.election_timeout_ms / 5) continue;
    faults.push_back({.kind = FaultKind::pause,
                      .node = process.node,
                      .at_ms = pause.at_ms,
                      .end_ms = end_of(pause),
                      .hit_leader = leader_at(process, pause.at_ms) == KnownLeader::itself});
  }
}

}  // namespace

std::vector<RecordedFault> find_faults(const std::vector<RecordedProcess>& processes) {
  std::vector<RecordedFault> faults;
  for (std::size_t i = 0; i < processes.size(); ++i) {
    const RecordedProcess& process = processes[i];
    find_cuts(process, processes, faults);
    find_pauses(process, faults);
    const bool comes_back = i + 1 < processes.size() && processes[i + 1].node == process.node;
    const bool was_killed = process.report.was_killed;
    if (!comes_back && !was_killed) continue;
    const std::int64_t at_ms = process.report.end_ms;
    faults.push_back({.kind = was_killed ? FaultKind::kill : FaultKind::stop,
                      .node = process.node,
                      .at_ms = at_ms,
                      .end_ms = comes_back ? processes[i + 1].report.start_ms : end_of(processes),
                      .hit_leader = leader_at(process, at_ms) == KnownLeader::itself});
  }
  std::ranges::stable_sort(faults, {}, &RecordedFault::at_ms);
  return faults;
}

std::int64_t start_of_last_faults(const std::vector<RecordedProcess>& processes,
                                  const std::vector<RecordedFault>& faults, std::int64_t span_ms) {
  std::int64_t start_ms = INT64_MAX;
  for (const auto& process : processes) start_ms = std::min(start_ms, process.report.start_ms);
  if (faults.empty()) return start_ms;
  // An eighth of the span stays free, because a storm spreads out faults that began together.
  return std::max(start_ms, faults.back().at_ms - span_ms * 7 / 8);
}

}  // namespace keelson::simulate
