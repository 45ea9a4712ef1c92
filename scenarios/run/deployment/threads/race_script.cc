// Tested by tests/tools/test_lasting_failures.py.
#include "scenarios/run/deployment/threads/race_script.h"

#include <algorithm>

#include "scenarios/faults/fault_names.h"
#include "scenarios/faults/place_name.h"

namespace keelson::programs {

namespace {

using Drafts = std::vector<std::vector<std::string>>;

void add_drafts(const std::vector<ThreadStop>& stops, Drafts& drafts) {
  for (const bool has_time : {false, true}) {
    for (const auto place : {&ThreadStop::line, &ThreadStop::instruction}) {
      std::vector<std::string> lines;
      for (const ThreadStop& stop : stops) {
        // A seed can delay a line by a tenth, and the line must wait before its thread comes.
        const sim::Duration time = has_time && lines.empty() ? stop.time * 9 / 10 : sim::Duration();
        const ScriptStep step{.fault = kAimedPark,
                              .machines = {stop.machine},
                              .length = stop.length,
                              .site = stop.*place,
                              .time = time,
                              .is_relative = !lines.empty()};
        if (place_of_step(step)) lines.push_back(to_line(step));
      }
      if (!lines.empty() && std::ranges::count(drafts, lines) == 0) drafts.push_back(lines);
    }
  }
}

}  // namespace

Drafts scripts_of_stops(const std::vector<ThreadStop>& stops) {
  constexpr sim::Duration kLongStop = std::chrono::milliseconds(5);
  Drafts drafts;
  add_drafts(stops, drafts);
  // Several short stops may only have kept the threads in step, where one long stop would do.
  for (ThreadStop stop : stops) {
    stop.length = std::max(stop.length, kLongStop);
    add_drafts({stop}, drafts);
  }
  return drafts;
}

}  // namespace keelson::programs
