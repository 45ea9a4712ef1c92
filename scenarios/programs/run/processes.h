// CommandProcesses: tells the processes that run the user's code from launchers and compilers.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>

#include "scenarios/programs/run/deployment/file_name.h"
#include "sim/kernel/caller.h"

namespace keelson::programs {

class CommandProcesses {
 public:
  // A process counts anew after each execve().
  struct Known {
    std::string name;   // "python3".
    std::string label;  // "python3 2", for the second of that name. It is printable ASCII.
    bool is_tool = false;
    bool only_waits = false;            // It is a tool or a shell, which waits for its children.
    std::size_t waiting_ancestors = 0;  // They cannot race with it.
    std::string command_line = {};
    bool is_parallel = false;  // It is a tool that runs jobs at once, such as make -j.
    bool is_job = false;       // It descends from such a tool.
    bool has_working_ancestor = false;
  };

  // A program in `folder` is the user's own, whatever its name.
  explicit CommandProcesses(std::string folder) : folder_(std::move(folder)) {}

  // The result is valid as long as this object.
  const Known& meet(const packaged::CallingProcess& process);

  // Returns null for a process that it has not met.
  const Known* find(int id) const { return known_.contains(id) ? &known_.at(id) : nullptr; }

  // These work like the fields of Known, for any program.
  bool is_tool(std::string_view executable, std::string_view command_line) const;
  bool only_waits(std::string_view executable, std::string_view command_line) const;
  // True if it does the work of the command, and all its ancestors only wait.
  bool is_started_by_launchers(const packaged::CallingProcess& process) const;

  bool has_run(const std::string& name) const { return started_.contains(name); }
  // Returns the files in which Node was told to run only some tests, as its output names them.
  std::set<std::string> filtered_files_of_node() const;
  std::uint64_t count() const { return known_.size(); }
  std::uint64_t tools() const;

 private:
  bool is_own(std::string_view path) const;

  std::string folder_;
  std::map<int, Known> known_;                    // By process id.
  std::map<std::string, std::uint64_t> started_;  // By name.
};

// The patterns are those of a shell.
bool matches_any(const std::string& name, std::span<const char* const> patterns);

}  // namespace keelson::programs
