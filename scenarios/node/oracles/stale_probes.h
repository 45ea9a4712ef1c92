// StaleProbes: counts the leader probes that put the claim to the test. Such a probe is sent after
// another node was elected, and is read by a node that still believes itself leader.
//
// Only the count asks the node what it believes. The verdict on each answer is ProbeClaim's.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/stage/report.h"
#include "sim/machine.h"

namespace keelson::scenarios {

class Cluster;

// The names of the report's counts.
inline constexpr const char* kStaleProbes = "probes that reached a stale leader";
inline constexpr const char* kStaleProbesWith200 = "probes that a stale leader answered with 200";
inline constexpr const char* kStaleProbesWith503 = "probes that a stale leader answered with 503";
// These count the same probes again, by their situation.
inline constexpr const char* kStaleProbesInChange = "stale probes during a change of members";
inline constexpr const char* kStaleProbesInTransfer = "stale probes during a transfer";
inline constexpr const char* kStaleProbesWithSiblings = "stale probes at a machine with siblings";
inline constexpr const char* kStaleProbesAtSharedPort = "stale probes at the shared port";

class StaleProbes {
 public:
  StaleProbes(const Cluster& cluster, const ProbeClaim& claim, Report& report)
      : cluster_(cluster), claim_(claim), report_(report) {}

  // A client begins a leader probe. `call` is unique in the run.
  void on_start(std::uint64_t call, const sim::Machine& client, std::string_view method,
                const ProbeObservation& probe, int port = 0);
  void on_read(const sim::Machine& writer, BytesView bytes) {
    if (!under_way_.empty()) note_arrival(writer, bytes);
  }
  // Returns true if a stale leader has refused the probe.
  bool on_end(std::uint64_t call, const ProbeObservation& probe);

 private:
  struct Probe {
    const sim::Machine* client = nullptr;
    NodeId node;
    std::string beginning;  // The first bytes of its request.
    std::vector<const char*> situations;
    bool has_arrived = false;
  };

  bool is_stale_leader(NodeId node) const;
  std::vector<const char*> situations_of(NodeId node, int port) const;
  void note_arrival(const sim::Machine& writer, BytesView bytes);

  const Cluster& cluster_;
  const ProbeClaim& claim_;
  Report& report_;
  std::map<std::uint64_t, Probe> under_way_;  // Those that were sent to a stale leader.
};

}  // namespace keelson::scenarios
