// Reads the keys that say how a program starts, finds the program, and refuses what could not
// start.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

// Returns `base`, changed by the keys program, arguments, environment, user, working_directory and
// input. The environment is merged.
packaged::Program read_program(const Keys& keys, packaged::Program base);

// Refuses a path, a user or a working directory that `host` will not have.
void check_program(const Keys& keys, const packaged::Program& program, const Host& host);

// Refuses a path, which `key` names, if find_program() has left it relative, or if this
// computer lacks it.
void check_executable(const Keys& keys, std::string_view key, const std::string& path,
                      const packaged::Program& settings);

// Finds the programs that a scenario file names by a relative path or by their name alone.
// Returns the absolute path of the program, or `name` if it is not found. A path with a slash
// starts at the scenario file's folder. A bare name is looked for there, then in the PATH of
// `settings`, then in that of this process. A container's kernel does its own search.
std::string find_program(const Keys& keys, const std::string& name,
                         const packaged::Program& settings);

}  // namespace keelson::programs
