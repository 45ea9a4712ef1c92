// Tested by tests/tools/test_races.py and test_places.py.
#include "scenarios/run/command/race_search.h"

#include <string_view>

namespace keelson::programs {

namespace {

// A letter is a style: Walks, Far stops, pAuses, slow Threads, or slow Places. Single steps cost
// much, and are left for the code that has no places: that of a runtime, or what it generates.
std::string_view turns_of_styles(const KnownPlaces& known, const scenarios::Chances& chances) {
  using scenarios::ChanceKind;
  const bool has_threads = chances.count(ChanceKind::thread) > 0;
  if (known.count == 0) return has_threads ? "WWFATWFWA" : "ATA";
  if (!has_threads) return "PAT";
  if (known.has_shared_arrays) return "WPFWWPFWPAT";
  if (!known.unreadable_files.empty() || known.of_user == 0) return "WPFATWP";
  if (known.has_agent) return "PPPPPTPPPAPPPPPPPTPPPAPWPPPPPPF";
  return "PPPPPTPPPAPPPPPPPTPPPAPPPPPPPPPTPPPAPPPPPPPPPPW";
}

Preemptions::Style style_of_seed(const RaceOrders& orders, const scenarios::Chances& chances) {
  using Style = Preemptions::Style;
  const std::string_view turns = turns_of_styles(orders.known, chances);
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
      preemptions_(context, chances, style_of_seed(orders, chances), record.delays) {
  if (chances.is_baseline()) orders.known = {};
  if (chances.is_baseline() && orders.uses_places) survey_.emplace(scope, orders.known);
  if (preemptions_.style() != Preemptions::Style::slow_places) return;
  places_.emplace(context, scope, orders.known, draw_place_plan(context.choices, orders.seed),
                  orders.trial.traces);
  places_->on_stop = [this](int thread, Duration length, std::optional<std::uint64_t> place) {
    preemptions_.note_delay(thread, length);
    if (place) record_.struck.insert(*place);
  };
}

void RaceSearch::watch(const sim::Machine& machine) {
  if (survey_) packaged::watch_places(machine, *survey_);
  if (places_) places_->watch(machine);
}

void RaceSearch::after_call(packaged::Caller& caller, const CommandProcesses::Known& process) {
  ++record_.calls;
  preemptions_.after_call(caller, process);
}

void RaceSearch::explain_failure() {
  if (places_) record_.races = places_->explain_failure();
}

}  // namespace keelson::programs
