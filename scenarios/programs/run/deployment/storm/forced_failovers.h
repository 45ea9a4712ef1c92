// ForcedFailovers: takes the leader away until another server has taken over, round after round.
// Random faults mostly end before an election, or come so densely that none succeeds.
//
// Each round has a stream. Its choice names a role, as a script does, so the round still strikes
// the leader when shrinking has changed who wins an election.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/run/deployment/storm/failover_watch.h"
#include "scenarios/programs/run/deployment/storm/round_steps.h"
#include "scenarios/programs/run/deployment/storm/system_storm.h"

namespace keelson::programs {

class ForcedFailovers {
 public:
  // The references outlive this object, and the world does not run after it is gone.
  struct Means {
    SystemStorm& storm;
    const Roles& roles;
    FailoverWatch& watch;
    // These work like those of Clients.
    std::function<void(const std::string& machine, std::size_t writes)> begin_burst;
    std::function<bool()> is_bursting;
  };

  // Begins the first round.
  ForcedFailovers(Deployment& deployment, Means means);

 private:
  enum class Victim : std::uint8_t { none, leader, follower, same };
  enum class Moment : std::uint8_t { recovered, at_once, catching_up, next_write };
  struct Round {
    Victim victim = Victim::none;
    std::size_t pattern = 0;
    std::vector<std::size_t> struck_parts = {};  // Positions in the pattern.
    Moment moment = Moment::recovered;
    std::uint64_t other = 0;  // It picks one of several machines.
    Duration part = {};       // A fault in the middle of a failover strikes after this time.
    Duration linger = {};     // The faults stay this long after the takeover.
    bool floods_victim = false;
    std::size_t burst = 0;  // So many writes follow the takeover.
    std::optional<scenarios::FaultKind> in_election = {};
    std::size_t misses = 0;  // So many of its victims have turned out not to lead.
  };

  Round draw_round();
  // The steps of a round, in their order.
  void begin_round();
  void await_write();
  void strike();
  void strike_victim();
  void write_while_away();
  void linger();
  void release();

  bool has_missed_leader() const;
  std::size_t choose_victim() const;
  std::size_t other_than(std::size_t node) const;
  Duration time_left() const;

  const System& system_;
  const StormFit& fit_;
  sim::World& world_;
  const Means means_;
  const Duration failover_;
  std::uint64_t rounds_ = 0;
  Round round_;
  std::size_t victim_ = 0;
  bool was_replaced_ = false;
  sim::TrueTime struck_at_;
  std::vector<std::function<void()>> ends_;
  RoundSteps steps_{world_, means_.storm.nemesis()};
};

}  // namespace keelson::programs
