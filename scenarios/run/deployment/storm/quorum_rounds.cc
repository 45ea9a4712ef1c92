// Tested by tests/scenarios/programs/test_quorums.py.
#include "scenarios/run/deployment/storm/quorum_rounds.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/system/storm_fit.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::programs {

using namespace std::chrono_literals;
using scenarios::FaultKind;

namespace {

// A leader that is cut off gets so many writes, and then has a longer log than its successor.
constexpr std::size_t kWritesForLoser = 16;

// In any protocol, a vote is a reply that follows a sync.
class DurableReply {
 public:
  struct Counts {
    std::uint64_t requests;
    std::uint64_t syncs;
    std::uint64_t replies;
  };

  explicit DurableReply(Counts counts) : last_(counts) {}

  bool has_left(Counts now) {
    const Counts before = std::exchange(last_, now);
    has_synced_ = is_asked_ && (has_synced_ || now.syncs > before.syncs);
    if (now.replies > before.replies) {
      if (has_synced_) return true;
      is_asked_ = false;
    }
    is_asked_ = is_asked_ || now.requests > before.requests;
    return false;
  }

 private:
  Counts last_;
  bool is_asked_ = false;
  bool has_synced_ = false;
};

}  // namespace

QuorumRounds::QuorumRounds(Deployment& deployment, ForcedFailovers::Means means)
    : deployment_(deployment),
      world_(deployment.context().world),
      means_(std::move(means)),
      failover_(std::max<Duration>(expected_failover(deployment.system()), 400ms)) {
  begin_round();
  steps_.start(means_.watch, failover_ / 32);
}

QuorumRounds::Round QuorumRounds::draw_round() {
  sim::ChoiceStream& stream = world_.choices().stream(
      stream_name(sim::StreamKind::failover, fmt::format("quorum/{}", rounds_++)));
  const auto if_allowed = [this](FaultKind kind, std::uint32_t weight) {
    return means_.storm.allows(kind) ? weight : 0;
  };
  const std::uint32_t crashes = if_allowed(FaultKind::crash, 10);
  const std::uint32_t kills = if_allowed(FaultKind::kill, 1);
  Round round{.decision = static_cast<Decision>(
                  stream.choose_weighted({1, 50, crashes + kills > 0 ? 50U : 0U}))};
  if (round.decision == Decision::none) return round;
  const bool is_election = round.decision == Decision::election;
  // The pivot's restart causes the election.
  round.leader = static_cast<Part>(stream.choose_weighted({5, 2, 3}));
  if (is_election) round.leader = Part::pivot;
  round.turn = stream.choose(means_.roles.size() - 1);
  const std::uint64_t restart = stream.choose_weighted({is_election ? 0U : 2U, crashes, kills});
  if (restart > 0) round.restart = restart == 1 ? FaultKind::crash : FaultKind::kill;
  const std::uint32_t stalls =
      is_election ? if_allowed(FaultKind::pause, 4) : if_allowed(FaultKind::stuck_disk, 1);
  round.stalls = stream.choose_weighted({1, stalls}) != 0;
  round.linger = failover_ / 8 * static_cast<std::int64_t>(stream.choose(3));
  round.joins_early = stream.chance(666'666);
  return round;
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
  steps_.after(std::max(deployment_.system().fit.recovery, failover_ / 2), [this] {
    await_write(2 * failover_,
                [this] { steps_.after(failover_ / 64, [this] { shut_outsiders_out(); }); });
  });
}

void QuorumRounds::shut_outsiders_out() {
  give_parts();
  struck_at_ = world_.now();
  strike(FaultKind::isolate, outsiders_, "while the smallest quorum decides");
  if (round_.decision == Decision::election) return await_vote();
  if (round_.leader != Part::outsider) return await_write_of_few();
  means_.begin_burst(means_.roles.name(outsiders_.back()), kWritesForLoser);
  await_write(time_left(), [this] { await_write_of_few(); });
}

// With a stuck disk in its quorum, a correct system acknowledges nothing.
void QuorumRounds::await_write_of_few() {
  if (round_.stalls) strike(FaultKind::stuck_disk, pivots_, "while the smallest quorum decides");
  await_write(std::min(failover_ / 2, time_left()), [this] {
    steps_.after(std::min(round_.linger, time_left()), [this] { change_quorum(); });
  });
}

// A paused outsider stays in the old term, and so will stand for the same term as the winner. The
// pivot stays down long enough that its own timer is not the first to run out.
void QuorumRounds::await_vote() {
  if (round_.stalls) strike(FaultKind::pause, outsiders_, "while the smallest quorum decides");
  if (round_.restart)
    means_.storm.strike(*round_.restart, pivots_[0], failover_ / 4 + round_.linger);
  const auto counts = [this] {
    return DurableReply::Counts{messages(witnesses_, pivots_), means_.storm.syncs_of(pivots_[0]),
                                messages(pivots_, witnesses_)};
  };
  const auto has_voted = [counts, vote = DurableReply(counts())]() mutable {
    return vote.has_left(counts());
  };
  steps_.await(has_voted, time_left(), [this] {
    // The vote must arrive, but the winner's first entry must not.
    strike(FaultKind::cut_receives, pivots_, "just after its vote");
    steps_.after(std::min(failover_ / 64, time_left()), [this] { change_quorum(); });
  });
  steps_.watch_closely(100us);
}

void QuorumRounds::change_quorum() {
  const std::size_t older = ends_.size();
  strike(FaultKind::isolate, witnesses_, "until others serve");
  for (const std::size_t pivot : pivots_) {
    if (round_.restart) means_.storm.strike(*round_.restart, pivot, 1ms);
  }
  if (round_.decision == Decision::write) {
    end_faults(older);
    return await_write(time_left(), [this] {
      steps_.after(std::min(failover_ / 4, time_left()), [this] { release(); });
    });
  }
  // The outsiders' first request must find the pivot running.
  const sim::TrueTime since = world_.now();
  steps_.after(std::min(failover_ / 32, time_left()), [this, older, since] {
    end_faults(older);
    struck_at_ = since;
    means_.begin_burst(means_.roles.name(witnesses_[0]), kWritesForLoser);
    await_write(std::min(round_.joins_early ? failover_ / 16 : 2 * failover_, time_left()),
                [this] { join_through_pivot(); });
  });
}

// Two winners of one term both reach the pivot, and do not hear of each other.
void QuorumRounds::join_through_pivot() {
  if (!means_.storm.allows(FaultKind::bridge) || means_.storm.nemesis().is_held()) return release();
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
  steps_.after(std::min(failover_ * 3 / 4, time_left()), [this] { release(); });
}

void QuorumRounds::release() {
  end_faults(ends_.size());
  begin_round();
}

void QuorumRounds::await_write(Duration limit, RoundSteps::Step next) {
  steps_.await([this, since = world_.now()] { return means_.watch.has_served(since); }, limit,
               std::move(next));
}

void QuorumRounds::strike(FaultKind kind, const Nodes& nodes, const char* until) {
  if (!means_.storm.allows(kind) || means_.storm.nemesis().is_held()) return;
  for (const std::size_t node : nodes)
    ends_.push_back(means_.storm.strike_until(kind, node, until));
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
