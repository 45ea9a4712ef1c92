// Tested by tests/scenarios/faults/script_variants_test.cc.
// bench/tester/shrinking measures the edits.
#include "scenarios/base/faults/script_variants.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/place_name.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::StormBounds;
using sim::Script;
using Steps = std::vector<ScriptStep>;  // Each time counts from the step before.

constexpr std::size_t kMaxRepeatedLines = 12;
constexpr std::size_t kLinesEditedAlone = 3;  // The last ones are the nearest to the failure.
// A park at a place stands for a preemption, and a long one would make timeouts expire.
constexpr Duration kLongestParkAtPlace = 20ms;
constexpr std::int64_t kToTheLongest = 1'000'000;  // It is a percentage for stretch().

Steps steps_of(const Script& script) {
  Steps steps;
  Duration begins = {};
  for (const std::string& line : script.lines) {
    Result<ScriptStep> step = parse_step(line);
    if (!step) continue;
    if (!step->is_relative) step->time = std::max(step->time - begins, Duration::zero());
    begins += step->time;
    steps.push_back(*step);
  }
  return steps;
}

Script with_steps(Script script, const Steps& steps) {
  script.lines.clear();
  for (ScriptStep step : steps) {
    step.is_relative = !script.lines.empty();
    script.lines.push_back(to_line(step));
  }
  return script;
}

Duration start_of_last(const Steps& steps) {
  Duration sum = {};
  for (const ScriptStep& step : steps) sum += step.time;
  return sum;
}

std::string word_for_step(std::size_t meant, std::size_t from) {
  return meant + 1 == from ? "same" : fmt::format("same_as_{}", meant + 1);
}

// The other steps keep their times. The first that meant the dropped one's machine now names it.
void drop_step(Steps& steps, std::size_t gone) {
  const ScriptStep dropped = steps[gone];
  steps.erase(steps.begin() + static_cast<std::ptrdiff_t>(gone));
  if (gone < steps.size()) steps[gone].time += dropped.time;
  const std::string machine = dropped.machines.empty() ? kLeader : dropped.machines.front();
  std::optional<std::size_t> heir = step_meant_by(machine, gone);
  for (std::size_t i = gone; i < steps.size(); ++i) {
    for (std::string& word : steps[i].machines) {
      const std::optional<std::size_t> meant = step_meant_by(word, i + 1);
      if (meant && *meant != gone) word = word_for_step(*meant - (*meant > gone ? 1 : 0), i);
      if (meant != gone) continue;
      word = heir ? word_for_step(*heir, i) : machine;
      if (!heir && &word == &steps[i].machines.front()) heir = i;
    }
  }
}

Steps without_steps(Steps steps, std::size_t first, std::size_t count) {
  for (; count > 0 && first < steps.size(); --count) drop_step(steps, first);
  return steps;
}

// A fault that began after this one had ended still does so.
void stretch(Steps& steps, std::size_t i, std::int64_t percent, const StormBounds& bounds) {
  if (!steps[i].length) return;
  Duration& length = *steps[i].length;
  const Duration longest =
      place_of_step(steps[i]) ? kLongestParkAtPlace : Duration(bounds.longest_fault_ns);
  const Duration wanted = percent == kToTheLongest ? longest : length / 100 * percent;
  const Duration changed =
      std::min(std::max(wanted, std::min<Duration>(length, Duration(bounds.shortest_fault_ns))),
               std::max(longest, length));
  if (i + 1 < steps.size() && steps[i + 1].time >= length) steps[i + 1].time += changed - length;
  length = changed;
}

Steps stretched(Steps steps, std::int64_t percent, const StormBounds& bounds) {
  for (std::size_t i = 0; i < steps.size(); ++i) stretch(steps, i, percent, bounds);
  return steps;
}

Steps starting_at(Steps steps, Duration time) {
  steps.front().time = time;
  return steps;
}

