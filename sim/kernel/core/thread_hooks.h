// ThreadHooks: lets the code in sim/kernel/instruments take over the stops that it has caused.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/runtime/clock.h"

namespace keelson::packaged {

class Thread;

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
