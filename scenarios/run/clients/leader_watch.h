// LeaderWatch: finds out which machine leads, and tells Roles. It uses the file's [leader], or else
// asks the servers of a built-in client. If [leader] makes a promise, LeaderPromise gets the
// replies.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "scenarios/protocols/protocols.h"
#include "scenarios/run/clients/leader_promise.h"
#include "scenarios/run/deployment/deployment.h"
#include "scenarios/run/deployment/roles.h"

namespace keelson::programs {

class LeaderWatch {
 public:
  // The arguments outlive this object, and it outlives the machines' fibers.
  LeaderWatch(Deployment& deployment, Runner& runner, Roles& roles);

  // Call it before each program starts, so that its lines are watched.
  void prepare(const sim::Machine& machine, packaged::Program& program);
  // Begins to probe, once the clients have started. A built-in client adds requests that the file
  // has not asked for, so it probes only if the run `needs_roles`.
  void start(bool needs_roles);
  // Call it now and then during the storm.
  void look();
  // Ends the probes that run on the machines, and warns if [leader] has never matched.
  void stop();

 private:
  void probe_machines();
  void probe_from_outside();
  void probe_and_pause(Env& env, sim::Machine& machine, const std::string& client);
  // Returns the reply if the machine answers as the leader.
  std::optional<std::string> ask(Env& env, sim::Machine& machine);
  void probe_server(const Client& client, const Protocol& protocol, const std::string& server);

  Deployment& deployment_;
  const System& system_;
  Runner& runner_;
  Roles& roles_;
  std::map<std::string, std::uint64_t> probed_in_;  // By machine: the incarnation with a probe.
  std::optional<LeaderPromise> promise_;
  bool is_stopped_ = false;
};

}  // namespace keelson::programs
