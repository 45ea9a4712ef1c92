// Tested by tests/scenarios/programs/test_failovers.py.
#include "scenarios/programs/run/deployment/storm/forced_failovers.h"

#include <algorithm>
#include <utility>

#include "scenarios/programs/description/storm_fit.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::FaultKind;

struct FailoverPattern {
  struct Part {
    FaultKind kind;
    std::int64_t percent = 0;  // Its length, of a failover. 0: until the victim is replaced.
  };
  std::uint32_t weight;
  std::uint32_t weight_for_follower;
  std::vector<Part> parts;
};

// Stored runs know a pattern by its position, so a new one goes last.
const std::vector<FailoverPattern>& failover_patterns() {
  static const std::vector<FailoverPattern> kPatterns = {
      {12, 4, {{FaultKind::isolate}}},
      {3, 1, {{FaultKind::crash}}},
      {2, 3, {{FaultKind::kill}}},
      {1, 1, {{FaultKind::stop}}},
      {3, 1, {{FaultKind::pause}}},
      // Only a pause whose end is known can reorder connections.
      {3, 1, {{FaultKind::pause, 140}}},
      {2, 1, {{FaultKind::cut_sends}}},
      // In these, the leader cannot notice that its time is over.
      {8, 1, {{FaultKind::isolate}, {FaultKind::stuck_disk}}},
      {5, 1, {{FaultKind::pause, 140}, {FaultKind::freeze_clock, 140}}},
      {2, 1, {{FaultKind::cut_receives, 140}, {FaultKind::freeze_clock, 140}}},
      // Most rounds begin just after a write was acknowledged, which may not be durable yet.
      {8, 1, {{FaultKind::crash_all, 1}}},
      // Rivals that cannot hear each other ask for the victim's vote at the same time.
      {1, 12, {{FaultKind::bridge, 200}, {FaultKind::isolate, 80}}},
      {1, 6, {{FaultKind::bridge, 200}, {FaultKind::pause, 80}}},
  };
  return kPatterns;
}

std::vector<std::uint32_t> weights_of_patterns(const SystemStorm& storm, bool is_for_follower) {
  const auto is_allowed = [&](const auto& part) { return storm.allows(part.kind); };
  std::vector<std::uint32_t> weights;
  for (const FailoverPattern& pattern : failover_patterns()) {
    const std::uint32_t weight = is_for_follower ? pattern.weight_for_follower : pattern.weight;
    weights.push_back(std::ranges::all_of(pattern.parts, is_allowed) ? weight : 0);
  }
  return weights;
}

}  // namespace

ForcedFailovers::ForcedFailovers(Deployment& deployment, Means means)
    : system_(deployment.system()),
      fit_(deployment.settings().fit),
      world_(deployment.context().world),
      means_(std::move(means)),
      failover_(std::max<Duration>(expected_failover(system_, fit_), 400ms)) {
  if (std::ranges::max(weights_of_patterns(means_.storm, false)) == 0) return;
  steps_.after(failover_ / 8, [this] { begin_round(); });
  steps_.start(means_.watch, failover_ / 32);
}

