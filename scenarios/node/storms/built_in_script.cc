// Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/storms/built_in_script.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace keelson::scenarios {

void BuiltInScript::check_runs_storm(const char* verb) const {
  if (runs_storm_) return;
  misuse(fmt::format("this script may not call {}(), because its storm runs by itself", verb));
}

StormOptions& BuiltInScript::options() {
  if (draft_.made_storm) misuse("a script can change its options only before it uses the cluster");
  return draft_.options;
}

void BuiltInScript::start() {
  check_runs_storm("start");
  (void)storm().begin();
  unwind_if_failed();
  storm().oracles().start();
}

void BuiltInScript::rage() {
  check_runs_storm("rage");
  storm().rage();
  unwind_if_failed();
}

void BuiltInScript::finish() {
  check_runs_storm("finish");
  if (!std::exchange(has_finished_, true)) storm().finish();
  stop_machines(world());
}

void BuiltInScript::finish_unhealed() {
  check_runs_storm("finish_unhealed");
  if (!std::exchange(has_finished_, true) && !context().report.failed()) storm().check();
  stop_machines(world());
}

void BuiltInScript::end_logs() {
  if (!draft_.may_end_logs) misuse("only a scenario whose row says why may end the logs' oracles");
  storm().end_epoch();
  storm().keep_all_nodes();  // No oracle knows any more which nodes are a majority.
}

std::vector<NodeId> BuiltInScript::siblings_of(NodeId node) const {
  std::vector<NodeId> all;
  for (const std::size_t position : with_siblings(number_of(node) - 1))
    all.push_back(id_of(position + 1));
  return all;
}

std::vector<std::size_t> BuiltInScript::with_siblings(std::size_t position) const {
  std::vector<std::size_t> all;
  const std::size_t machines = cluster().first_nodes();
  for (position %= machines; position < size(); position += machines) all.push_back(position);
  return all;
}

// Connections end after 4 s, and steps of transactions and moves after 5. Jobs give up after 10
// and 20 s, a decision is kept for 30, and an old version or an idle connection for 60.
Duration draw_long_span(sim::ChoiceStream& chance) {
  constexpr int kSeconds[] = {5, 10, 20, 30, 60};
  const Duration timeout =
      std::chrono::seconds(kSeconds[chance.choose_weighted({72, 10, 4, 12, 2})]);
  return timeout + timeout / 10 + std::chrono::milliseconds(chance.choose(1000));
}

// It draws an octave, and a span within it. Long ones are rare, because they make a run dear.
Duration BuiltInScript::draw_span() const {
  constexpr std::uint64_t kOctavesMs[] = {700, 44, 88, 175, 350, 1400, 2800};
  sim::ChoiceStream& chance = draft_.stream(name_ + "/spans");
  const bool is_long = chance.chance(40'000);
  if (is_long) return draw_long_span(chance);
  const std::uint64_t least = kOctavesMs[chance.choose_weighted({26, 5, 7, 13, 22, 16, 11})];
  return std::chrono::milliseconds(least + chance.choose(least));
}

Duration BuiltInScript::vary_span(Duration aimed) const {
  return draft_.stream(name_ + "/spans").chance(200'000) ? draw_span() : aimed;
}

void BuiltInScript::sleep_up_to(Duration most) {
  const Duration span = most / 1000 * static_cast<std::int64_t>(choices().choose(1001));
  if (!has("shared_victims") || !storm().victims().follows()) return sleep(span);
  const Victims& victims = storm().victims();
  holds_by(now() + span,
           [&victims, before = victims.faults()] { return victims.faults() > before; });
}

void BuiltInScript::end_supervision() {
  for (const NodeId node : nodes()) machine(node).set_on_ended({});
}

HttpResponse BuiltInScript::recover(std::size_t node, const std::vector<GroupId>& groups,
                                    const std::set<std::size_t>& lost,
                                    const std::function<void()>& meanwhile) {
  std::set<NodeId> machines;
  for (const std::size_t number : lost) machines.emplace(number);
  return recover(id_of(node), groups, machines, meanwhile);
}

HttpResponse BuiltInScript::recover(NodeId node, const std::vector<GroupId>& groups,
                                    const std::set<NodeId>& lost,
                                    const std::function<void()>& meanwhile) {
  std::vector<std::string> names(groups.size());
  std::ranges::transform(groups, names.begin(), [](GroupId group) { return to_string(group); });
  std::vector<std::string> machines(lost.size());
  std::ranges::transform(lost, machines.begin(), [](NodeId id) { return to_string(id); });
  const Bytes body = fmt::format(R"({{"accept_data_loss":{},"lost":{}}})", names, machines);
  return ask_admin(node, {"POST", kRecoveryRoute, {}, body}, meanwhile);
}

void BuiltInScript::write(const std::vector<kv::Mutation>& rows, std::size_t node) {
  achieve(node, "a healthy cluster took no write", [&](Node& at, Deadline deadline) {
    return cluster().is_granted(at.coordinator().execute({.mutations = rows}, deadline));
  });
}

std::uint64_t DrawnEpisode::lives() const {
  std::uint64_t sum = 0;
  for (const sim::Machine* const each : cluster_.machines()) {
    sum += 2 * each->incarnation() + (each->is_running() ? 0 : 1);
  }
  return sum;
}

}  // namespace keelson::scenarios
