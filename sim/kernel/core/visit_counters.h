// VisitCounters: counts the visits of places inside a process, which takes nanoseconds.
//
// A jump replaces the place's instruction. It leads to a *stub*, which counts down, executes that
// instruction and jumps back. At 0 it traps instead. No thread is ever suspended inside a stub, and
// only one runs at a time. So a stub needs no lock, and leaves the stack and the flags alone.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "sim/kernel/core/breakpoints.h"

namespace keelson::packaged {

class Thread;

class VisitCounters {
 public:
  struct Counter {
    std::uint64_t address = 0;  // That of the place.
    Breakpoints::Owner owner = 0;
    std::uint64_t label = 0;
    std::uint64_t left = 0;  // Its value when it was last read.
  };

  // `code` begins with the place's instruction. Returns nothing if that is shorter than a jump or
  // cannot be moved, or if no memory is free nearby. REQUIRES: the thread is at a breakpoint.
  std::optional<Breakpoints::Detour> add(Thread& thread, std::string_view code,
                                         const Counter& counter);
  // Returns the place whose stub has this address.
  std::optional<std::uint64_t> place_of_stub(std::uint64_t address) const;
  // Reports the counters that have changed. Unless `is_due`, it does nothing ever more often, so
  // that a long run stays fast.
  void read(const Tracee& thread, bool is_due, const std::function<void(const Counter&)>& report);

 private:
  // Its memory has the values, and then the stubs.
  struct Block {
    std::uint64_t begin = 0;
    std::vector<Counter> counters = {};
  };
  Block* block_near(Thread& thread, std::uint64_t address);

  std::vector<Block> blocks_;
  std::uint64_t reads_ = 0;
  std::uint64_t effort_ = 0;
};

}  // namespace keelson::packaged
