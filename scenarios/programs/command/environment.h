// Which of the caller's variables a tested command gets.
//
// It gets those that steer a toolchain. The others differ from one terminal or CI job to the next,
// and a seed would then not repeat its run.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/programs/run/processes.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

using VariableValues = std::map<std::string, std::string>;

// Returns the whole environment of this process.
VariableValues variables_of_caller();

// The same, with the values that `--env NAME=VALUE` has given.
VariableValues variables_to_inherit();

VariableValues variables_of_toolchains(const VariableValues& of_caller);

// Returns the names that the command lacks, apart from those of the terminal and the session.
std::vector<std::string> left_out_variables(const VariableValues& of_caller,
                                            const VariableValues& given);

// Makes Python, Perl and Ruby print each line at once, as they do on a terminal. `machine` gets a
// file for that.
void stop_buffering(packaged::Program& command, packaged::Program& machine);

// Changes the command so that its tools repeat no cached results, and show the output of failed
// tests. Returns false if there is nothing to change.
bool adapt_to_tools(const CommandProcesses& processes, packaged::Program& command);

}  // namespace keelson::programs
