#include "tools/engine/workers/moment.h"

#include <gtest/gtest.h>

#include "scenarios/base/time_grammar.h"

namespace keelson::simulate {
namespace {

using namespace std::chrono_literals;

TEST(MomentTest, ASpanHasAUnitAndMayHaveAPoint) {
  struct Case {
    const char* text;
    std::optional<sim::Duration> span;
  };
  const Case cases[] = {{"3.2s", 3200ms},
                        {"750ms", 750ms},
                        {"10us", 10us},
                        {"5ns", 5ns},
                        {".5s", 500ms},
                        {"1.0000000019s", 1000000001ns},
                        {"0s", 0ns},
                        {"3.2", {}},
                        {"s", {}},
                        {"1.2.3s", {}},
                        {"-1s", {}},
                        {"1 s", 1s},
                        {"1h30m", 90min},
                        {"12d 5h", 293h},
                        {"1.5min", 90s},
                        {"1h30", {}},
                        {".s", {}},
                        {"50000d 1ns", {}},
                        {"99999999999999s", {}},
                        {"2 minutes", {}},
                        {"", {}}};
  for (const Case& each : cases) {
    const auto time = scenarios::parse_time(each.text);
    EXPECT_EQ(time ? std::optional(*time) : std::nullopt, each.span) << each.text;
  }
}

// Events 1 to 5; the last is the verdict.
EventTrace failed_trace() {
  EventTrace trace;
  trace.events = {{.digest = "a", .text = "n1 call: first", .at_ns = 1'000'000},
                  {.digest = "b", .text = ""},
                  {.digest = "c", .text = "n1 call: last", .at_ns = 30'000'000},
                  {.digest = "d",
                   .text = "n1 machine: killed",
                   .at_ns = 30'000'000,
                   .role = EventTrace::Role::of_harness},
                  {.digest = "e",
                   .text = "world world: must grow: no",
                   .at_ns = 30'000'000,
                   .role = EventTrace::Role::of_harness}};
  trace.failure = "must grow/a";
  return trace;
}

TEST(MomentTest, IsATimeAnEventOrTheLastOneBeforeTheFailure) {
  struct Case {
    const char* text;
    sim::Duration back;
    std::uint64_t event;
    std::int64_t time_ns;
  };
  const Case cases[] = {{"3s", 0ms, 0, 3'000'000'000},
                        {"3s", 10ms, 0, 2'990'000'000},
                        {"3ms", 10ms, 0, 0},
                        {"2", 0ms, 2, 0},
                        {"2", 100us, 0, 900'000},
                        {"failure", 0ms, 3, 0},
                        {"failure", 10ms, 0, 20'000'000}};
  for (const Case& each : cases) {
    const auto moment = find_moment(each.text, each.back, failed_trace);
    ASSERT_TRUE(moment) << moment.error().message;
    EXPECT_EQ(moment->event, each.event) << each.text;
    EXPECT_EQ(moment->time.ns, each.time_ns) << each.text;
  }
}

TEST(MomentTest, WhatIsNoneIsRefusedWithTheReason) {
  const auto held = [] {
    EventTrace trace = failed_trace();
    trace.failure.clear();
    return trace;
  };
  const auto message = [](const auto& moment) { return moment ? "" : moment.error().message; };
  EXPECT_NE(message(find_moment("soon", {}, failed_trace)).find("'soon' is not a time"),
            std::string::npos);
  EXPECT_NE(message(find_moment("6", {}, failed_trace)).find("events 1 to 5"), std::string::npos);
  EXPECT_NE(message(find_moment("0", {}, failed_trace)).find("events 1 to 5"), std::string::npos);
  EXPECT_NE(message(find_moment("failure", {}, held)).find("this run does not fail"),
            std::string::npos);
}

}  // namespace
}  // namespace keelson::simulate
