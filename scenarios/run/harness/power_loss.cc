// Tested by tests/tools/test_command.py.
#include "scenarios/run/harness/power_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/runtime/scheduler.h"
#include "scenarios/faults/fault_event.h"
#include "scenarios/stage/words.h"

namespace keelson::programs {

namespace {

// One run in this many keeps its power. That shows a check which fails anyway.
constexpr std::uint64_t kRunsPerCalmRun = 16;
// A high chance suits a command with a few calls. A low one lets a long command get far.
constexpr std::uint32_t kFirstVisitPerMillion[] = {80'000, 250'000, 20'000, 4'000};
// The chance at each site is halved when the command has shown this many.
constexpr std::size_t kSitesPerHalving = 8;

// Turns "fsync /srv/shop/data.log" into "fsync data.log". A .repro file has this name, and must
// work in a checkout at another path.
std::string without_folder(const std::string& site) {
  const std::size_t slash = site.rfind('/');
  if (slash == std::string::npos) return site;
  std::string name = site.substr(0, site.find(' ') + 1) + site.substr(slash + 1);
  std::ranges::replace_if(
      name, [](char each) { return each < ' ' || each > '~'; }, '?');
  return name;
}

}  // namespace

PowerLoss::PowerLoss(scenarios::RunContext& context, sim::Machine& machine)
    : context_(context), machine_(machine) {
  sim::ChoiceStream& plan = context.choices.stream("plan/power");
  is_planned_ = plan.choose(kRunsPerCalmRun) != 0;
  first_visit_per_million_ = sim::pick(plan, kFirstVisitPerMillion);
  context.report.evidence().faults.emplace("crash", 0);
}

void PowerLoss::visit(const packaged::Site& site, bool is_after) {
  if (!is_planned_ || !moment_.empty() || !(site.is_on_disk || site.name == "msync")) return;
  const std::string place = (is_after ? "after " : "before ") + without_folder(site.name);
  Visits& visits = sites_[place];
  if (visits.stream == nullptr) visits.stream = &context_.choices.stream("plan/power/" + place);
  ++visits.count;
  const std::size_t divisor = visits.count * (1 + sites_.size() / kSitesPerHalving);
  // The least is not 0, so that a replay can strike at any visit.
  const auto chance = std::max(1U, static_cast<std::uint32_t>(first_visit_per_million_ / divisor));
  if (!visits.stream->chance(chance)) return;
  strike(visits.count == 1 ? place : fmt::format("{} (call {})", place, visits.count));
  machine_.scheduler().sleep_for(std::chrono::microseconds(1));  // The power fails meanwhile.
}

void PowerLoss::on_exit() {
  if (is_planned_ && moment_.empty()) strike("when the command had exited");
}

void PowerLoss::strike(std::string moment) {
  moment_ = std::move(moment);
  sim::World& world = context_.world;
  scenarios::record_fault(world, {.name = "crash", .machines = {machine_.name()}, .site = moment_});
  ++context_.report.evidence().faults["crash"];
  world.at(world.now(), [&machine = machine_] { machine.crash(); });
}

}  // namespace keelson::programs
