// Runs that never end by themselves, or end their process late.
#include "tools/engine/crashes/watchdog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>

#include "core/base/check.h"
#include "core/runtime/env.h"
#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/checker/linearizability/check_history.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/crashes/places.h"
#include "tools/engine/workers/worker.h"

namespace keelson::simulate {

// Known to others, so that it has a name wherever this is built.
__attribute__((noinline)) void goes_in_circles(volatile bool& ends) {
  while (!ends) {
  }
}

namespace {

using namespace std::chrono_literals;

// Runs it, and says on standard error what came of it.
void run(const std::function<void(Env&)>& body, const RunTimes& times) {
  const scenarios::Scenario scenario{
      .name = "one", .promise = "", .must_reach = {}, .run = [&](scenarios::RunContext& context) {
        context.world.add_machine("n1").start(body);
        context.run_for(100s);
      }};
  const auto tell = [](const Outcome& outcome) { std::cerr << to_json_line(outcome) << std::endl; };
  sim::Choices choices(1);
  tell(run_seed(scenario, {.scenario = built_in(""), .seed = 1}, choices, {}, tell, times));
  std::_Exit(0);
}

TEST(WatchdogTest, AFiberThatNeverWaitsIsNamedAndSoIsItsPlace) {
  volatile bool ends = false;
  const auto body = [&ends](Env&) { goes_in_circles(ends); };
  EXPECT_EXIT(run(body, {.event_ms = 40}), testing::ExitedWithCode(1),
              "fiber 'main' of n1 has not waited for 40 ms: it is in .*goes_in_circles");
}

TEST(WatchdogTest, AFiberThatWaitsForTheOperatingSystemIsNamed) {
  const auto body = [](Env&) {
    const sim::TripwireLifted lifted;
    while (true) ::pause();
  };
  EXPECT_EXIT(run(body, {.event_ms = 40}), testing::ExitedWithCode(1),
              "fiber 'main' of n1 waits for the operating system");
}

TEST(WatchdogTest, ARunThatGoesOnForEverIsEnded) {
  const auto body = [](Env& env) {
    while (true) env.scheduler.sleep_for(1ns);
  };
  EXPECT_EXIT(run(body, {.run_ms = 60, .event_ms = 20}), testing::ExitedWithCode(1),
              "in which the run has not ended");
}

checker::History many_reads() {
  checker::History history;
  for (std::size_t op = 0; op < 5000; ++op) {
    history.operations.emplace_back().outcome = checker::Outcome::ok;
    history.events.insert(history.events.end(), {{op, false}, {op, true}});
  }
  return history;
}

void check_many_lines() {
  checker::HistoryChecker lines({.model = "register"});
  for (int i = 0; i < 1000; ++i) {
    CHECK(lines.add_line(R"({"event":"invoke","process":1,"op":"read"})").has_value());
    CHECK(lines.add_line(R"({"event":"ok","process":1,"value":null})").has_value());
  }
  CHECK(lines.check().kind == checker::Conclusion::Kind::valid);
}

TEST(WatchdogTest, TheCheckOfAHistoryCountsOnlyTowardTheWholeRun) {
  const checker::History history = many_reads();
  const std::function<void()> checks[] = {
      [&] { checker::check_object(history, {}, {}, {}); },
      [&] { checker::check_history(history, checker::ModelKind::objects, {}, {}); },
      check_many_lines};
  for (const auto& check : checks) {
    const auto body = [&check](Env&) {
      while (true) check();
    };
    EXPECT_EXIT(run(body, {.run_ms = 120, .event_ms = 40}), testing::ExitedWithCode(1),
                "in which the run has not ended");
  }
}

TEST(WatchdogTest, AFiberThatNeverWaitsAfterACheckIsNamed) {
  volatile bool ends = false;
  const auto body = [&ends](Env&) {
    check_many_lines();
    goes_in_circles(ends);
  };
  EXPECT_EXIT(run(body, {.event_ms = 40}), testing::ExitedWithCode(1), "has not waited for 40 ms");
}

TEST(WatchdogTest, ARunThatEndsIsLeftAlone) {
  const auto body = [](Env& env) { env.scheduler.sleep_for(1s); };
  EXPECT_EXIT(run(body, {}), testing::ExitedWithCode(0), "\"is_last\":false");
}

TEST(WatchdogTest, ACrashTellsHowFarTheRunHadCome) {
  const auto body = [](Env& env) {
    for (int i = 0; i < 20'000; ++i) env.scheduler.sleep_for(1ms);
    std::abort();
  };
  EXPECT_EXIT(run(body, {}), testing::ExitedWithCode(1), "\"events\":200[0-9][0-9],");
}

int deeper(int depth) {
  volatile char room[1000];
  room[0] = static_cast<char>(depth);
  if (depth < 0) return 0;
  return deeper(depth + 1) + room[0];
}

TEST(WatchdogTest, AFiberThatGoesBeyondItsStackIsNamed) {
  const auto body = [](Env&) { std::exit(deeper(0)); };
  EXPECT_EXIT(run(body, {}), testing::ExitedWithCode(1),
              "fiber 'main' went beyond its stack in .*deeper");
}

TEST(PlacesTest, AFunctionIsNamedAsPeopleWriteIt) {
  const auto address = reinterpret_cast<std::uintptr_t>(&goes_in_circles);
  EXPECT_THAT(function_at(address), testing::HasSubstr("keelson::simulate::goes_in_circles(bool"));
  EXPECT_EQ(function_at(16), "an unknown place");
}

}  // namespace
}  // namespace keelson::simulate
