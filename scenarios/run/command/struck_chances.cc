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
  // A part has the places of the whole command, but meets its other chances in another order.
  if (!all.contains("place")) return {};
  all.at("place").struck = last.record.threads.struck;
  return {{"place", all.at("place")}};
}

}  // namespace keelson::programs
