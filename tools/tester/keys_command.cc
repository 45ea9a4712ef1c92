// `keelson-sim keys`. Tested by tests/scenarios/programs/test_keys.py.
#include <fmt/format.h>

#include <memory>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/verdict/excuse_table.h"
#include "scenarios/programs/readers/toml/key_reference.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/tester/cluster_file.h"
#include "tools/tester/commands.h"
#include "tools/tester/scenario_files.h"

namespace keelson::simulate {

namespace {

struct KeysFlags {
  bool as_schema = false;
  bool lists_promises = false;
  bool lists_excuses = false;
  std::string check;
};

Result<void> check_file(const std::string& path) {
  TRY(const std::optional<StormChoice> cluster, read_cluster_file(path));
  if (cluster) return {};
  // It may have any ending.
  ScenarioSpec spec{.kind = ScenarioSpec::Kind::file, .source = path};
  if (const auto named = ScenarioFlags().one_scenario(path); named && named->is_described())
    spec = *named;
  if (const auto scenario = read_scenario_file(spec); !scenario) return scenario.error();
  return {};
}

int run_keys(const KeysFlags& flags) {
  if (flags.lists_promises || flags.lists_excuses) {
    fmt::print("{}", flags.lists_promises ? scenarios::promise_reference()
                                          : scenarios::excuse_reference());
    return 0;
  }
  if (flags.check.empty()) {
    fmt::print("{}", flags.as_schema ? programs::key_schema() : programs::key_reference());
    return 0;
  }
  if (const auto valid = check_file(flags.check); !valid) return usage(valid.error().message);
  fmt::print("{} is valid\n", flags.check);
  return 0;
}

}  // namespace

void add_keys(cli::Command& app, Command& chosen) {
  const auto flags = std::make_shared<KeysFlags>();
  cli::Command command = app.add_command("keys", "Print all keys of a scenario file, in Markdown");
  const cli::Option schema =
      command.add_switch("--schema", flags->as_schema, "Print a JSON Schema for editors instead");
  const cli::Option promises = command
                                   .add_switch("--promises", flags->lists_promises,
                                               "Print the promises that a run can break instead")
                                   .excludes(schema);
  const cli::Option excuses = command
                                  .add_switch("--excuses", flags->lists_excuses,
                                              "Print the rules that excuse a failure instead")
                                  .excludes(schema)
                                  .excludes(promises);
  command.add("--check FILE", flags->check, "Read this file instead, and report its first mistake")
      .by_default("none")
      .excludes(excuses)
      .excludes(promises)
      .excludes(schema);
  command.on_chosen([&chosen, flags] { chosen = [flags] { return run_keys(*flags); }; });
}

}  // namespace keelson::simulate
