#include "tests/conditions/race.h"

#include <fmt/format.h>

#include "tests/conditions/race_node.h"

namespace keelson::races {

namespace {

// The held step and the intruder run in one of these orders.
enum class Order { held_first, intruder_first, intruder_alone, race };

struct Outcome {
  std::string answer;  // The held step gave it.
  std::string rest;    // The intruder's answer, and the state.
  bool was_held = false;

  // A request may fail because of the race, if it then has no effect. A job may give up, too.
  std::string text() const {
    const bool gave_up = answer.empty() || answer.starts_with("5") ||
                         answer == "409 ConditionalRequestConflict" ||
                         answer == "409 OperationAborted";
    return (gave_up ? "gave up" : answer) + "\n" + rest;
  }
};

std::string run_steps(const Steps& steps, RaceNode& node) {
  std::string answers;
  for (const Step& step : steps) answers += step.name + ": " + step.run(node) + "\n";
  return answers;
}

Outcome play(const Race& race, Order order, RaceNode& first, RaceNode& second) {
  Outcome outcome;
  for (const Step& step : race.family->set_up) {
    const std::string answer = step.run(first);
    if (!answer.empty() && answer.front() != '2')
      outcome.rest += fmt::format("set-up failed: {}: {}\n", step.name, answer);
  }
  // The intruder gets a fiber of its own, because it may begin deep in the held step's stack.
  TaskGroup intruders(first.world.scheduler);
  const auto intrude = [&] {
    intruders.spawn("intruder", [&] {
      outcome.rest += race.intruder->run(second) + "\n";
      first.store.is_held = false;
    });
    (void)intruders.join(Deadline::never());
  };
  std::size_t calls = 0;
  if (order == Order::race) {
    first.store.before_call = [&] {
      if (calls++ != race.call) return;
      outcome.was_held = true;
      first.store.is_held = true;
      intrude();
    };
  }
  if (order == Order::intruder_first || order == Order::intruder_alone) intrude();
  if (order != Order::intruder_alone) outcome.answer = race.held->run(first);
  // The held step may have left work to another fiber.
  first.world.scheduler.sleep_for(std::chrono::milliseconds(100));
  (void)intruders.join(Deadline::never());
  first.store.before_call = nullptr;
  if (order == Order::held_first) intrude();
  if (order == Order::race && !outcome.was_held) return outcome;

  outcome.rest += run_steps(race.family->reads, second);
  outcome.rest += run_steps(race.family->clean_up, second);
  outcome.rest += run_steps(race.family->reads, second);
  outcome.rest += fmt::format("{} rows", first.world.store.values.size());
  return outcome;
}

Outcome run_in_new_world(const Race& race, Order order, scenarios::ConditionTrial& trial) {
  static StackPool stacks;
  RaceWorld world(stacks, trial);
  RaceNode first(world);
  RaceNode second(world);
  std::optional<Outcome> outcome;
  TaskGroup fibers(world.scheduler);
  fibers.spawn("race", [&] { outcome = play(race, order, first, second); });
  world.scheduler.run_ready();
  while (!outcome && world.scheduler.next_timer()) {
    world.clock.advance_to(std::max(world.clock.now(), *world.scheduler.next_timer()));
    world.scheduler.fire_timers();
    world.scheduler.run_ready();
  }
  CHECK(outcome.has_value());
  return *std::move(outcome);
}

void run_pair(Race race, std::vector<RaceResult>& results, std::set<std::string>& used_sites) {
  std::set<std::string> allowed;
  for (const Order order : {Order::held_first, Order::intruder_first, Order::intruder_alone}) {
    scenarios::ConditionTrial trial("");
    allowed.insert(run_in_new_world(race, order, trial).text());
  }
  for (;; ++race.call) {
    scenarios::ConditionTrial trial("");
    const Outcome outcome = run_in_new_world(race, Order::race, trial);
    if (!outcome.was_held) return;
    used_sites.insert(trial.used().begin(), trial.used().end());
    results.push_back({race, allowed, outcome.text(), trial.failed()});
  }
}

}  // namespace

std::string Race::name() const {
  return fmt::format("{}: [{}] before call {} of [{}]", family->name, intruder->name, call,
                     held->name);
}

std::vector<RaceResult> run_family(const Family& family, std::set<std::string>& used_sites) {
  std::vector<RaceResult> results;
  for (const Step& held : family.steps) {
    for (const Steps* const others : {&family.steps, &family.intruders}) {
      for (const Step& intruder : *others)
        run_pair({&family, &held, &intruder}, results, used_sites);
    }
  }
  return results;
}

std::string outcome_without(const Race& race, const std::string& site) {
  scenarios::ConditionTrial trial(site);
  return run_in_new_world(race, Order::race, trial).text();
}

}  // namespace keelson::races
