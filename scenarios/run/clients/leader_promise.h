// LeaderPromise: checks the replies to the probes of [leader] for stale and overlapping leaders.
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
#include "scenarios/stage/scenario.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

// Returns the number after `name` in a header, JSON or other text: `term: 7`, `"Term":"7"`,
// `term=0x7`.
std::optional<std::uint64_t> number_named(std::string_view name, std::string_view text);

class LeaderPromise {
 public:
  // The arguments outlive this object.
  LeaderPromise(scenarios::RunContext& context, const LeaderSign& sign);
  // Reports the longest overlap that was allowed.
  ~LeaderPromise();

  // `machine` has just answered as the leader. `client` began that probe at `begin`.
  void leads(const std::string& machine, const std::string& client, sim::TrueTime begin,
             std::string_view reply);
  // It has denied that, or has not answered.
  void does_not_lead(const std::string& machine);
  // True if this machine and another one have both answered their last probes as the leader.
  bool is_contested(const std::string& machine) const;

 private:
  using Probe = scenarios::ContradictingOperation;
  struct Reign {
    std::optional<std::uint64_t> term;
    std::vector<Probe> probes;  // Is never empty.

    const std::string& machine() const { return probes.front().server; }
  };

  const Reign& add_to_reign(const Probe& probe, std::optional<std::uint64_t> term);
  void check_stale(const Probe& probe, const Reign& successor);
  void check_overlap(const Reign& outer, const Reign& inner);
  bool is_allowed(Duration overlap);

  scenarios::RunContext& context_;
  const LeaderSign& sign_;
  std::vector<Reign> reigns_;
  std::map<std::string, std::size_t> open_reigns_;  // By machine: a position in `reigns_`.
  std::optional<Duration> longest_overlap_;
};

}  // namespace keelson::programs
