// Runner: runs the packaged programs of a system, and watches how they end and what they print.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/programs/system.h"
#include "scenarios/stage/scenario.h"

namespace keelson::programs {

class Runner {
 public:
  // The arguments outlive this object.
  Runner(scenarios::RunContext& context, const System& system);

  struct End {
    int exit_code = 0;
    std::string last_line;  // That it printed.
  };
  // Runs the program of `host` on its machine until it ends. Suspends. A crash of any of its
  // processes fails the run.
  // `preemptions` are those of packaged::Program.
  End run(Env& env, sim::Machine& machine, const Host& host,
          std::function<std::uint32_t()> preemptions = {});

  // Adds to the run's failure what the programs have asked for and the simulator lacks.
  void name_unsupported_calls();

 private:
  scenarios::RunContext& context_;
  const System& system_;
  std::map<std::string, std::string> hosts_;  // Names by address.
  std::set<std::string> unsupported_;
};

}  // namespace keelson::programs