// Each round begins `pause` after the last step of the round before has begun.
Steps repeated(const Steps& steps, std::size_t rounds, Duration pause) {
  Steps all = steps;
  for (; rounds > 1 && all.size() + steps.size() <= kMaxRepeatedLines; --rounds) {
    const std::size_t first = all.size();
    for (ScriptStep step : starting_at(steps, pause)) {
      for (std::string& word : step.machines) {
        const auto meant = step_meant_by(word, all.size() - first);
        if (meant) word = word_for_step(first + *meant, all.size());
      }
      all.push_back(step);
    }
  }
  return all;
}

// Returns no steps if the storm has no room for the rounds.
Steps spread_over_storm(const Steps& steps, std::int64_t rounds, const StormBounds& bounds) {
  const Duration period = Duration(bounds.length_ns) * 9 / 10 / rounds;
  const Duration pause = period - (start_of_last(steps) - steps.front().time);
  if (pause <= steps.back().length.value_or(0s)) return {};
  return repeated(starting_at(steps, std::min(steps.front().time, pause / 2)), rounds, pause);
}

bool allows_fault(const StormBounds& bounds, std::string_view fault) {
  return std::ranges::count(bounds.faults, fault) > 0;
}

void add_edits_of_whole(const Steps& steps, const StormBounds& bounds, std::vector<Steps>& edits) {
  const Duration storm(bounds.length_ns);
  const bool is_race = place_of_step(steps.front()).has_value();
  // A system that has worked for a while has a leader, and data to lose.
  const Steps settled =
      is_race ? steps : starting_at(steps, std::clamp(steps.front().time, storm / 8, storm / 3));
  edits.push_back(stretched(settled, kToTheLongest, bounds));
  edits.push_back(stretched(settled, 250, bounds));
  if (!steps.front().site.empty()) {
    edits.push_back(repeated(steps, 4, is_race ? 0s : steps.back().length.value_or(0s)));
    edits.push_back(starting_at(steps, 0s));
  }
  if (is_race) return;
  for (const std::int64_t rounds : {6, 3, 2})
    edits.push_back(spread_over_storm(steps, rounds, bounds));
  edits.push_back(starting_at(steps, steps.front().time + storm / 3));
  edits.push_back(starting_at(steps, steps.front().time / 4));
  for (std::size_t kept = 1; kept < std::min(steps.size(), kLinesEditedAlone); ++kept) {
    const Steps last = without_steps(steps, 0, steps.size() - kept);
    edits.push_back(stretched(starting_at(last, storm / 4), kToTheLongest, bounds));
  }
}

void add_edits_of_step(const Steps& steps, std::size_t i, const StormBounds& bounds,
                       std::vector<Steps>& edits) {
  const auto edited = [&]() -> ScriptStep& { return edits.emplace_back(steps)[i]; };
  const ScriptStep& step = steps[i];
  const bool is_named = step.machines.size() == 1 && step.fault != kAction;
  if (is_named && bounds.machines > 1) edited().machines = {kLeader};
  if (step.fault.starts_with("crash") && bounds.machines > 1 && allows_fault(bounds, "crash_all")) {
    edited() = {.fault = "crash_all", .length = step.length, .time = step.time};
  }
  for (const std::int64_t percent : {kToTheLongest, std::int64_t{200}, std::int64_t{40}}) {
    stretch(edits.emplace_back(steps), i, percent, bounds);
  }
  const scenarios::FaultRow& row = scenarios::fault_named(step.fault);
  if (step.amount && row.has(scenarios::FaultRow::delays))
    edited().amount = std::min(*step.amount * 4, row.most);
  if (i == 0) return;
  edited().time *= 2;
  edited().time /= 2;
}

// Turns "rename /data/log" into "rename /data/*" or "rename *", and "a.c:14" into "a.c:16".
std::string draw_other_site(const ScriptStep& step, std::uint64_t turn, sim::ChoiceStream& stream) {
  if (const std::optional<PlaceName> place = place_of_step(step)) {
    constexpr int kShifts[] = {1, 2, -1, 3, 4, -2, 5, 6, -3, 7, 8};
    if (place->line == 0) return step.site;
    return fmt::format("{}:{}", place->file,
                       std::max(1, place->line + kShifts[turn % std::size(kShifts)]));
  }
  const bool keeps_folder = step.site.contains('/') && stream.chance(500'000);
  const std::size_t end = keeps_folder ? step.site.rfind('/') : step.site.find(' ');
  return end == std::string::npos ? step.site : step.site.substr(0, end + 1) + "*";
}

}  // namespace

