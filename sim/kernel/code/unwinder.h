// Unwinder: walks the stacks of one stopped process. It wraps libdwfl, and never asks a server for
// debug information.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/kernel/places.h"
#include "sim/kernel/tracing/tracee.h"

struct Dwfl;

namespace keelson::packaged {

struct LoadedCode {
  MappedCode code;
  std::uint64_t base = 0;  // An offset in the file's code plus this is its address.
};

class Unwinder {
 public:
  explicit Unwinder(std::vector<LoadedCode> files);
  ~Unwinder();
  Unwinder(const Unwinder&) = delete;
  Unwinder& operator=(const Unwinder&) = delete;

  // The innermost frame comes first.
  std::vector<SourceLine> stack_of(const Tracee& thread);
  // Returns the global variable at this address, such as "accounts+0x28", or else the number.
  std::string name_of(std::uint64_t address) const;

 private:
  SourceLine line_at(std::uint64_t address) const;

  const std::vector<LoadedCode> files_;
  Dwfl* const session_;
  const Tracee* thread_ = nullptr;  // The library's callbacks read this one.
};

}  // namespace keelson::packaged
