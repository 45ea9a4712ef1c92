#include "tools/simulate/gate/seed_source.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

Summary ran(const std::string& scenario, std::uint64_t seeds, std::uint64_t failures,
            std::map<std::string, std::uint64_t> reached) {
  Summary summary;
  summary.scenario = built_in(scenario);
  summary.seeds = seeds;
  for (std::uint64_t i = 0; i < failures; ++i) summary.ledger.add({scenarios::Finding()});
  summary.reached = std::move(reached);
  return summary;
}

TEST(SharesTest, WithoutAPastAllGetTheSame) {
  const Shares shares;
  EXPECT_EQ(shares.weight("pause"), Shares::kLeast);
  EXPECT_EQ(shares.weight("rot"), Shares::kLeast);
}

TEST(SharesTest, WhoFoundFailuresOrRarePathsGetsMoreAndNeverMoreThanFiveTimes) {
  Shares shares;
  shares.learn({ran("quiet", 100, 0, {{"common", 500}}), ran("curious", 100, 0, {{"rare", 3}}),
                ran("finder", 100, 40, {{"rare", 1}, {"common", 10}})});
  EXPECT_EQ(shares.weight("quiet"), Shares::kLeast);
  EXPECT_GT(shares.weight("curious"), shares.weight("quiet"));
  EXPECT_GT(shares.weight("finder"), shares.weight("curious"));
  EXPECT_LE(shares.weight("finder"), 5 * Shares::kLeast);
}

TEST(SharesTest, WhatWasLongAgoIsForgotten) {
  Shares shares;
  shares.learn({ran("finder", 100, 1, {})});
  const std::uint64_t at_first = shares.weight("finder");
  for (int gate = 0; gate < 12; ++gate) shares.learn({ran("finder", 100, 0, {})});
  EXPECT_GT(at_first, 3 * Shares::kLeast);
  EXPECT_EQ(shares.weight("finder"), Shares::kLeast);
}

TEST(SharesTest, AFileRemembersThem) {
  Shares shares;
  shares.learn({ran("finder", 100, 2, {{"rare", 1}})});
  const auto read = Shares::from_json(shares.to_json());
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->weight("finder"), shares.weight("finder"));
  EXPECT_FALSE(Shares::from_json("[]").has_value());
  EXPECT_FALSE(Shares::from_json("{\"a\": 1}").has_value());
}

// Returns the seeds of each scenario, if each seed takes a second.
std::map<std::string, int> seeds_in(int seconds, const std::string& base) {
  std::vector<std::string> names = {"main"};
  for (char letter = 'a'; letter < 'm'; ++letter) names.emplace_back(1, letter);
  GateOptions options;
  options.base = base;
  ThisProgram program;
  program.claim.emplace().shares = {{90, TimeShare::Start::first, {"main"}}, {10}};
  std::vector<ScenarioSpec> specs;
  std::vector<SeedPlan> plans;
  for (const std::string& name : names) {
    program.scenarios.emplace_back().name = name;
    specs.push_back(built_in(name));
    plans.push_back(plan_of_shard(options, specs.back(), {}));
  }
  const ThisProgram before = this_program();
  set_this_program(program);
  SeedSource source(options, specs, Shares(), plans, {});
  std::map<std::string, int> seeds;
  for (int second = 0; second < seconds; ++second) {
    const Job job = source.next().value_or(Job());
    Outcome outcome{.scenario = job.scenario, .seed = job.seed, .failure = {}};
    outcome.wall_ns = 1'000'000'000;
    source.on_outcome(outcome);
    ++seeds[job.scenario.name()];
  }
  set_this_program(before);
  return seeds;
}

TEST(SharesTest, DealtScenariosKeepToTheirCommonShareAndBasesTakeTurnsAtThem) {
  std::map<std::string, int> all;
  for (const char* const base : {"gate-8", "gate-9", "gate-10", "gate-11"}) {
    for (const auto& [name, seeds] : seeds_in(30, base)) all[name] += seeds;
  }
  EXPECT_EQ(all.size(), 13U);
  EXPECT_EQ(all["main"], 4 * 27);
  EXPECT_EQ(seeds_in(120, ""), all);
}

}  // namespace
}  // namespace keelson::simulate
