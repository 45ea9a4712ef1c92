// The hooks by which the folders above this one take over a stopped thread. debugger/debugger.h
// implements DebugHooks, the points at which a debugger may stop a run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/clock.h"

namespace keelson::packaged {

class Kernel;
class Process;
class Thread;

// At most one exists. It sees the kernels that start meanwhile.
class DebugHooks {
 public:
  DebugHooks();
  virtual ~DebugHooks();
  DebugHooks(const DebugHooks&) = delete;
  DebugHooks& operator=(const DebugHooks&) = delete;

  // Returns null if there is no debugger.
  static DebugHooks* present();

  virtual void on_begin(Kernel& kernel) = 0;
  virtual void on_end(const Kernel& kernel) = 0;
  virtual void on_end(const Process& process) = 0;
  virtual void on_call(const Thread& thread) = 0;
  // The thread is about to run.
  virtual void before_run(Thread& thread) = 0;
  // Tracee::step(), with gdb's breakpoints.
  virtual bool step(Thread& thread) = 0;
  // The thread has got a signal from its own instructions. True: it was a breakpoint of gdb's.
  virtual bool on_trap(Thread& thread) = 0;
  // Returns the program's own byte, if gdb has written a breakpoint over it.
  virtual std::optional<std::uint8_t> byte_under_breakpoint(const Thread& thread,
                                                            std::uint64_t address) const = 0;
  virtual void on_crash(Thread& thread, int signal) = 0;
};

// ThreadHooks: lets the code in sim/kernel/instruments take over the stops that it has caused.
class ThreadHooks {
 public:
  virtual ~ThreadHooks() = default;

  enum class Taken : std::uint8_t {
    no,
    unseen,      // The thread's turn goes on, as if it had not stopped.
    after_wait,  // Other threads have run meanwhile.
  };
  // These two come before the kernel deals with the stop, and may suspend.
  virtual Taken on_call(Thread& /*thread*/) { return Taken::no; }
  virtual Taken on_signal(Thread& /*thread*/) { return Taken::no; }
  // True if on_signal() would take the trap that the thread has just had.
  virtual bool owns_trap(const Thread& /*thread*/) const { return false; }

  // If the first is true, the second is called before and after each step of a preemption.
  virtual bool watches_steps() const { return false; }
  virtual void between_steps(Thread& /*thread*/) {}

  virtual void after_call(Thread& /*thread*/) {}
  virtual void before_exec(Thread& /*thread*/, const std::string& /*executable*/,
                           std::vector<std::string>& /*arguments*/) {}
  // See PlaceWatcher::on_computing().
  virtual void on_computing(Thread& /*thread*/, Duration /*used*/) {}
};

}  // namespace keelson::packaged
