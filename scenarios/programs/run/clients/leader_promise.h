// LeaderPromise: checks for stale and overlapping leaders. It gets the replies to the probes of
// [leader], or those to a group of clients with `only_one`.
//
// With terms the check is exact. A machine is stale if it answers as the leader of a term although
// another had answered for a higher one before the probe began.
//
// Without terms, or between equal ones, it assumes that leadership does not leave a machine and
// return within kShortestReigns. Replies that close together form one reign. Two leaders overlap
// if one answers a probe that lies wholly within the other's reign.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/contradiction.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/protocols.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/roles.h"

namespace keelson::programs {

// Returns the number after `name` in a header, JSON or other text: `term: 7`, `"Term":"7"`,
// `term=0x7`.
std::optional<std::uint64_t> number_named(std::string_view name, std::string_view text);

class LeaderPromise {
 public:
  // `context` outlives this object. `group` is the clients' label, and empty for [leader].
  LeaderPromise(scenarios::RunContext& context, LeaderSign sign, std::string group = "");
  // Reports the longest overlap that was allowed.
  ~LeaderPromise();

  // `machine` has just answered as the leader. `client` began that probe at `begin`.
  void leads(const std::string& machine, const std::string& client, sim::TrueTime begin,
             std::string_view reply);
  // The candidate has denied that, or has not answered. A candidate is a machine. In a group it is
  // a client, because two clients may ask different services of one machine.
  void does_not_lead(const std::string& candidate);
  // True if this candidate and another one have both answered their last probes as the leader.
  bool is_contested(const std::string& candidate) const;

 private:
  using Probe = scenarios::ContradictingOperation;
  struct Reign {
    std::optional<std::uint64_t> term;
    std::vector<Probe> probes;  // Is never empty.

    const std::string& machine() const { return probes.front().server; }
  };

  const char* promise() const {
    return group_.empty() ? scenarios::promise::kOneLeader : scenarios::promise::kOnlyOne;
  }
  const std::string& candidate_of(const Probe& probe) const {
    return group_.empty() ? probe.server : probe.client;
  }
  const Reign& add_to_reign(const Probe& probe, std::optional<std::uint64_t> term);
  void check_stale(const Probe& probe, const Reign& successor);
  void check_overlap(const Reign& outer, const Reign& inner);
  bool is_allowed(Duration overlap);

  scenarios::RunContext& context_;
  const LeaderSign sign_;
  const std::string group_;
  std::vector<Reign> reigns_;
  std::map<std::string, std::size_t> open_reigns_;  // By candidate: a position in `reigns_`.
  std::optional<Duration> longest_overlap_;
};

// How often leaders must be probed to tell an overlap from two changes of leader.

// Leadership does not go to another machine and back within this time.
constexpr Duration kShortestReigns = std::chrono::seconds(1);
constexpr Duration kContestedPause = kShortestReigns / 10;
// Slower replies may not show an overlap, because that takes three of them in a row.
constexpr Duration kSlowestProbe = kShortestReigns / 4;

// Sleeps for `every`, but ends early while two machines claim to lead.
inline void pause_between_probes(Env& env, Duration every,
                                 const std::function<bool()>& is_contested) {
  do {
    env.scheduler.sleep_for(std::min(every, kContestedPause));
    every -= kContestedPause;
  } while (every > Duration::zero() && !is_contested());
}

// LeaderWatch: finds out which machine leads, and tells Roles. It uses the file's [leader], or else
// asks the servers of a built-in client. If [leader] makes a promise, LeaderPromise gets the
// replies.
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
