// ProcessDebugger: shows the packaged programs of a run that has been stopped.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace keelson::simulate {

struct ProcessDebugger {
  virtual ~ProcessDebugger() = default;
  // Tells what all programs are at, and gives gdb one of this machine (by default the one that
  // acted last). May end the process. False: no packaged program runs.
  virtual bool stop(const std::string& machine) = 0;
  // Does the same as soon as a program crashes.
  virtual void stop_at_crash() = 0;
};

// Made before a run begins. Without gdb the run ends where it is stopped.
using MakeProcessDebugger = std::unique_ptr<ProcessDebugger> (*)(bool with_gdb);

}  // namespace keelson::simulate