ForcedFailovers::Round ForcedFailovers::draw_round() {
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::failover, rounds_++));
  Round round{.victim = static_cast<Victim>(stream.choose_weighted({1, 76, 20, 4}))};
  if (round.victim == Victim::none) return round;
  round.pattern =
      stream.choose_weighted(weights_of_patterns(means_.storm, round.victim == Victim::follower));
  const auto& parts = failover_patterns()[round.pattern].parts;
  const bool has_long_log = was_replaced_ && round_.floods_victim && round_.linger == 0s;
  const bool needs_leader = parts.size() > 1 || parts[0].kind == FaultKind::crash_all;
  round.moment = static_cast<Moment>(stream.choose_weighted(
      {4, has_long_log && !needs_leader ? 30U : 1U, 1, needs_leader ? 12U : 3U}));
  round.other = stream.choose(means_.roles.size() - 1);
  round.part = failover_ * static_cast<std::int64_t>(stream.choose(100)) / 100;
  // A stale leader needs time to answer wrongly.
  round.linger = failover_ / 4 *
                 static_cast<std::int64_t>(stream.rarely(parts.size() > 1 ? 900'000 : 250'000, 3));
  round.floods_victim = stream.chance(750'000);
  constexpr std::size_t kBursts[] = {0, 150, 1200, 12'000};
  round.burst =
      kBursts[stream.choose_weighted({round.victim == Victim::follower ? 60U : 600U, 44, 15, 1})];
  constexpr FaultKind kBrief[] = {FaultKind::crash, FaultKind::kill, FaultKind::pause,
                                  FaultKind::isolate};
  const std::uint64_t brief = stream.rarely(200'000, 1 + std::size(kBrief));
  if (brief > 0 && means_.storm.allows(kBrief[brief - 1])) round.in_election = kBrief[brief - 1];
  // A seed takes every part. Each is a choice all the same, so that shrinking can drop it alone.
  for (std::size_t part = 0; part < parts.size(); ++part) {
    if (stream.chance(1'000'000)) round.struck_parts.push_back(part);
  }
  return round;
}

void ForcedFailovers::begin_round() {
  round_ = draw_round();
  if (round_.victim == Victim::none) return steps_.after(failover_, [this] { begin_round(); });
  switch (round_.moment) {
    case Moment::recovered:
      return steps_.after(std::max(fit_.recovery, failover_ / 2), [this] { await_write(); });
    case Moment::at_once:
      return strike();
    case Moment::catching_up:
      return steps_.after(round_.part / 2, [this] { strike(); });
    case Moment::next_write:
      return await_write();
  }
}

void ForcedFailovers::await_write() {
  steps_.await([this, since = world_.now()] { return means_.watch.has_served(since); },
               2 * failover_, [this] { strike(); });
}

void ForcedFailovers::strike() {
  if (means_.storm.nemesis().is_held()) return steps_.after(failover_, [this] { strike(); });
  victim_ = choose_victim();
  means_.storm.await_moment(failover_patterns()[round_.pattern].parts[0].kind, victim_,
                            [this] { strike_victim(); });
}

void ForcedFailovers::strike_victim() {
  if (means_.storm.nemesis().is_over()) return;
  if (means_.storm.nemesis().is_held()) return strike();
  struck_at_ = world_.now();
  Duration longest = {};
  for (const std::size_t part : round_.struck_parts) {
    const auto& [kind, percent] = failover_patterns()[round_.pattern].parts[part];
    const Duration length = (failover_ * 3 / 4 + round_.part / 2) * percent / 100;
    longest = std::max(longest, length);
    if (percent > 0) {
      means_.storm.strike(kind, victim_, length);
    } else {
      ends_.push_back(means_.storm.strike_until(kind, victim_, "until others serve"));
    }
  }
  // A leader that is cut off then has a longer log than its successor.
  constexpr std::size_t kFlood = 16;
  if (round_.floods_victim) means_.begin_burst(means_.roles.name(victim_), kFlood);
  if (round_.in_election && round_.misses == 0) {
    world_.at(struck_at_ + round_.part,
              [this, kind = *round_.in_election, node = other_than(victim_)] {
                means_.storm.strike(kind, node, failover_ / 16);
              });
  }
  if (ends_.empty()) return steps_.after(longest, [this] { release(); });
  steps_.await([this] { return means_.watch.is_replaced(victim_, struck_at_); }, time_left(),
               [this] { write_while_away(); });
}

// A replica that has missed many writes needs a snapshot, or many batches.
void ForcedFailovers::write_while_away() {
  if (has_missed_leader() && ++round_.misses < means_.roles.size()) {
    for (const auto& end : std::exchange(ends_, {})) end();
    return await_write();
  }
  if (round_.burst == 0) return linger();
  means_.begin_burst(means_.roles.name(other_than(victim_)), round_.burst);
  steps_.await([this] { return !means_.is_bursting(); }, time_left(), [this] { linger(); });
}

void ForcedFailovers::linger() {
  const Duration to_shortest = struck_at_ + system_.shortest_fault - world_.now();
  steps_.after(std::min(std::max(round_.linger, to_shortest), time_left()), [this] { release(); });
}

void ForcedFailovers::release() {
  was_replaced_ = means_.watch.is_replaced(victim_, struck_at_);
  for (const auto& end : std::exchange(ends_, {})) end();
  begin_round();
}

// If the writes have hardly stopped, the guess was wrong.
bool ForcedFailovers::has_missed_leader() const {
  const Duration outage = world_.now() - struck_at_;
  return round_.victim == Victim::leader && !means_.roles.has_had_claim() &&
         outage < fit_.failover / 8;
}

std::size_t ForcedFailovers::choose_victim() const {
  if (round_.victim == Victim::same) return victim_;
  if (round_.misses > 0) return (victim_ + 1) % means_.roles.size();
  std::size_t leader = means_.roles.leader().value_or(other_than(victim_));
  // The roles may not know the successor yet.
  const bool is_outdated = leader == victim_ && was_replaced_ &&
                           (round_.moment == Moment::at_once || !means_.roles.has_had_claim());
  if (is_outdated) leader = other_than(victim_);
  return round_.victim == Victim::leader ? leader : other_than(leader);
}

std::size_t ForcedFailovers::other_than(std::size_t node) const {
  return (node + 1 + round_.other) % means_.roles.size();
}

Duration ForcedFailovers::time_left() const {
  return std::max(struck_at_ + system_.longest_fault - world_.now(), Duration());
}

}  // namespace keelson::programs
