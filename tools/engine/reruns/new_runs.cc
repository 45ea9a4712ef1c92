// Tested by tests/tools/test_lasting_failures.py.
#include "tools/engine/reruns/new_runs.h"

#include <algorithm>

#include "scenarios/base/faults/fault_choices.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"

namespace keelson::simulate {

namespace {

// Up to 0.6.0, the names of some tests lacked their file or package.
bool is_short_form_of(std::string_view recorded, const std::string& fingerprint,
                      const std::string& name) {
  const std::string_view start = std::string_view(fingerprint).substr(0, fingerprint.rfind(name));
  if (name.empty() || !recorded.starts_with(start)) return false;
  recorded.remove_prefix(start.size());
  constexpr const char* kSeparators[] = {".", "::", " > ", " › "};
  return std::ranges::any_of(
      kSeparators, [&](const char* each) { return name.ends_with(each + std::string(recorded)); });
}

}  // namespace

scenarios::Likeness likeness_to(const sim::Repro& recorded, const Outcome& outcome) {
  if (!outcome.failure) return scenarios::Likeness::different;
  // Tests of 0.6.0 stored no fingerprint.
  if (recorded.fingerprint.empty() && outcome.scenario.is_test()) return scenarios::Likeness::same;
  const bool is_former = recorded.rules.empty() && scenario_of(recorded).is_described();
  // Files up to 0.12.0 have the values of most variables in their fingerprints.
  const auto compare = [&](std::string_view then, std::string_view now) {
    const scenarios::Secrets& secrets = secrets_of(outcome.scenario);
    return (is_former ? scenarios::likeness_to_former : scenarios::likeness_of)(
        secrets.masked_fingerprint(then), secrets.masked_fingerprint(now));
  };
  scenarios::Likeness best = compare(recorded.fingerprint, outcome.failure->fingerprint);
  if (!outcome.findings) return best;
  for (const scenarios::Finding& test : outcome.found) {
    if (test.is_excused() || test.origin != scenarios::Origin::seed) continue;
    if (is_short_form_of(recorded.fingerprint, test.fingerprint, test.facts.test))
      return scenarios::Likeness::same;
    best = std::max(best, compare(recorded.fingerprint, test.fingerprint));
  }
  return std::max(best, compare(recorded.fingerprint, outcome.findings->fingerprint_of_command));
}

// A shrunk run is far cheaper than one with all its noise, hence the high floor of the limit.
NewRuns::NewRuns(const sim::Repro& repro, const Outcome& replayed)
    : repro_(repro),
      times_(times_beyond(replayed, 60'000)),
      is_of_command_(replayed.findings.has_value()) {}

Job NewRuns::plain(std::uint64_t seed) const {
  if (is_of_command_) seed = scenarios::seed_in_part_of(repro_.seed, seed);
  return {.scenario = scenario_of(repro_), .seed = seed, .times = times_};
}

Job NewRuns::scripted(const sim::Script& script, std::uint64_t seed) const {
  Job job = plain(seed);
  job.played = script;
  return job;
}

Job NewRuns::neighbour(std::uint64_t seed) const {
  scenarios::Neighbour near = scenarios::draw_neighbour(repro_.choices, seed);
  // The values of a property come from the seed, and a neighbour keeps them.
  Job job = scripted(repro_.played, scenario_of(repro_).is_test() ? repro_.seed : seed);
  job.fixed = std::move(near.fixed);
  job.redraw = std::move(near.redraw);
  return job;
}

Job NewRuns::of_kind(std::string_view kind, std::uint64_t seed) const {
  if (kind == kScriptRuns) return scripted(repro_.script, seed);
  return kind == kNeighbourRuns ? neighbour(seed) : plain(seed);
}

sim::Rate NewRuns::measure(OrderedRuns& runs, const OrderedRuns::Jobs& jobs,
                           const std::function<bool(sim::Rate)>& goes_on) const {
  sim::Rate rate;
  runs.run(jobs, [&](std::size_t, const Outcome& outcome) {
    const bool has_failed = likeness_to(repro_, outcome) == scenarios::Likeness::same;
    if (!has_failed && has_met_limit(outcome)) return true;
    ++rate.runs;
    if (has_failed) ++rate.failed;
    return goes_on(rate);
  });
  return rate;
}

}  // namespace keelson::simulate
