// TestProgram: an executable that `go test`, `cargo test` or `make` starts. The baseline notes how,
// so that seeds can run it without the launcher and its compilers.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/command/suite/built_files.h"
#include "scenarios/programs/command/suite/test_list.h"
#include "scenarios/programs/command/tested_command.h"
#include "scenarios/programs/run/processes.h"
#include "sim/disk/sim_disk.h"

namespace keelson::programs {

struct TestProgram {
  std::string format;  // It is TestFormat::name.
  std::string package = {};
  std::string path = {};
  std::vector<std::string> arguments = {};
  std::map<std::string, std::string> added_variables = {};
  std::string working_directory = {};
  BuiltFiles files = {};
  TestList list = {};

  // The seeds of its parts have a hash of this.
  std::string name() const;
  TestedCommand in_place_of(TestedCommand launcher) const;
};

// Returns the package of a test program that `go test` or cargo has built, or an empty text.
std::string package_of(const std::string& executable, const sim::SimDisk& disk);

struct TestPrograms {
  std::vector<TestProgram> all = {};
  // Only the command itself runs these.
  bool has_doc_tests = false;
  bool has_other_programs = false;
  bool have_overlapped = false;  // Two of them ran at the same time, or were parallel jobs.
  int parallel_go = 0;  // This process of `go test` has started all, and would run any two at once.

  // Returns the program that it has added, or null.
  TestProgram* note(const packaged::Execution& execution, const packaged::Program& command,
                    const CommandProcesses& processes, const sim::SimDisk& disk);
  // Takes the other programs from the files of each, since a seed would copy them in vain.
  void hide_from_each_other();
  // Returns a script that starts all at once, if it can stand for the launcher.
  std::optional<TestProgram> all_at_once() const;
};

}  // namespace keelson::programs
