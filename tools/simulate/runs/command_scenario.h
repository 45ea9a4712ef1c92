// CommandScenario: a scenario without a file, as in `keelson-sim run --check CHECK -- COMMAND`.
//
// Its name holds all of it. So workers, reports and .repro files pass it on like any other name:
//
//   name     = "command" { " " argument }     the flags, "--", and the command's words
//   argument = plain | "'" { character | "\\" | "\'" | "\n" | "\r" } "'"
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace keelson::simulate {

struct CommandScenario {
  std::vector<std::string> words;             // The program and its arguments. Never empty.
  std::string check = {};                     // A line for /bin/sh.
  std::vector<std::string> environment = {};  // Each is NAME=VALUE, or a name to inherit.
  std::string folder = {};                    // Empty: the working directory.
  bool has_aws = false;
  std::string timeout = {};
  std::string file_system = {};
  // Each entry of these three is a list of faults, with commas.
  std::vector<std::string> faults = {};
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};
  std::vector<std::string> accepted = {};  // Each is the name of a test.
};

std::string name_of(const CommandScenario& scenario);
// Returns nothing for the name of any other scenario. A suffix of `--faults` is ignored.
std::optional<CommandScenario> command_in(std::string_view name);

// Returns what a person types after a subcommand to name one run of any scenario.
std::string words_of_run(const std::string& scenario, std::uint64_t seed);

// Replaces "-- COMMAND" and the flags that belong to it with the scenario's name. Other command
// lines stay as they are. A secret of --env moves to this process's environment, so that the name
// lacks it. `arguments` lack the program's name. Errors: invalid_argument.
Result<std::vector<std::string>> with_command_as_scenario(std::vector<std::string> arguments);

// The end of --help for the subcommands that take a command.
inline constexpr const char* kCommandHelp = R"(
Without a file, put a command after "--". It runs in a private copy of the current folder, and must
exit with 0. These flags belong to it:
  --accept TEST                   Count the failures of this test, and do not fail for them
  --aws                           Give it a simulated S3, DynamoDB, SQS and SNS, with their faults
  --check LINE                    Cut the power during the command; this shell line must then pass
  --env NAME[=VALUE]              Set a variable or pass yours on; those of toolchains are inherited
  --file-system NAME              Lose what ext4 (the default) or any posix file system may lose
  --folder DIR                    Run the command there instead
  --known FILE                    Read known failures there, or none (default: keelson-known.txt)
  --timeout TIME                  Fail after this much simulated time (default: 15m)
Example: keelson-sim run --seeds 100 -- python3 -m unittest)";

}  // namespace keelson::simulate
