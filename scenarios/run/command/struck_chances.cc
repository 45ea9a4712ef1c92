// Tested by tests/tools/test_places.py and test_suite_parts.py.
#include "scenarios/run/command/struck_chances.h"

#include <algorithm>

namespace keelson::programs {

namespace {

// Only some seeds take their share of the stretches, so the number for all would be wrong.
std::map<std::string, scenarios::Coverage> coverage_of(const CommandState& state) {
  std::map<std::string, scenarios::Coverage> all = state.chances.coverage();
  for (const char* const kind : {"thread", "process"}) {
    if (all.contains(kind)) all[kind].seeds_for_all = 0;
    if (state.orders.threads.known.count > 0 && all[kind].struck.empty()) all.erase(kind);
  }
  if (const std::uint64_t places = state.orders.threads.known.count) {
    all["place"] = {.wording = "threads were delayed at {} places in the code",
                    .chances = places,
                    .struck = state.record.threads.struck};
  }
  const std::vector<FreshStart>& starts = state.orders.threads.known.starts;
  if (std::ranges::any_of(starts, [](const auto& each) { return each.visit > 1; })) {
    all["repetition"] = {.wording = "code that runs often was tried in {} parts of the run",
                         .chances = starts.size(),
                         .struck = state.record.threads.starts};
  }
  return all;
}

}  // namespace

std::map<std::string, scenarios::Coverage> struck_chances(const CommandState& whole,
                                                          const CommandState& last) {
  std::map<std::string, scenarios::Coverage> all = coverage_of(whole);
  if (&whole == &last) return all;
  // A part has its own numbers, and only places have a name by which to translate them.
  if (!all.contains("place")) return {};
  scenarios::Coverage places = all.at("place");
  places.struck.clear();
  const auto translate = [&](const auto& of_part, const auto& of_whole) {
    for (const auto& [name, place] : of_part) {
      if (last.record.threads.struck.contains(place.number) && of_whole.contains(name))
        places.struck.insert(of_whole.at(name).number);
    }
  };
  const KnownPlaces& known = whole.orders.threads.known;
  translate(last.orders.threads.known.of_agents, known.of_agents);
  for (const auto& [shape, in_file] : last.orders.threads.known.in_files) {
    if (known.in_files.contains(shape)) translate(in_file, known.in_files.at(shape));
  }
  return {{"place", places}};
}

}  // namespace keelson::programs
