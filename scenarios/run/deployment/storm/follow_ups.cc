// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/run/deployment/storm/follow_ups.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/stream_table.h"

namespace keelson::programs {

FollowUps::FollowUps(sim::World& world, const scenarios::Nemesis& nemesis,
                     const scenarios::FaultProfile& profile, Strike strike)
    : world_(world),
      nemesis_(nemesis),
      profile_(profile),
      strike_(std::move(strike)),
      slot_(std::max<Duration>(profile.election_timeout / 2, std::chrono::milliseconds(1))),
      recovery_(profile.election_timeout * 4) {}

void FollowUps::start(std::uint32_t per_million) {
  per_million_ = per_million;
  const bool has_kind =
      std::ranges::any_of(profile_.on_per_thousand, [](std::uint32_t each) { return each > 0; });
  if (per_million > 0 && has_kind) draw_slot(0);
}

void FollowUps::note(const scenarios::FaultAction& action) {
  kind_ = action.kind;
  length_ = action.duration;
  ends_ = world_.now() + action.duration;
  recovered_ = ends_ + recovery_;
}

void FollowUps::draw_slot(std::int64_t slot) {
  if (nemesis_.is_over()) return;
  world_.at(world_.now() + slot_, [this, slot] { draw_slot(slot + 1); });
  if (nemesis_.is_held()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::follow_up, slot));
  if (!stream.chance(chance_per_million())) return;
  const auto kind = static_cast<scenarios::FaultKind>(stream.choose_weighted(weights_of_kinds()));
  const Duration offset = slot_ / 1000 * static_cast<std::int64_t>(stream.choose(1000));
  world_.at(world_.now() + offset, [this, kind, &stream] { strike_(kind, stream); });
}

// The fault itself and the recovery each get half of the follow-ups. The least is not 0, so that a
// replay can strike in any slot.
std::uint32_t FollowUps::chance_per_million() const {
  if (world_.now() >= recovered_) return 1;
  const std::int64_t slots = (world_.now() < ends_ ? length_ : recovery_) / slot_;
  return static_cast<std::uint32_t>(
      std::max<std::int64_t>(per_million_ / 2 / std::max<std::int64_t>(slots, 1), 1));
}

// A follow-up repeats the last fault, takes a machine out, or is of a kind that this run has had.
std::vector<std::uint32_t> FollowUps::weights_of_kinds() const {
  using enum scenarios::FaultKind;
  std::vector<std::uint32_t> weights(scenarios::kFaultKinds, 1);
  const auto add = [&](scenarios::FaultKind kind, std::uint32_t weight) {
    weights[static_cast<std::size_t>(kind)] += weight;
  };
  add(kind_, 400);
  for (const auto kind : {crash, kill, pause, isolate}) add(kind, 150);
  for (const auto& [kind, count] : nemesis_.begun()) add(kind, 50);
  for (std::size_t kind = 0; kind < weights.size(); ++kind) {
    if (profile_.on_per_thousand[kind] == 0) weights[kind] = 0;
  }
  return weights;
}

}  // namespace keelson::programs
