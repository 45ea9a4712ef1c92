// Tested by tests/scenarios/programs/test_quorums.py.
#include "scenarios/programs/run/deployment/storm/quorum_rounds.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/programs/description/storm_fit.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::programs {

using namespace std::chrono_literals;
using scenarios::FaultKind;

namespace {

// A leader that is cut off gets so many writes, and then has a longer log than its successor.
constexpr std::size_t kWritesForLoser = 16;
constexpr std::optional<FaultKind> kPivotRestarts[] = {{}, FaultKind::crash, FaultKind::kill};
constexpr const char* kWhileFewDecide = "while the smallest quorum decides";

// In any protocol, a vote is a reply that follows a sync.
class DurableReply {
 public:
  struct Counts {
    std::uint64_t requests;
    std::uint64_t syncs;
    std::uint64_t replies;
  };

  DurableReply(Counts counts, bool needs_sync) : last_(counts), needs_sync_(needs_sync) {}

  bool has_left(Counts now) {
    const Counts before = std::exchange(last_, now);
    has_synced_ = is_asked_ && (has_synced_ || !needs_sync_ || now.syncs > before.syncs);
    if (now.replies > before.replies) {
      if (has_synced_) return true;
      is_asked_ = false;
    }
    is_asked_ = is_asked_ || now.requests > before.requests;
    return false;
  }

 private:
  Counts last_;
  bool needs_sync_;
  bool is_asked_ = false;
  bool has_synced_ = false;
};

}  // namespace

QuorumRounds::QuorumRounds(Deployment& deployment, ForcedFailovers::Means means)
    : deployment_(deployment),
      world_(deployment.context().world),
      means_(std::move(means)),
      failover_(std::max<Duration>(
          expected_failover(deployment.system(), deployment.settings().fit), 400ms)) {
  begin_round();
  steps_.start(means_.watch, failover_ / 32);
}

QuorumRounds::Round QuorumRounds::draw_round() {
  sim::ChoiceStream& stream = world_.choices().stream(
      stream_name(sim::StreamKind::failover, fmt::format("quorum/{}", rounds_++)));
  const std::uint32_t elections =
      std::max(if_allowed(FaultKind::crash, 50), if_allowed(FaultKind::kill, 50));
  const auto decision = static_cast<Decision>(stream.choose_weighted({1, 50, elections}));
  if (decision == Decision::none) return {};
  if (decision == Decision::write) return draw_write(stream);
  return draw_election(stream);
}

