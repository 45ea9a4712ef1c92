// Tested by tests/scenarios/faults/fault_plan_test.cc.
#include "scenarios/base/faults/fault_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_sentences.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/words.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// Uniform in [least, most], in steps of a thousandth; `least` at 0.
Duration between(sim::ChoiceStream& stream, Duration least, Duration most) {
  return least + (most - least) / 1000 * static_cast<std::int64_t>(stream.choose(1001));
}

void draw_links(sim::ChoiceStream& stream, sim::LinkConditions& links) {
  switch (stream.choose(4)) {
    case 1: links.base_delay_least = 1ms, links.base_delay_most = 5ms; break;
    case 2: links.base_delay_least = 50us, links.base_delay_most = 20ms; break;
    default: break;
  }
  links.tail_per_million = pick<std::uint32_t>(stream, {0, 1'000, 10'000, 50'000});
  links.tail_unit = pick<Duration>(stream, {200us, 5ms, 30ms});
  links.loss_per_million = pick<std::uint32_t>(stream, {0, 0, 1'000, 10'000});
  links.retransmit_after = pick<Duration>(stream, {200ms, 50ms});
  links.segment_per_million = pick<std::uint32_t>(stream, {0, 10'000, 200'000});
  links.short_read_per_million = pick<std::uint32_t>(stream, {0, 10'000, 200'000});
  links.refuse_per_million = pick<std::uint32_t>(stream, {0, 0, 50'000});
  links.bytes_per_second = pick<std::uint64_t>(stream, {0, 0, 10'000'000, 1'000'000});
  links.window_bytes = pick<std::size_t>(stream, {256 << 10, 64 << 10, 4 << 10});
  links.give_up_after = pick<Duration>(stream, {15s, 2s});
}

void draw_disks(sim::ChoiceStream& stream, sim::DiskConditions& disks) {
  disks.sync_latency = pick<Duration>(stream, {500us, 100us, 3ms, 15ms});
  disks.write_latency = pick<Duration>(stream, {0us, 0us, 100us});
  disks.tail_per_million = pick<std::uint32_t>(stream, {0, 1'000, 20'000});
  disks.tail_unit = pick<Duration>(stream, {1ms, 20ms});
  disks.at_power_loss.lose_all_per_million = pick<std::uint32_t>(stream, {0, 500'000, 1'000'000});
  disks.at_power_loss.lose_write_per_million = pick<std::uint32_t>(stream, {0, 300'000});
  disks.at_power_loss.tear_write_per_million = pick<std::uint32_t>(stream, {0, 300'000});
  disks.at_power_loss.lose_entry_per_million = pick<std::uint32_t>(stream, {0, 500'000});
}

NodeClock draw_clock(sim::ChoiceStream& stream, std::int32_t drift_ppm_most) {
  NodeClock clock;
  const auto most = static_cast<std::uint64_t>(drift_ppm_most);
  const auto drift = static_cast<std::int32_t>(stream.choose(most + 1));
  clock.drift_ppm = stream.choose(2) == 0 ? drift : -drift;
  const auto offset = static_cast<std::int64_t>(stream.rarely(500'000, 60'000));
  clock.wall_offset_ms = stream.choose(2) == 0 ? offset : -offset;
  return clock;
}

std::vector<std::size_t> draw_order(sim::ChoiceStream& stream, std::size_t nodes) {
  std::vector<std::size_t> order(nodes);
  std::iota(order.begin(), order.end(), 0);
  for (std::size_t i = 0; i + 1 < nodes; ++i) {
    std::swap(order[i], order[i + stream.choose(nodes - i)]);
  }
  return order;
}

// Shorter than a heartbeat, about an election timeout, or so long that everybody notices.
Duration draw_duration(sim::ChoiceStream& stream, Duration election_timeout) {
  switch (stream.choose(4)) {
    case 0: return between(stream, election_timeout / 20, election_timeout / 2);
    case 1:
    case 2: return between(stream, election_timeout / 2, election_timeout * 3);
    default: return between(stream, election_timeout * 3, election_timeout * 12);
  }
}

// As the swarm draws it: which kinds are on, and how busy the nemesis is. What is off is not
// impossible, so that a run that was shrunk need not say what was on.
struct Swarm {
  std::vector<std::uint32_t> weights;  // By kind.
  std::uint32_t busy_per_million = 0;
};

constexpr std::uint32_t kHardlyEver = 1;

Swarm draw_swarm(sim::ChoiceStream& stream, bool is_calm, std::size_t nodes,
                 const FaultProfile& profile) {
  Swarm swarm;
  bool any_is_on = false;
  for (std::size_t kind = 0; kind < kFaultKinds; ++kind) {
    const bool is_on = stream.chance(profile.on_per_thousand[kind] * 1000);
    const bool is_possible = profile.on_per_thousand[kind] > 0 &&
                             nodes >= nodes_needed(static_cast<FaultKind>(kind));
    swarm.weights.push_back(!is_possible ? 0 : is_on ? 1'000'000 : kHardlyEver);
    any_is_on = any_is_on || (is_on && is_possible);
  }
  const auto busy = pick<std::uint32_t>(stream, {100'000, 250'000, 500'000, 800'000});
  swarm.busy_per_million = is_calm || !any_is_on ? kHardlyEver : busy;
  return swarm;
}

std::optional<FaultAction> draw_slot(sim::Choices& choices, std::size_t slot, const Swarm& swarm,
                                     std::size_t nodes, Duration span,
                                     const FaultProfile& profile) {
  // A stream a slot: to leave one action out changes no other.
  sim::ChoiceStream& stream = choices.stream(stream_name(sim::StreamKind::slot, slot));
  if (!stream.chance(swarm.busy_per_million)) return std::nullopt;
  const auto kind = static_cast<FaultKind>(stream.choose_weighted(swarm.weights));
  const Duration offset = between(stream, 0ms, profile.slot);
  FaultAction action = draw_fault_action(stream, kind, nodes, profile);
  action.at = profile.slot * static_cast<std::int64_t>(slot) + offset;
  const bool is_in_span = slot < static_cast<std::size_t>(span / profile.slot);
  if (is_in_span) action.duration = std::min(action.duration, span - action.at);
  return action;
}

// Returns "0.5 %" for 5,000.
std::string say_share(std::uint32_t per_million) {
  std::string text = fmt::format("{}.{:04}", per_million / 10'000, per_million % 10'000);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text + " %";
}

// Returns a line for each of the rarer conditions that is not as in a healthy world.
std::string describe_unusual(const Conditions& conditions) {
  const auto lines_of = [](const Conditions& each) {
    const sim::LossShares& loss = each.disks.at_power_loss;
    return std::vector{
        fmt::format("links: {} of writes are late, typically by {}\n",
                    say_share(each.links.tail_per_million), say(each.links.tail_unit)),
        fmt::format("links: {} of writes are lost\n", say_share(each.links.loss_per_million)),
        fmt::format("links: {} of writes arrive in pieces\n",
                    say_share(each.links.segment_per_million)),
        fmt::format("links: {} of reads are short\n", say_share(each.links.short_read_per_million)),
        fmt::format("links: {} of connections are refused\n",
                    say_share(each.links.refuse_per_million)),
        fmt::format("links: {} bytes a second\n", each.links.bytes_per_second),
        fmt::format("links: a window of {} bytes\n", each.links.window_bytes),
        fmt::format("links: a lost write is resent after {}\n", say(each.links.retransmit_after)),
        fmt::format("links: a stalled stream breaks after {}\n", say(each.links.give_up_after)),
        fmt::format("disks: a write takes {}\n", say(each.disks.write_latency)),
        fmt::format("disks: {} of operations are late, typically by {}\n",
                    say_share(each.disks.tail_per_million), say(each.disks.tail_unit)),
        fmt::format("disks: of unsynced data, a power loss takes {} of files, {} of writes "
                    "and {} of directory entries, and tears {} of writes\n",
                    say_share(loss.lose_all_per_million), say_share(loss.lose_write_per_million),
                    say_share(loss.lose_entry_per_million),
                    say_share(loss.tear_write_per_million))};
  };
  const std::vector<std::string> healthy = lines_of({});
  std::string text;
  for (const std::string& line : lines_of(conditions)) {
    if (std::ranges::count(healthy, line) == 0) text += line;
  }
  return text;
}

}  // namespace

std::string_view name_of(FaultKind kind) { return row_of(kind).name; }

std::size_t nodes_needed(FaultKind kind) { return row_of(kind).nodes_needed; }

FaultAction draw_fault_action(sim::ChoiceStream& stream, FaultKind kind, std::size_t nodes,
                              const FaultProfile& profile) {
  FaultAction action;
  action.kind = kind;
  action.duration = draw_duration(stream, profile.election_timeout);
  action.targets = draw_order(stream, nodes);
  action.aims_at_leader = stream.chance(profile.leader_aim_per_thousand * 1000);
  action.others = 1 + stream.choose(std::max<std::size_t>(1, nodes / 2));
  const FaultRow& row = row_of(kind);
  if (row.most > 0ms) action.amount = between(stream, row.least, row.most);
  if (row.has(FaultRow::jumps) && stream.choose(2) == 1) action.amount = -action.amount;
  if (row.has(FaultRow::written_file | FaultRow::any_file)) {
    const auto& places = row.has(FaultRow::any_file) ? profile.places : profile.written_places;
    action.place = places[stream.choose(places.size())];
  }
  if (kind == FaultKind::full_disk) action.bytes = stream.choose(64 << 10);
  if (kind == FaultKind::hold_and_release && profile.hold_most > 0ms) {
    action.duration = between(stream, 0ms, profile.hold_most);
  }
  action.targets.resize(row.targets_among(nodes));
  if (action.targets.empty()) action.aims_at_leader = false;
  return action;
}

FaultProfile whole_fault_model() {
  FaultProfile profile;
  profile.leader_aim_per_thousand = 700;
  return profile;
}

FaultPlan draw_fault_plan_in_time(sim::Choices& choices, std::size_t nodes, Duration span,
                                  const FaultProfile& profile) {
  if (nodes == 0) misuse("a plan of faults needs at least one machine");
  CHECK(profile.on_per_thousand.size() == kFaultKinds);
  CHECK(profile.slot > Duration::zero());
  if (profile.places.empty() || profile.written_places.empty()) {
    misuse("the places of a plan must not be empty; \"\" stands for any file");
  }
  FaultPlan plan;
  plan.strike_leaders_per_thousand = profile.strike_leaders_per_thousand;
  plan.election_timeout = profile.election_timeout;
  sim::ChoiceStream& stream = choices.stream(stream_name(sim::StreamKind::swarm));
  // 0, and so every stream of zeros, is the calm run.
  const bool is_calm = profile.may_be_calm && stream.choose(8) == 0;
  const auto likely = [&](std::uint32_t FaultProfile::*share) {
    const bool is_off = is_calm && std::ranges::count(profile.never_calm, share) == 0;
    return is_off ? std::min(profile.*share, kHardlyEver) : profile.*share * 1000;
  };
  if (stream.chance(likely(&FaultProfile::bad_network_per_thousand))) {
    draw_links(choices.stream(stream_name(sim::StreamKind::links)), plan.conditions.links);
  }
  if (stream.chance(likely(&FaultProfile::bad_disk_per_thousand))) {
    draw_disks(choices.stream(stream_name(sim::StreamKind::disks)), plan.conditions.disks);
  }
  if (profile.sync_latency_most > Duration::zero() && !is_calm) {
    plan.conditions.disks.sync_latency =
        between(choices.stream(stream_name(sim::StreamKind::syncs)), profile.sync_latency_most / 10,
                profile.sync_latency_most);
  }
  if (stream.chance(likely(&FaultProfile::bad_clocks_per_thousand))) {
    for (std::size_t node = 0; node < nodes; ++node) {
      plan.conditions.clocks.push_back(
          draw_clock(choices.stream(stream_name(sim::StreamKind::clocks)), profile.drift_ppm_most));
    }
  }
  Swarm swarm = draw_swarm(stream, is_calm, nodes, profile);
  const bool is_anything_possible =
      std::any_of(swarm.weights.begin(), swarm.weights.end(), [](auto each) { return each > 0; });
  if (!is_anything_possible) return plan;
  plan.slot = profile.slot;
  plan.slots = static_cast<std::size_t>(span / profile.slot);
  plan.draw_later = [&choices, swarm = std::move(swarm), nodes, span, profile](std::size_t slot) {
    return draw_slot(choices, slot, swarm, nodes, span, profile);
  };
  return plan;
}

FaultPlan draw_fault_plan(sim::Choices& choices, std::size_t nodes, Duration span,
                          const FaultProfile& profile) {
  FaultPlan plan = draw_fault_plan_in_time(choices, nodes, span, profile);
  for (std::size_t slot = 0; slot < plan.slots; ++slot) {
    if (auto action = plan.draw_later(slot)) plan.actions.push_back(*std::move(action));
  }
  plan.draw_later = {};
  plan.slots = 0;
  return plan;
}

bool is_valid(const FaultAction& action, std::size_t nodes) {
  const std::set<std::size_t> different(action.targets.begin(), action.targets.end());
  return nodes >= nodes_needed(action.kind) && action.at >= Duration::zero() &&
         action.duration >= Duration::zero() &&
         different.size() == action.targets.size() &&
         action.targets.size() >= row_of(action.kind).targets_among(1) &&
         (different.empty() || *different.rbegin() < nodes) &&
         (!action.aims_at_leader || !action.targets.empty()) &&
         (action.kind != FaultKind::partition ||
          (action.others >= 1 && action.others < nodes && action.others <= action.targets.size()));
}

std::vector<FaultAction> single_faults(const FaultAction& action) {
  const FaultRow& row = row_of(action.kind);
  if (row.machines != FaultRow::Machines::one) {
    FaultAction whole = action;
    whole.targets.resize(row.targets_among(action.targets.size()));
    return {whole};
  }
  std::vector<FaultAction> faults(action.targets.size(), action);
  for (std::size_t i = 0; i < faults.size(); ++i) faults[i].targets = {action.targets[i]};
  return faults;
}

std::string describe(const FaultAction& action, const std::vector<std::string>& names) {
  FaultEvent fault = event_of(action, names);
  if (action.aims_at_leader && !fault.machines.empty()) fault.machines[0] += " (or the leader)";
  return fmt::format("{}: {}", say(sim::TrueTime{action.at.count()}), phrase_of(fault, say));
}

std::string describe(const FaultPlan& plan) { return describe(plan, {}); }

std::string describe(const FaultPlan& plan, const std::vector<std::string>& names) {
  const sim::LinkConditions& links = plan.conditions.links;
  const sim::DiskConditions& disks = plan.conditions.disks;
  std::string text =
      fmt::format("links: a message takes {} to {}; disks: a sync takes {}\n",
                  say(links.base_delay_least), say(links.base_delay_most), say(disks.sync_latency));
  text += describe_unusual(plan.conditions);
  for (std::size_t node = 0; node < plan.conditions.clocks.size(); ++node) {
    const NodeClock& clock = plan.conditions.clocks[node];
    if (clock.drift_ppm == 0 && clock.wall_offset_ms == 0) continue;
    text += fmt::format("{}: clock drifts {} ppm, wall clock off by {}ms\n",
                        node < names.size() ? names[node] : fmt::format("n{}", node + 1),
                        clock.drift_ppm, clock.wall_offset_ms);
  }
  for (const FaultAction& action : plan.actions) text += describe(action, names) + "\n";
  return text;
}

}  // namespace keelson::scenarios
