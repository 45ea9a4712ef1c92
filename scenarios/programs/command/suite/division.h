// Divides a list of tests into parts, and shares the time among them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/programs/command/suite/test_list.h"
#include "scenarios/programs/command/suite/test_programs.h"

namespace keelson::programs {

// Running a test alone pays if the suite has this many system calls.
inline constexpr std::uint64_t kCallsOfLongSuite = 2000;
inline constexpr std::uint64_t kCallsOfEmptyProgram = 150;
// Starting a simulated machine costs about as much as this many calls.
inline constexpr std::uint64_t kCallsOfAnyRun = 1000;

// Returns PartKey::file.
std::uint64_t key_of_file(const std::string& name);

// In these functions, `program` is null if the list is that of the command itself.

struct TestSelection {
  std::vector<ListedTest> tests = {};
  std::vector<std::string> names = {};
  std::vector<std::string> whole_names = {};  // They begin with their package.
  std::vector<std::string> other_files = {};
};
TestSelection select_tests(const TestList& list, const TestProgram* program,
                           scenarios::PartKey key);

// Each active test is in one part. Tests stay together while they cost little beside the runner's
// start. `file` is the program's key. Without `has_changes`, no test counts as changed.
std::vector<scenarios::SuitePart> divide_tests(const TestList& list, bool has_changes,
                                               const TestProgram* program, std::uint64_t file);

scenarios::SuitePart part_of_program(const TestProgram& program, std::uint64_t file);

// It also adds the parts that run all tests together, at the end. Those are `all_at_once` if it is
// given, and the command itself unless other parts do all that it does.
std::vector<scenarios::SuitePart> with_weights(std::vector<scenarios::SuitePart> parts,
                                               std::optional<scenarios::SuitePart> all_at_once,
                                               std::uint64_t calls_of_command,
                                               const TestPrograms& programs);

// This part runs the accepted tests that all others skip. It comes first in its plan.
scenarios::PartKey key_of_accepted_tests();
void add_accepted_tests(std::vector<scenarios::SuitePart>& parts, std::uint64_t calls_of_command);

}  // namespace keelson::programs
