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

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/stage/contradiction.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/stage/scenario.h"
#include "scenarios/system/system.h"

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

}  // namespace keelson::programs
