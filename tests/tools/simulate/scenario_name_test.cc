#include "tools/engine/specs/scenario_name.h"

#include <gtest/gtest.h>

#include "tools/engine/this_program.h"
#include "tools/engine/workers/job.h"

namespace keelson::simulate {
namespace {

TEST(ScenarioNameTest, AStoredNameAndAJobKeepAllOfASpec) {
  using enum ScenarioSpec::Kind;
  const ThisProgram before = this_program();
  set_this_program({.read_scenario = [](const ScenarioSpec&) {
    return Result<scenarios::Scenario>(scenarios::Scenario());
  }});
  const std::pair<std::string, ScenarioSpec> table[] = {
      {"canary", simulate::built_in("canary")},
      {"command --", simulate::built_in("command --")},
      {"command --check", simulate::built_in("command --check")},
      {"a b/MY.TOML", {.kind = file, .source = "a b/MY.TOML"}},
      {"c.yml+faults=crash,kill+antithesis",
       {.kind = file,
        .source = "c.yml",
        .faults = {.only = {"crash", "kill"}, .is_for_antithesis = true}}},
      {"command -- cat x.toml", {.kind = command, .command = {.words = {"cat", "x.toml"}}}},
      {"c.toml +skip Go:TestA 'ctest:a +skip b'",
       {.kind = file, .source = "c.toml", .skipped = {"Go:TestA", "ctest:a +skip b"}}},
      {"command -- echo 'a +skip b'",
       {.kind = command, .command = {.words = {"echo", "a +skip b"}}}},
      {R"(command --env A=b --check 'it\'s\n' --aws -- sh '' -- 'x+antithesis')",
       {.kind = command,
        .command = {.words = {"sh", "", "--", "x+antithesis"},
                    .check = "it's\n",
                    .environment = {"A=b"},
                    .has_aws = true}}}};
  for (const auto& [name, spec] : table) {
    EXPECT_EQ(spec.name(), name);
    EXPECT_TRUE(spec_named(name) == spec) << name;
    EXPECT_TRUE(job_from_json(to_json_line(Job{.scenario = spec}))->scenario == spec) << name;
  }
  set_this_program(before);
}

}  // namespace
}  // namespace keelson::simulate