QuorumRounds::Round QuorumRounds::draw_write(sim::ChoiceStream& stream) const {
  Round round{.decision = Decision::write};
  round.leader = static_cast<Part>(stream.choose_weighted({9, 3, 8}));
  round.turn = stream.choose(means_.roles.size() - 1);
  round.restart = kPivotRestarts[stream.choose_weighted(
      {1, if_allowed(FaultKind::crash, 10), if_allowed(FaultKind::kill, 1)})];
  constexpr std::optional<FaultKind> kStalls[] = {{}, FaultKind::stuck_disk, FaultKind::slow_disk};
  round.stall = kStalls[stream.choose_weighted(
      {1, if_allowed(FaultKind::stuck_disk, 1), if_allowed(FaultKind::slow_disk, 4)})];
  // A slow sync soon ends, and the log of a deposed leader is soon no longer the longest.
  if (round.stall != FaultKind::slow_disk && round.leader != Part::outsider)
    round.linger = failover_ / 8 * static_cast<std::int64_t>(stream.choose(3));
  round.slows_second_quorum = stream.chance(500'000);
  return round;
}

QuorumRounds::Round QuorumRounds::draw_election(sim::ChoiceStream& stream) const {
  Round round{.decision = Decision::election, .leader = Part::pivot};
  round.turn = stream.choose(means_.roles.size() - 1);
  round.restart = kPivotRestarts[stream.choose_weighted(
      {0, if_allowed(FaultKind::crash, 10), if_allowed(FaultKind::kill, 1)})];
  constexpr std::optional<FaultKind> kStalls[] = {{}, FaultKind::pause, FaultKind::stuck_disk};
  round.stall = kStalls[stream.choose_weighted(
      {1, if_allowed(FaultKind::pause, 3), if_allowed(FaultKind::stuck_disk, 5)})];
  round.linger = failover_ / 32 * static_cast<std::int64_t>(stream.choose(3));
  round.joins_early = stream.chance(666'666);
  round.restarts_candidates = stream.chance(875'000);
  round.takes_any_reply = stream.chance(200'000);
  return round;
}

std::uint32_t QuorumRounds::if_allowed(FaultKind kind, std::uint32_t weight) const {
  return means_.storm.allows(kind) ? weight : 0;
}

// Servers whose commands differ much are not known to be replicas. Then all count as such.
QuorumRounds::Nodes QuorumRounds::replicas_of(std::size_t leader) const {
  Nodes others;
  Nodes replicas;
  for (std::size_t node = 0; node < means_.roles.size(); ++node) {
    if (node != leader) others.push_back(node);
    if (means_.roles.are_replicas(node, leader)) replicas.push_back(node);
  }
  return replicas.size() >= 2 ? replicas : others;
}

void QuorumRounds::give_parts() {
  const std::size_t leader = means_.roles.leader().value_or(0);
  Nodes all = replicas_of(leader);
  std::rotate(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(round_.turn % all.size()),
              all.end());
  const std::ptrdiff_t minority = std::ssize(all) / 2;
  const std::ptrdiff_t places[] = {0, minority, std::ssize(all)};
  all.insert(all.begin() + places[static_cast<int>(round_.leader)], leader);
  witnesses_.assign(all.begin(), all.begin() + minority);
  pivots_.assign(all.begin() + minority, all.end() - minority);
  outsiders_.assign(all.end() - minority, all.end());
}

// The replicas first catch up, and the roles find the leader.
void QuorumRounds::begin_round() {
  round_ = draw_round();
  if (round_.decision == Decision::none) return steps_.after(failover_, [this] { begin_round(); });
  steps_.after(std::max(deployment_.settings().fit.recovery, failover_ / 2), [this] {
    await_write(2 * failover_,
                [this] { steps_.after(failover_ / 64, [this] { shut_outsiders_out(); }); });
  });
}

void QuorumRounds::shut_outsiders_out() {
  give_parts();
  struck_at_ = world_.now();
  strike(FaultKind::isolate, outsiders_, kWhileFewDecide);
  if (round_.decision == Decision::election) return cause_election();
  if (round_.leader != Part::outsider) return await_write_of_few();
  means_.begin_burst(means_.roles.name(outsiders_.back()), kWritesForLoser);
  await_write(time_left(), [this] { await_write_of_few(); });
}

// With a stuck disk in its quorum, a correct system acknowledges nothing. A slow disk lets
// requests through until one is a write, and a sync that follows its reply is then under way.
void QuorumRounds::await_write_of_few() {
  if (round_.stall) strike(*round_.stall, pivots_, kWhileFewDecide);
  await_write(std::min(failover_ / 2, time_left()),
              [this] { after(round_.linger, [this] { serve_with_outsiders(); }); });
}

// Over a slow link, clients meet a leader that is elected but has not committed anything yet.
void QuorumRounds::serve_with_outsiders() {
  const std::size_t older = ends_.size();
  take_witnesses_away();
  if (round_.slows_second_quorum && may_strike(FaultKind::clog)) {
    ends_.push_back(means_.storm.strike_in_order(FaultKind::clog, {pivots_[0], outsiders_[0]},
                                                 "until others serve", failover_ / 16));
  }
  end_faults(older);
  await_write(time_left(), [this] { after(failover_ / 4, [this] { release(); }); });
}

// A paused outsider stays in the old term, and so will stand for the same term as the winner. The
// pivot stays down long enough that its own timer is not the first to run out.
void QuorumRounds::cause_election() {
  if (round_.stall == FaultKind::stuck_disk) return hold_candidates();
  if (round_.stall) strike(*round_.stall, outsiders_, kWhileFewDecide);
  const Duration down_for = failover_ / 4 + round_.linger;
  restart({pivots_[0]}, down_for);
  // A request to the dead pivot, and a sync as it starts, would pass for a vote.
  after(down_for, [this] { elect_witness(); });
}

// A candidate stores its term before it asks for votes. So on stuck disks, all stand for the same
// term, and each asks as soon as its disk works. After a restart, it has no dead connection on
// which that request would be lost.
void QuorumRounds::hold_candidates() {
  restart({pivots_[0]}, failover_ * 7 / 8);
  if (round_.restarts_candidates) {
    restart(witnesses_, 1ms);
    restart(outsiders_, 1ms);
  }
  after(failover_ / 8, [this] {
    strike(FaultKind::stuck_disk, outsiders_, kWhileFewDecide);
    const std::size_t older = ends_.size();
    strike(FaultKind::stuck_disk, witnesses_, "until it has a voter");
    after(failover_ * 7 / 8, [this, older] {
      for (; ends_.size() > older; ends_.pop_back()) ends_.back()();
      elect_witness();
    });
  });
}

// The vote must arrive, but the winner's first entry must not.
void QuorumRounds::elect_witness() {
  await_vote(witnesses_, [this] {
    strike(FaultKind::cut_receives, pivots_, "just after its vote");
    after(failover_ / 64, [this] { elect_outsider(); });
  });
}

void QuorumRounds::elect_outsider() {
  const std::size_t older = ends_.size();
  take_witnesses_away();
  // The outsiders' first request must find the pivot running.
  after(failover_ / 32, [this, older, since = world_.now()] {
    end_faults(older);
    struck_at_ = since;
    means_.begin_burst(means_.roles.name(witnesses_[0]), kWritesForLoser);
    await_vote(outsiders_, [this] {
      await_write(std::min(round_.joins_early ? failover_ / 16 : failover_, time_left()),
                  [this] { join_through_pivot(); });
    });
  });
}

// Two winners of one term both reach the pivot, and do not hear of each other.
void QuorumRounds::join_through_pivot() {
  if (!may_strike(FaultKind::bridge)) return release();
  Nodes order = witnesses_;
  order.insert(order.begin(), pivots_[0]);
  for (std::size_t node = 0; node < means_.roles.size(); ++node) {
    if (std::ranges::count(order, node) + std::ranges::count(outsiders_, node) == 0) {
      order.push_back(node);
    }
  }
  order.insert(order.end(), outsiders_.begin(), outsiders_.end());
  ends_.push_back(means_.storm.strike_in_order(FaultKind::bridge, order, "after two elections"));
  end_faults(ends_.size() - 1);
  after(failover_ / 2, [this] { release(); });
}

void QuorumRounds::release() {
  end_faults(ends_.size());
  begin_round();
}

void QuorumRounds::take_witnesses_away() {
  strike(FaultKind::isolate, witnesses_, "until others serve");
  restart(pivots_, 1ms);
}

void QuorumRounds::restart(const Nodes& nodes, Duration down_for) {
  for (const std::size_t node : nodes) {
    if (round_.restart) means_.storm.strike(*round_.restart, node, down_for);
  }
}

// The step comes sooner if a fault would last too long.
void QuorumRounds::after(Duration span, RoundSteps::Step next) {
  steps_.after(std::min(span, time_left()), std::move(next));
}

void QuorumRounds::await_vote(const Nodes& candidates, RoundSteps::Step next) {
  const auto counts = [this, candidates] {
    return DurableReply::Counts{messages(candidates, pivots_), means_.storm.syncs_of(pivots_[0]),
                                messages(pivots_, candidates)};
  };
  const auto has_voted = [counts,
                          vote = DurableReply(counts(), !round_.takes_any_reply)]() mutable {
    return vote.has_left(counts());
  };
  steps_.await(has_voted, time_left(), std::move(next));
  steps_.watch_closely(100us);
}

void QuorumRounds::await_write(Duration limit, RoundSteps::Step next) {
  steps_.await([this, since = world_.now()] { return means_.watch.has_served(since); }, limit,
               std::move(next));
}

bool QuorumRounds::may_strike(FaultKind kind) const {
  return means_.storm.allows(kind) && !means_.storm.nemesis().is_held();
}

void QuorumRounds::strike(FaultKind kind, const Nodes& nodes, const char* until) {
  if (!may_strike(kind)) return;
  const Duration delay = kind == FaultKind::slow_disk ? failover_ / 256 : Duration();
  for (const std::size_t node : nodes)
    ends_.push_back(means_.storm.strike_in_order(kind, {node}, until, delay));
}

// Ends the oldest faults.
void QuorumRounds::end_faults(std::size_t count) {
  for (; count > 0; --count) {
    ends_.front()();
    ends_.erase(ends_.begin());
  }
  struck_at_ = world_.now();
}

std::uint64_t QuorumRounds::messages(const Nodes& from, const Nodes& to) const {
  const auto machine = [this](std::size_t node) -> const sim::Machine& {
    return deployment_.machine(means_.roles.name(node));
  };
  std::uint64_t sum = 0;
  for (const std::size_t sender : from) {
    for (const std::size_t each : to)
      sum += world_.network().sent(machine(sender), machine(each)).messages;
  }
  return sum;
}

Duration QuorumRounds::time_left() const {
  return std::max(struck_at_ + deployment_.system().longest_fault - world_.now(), Duration());
}

}  // namespace keelson::programs
