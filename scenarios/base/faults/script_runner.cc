// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_chosen_storm.py.
#include "scenarios/base/faults/script_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <numeric>

#include "scenarios/base/controls.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/place_name.h"
#include "sim/stream_table.h"

namespace keelson::programs {

sim::ChoiceStream& ScriptRunner::stream() {
  return context_.choices.stream(stream_name(sim::StreamKind::script_step, struck_.size() + 1));
}

void ScriptRunner::schedule_next() {
  if (is_done()) return;
  const sim::TrueTime now = context_.world.now();
  Duration wait = step().is_relative ? step().time : began_ + step().time - now;
  // A short test can pass its place before any time has gone by.
  if (wait <= Duration::zero() && (place_of_step(step()) || awaits_call())) return play_aimed();
  wait = std::max(wait, Duration(1));  // An aimed fault of this instant comes first.
  const auto shift = static_cast<std::int64_t>(stream().rarely(500'000, 201));
  wait += wait / 1000 * (shift <= 100 ? shift : 100 - shift);
  context_.world.at(now + wait, [this] { play(); });
}

void ScriptRunner::play() {
  if (nemesis_.is_over()) return;
  if (nemesis_.is_held()) {
    constexpr Duration kRetry = std::chrono::milliseconds(100);
    return context_.world.at(context_.world.now() + kRetry, [this] { play(); });
  }
  play_now();
}

void ScriptRunner::play_now() {
  const ScriptStep& line = step();
  if (is_aimed_fault(line.fault) || awaits_call()) return play_aimed();
  const Nodes nodes = line.fault == kAction ? Nodes() : draw_nodes();
  const std::optional<std::size_t> first = nodes.empty() ? std::nullopt : std::optional(nodes[0]);
  if (is_line_skipped()) return advance(first);
  if (const auto kind = nemesis_kind(line.fault)) {
    play_on_nemesis(*kind, nodes);
  } else if (!play_by_operator(first)) {
    warn("could not strike");
  }
  advance(first);
}

void ScriptRunner::play_on_nemesis(scenarios::FaultKind kind, const Nodes& nodes) {
  // A line may isolate a client from a cluster of one node.
  scenarios::FaultAction action =
      scenarios::draw_fault_action(stream(), kind, std::max(nodes_, nodes_needed(kind)), profile_);
  // The named machines come first. Some faults also need an order of the others.
  const std::size_t count = std::max(action.targets.size(), nodes.size());
  std::erase_if(action.targets, [&](std::size_t each) { return std::ranges::count(nodes, each); });
  action.targets.insert(action.targets.begin(), nodes.begin(), nodes.end());
  action.targets.resize(count);
  if (kind == scenarios::FaultKind::partition) action.others = nodes.size();
  action.aims_at_leader = false;
  action.at = context_.world.now() - began_;
  action.duration = step().length.value_or(action.duration);
  action.amount = step().amount.value_or(action.amount);
  for (const scenarios::FaultAction& fault : scenarios::single_faults(action)) strike(fault);
}

void ScriptRunner::advance(std::optional<std::size_t> struck) {
  struck_.push_back(struck);
  schedule_next();
}

ScriptRunner::Nodes ScriptRunner::draw_nodes() {
  Nodes drawn;
  const auto is_drawn = [&](std::size_t node) { return std::ranges::count(drawn, node) > 0; };
  const auto is_new = [&](std::size_t node) { return std::ranges::count(struck_, node) == 0; };
  for (const std::string& word : step().machines) {
    Nodes possible = nodes_meant_by(word);
    std::erase_if(possible, is_drawn);
    if (std::ranges::any_of(possible, is_new)) std::erase_if(possible, std::not_fn(is_new));
    if (possible.empty()) {
      warn(fmt::format("found no machine for '{}', and struck a random one", word));
      possible.resize(nodes_);
      std::iota(possible.begin(), possible.end(), 0);
      std::erase_if(possible, is_drawn);
    }
    drawn.push_back(possible[stream().choose(possible.size())]);
  }
  return drawn;
}

ScriptRunner::Nodes ScriptRunner::nodes_meant_by(const std::string& word) const {
  const Nodes named = nodes_named(word);
  const auto earlier = step_meant_by(word, struck_.size());
  const std::optional<std::size_t> same = earlier ? struck_[*earlier] : std::nullopt;
  return named.empty() && same ? Nodes{*same} : named;
}

// A line that is left out keeps its time, so that the others keep theirs.
bool ScriptRunner::is_line_skipped() {
  const std::string name = stream_name(sim::StreamKind::skipped_line, struck_.size() + 1);
  return scenarios::given_choice(context_.choices, name, 2) != 0;
}

void ScriptRunner::finish() {
  if (!is_done()) warn("had not struck when the fault phase ended");
}

std::string ScriptRunner::name_of_step() const {
  return fmt::format("line {} of the script", struck_.size() + 1);
}

void ScriptRunner::warn(const std::string& what) {
  context_.report.warn(name_of_step() + " " + what);
}

}  // namespace keelson::programs
