// `keelson-sim replay`: a run again, to its end or to a moment at which it stops.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "tools/common/command_line.h"
#include "tools/engine/runs/scenario_flags.h"

namespace keelson::simulate {

struct ReplayCommand {
  ScenarioFlags& flags;
  std::string what = {};  // A .repro file, or a scenario.
  std::optional<std::uint64_t> seed = {};
  std::string trace_file = {};
  std::string stop_at = {};  // Empty: it runs to the end.
  std::string back = {};
  std::string machine = {};
  bool gdb = false;
  bool verbose = false;
  std::chrono::milliseconds search{0};

  void add_to(cli::Command& command);
};

Result<int> replay(const ReplayCommand& command);

}  // namespace keelson::simulate
