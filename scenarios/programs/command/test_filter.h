// Makes a command run only some of its tests, skip some, or name each test that ends.
//
// A script may still ignore these changes, so the caller must check their effect.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/programs/command/tested_command.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

// `format` is TestFormat::name, and the names lack their package. The runner need not load
// `other_files`. Returns nothing if it has no filter that can be set from here.
std::optional<packaged::Program> with_only_tests(packaged::Program command, std::string_view format,
                                                 std::vector<std::string> names,
                                                 const std::vector<std::string>& other_files = {});

// Does the same for all tests of one file of Jest or Vitest, whose other filter loads every file.
std::optional<packaged::Program> with_only_files(packaged::Program command, std::string_view format,
                                                 const std::vector<std::string>& files,
                                                 const std::vector<std::string>& other_files);

// pytest and GoogleTest are told by a variable.
void skip_by_variables(packaged::Program& command, const std::vector<SkippedTest>& tests);
// The other runners are told as they start, unless they have a filter that ours would replace. Only
// the command itself is taken for a runner if it is a plain script. `package` may be empty.
void skip_by_arguments(const std::string& executable, std::vector<std::string>& arguments,
                       bool is_command, const std::string& package,
                       const std::vector<SkippedTest>& tests);

// Returns what to add to a runner that is about to start, if its arguments tell which one it is,
// and it does not name each test by itself.
std::vector<std::string> arguments_to_name_tests(std::string_view executable,
                                                 const std::vector<std::string>& arguments);

// The tests also run one after another, if the runner can be told so.
packaged::Program with_each_test_named(packaged::Program command, std::string_view format);

}  // namespace keelson::programs
