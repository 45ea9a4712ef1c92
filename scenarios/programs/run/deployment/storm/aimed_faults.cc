// Tested by tests/scenarios/programs/test_aimed_faults.py.
#include "scenarios/programs/run/deployment/storm/aimed_faults.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <utility>

#include "core/runtime/scheduler.h"
#include "scenarios/base/faults/fault_event.h"
#include "sim/disk/sim_disk.h"
#include "sim/stream_table.h"

namespace keelson::programs {

using namespace std::chrono_literals;

AimedFaults::AimedFaults(Deployment& deployment, scenarios::Nemesis& nemesis,
                         std::vector<Supervisor*> nodes)
    : system_(deployment.system()),
      world_(deployment.context().world),
      nemesis_(nemesis),
      nodes_(std::move(nodes)),
      began_(world_.now()),
      longest_(system_.longest_fault) {
  if (!system_.script.empty()) return;
  std::vector<std::string> kinds;
  for (const std::string& kind : fault_names()) {
    if (is_aimed_fault(kind) && system_.has_fault(kind)) kinds.emplace_back(kind);
  }
  turn_on(std::move(kinds), system_.longest_fault);
}

void AimedFaults::add_occasional_faults(const scenarios::FaultProfile& profile) {
  if (!kinds_.empty()) return;
  std::vector<std::string> kinds = system_.occasional_faults;
  std::erase_if(kinds, [&](const std::string& kind) {
    const auto plain =
        scenarios::fault_named(kind).carried_out_as.value_or(scenarios::FaultKind::pause);
    return profile.on_per_thousand[static_cast<std::size_t>(plain)] == 0;
  });
  turn_on(std::move(kinds), 2 * system_.longest_fault);
}

void AimedFaults::add_brief_parks() {
  if (!kinds_.empty()) return;
  longest_ = system_.longest_fault / 32;
  turn_on({kAimedPark}, longest_);
}

void AimedFaults::turn_on(std::vector<std::string> kinds, Duration longest_interval) {
  kinds_ = std::move(kinds);
  std::erase(kinds_, kAimedReset);  // It strikes no system call.
  if (kinds_.empty()) return;
  weights_.assign(kinds_.size(), 20);
  constexpr std::int64_t kStrikesPerInterval[] = {1, 2, 4, 8};
  const std::int64_t strikes = sim::pick(
      world_.choices().stream(stream_name(sim::StreamKind::aimed_rate)), kStrikesPerInterval);
  interval_ = std::max<Duration>(longest_interval / strikes, 1us);
}

void AimedFaults::attach(const Roles& roles, ScriptWriter& writer) {
  roles_ = &roles;
  writer_ = &writer;
}

bool AimedFaults::visit(sim::Machine& machine, const packaged::Site& site, bool is_after,
                        Duration* own_park) {
  if (is_calm()) return false;
  const auto found = std::ranges::find_if(
      nodes_, [&](const Supervisor* each) { return &each->machine() == &machine; });
  const Call call{static_cast<std::size_t>(found - nodes_.begin()), site, is_after};
  const std::string place =
      fmt::format("{} {} {}", machine.name(), is_after ? "after" : "before", site.name);
  Visits& visits = sites_[place];
  ++visits.count;
  const sim::TrueTime last_visit = std::exchange(visits.last_at, world_.now());
  std::optional<Blow> blow = kinds_.empty() ? awaited_blow(call) : draw_blow(call, place, visits);
  if (!blow) return false;
  const auto plain = scenarios::fault_named(blow->kind).carried_out_as;
  if (plain && !nemesis_.may_begin({.kind = *plain, .targets = {call.node}})) return false;
  if (blow->kind == kAimedError) machine.disk().note_error();

  scenarios::record_fault(
      world_, {.name = blow->kind,
               .machines = {machine.name()},
               .length = blow->kind == kAimedPark ? std::optional(blow->length) : std::nullopt,
               .site = (is_after ? "after " : "before ") + site.name,
               .visit = static_cast<std::uint64_t>(visits.count)});
  if (writer_ != nullptr) {
    writer_->add({.fault = blow->kind,
                  .machines = {machine.name()},
                  .length = blow->length,
                  .site = site.name,
                  .is_after = is_after},
                 last_visit);
  }
  if (own_park != nullptr && blow->kind == kAimedPark) *own_park = std::exchange(blow->length, 0s);
  carry_out(*blow, call.node);
  return blow->kind == kAimedError;
}

std::optional<AimedFaults::Blow> AimedFaults::awaited_blow(const Call& call) {
  if (!awaited_) return std::nullopt;
  const ScriptStep& step = *awaited_->step;
  const bool is_site =
      step.site == call.site.name || fnmatch(step.site.c_str(), call.site.name.c_str(), 0) == 0;
  if (!is_site || step.is_after != call.is_after || !awaited_->fits(call.node) ||
      (step.fault == kAimedError && !call.site.is_on_disk)) {
    return std::nullopt;
  }
  const Awaited awaited = std::move(*awaited_);
  awaited_.reset();
  Blow blow{step.fault, step.length.value_or(draw_length(*awaited.stream))};
  awaited.on_strike(call.node);
  return blow;
}

std::optional<AimedFaults::Blow> AimedFaults::draw_blow(const Call& call, const std::string& place,
                                                        Visits& visits) {
  if (visits.stream == nullptr) {
    // A path may hold a line end, which the name of a stream must not.
    std::string name = stream_name(sim::StreamKind::aimed_fault, place);
    std::replace_if(
        name.begin(), name.end(), [](char each) { return each < ' ' || each > '~'; }, '?');
    visits.stream = &world_.choices().stream(name);
  }
  sim::ChoiceStream& stream = *visits.stream;
  stream.begin_item();
  Echo* const echo = echo_at(call);
  const bool repeats =
      echo != nullptr && world_.now() < echo->until && !echo->struck.contains(call.node);
  if (!stream.chance(repeats ? 900'000 : chance_per_million(call, visits))) return std::nullopt;
  std::vector<std::uint32_t> weights = weights_;
  if (repeats) weights[echo->kind] = 1000;
  const std::uint64_t drawn = stream.choose_weighted(weights);
  if (echo != nullptr) {
    if (!repeats) *echo = {.kind = drawn, .until = world_.now() + longest_, .struck = {}};
    echo->struck.insert(call.node);
  }
  if (kinds_[drawn] == kAimedError && (call.is_after || !call.site.is_on_disk)) return std::nullopt;
  weights_[drawn] = 1;
  return Blow{kinds_[drawn], draw_length(stream)};
}

// Replicas hide a recovery that destroys data, unless it goes wrong on several of them. So a blow
// at a recovering machine is likely to strike the others at the same site. Returns null for a call
// that is no part of a recovery.
AimedFaults::Echo* AimedFaults::echo_at(const Call& call) {
  if (!call.site.is_on_disk || roles_ == nullptr || !roles_->is_recovering(call.node))
    return nullptr;
  return &echoes_[{call.site.name, call.is_after}];
}

void AimedFaults::carry_out(const Blow& blow, std::size_t node) {
  const auto& [kind, length] = blow;
  ++counts_[kind];
  world_.ledger().injected("aimed");
  world_.ledger().effective("aimed");
  if (kind == kAimedPark) park(nodes_[node]->machine(), length);
  if (const auto plain = scenarios::fault_named(kind).carried_out_as) strike(node, *plain, length);
}

// Each site has an equal share of the strikes, which it spreads over its visits. The least is not
// 0, so that a replay can strike at any visit.
std::uint32_t AimedFaults::chance_per_million(const Call& call, const Visits& visits) const {
  constexpr std::int64_t kMillion = 1'000'000;
  const Duration between_visits = (world_.now() - began_) / visits.count;
  const Duration between_strikes = interval_ * static_cast<std::int64_t>(sites_.size());
  std::int64_t chance = between_visits / std::max<Duration>(between_strikes / kMillion, 1ns);
  // A program that starts visits many sites once, too early to have earned a share by time.
  constexpr std::int64_t kSitesToCome = 16;
  const auto sites = static_cast<std::int64_t>(sites_.size()) + kSitesToCome;
  if (call.site.is_on_disk) chance = std::max(chance, kMillion / sites / visits.count);
  // A machine that catches up rewrites the files that say what it knows.
  if (call.site.is_on_disk && roles_ != nullptr && roles_->is_recovering(call.node)) chance *= 3;
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(chance, 1, kMillion / 2));
}

// Half of the faults are short: a race needs milliseconds, and a timeout needs seconds.
Duration AimedFaults::draw_length(sim::ChoiceStream& stream) const {
  constexpr std::int64_t kDivisors[] = {100, 10, 1, 1};
  const Duration most = (longest_ - system_.shortest_fault) / sim::pick(stream, kDivisors);
  return system_.shortest_fault + most / 100 * static_cast<std::int64_t>(1 + stream.choose(100));
}

// No fiber may call the nemesis. The thread sleeps for an instant, so the fault comes first.
void AimedFaults::strike(std::size_t node, scenarios::FaultKind kind, Duration length) {
  const scenarios::FaultAction action{
      .kind = kind, .at = world_.now() - began_, .duration = length, .targets = {node}};
  world_.at(world_.now(), [this, action] { nemesis_.strike(action); });
  nodes_[node]->machine().scheduler().sleep_for(1us);
}

// The thread sleeps in steps, because the storm may end early.
void AimedFaults::park(sim::Machine& machine, Duration length) {
  const sim::TrueTime until = world_.now() + length;
  const Duration step = std::clamp<Duration>(length / 16, 1us, 100ms);
  while (world_.now() < until && !is_calm()) machine.scheduler().sleep_for(step);
}

}  // namespace keelson::programs
