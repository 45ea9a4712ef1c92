// ProcessCrash: a process ends by a fault, by abort(), or for lack of memory.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/kernel/source_line.h"
#include "sim/true_time.h"

namespace keelson::packaged {

struct ProcessCrash {
  std::string executable;  // Its path.
  std::string signal;      // "SIGSEGV".
  std::string how;         // Words for people: "ended by SIGSEGV at server+0x1139".
  // It is like "deposit+0x1f", which edits of other functions do not change, or else like
  // "server+0x1139". It is empty after abort(), and in generated code, whose addresses may vary.
  std::string instruction = {};
  // Returns the frames of the thread, the innermost first. That takes time, and works only while
  // the crash is being reported. It may be empty.
  std::function<std::vector<SourceLine>()> unwind = {};
  std::optional<sim::TrueTime> disk_error_at = {};  // It has last got an error of the disk then.
  int process = 0;
  std::string disk_error = {};  // See posix::Exit.
};

}  // namespace keelson::packaged
