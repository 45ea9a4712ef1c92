// Tested by tests/tools/test_races.py and test_places.py.
#include "scenarios/programs/command/race_search.h"

#include <algorithm>
#include <string_view>

namespace keelson::programs {

namespace {

// A letter is a style: Walks, Far stops, pAuses, slow Threads, or slow Places. Single steps cost
// much, and are left for the code that has no places: that of a runtime, or what it generates.
std::string_view turns_of_styles(const RaceOrders& orders, const scenarios::Chances& chances) {
  const KnownPlaces& known = orders.known;
  using scenarios::ChanceKind;
  const bool has_threads = chances.count(ChanceKind::thread) > 0;
  // Single steps in a part would mostly go through the start of its runner.
  if (orders.is_filtered && known.has_agent && known.of_user == 0)
    return known.count == 0 ? "TAT" : "PTPAP";
  if (known.count == 0) return has_threads ? "WWFATWFWA" : "ATA";
  if (!has_threads) return "PAT";
  if (known.has_shared_arrays) return "WPFWWPFWPAT";
  if (!known.unreadable_files.empty() || known.of_user == 0) return "WPFATWP";
  // One seed with single steps can cost as much as a hundred seeds of a single test.
  if (orders.is_filtered) return "PPPPPTPPPAPPPPPPP";
  if (known.has_agent) return "PPPPPTPPPAPPPPPPPTPPPAPWPPPPPPF";
  return "PPPPPTPPPAPPPPPPPTPPPAPPPPPPPPPTPPPAPPPPPPPPPPW";
}

Preemptions::Style style_of_seed(const RaceOrders& orders, const scenarios::Chances& chances) {
  using Style = Preemptions::Style;
  const std::string_view turns =
      orders.focus || !orders.aim.empty() ? "P" : turns_of_styles(orders, chances);
  switch (turns[(orders.seed - 1) % turns.size()]) {
    case 'P':
      return Style::slow_places;
    case 'T':
      return Style::slow_threads;
    case 'A':
      return Style::pauses;
    case 'F':
      return Style::far_stops;
    default:
      return Style::walks;
  }
}

}  // namespace

RaceSearch::RaceSearch(scenarios::RunContext& context, scenarios::Chances& chances,
                       const PlaceScope& scope, RaceOrders& orders, RaceRecord& record)
    : record_(record),
      world_(context.world),
      preemptions_(context, chances, style_of_seed(orders, chances), record.delays) {
  if (chances.is_baseline()) orders.known = {};
  if ((chances.is_baseline() || orders.surveys_again) && orders.uses_places) {
    survey_.emplace(scope, orders.known);
  }
  if (orders.uses_places) wake_ups_.emplace(context, scope, 250'000);
  record.has_places = orders.known.count > 0;
  if (preemptions_.style() == Preemptions::Style::slow_places) {
    make_places_slow(context, scope, orders);
  }
}

void RaceSearch::make_places_slow(scenarios::RunContext& context, const PlaceScope& scope,
                                  const RaceOrders& orders) {
  const RaceTrial& trial = orders.trial;
  if (trial.window || trial.moved) trial_.emplace(scope, trial, record_.passages);
  PlacePlan plan = draw_place_plan(context.choices, orders.seed);
  plan.focus = orders.focus;
  if (!orders.aim.empty()) plan.aim = &orders.aim;
  places_.emplace(context, scope, orders.known, plan, trial.traces);
  places_->on_delay = [this, &trial](PlaceDelay& delay, std::optional<std::uint64_t> place) {
    if (trial.lengths.contains(delay.id)) delay.length = trial.lengths.at(delay.id);
    if (trial_) trial_->on_delay(delay);
    delays_end_at_ = std::max(delays_end_at_, world_.now() + delay.length);
    record_.place_delays.push_back(delay);
    if (place) record_.struck.insert(*place);
  };
  places_->on_overtake = [this] { ++record_.overtakes; };
  starts_.emplace(context.choices, scope, orders.known);
  if (starts_->is_late()) places_->wait_for_start(starts_->offset_of_late_start());
  starts_->on_start = [this](int thread, std::optional<std::uint64_t> position) {
    places_->start_afresh(thread);
    if (position) record_.starts.insert(*position);
  };
}

void RaceSearch::watch(const sim::Machine& machine) {
  if (survey_) packaged::watch_places(machine, *survey_);
  if (starts_) packaged::watch_places(machine, *starts_);
  if (places_) places_->watch(machine);
  if (trial_) packaged::watch_places(machine, *trial_);
  if (wake_ups_) packaged::watch_places(machine, *wake_ups_);
}

void RaceSearch::after_call(packaged::Caller& caller, const CommandProcesses::Known& process) {
  if (world_.now() < delays_end_at_) ++record_.calls_during_delays;
  const std::uint64_t calls = ++record_.calls;
  preemptions_.after_call(caller, process);
  record_.calls_during_delays += record_.calls - calls;
}

void RaceSearch::explain_failure() {
  if (places_) record_.races = places_->explain_failure();
  if (wake_ups_) record_.wake_ups = wake_ups_->places();
}

}  // namespace keelson::programs
