// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/run/deployment/storm/script_player.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <numeric>

#include "scenarios/faults/place_name.h"
#include "scenarios/stage/controls.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// A line that is left out keeps its time, so that the others keep theirs.
bool is_line_skipped(sim::Choices& choices, std::uint64_t line) {
  return scenarios::given_choice(choices, stream_name(sim::StreamKind::skipped_line, line), 2) != 0;
}

}  // namespace

ScriptPlayer::ScriptPlayer(Deployment& deployment, Means means)
    : context_(deployment.context()),
      script_(deployment.system().script),
      means_(means),
      began_(context_.world.now()) {}

sim::ChoiceStream& ScriptPlayer::stream() {
  return context_.choices.stream(stream_name(sim::StreamKind::script_step, struck_.size() + 1));
}

void ScriptPlayer::schedule_next() {
  if (struck_.size() == script_.size()) return;
  const sim::TrueTime now = context_.world.now();
  Duration wait = step().is_relative ? step().time : began_ + step().time - now;
  // A short test can pass its place before any time has gone by.
  if (wait <= Duration::zero() && place_of_step(step())) return play_aimed();
  wait = std::max(wait, Duration(1));  // An aimed fault of this instant comes first.
  const auto shift = static_cast<std::int64_t>(stream().rarely(500'000, 201));
  wait += wait / 1000 * (shift <= 100 ? shift : 100 - shift);
  context_.world.at(now + wait, [this] { play(); });
}

void ScriptPlayer::play() {
  if (means_.nemesis.is_over()) return;
  if (means_.nemesis.is_held()) {
    constexpr Duration kRetry = std::chrono::milliseconds(100);
    return context_.world.at(context_.world.now() + kRetry, [this] { play(); });
  }
  const ScriptStep& line = step();
  if (is_aimed_fault(line.fault)) return play_aimed();
  const Nodes nodes = line.fault == kAction ? Nodes() : draw_nodes();
  const std::optional<std::size_t> first = nodes.empty() ? std::nullopt : std::optional(nodes[0]);
  if (is_line_skipped(context_.choices, struck_.size() + 1)) return advance(first);
  if (const auto kind = nemesis_kind(line.fault)) {
    play_on_nemesis(*kind, nodes);
  } else if (!means_.operator_faults.play(line, first, stream())) {
    warn("could not strike");
  }
  advance(first);
}

// The role counts at the time of the call.
void ScriptPlayer::play_aimed() {
  if (is_line_skipped(context_.choices, struck_.size() + 1)) return advance(std::nullopt);
  const auto fits = [this](std::size_t node) {
    return std::ranges::count(nodes_meant_by(step().machines[0]), node) > 0;
  };
  const auto on_strike = [this](std::size_t node) { advance(node); };
  AimedFaults::Awaited awaited{
      .step = &step(), .stream = &stream(), .fits = fits, .on_strike = on_strike};
  if (step().fault != kAimedReset) return means_.aimed_faults.await(std::move(awaited));
  CHECK(means_.aimed_resets != nullptr);
  means_.aimed_resets->await(std::move(awaited));
}

void ScriptPlayer::play_on_nemesis(scenarios::FaultKind kind, const Nodes& nodes) {
  scenarios::FaultAction action =
      scenarios::draw_fault_action(stream(), kind, means_.roles.size(), means_.profile);
  // The named machines come first. Some faults also need an order of the others.
  const std::size_t count = action.targets.size();
  std::erase_if(action.targets, [&](std::size_t each) { return std::ranges::count(nodes, each); });
  action.targets.insert(action.targets.begin(), nodes.begin(), nodes.end());
  action.targets.resize(count);
  if (kind == scenarios::FaultKind::partition) action.others = nodes.size();
  action.aims_at_leader = false;
  action.at = context_.world.now() - began_;
  action.duration = step().length.value_or(action.duration);
  action.amount = step().amount.value_or(action.amount);
  if (!means_.nemesis.may_begin(action)) warn("is more than [tolerates] allows, and was skipped");
  means_.nemesis.strike(action);
}

void ScriptPlayer::advance(std::optional<std::size_t> struck) {
  struck_.push_back(struck);
  schedule_next();
}

ScriptPlayer::Nodes ScriptPlayer::draw_nodes() {
  Nodes drawn;
  const auto is_drawn = [&](std::size_t node) { return std::ranges::count(drawn, node) > 0; };
  const auto is_new = [&](std::size_t node) { return std::ranges::count(struck_, node) == 0; };
  for (const std::string& word : step().machines) {
    Nodes possible = nodes_meant_by(word);
    std::erase_if(possible, is_drawn);
    if (std::ranges::any_of(possible, is_new)) std::erase_if(possible, std::not_fn(is_new));
    if (possible.empty()) {
      warn(fmt::format("found no machine for '{}', and struck a random one", word));
      possible.resize(means_.roles.size());
      std::iota(possible.begin(), possible.end(), 0);
      std::erase_if(possible, is_drawn);
    }
    drawn.push_back(possible[stream().choose(possible.size())]);
  }
  return drawn;
}

ScriptPlayer::Nodes ScriptPlayer::nodes_meant_by(const std::string& word) const {
  const Roles& roles = means_.roles;
  if (const auto named = roles.position_of(word)) return {*named};
  if (word == kFollower) return followers();
  std::optional<std::size_t> node;
  if (word == kLeader) node = roles.leader();
  if (word == kFormerLeader) node = roles.former_leader();
  if (word == kLastStarted) node = roles.last_started();
  if (const auto earlier = step_meant_by(word, struck_.size())) node = struck_[*earlier];
  return node ? Nodes{*node} : Nodes{};
}

// Returns the leader's replicas, or all other machines if it has none.
ScriptPlayer::Nodes ScriptPlayer::followers() const {
  const std::optional<std::size_t> leader = means_.roles.leader();
  if (!leader) return {};
  Nodes others;
  Nodes replicas;
  for (std::size_t node = 0; node < means_.roles.size(); ++node) {
    if (node != *leader) others.push_back(node);
    if (means_.roles.are_replicas(node, *leader)) replicas.push_back(node);
  }
  return replicas.empty() ? others : replicas;
}

void ScriptPlayer::finish() {
  if (struck_.size() < script_.size()) warn("had not struck when the storm ended");
}

void ScriptPlayer::warn(const std::string& what) {
  context_.report.warn(fmt::format("line {} of the script {}", struck_.size() + 1, what));
}

}  // namespace keelson::programs
