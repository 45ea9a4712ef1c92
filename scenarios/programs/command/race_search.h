// RaceSearch: how one run of a tested command looks for races. Seeds take turns with three ways,
// since they would disturb each other in one run:
//
// * Most make places slow (scenarios/programs/run/deployment/threads/slow_places.h).
// * Some make whole threads or processes slow.
// * The others preempt threads near system calls (preemptions.h), which needs no places.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/programs/command/preemptions.h"
#include "scenarios/programs/run/deployment/threads/fresh_starts.h"
#include "scenarios/programs/run/deployment/threads/service_threads.h"
#include "scenarios/programs/run/deployment/threads/slow_places.h"

namespace keelson::programs {

// These outlast the runs.
struct RaceOrders {
  KnownPlaces known = {};  // The baseline fills it.
  bool uses_places = true;
  bool surveys_again = false;  // This run adds the places that an early exit has hidden.
  std::uint64_t seed = 0;
  std::optional<std::uint64_t> focus = {};  // It is that of the seed, except in a replay.
  scenarios::ChangedLines aim = {};         // See Search::aim_at(). A replay has none.
  RaceTrial trial = {};
  bool is_filtered = false;  // Other seeds run the whole suite.
};

struct RaceRecord {
  std::vector<ThreadDelay> delays = {};  // Those near system calls.
  std::vector<PlaceDelay> place_delays = {};
  std::set<std::uint64_t> struck = {};  // The numbers of the known places that have had a delay.
  std::set<std::uint64_t> starts = {};  // These of KnownPlaces::starts were made.
  bool has_places = false;
  std::uint64_t calls = 0;
  std::uint64_t calls_during_delays = 0;
  std::uint64_t overtakes = 0;              // See SlowPlaces::on_overtake.
  std::vector<Passage> passages = {};       // See RaceTrial::window.
  std::vector<scenarios::Race> races = {};  // See SlowPlaces::explain_failure().
  std::vector<std::string> wake_ups = {};   // A failed run has SpuriousWakeUps::places().
};

class RaceSearch {
 public:
  // The references outlive this object.
  RaceSearch(scenarios::RunContext& context, scenarios::Chances& chances, const PlaceScope& scope,
             RaceOrders& orders, RaceRecord& record);

  // REQUIRES: the machine's kernel runs.
  void watch(const sim::Machine& machine);
  // Suspends if the thread is preempted.
  void after_call(packaged::Caller& caller, const CommandProcesses::Known& process);
  void explain_failure();

 private:
  void make_places_slow(scenarios::RunContext& context, const PlaceScope& scope,
                        const RaceOrders& orders);

  RaceRecord& record_;
  const sim::World& world_;
  sim::TrueTime delays_end_at_;
  Preemptions preemptions_;
  std::optional<SpuriousWakeUps> wake_ups_;
  std::optional<PlaceSurvey> survey_;
  std::optional<SlowPlaces> places_;
  std::optional<FreshStarts> starts_;
  std::optional<TrialWatcher> trial_;
};

}  // namespace keelson::programs
