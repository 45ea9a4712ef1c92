// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/tour_workload.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/tours/tour_client.h"
#include "scenarios/node/tours/tour_text.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using tours::Need;
using tours::Tour;

constexpr std::size_t kTourClients = 2;
constexpr std::size_t kLastTourStepsMax = 30;
constexpr Duration kPollInterval = milliseconds(50);

}  // namespace

std::vector<const Tour*> tours_for(const TourOptions& options) {
  std::set<Need> given = {options.root ? Need::keys : Need::no_keys};
  if (!options.admin_token.empty()) given.insert(Need::admin);
  if (options.has_small_parts) given.insert(Need::small_parts);
  if (options.is_calm) given.insert(Need::calm);
  std::vector<const Tour*> fitting;
  for (const Tour& tour : tours::built_in_tours()) {
    if (std::ranges::includes(given, tour.needs)) fitting.push_back(&tour);
  }
  return fitting;
}

TourWorkload::TourWorkload(sim::World& world, Report& report, TourOptions options)
    : world_(world), report_(report), options_(std::move(options)) {
  for (std::size_t number = 1; number <= kTourClients + 1; ++number) {
    machines_.push_back(&world_.add_machine(fmt::format("tour{}", number)));
  }
}

void TourWorkload::start() {
  is_set_up_ = true;
  working_ = kTourClients;
  for (sim::Machine* const machine : machines_) {
    const auto work =
        machine == machines_.back() ? &TourWorkload::run_last_tour : &TourWorkload::run_tours;
    machine->start([this, machine, work](Env& env) { (this->*work)(env, *machine); });
  }
}

void TourWorkload::run_tours(Env& env, sim::Machine& machine) {
  tours::TourClient client(world_, report_, options_, env, machine, end_);
  sim::ChoiceStream& chance = world_.choices().stream(fmt::format("tours/{}/tour", machine.name()));
  const std::vector<const Tour*> fitting = tours_for(options_);
  // The rests grow, so that a long storm costs little more than a short one.
  for (Duration rest = milliseconds(200); !is_stopping_; rest *= 3) {
    chance.begin_item();
    const Tour& tour = *fitting[chance.choose(fitting.size())];
    tours::Conduct conduct{.varied_reads_per_million = 500'000};
    conduct.pause = milliseconds(pick<int>(chance, {20, 5, 0}));
    // A variant that the node accepts ends the checks, so most tours vary few writes.
    conduct.varied_writes_per_million = pick<std::uint32_t>(chance, {0, 100'000, 900'000});
    if (client.run(tour, conduct)) report_.reached("tours: a whole tour was checked in a storm");
    const sim::TrueTime next = world_.now() + rest;
    while (!is_stopping_ && world_.now() < next) env.scheduler.sleep_for(kPollInterval);
  }
  --working_;
}

void TourWorkload::run_last_tour(Env& env, sim::Machine& machine) {
  // The client must know the date from before any leap, which the nodes may not have followed yet.
  const sim::TrueTime never = sim::TrueTime::end();
  tours::TourClient client(world_, report_, options_, env, machine, never);
  while (!is_stopping_) env.scheduler.sleep_for(kPollInterval);
  end_ = world_.now() + std::chrono::seconds(2);
  while (!is_settling_) env.scheduler.sleep_for(kPollInterval);

  std::vector<const Tour*> fitting = tours_for(options_);
  std::erase_if(fitting, [](const Tour* each) {
    return each->needs.contains(Need::admin) || each->steps.size() > kLastTourStepsMax;
  });
  sim::ChoiceStream& chance = world_.choices().stream("tours/last");
  const Tour& tour = *fitting[chance.choose(fitting.size())];
  std::size_t node = chance.choose(options_.nodes);
  last_failure_ = "no node has listed the buckets";
  for (Duration patience = milliseconds(200); !is_settled_; patience += milliseconds(100)) {
    node = 1 + node % options_.nodes;
    if (client.serves(node, patience)) {
      is_settled_ = client.run(tour, {.node = node});
      last_failure_ = is_settled_ ? "" : client.last_failure();
    }
    env.scheduler.sleep_for(kPollInterval);
  }
}

}  // namespace keelson::scenarios
