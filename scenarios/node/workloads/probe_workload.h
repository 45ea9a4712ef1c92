// Probe clients: on every listener of every node, GET and HEAD, the paths of the table and
// spellings that must not work, kept-alive and new connections, good and bad manners. Each answer
// is judged by the claim (probe_claim.h), by its octets and by its time (probe_protocol.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/faults/disturbances.h"
#include "scenarios/base/report.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/oracles/probe_protocol.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct Listener {
  std::string name;  // "s3"
  int port;
  std::string paths = name;  // It has the probe paths of this listener.
  // If this is set, it is the only path. A test has added it, so only the claim is checked.
  std::string own_probe = {};
};
// The four HTTP listeners of every node.
const std::vector<Listener>& http_listeners();

struct ProbeWorkloadOptions {
  std::size_t nodes = 3;
  // The nodes beyond these are their siblings, in turn, and answer for them. Empty: there are none.
  std::optional<std::size_t> first_nodes = {};
  // Between a call to a listener and the next: half to one and a half of this.
  sim::Duration interval = std::chrono::milliseconds(100);
  std::uint32_t odd_path_per_thousand = 100;
  std::uint32_t bad_manners_per_thousand = 100;
  ProbeBound bound;
  StaleProbes* stale_probes = nullptr;  // May be null. It outlives the workload.
  ModelCheck* model = nullptr;          // If set, it checks each 200 of a leader probe.
  bool has_shared_port = false;
  // Says whether the node of this number was paused, or its clock stood still. It may be empty.
  std::function<bool(std::size_t node, sim::TrueTime since)> has_stalled = {};
};

struct ProbeCaller;

class ProbeWorkload {
 public:
  // Adds client machines p1, p2, ... one for each node, to the world. References outlive it.
  ProbeWorkload(sim::World& world, const ProbeWorkloadOptions& options, ProbeClaim& claim,
                const Disturbances& disturbances, Report& report);

  // Returns the name of the machine that probes the node of this number.
  static std::string client_of(std::size_t node);
  const std::vector<sim::Machine*>& machines() const { return machines_; }
  // Each admin listener has a further leader probe at this path. REQUIRES: start() was not called.
  void add_leader_probe(const std::string& path);
  struct OwnAnswers {
    std::uint64_t passed = 0;
    std::uint64_t stale = 0;  // A stale leader has refused so many.
  };
  OwnAnswers answers_of(const std::string& path) { return own_answers_[path]; }
  // Begins to probe; ends when the machines do.
  void start();
  void stop();
  // Several more clients probe each listener of this node and of its siblings, all at once.
  void send_burst(std::size_t node);

 private:
  void probe_listener(Env& env, std::size_t node, const Listener& listener);
  void probe_in_burst(Env& env, std::size_t node, const Listener& listener);
  void probe_once(Env& env, ProbeCaller& caller);
  void judge(const ProbeCall& call, const ProbeObservation& seen);

  sim::World& world_;
  const ProbeWorkloadOptions options_;
  ProbeClaim& claim_;
  const Disturbances& disturbances_;
  Report& report_;
  std::vector<Listener> listeners_ = http_listeners();
  std::vector<sim::Machine*> machines_;
  std::map<std::string, OwnAnswers> own_answers_;  // By path.
};

}  // namespace keelson::scenarios
