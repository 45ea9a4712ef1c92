// TestProgram: an executable that `go test`, `cargo test` or `make` starts. The baseline notes how,
// so that seeds can run it without the launcher and its compilers.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/run/command/processes.h"
#include "scenarios/run/command/tested_command.h"
#include "scenarios/stage/search_setup.h"
#include "sim/disk/sim_disk.h"

namespace keelson::programs {

struct TestProgram {
  std::string format;  // It is TestFormat::name.
  std::string package = {};
  std::string path = {};
  std::string stored_as = {};  // It is empty if this computer has the file.
  std::vector<std::string> arguments = {};
  std::map<std::string, std::string> added_variables = {};
  std::string working_directory = {};

  TestedCommand in_place_of(TestedCommand launcher) const;
};

struct TestPrograms {
  std::vector<TestProgram> all = {};
  // Only the command itself runs these.
  bool has_doc_tests = false;
  bool has_other_programs = false;

  void note(const packaged::Execution& execution, const packaged::Program& command,
            const CommandProcesses& processes, const sim::SimDisk& disk,
            scenarios::BaselineStore& store);
};

}  // namespace keelson::programs
