// QuorumRounds: lets the smallest quorum decide, and then replaces it with the one that has the
// least in common with it. With all replicas present, a spare copy hides what one has forgotten.
//
//   first quorum    witnesses + pivot                  acknowledges a write, or elects a leader
//   second quorum               pivot + outsiders      knows of that only through the pivot
//
// The pivot mostly restarts in between. Each round has a stream, whose choices name roles.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "scenarios/programs/run/deployment/storm/forced_failovers.h"
#include "scenarios/programs/run/deployment/storm/round_steps.h"

namespace keelson::programs {

class QuorumRounds {
 public:
  // Begins the first round. REQUIRES: there are three nodes or more, and `isolate` is allowed.
  QuorumRounds(Deployment& deployment, ForcedFailovers::Means means);

 private:
  using Nodes = std::vector<std::size_t>;
  enum class Decision : std::uint8_t { none, write, election };
  enum class Part : std::uint8_t { witness, pivot, outsider };
  struct Round {
    Decision decision = Decision::none;
    Part leader = Part::witness;
    std::uint64_t turn = 0;  // It orders the followers.
    std::optional<scenarios::FaultKind> restart = {};
    // Around a write, it holds the pivot back, and around an election, the candidates.
    std::optional<scenarios::FaultKind> stall = {};
    Duration linger = {};
    bool joins_early = false;  // The first winner of an election has not given up yet.
    bool restarts_candidates = false;
    bool takes_any_reply = false;  // A vote that is not even synced looks like any other reply.
    bool slows_second_quorum = false;
  };

  Round draw_round();
  Round draw_write(sim::ChoiceStream& stream) const;
  Round draw_election(sim::ChoiceStream& stream) const;
  std::uint32_t if_allowed(scenarios::FaultKind kind, std::uint32_t weight) const;
  void give_parts();
  Nodes replicas_of(std::size_t leader) const;
  // The steps of a round, in their order.
  void begin_round();
  void shut_outsiders_out();
  void await_write_of_few();
  void serve_with_outsiders();
  void cause_election();
  void hold_candidates();
  void elect_witness();
  void elect_outsider();
  void join_through_pivot();
  void release();

  void take_witnesses_away();
  void restart(const Nodes& nodes, Duration down_for);
  void after(Duration span, RoundSteps::Step next);
  void await_vote(const Nodes& candidates, RoundSteps::Step next);
  void await_write(Duration limit, RoundSteps::Step next);
  bool may_strike(scenarios::FaultKind kind) const;
  void strike(scenarios::FaultKind kind, const Nodes& nodes, const char* until);
  void end_faults(std::size_t count);
  std::uint64_t messages(const Nodes& from, const Nodes& to) const;
  Duration time_left() const;

  Deployment& deployment_;
  sim::World& world_;
  const ForcedFailovers::Means means_;
  const Duration failover_;
  RoundSteps steps_{world_, means_.storm.nemesis()};
  std::uint64_t rounds_ = 0;
  Round round_;
  Nodes witnesses_;
  Nodes pivots_;  // An even number of replicas has two.
  Nodes outsiders_;
  sim::TrueTime struck_at_;  // The oldest fault that still lasts began then.
  std::vector<std::function<void()>> ends_;
};

}  // namespace keelson::programs
