// execve(): a process begins to run another program.
#pragma once

#include <fcntl.h>

#include <string>
#include <vector>

#include "sim/kernel/core/calls.h"
#include "sim/kernel/core/process.h"

namespace keelson::packaged {

struct Command {
  std::string path;
  std::vector<std::string> arguments = {};  // From the program's name on.
  std::vector<std::string> environment = {};
  int directory = AT_FDCWD;  // These two are as for execveat().
  int flags = 0;
};

// Returns 0 with the thread at the program's first instruction, or an error with the process
// unchanged. May suspend.
Outcome execute(Thread& thread, Command command);
// The same. If the file is there but cannot run without another, `missing` names that one: "its
// loader /lib/ld.so".
Outcome execute(Thread& thread, Command command, std::string& missing);

Calls exec_calls();

}  // namespace keelson::packaged