std::vector<Script> shorter_scripts(const Script& script) {
  const Steps steps = steps_of(script);
  std::vector<Script> scripts;
  for (std::size_t count = steps.size() / 2; count > 0; count /= 2) {
    for (std::size_t first = 0; first < steps.size(); first += count) {
      scripts.push_back(with_steps(script, without_steps(steps, first, count)));
    }
  }
  return scripts;
}

std::vector<Script> stronger_scripts(const Script& script, const StormBounds& bounds) {
  const Steps steps = steps_of(script);
  if (steps.empty()) return {};
  std::vector<Steps> edits;
  add_edits_of_whole(steps, bounds, edits);
  for (std::size_t back = 1; back <= std::min(steps.size(), kLinesEditedAlone); ++back) {
    add_edits_of_step(steps, steps.size() - back, bounds, edits);
  }
  const Duration latest = std::max(Duration(bounds.length_ns) * 9 / 10, start_of_last(steps));
  std::vector<Script> scripts;
  for (const Steps& edit : edits) {
    if (edit.empty() || edit == steps || start_of_last(edit) > latest) continue;
    scripts.push_back(with_steps(script, edit));
  }
  return scripts;
}

std::vector<Script> scripts_with_other_conditions(const Script& script, const StormBounds& bounds) {
  std::vector<Script> scripts = {script};
  for (const std::string& fault : bounds.faults) {
    if (!is_condition(fault) || std::ranges::count(script.with, fault) > 0 ||
        std::ranges::count(scripts.front().without, fault) > 0) {
      continue;
    }
    scripts.front().without.push_back(fault);
    scripts.emplace_back(script).with.push_back(fault);
  }
  return scripts;
}

Script with_other_times(const Script& script, const StormBounds& bounds, std::uint64_t seed) {
  constexpr std::int64_t kPercents[] = {100, 100, 50, 80, 125, 200, 400};
  sim::Choices choices(seed);
  sim::ChoiceStream& stream = choices.stream("times");
  Steps steps = steps_of(script);
  for (std::size_t i = 0; i < steps.size(); ++i) {
    steps[i].time = steps[i].time / 100 * sim::pick(stream, kPercents);
    stretch(steps, i, stream.chance(200'000) ? kToTheLongest : sim::pick(stream, kPercents),
            bounds);
  }
  const Duration latest =
      std::max(Duration(bounds.length_ns) * 9 / 10, start_of_last(steps_of(script)));
  while (start_of_last(steps) > latest) {
    for (ScriptStep& step : steps) step.time = step.time / 4 * 3;
  }
  return with_steps(script, steps);
}

Script with_other_sites(const Script& script, std::uint64_t seed) {
  sim::Choices choices(seed);
  Steps steps = steps_of(script);
  for (ScriptStep& step : steps) step.site = draw_other_site(step, seed, choices.stream("sites"));
  return with_steps(script, steps);
}

Script within_bounds(const Script& script, const StormBounds& bounds) {
  Steps steps = steps_of(script);
  for (ScriptStep& step : steps) {
    if (step.length) step.length = std::min(*step.length, Duration(bounds.longest_fault_ns));
  }
  return with_steps(script, steps);
}

Script script_of_faults(const std::vector<std::string>& faults, const StormBounds& bounds) {
  Script script;
  for (const std::string& fault : faults) script.lines.push_back("0s later: " + fault);
  Steps steps = steps_of(script);
  for (ScriptStep& step : steps) {
    // An aimed fault waits for its call by itself.
    if (step.site.empty()) step.time = Duration(bounds.length_ns) / (std::ssize(steps) + 2);
  }
  return with_steps(script, steps);
}

}  // namespace keelson::programs
