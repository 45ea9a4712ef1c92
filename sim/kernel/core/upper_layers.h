// UpperLayers: what processes and threads need from the folders above this one, which they may not
// include. start/assembly.cc implements it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/kernel/core/calls.h"
#include "sim/kernel/source_line.h"

namespace keelson::packaged {

// Identifies an inode among all mounted file systems: its device and number.
using FileId = std::pair<std::uint64_t, std::uint64_t>;

// MappedPlace: the file that an address of a program shows.
struct MappedPlace {
  FileId file;
  std::uint64_t offset = 0;  // Of that address in the file.
  std::string path;          // As the program knows it.
  bool is_shared = false;
};

class Process;

class UpperLayers {
 public:
  virtual ~UpperLayers() = default;

  // Runs the handler of the call, and records the call in the trace. May suspend.
  virtual Outcome dispatch(Thread& thread, const Arguments& call) const = 0;
  virtual std::string call_name(long number) const = 0;

  // These keep the mappings and System V objects of a process in step with its life.
  virtual void on_fork(const Process& parent, Process& child, bool shares_memory) const = 0;
  virtual void on_exec(Process& process) const = 0;
  virtual void on_end(Process& process) const = 0;

  // Returns nothing for private anonymous memory.
  virtual std::optional<MappedPlace> mapped_at(const Process& process,
                                               std::uint64_t address) const = 0;
  // Returns where the thread is in the source, like " in deposit (bank.c:14)", or an empty text.
  // With `unwinds`, that is the innermost frame of the user's code.
  virtual std::string source_of(const Thread& thread, bool unwinds) const = 0;
  // Returns the thread's instruction, like "deposit+0x1f", or an empty text without symbols.
  virtual std::string function_of(const Thread& thread) const = 0;
  // The innermost frame comes first.
  virtual std::vector<SourceLine> stack_of(Thread& thread) const = 0;
};

}  // namespace keelson::packaged
