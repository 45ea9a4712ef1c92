// Tested by tests/tools/test_places.py.
#include "scenarios/run/command/needed_places.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <vector>

namespace keelson::programs {

namespace {

// The search may take so many runs, with so many system calls in all.
constexpr std::uint64_t kRunsForPlaces = 32;
constexpr std::uint64_t kCallsForPlaces = 200'000;

// The first choice of a place only says how slow it is.
std::vector<std::string> places_with_stops(const sim::ChoicesByStream& choices) {
  std::vector<std::string> streams;
  for (const auto& [name, drawn] : choices) {
    if (name.starts_with(kPlaceStreams) && drawn.size() > 1) streams.push_back(name);
  }
  return streams;
}

// The table of failures indents a diagnosis further than a message.
std::string indented_for_table(const std::string& races) {
  std::istringstream lines(races);
  std::string text;
  for (std::string line; std::getline(lines, line);) {
    if (!line.empty()) text += text.empty() ? line.substr(2) : "\n    " + line;
  }
  return text;
}

// Many short stops can keep threads in step, so that none of them can go. One long stop may do.
std::optional<sim::ChoicesByStream> with_one_long_stop(const sim::ChoicesByStream& choices,
                                                       const std::string& fingerprint,
                                                       std::uint64_t runs,
                                                       const RunExperiment& run) {
  constexpr std::uint64_t kLevelOfMilliseconds = 5;
  sim::ChoicesByStream calm = choices;
  std::erase_if(calm, [](const auto& each) { return each.first.starts_with(kPlaceStreams); });
  for (const std::string& place : places_with_stops(choices)) {
    if (runs-- == 0) break;
    sim::ChoicesByStream one = calm;
    one[place] = {{0, kLevelOfMilliseconds}, choices.at(place)[1]};
    if (run({.choices = one}).record.findings.failures.contains(fingerprint)) return one;
  }
  return std::nullopt;
}

}  // namespace

std::string say_needed_places(const ExperimentResult& failed, const std::string& fingerprint,
                              const RunExperiment& run) {
  sim::ChoicesByStream choices = failed.choices;
  std::vector<std::string> places = places_with_stops(choices);
  const std::uint64_t budget =
      std::min(kRunsForPlaces, kCallsForPlaces / (failed.record.threads.calls + 1));
  std::uint64_t runs = budget;
  if (places.size() >> runs / 2 > kMaxExplainedPlaces) return "";
  for (std::size_t cut = (places.size() + 1) / 2; cut > 0; cut = cut == 1 ? 0 : (cut + 1) / 2) {
    for (std::size_t first = 0; first < places.size() && runs > 0;) {
      if (cut >= places.size() && cut > 1) break;
      sim::ChoicesByStream fewer = choices;
      for (std::size_t i = first; i < std::min(first + cut, places.size()); ++i)
        fewer.erase(places[i]);
      --runs;
      const ExperimentResult result = run({.choices = fewer});
      if (result.record.findings.failures.contains(fingerprint)) {
        choices = result.choices;
        places = places_with_stops(choices);
      } else {
        first += cut;
      }
    }
  }
  if (places.size() > kMaxExplainedPlaces) {
    choices = with_one_long_stop(choices, fingerprint, budget / 2, run).value_or(choices);
    places = places_with_stops(choices);
  }
  if (places.empty() || places.size() > kMaxExplainedPlaces) return "";
  return indented_for_table(
      run({.choices = choices, .race_trial = {.traces = true}}).record.threads.races);
}

}  // namespace keelson::programs
