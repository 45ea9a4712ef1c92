// Unwinding: how a killed fiber leaves its stack, whatever C++ is on it.
//
// A fiber is *cancelled* when its owner stops it and the process goes on. Its wait throws
// FiberKilled like any exception: handlers run, and destructors may wait.
//
// A fiber *dies* when its process ends. A real process would run no further instruction, so
// destructors run only to free memory. The unwinding stops before a frame that would catch (...)
// or is noexcept, and at a destructor that waits or does I/O. The rest of the stack is *abandoned*.
#pragma once

#include <cxxabi.h>
#include <unwind.h>

#include <cstdint>

#include "core/runtime/fiber.h"

namespace keelson {

// What the Itanium C++ ABI (section 2.2.2) keeps for each thread. Each fiber needs its own.
struct ExceptionState {
  void* caught = nullptr;
  unsigned uncaught = 0;

  static ExceptionState& of_thread() {
    return *reinterpret_cast<ExceptionState*>(abi::__cxa_get_globals());
  }
  bool is_empty() const { return (reinterpret_cast<std::uintptr_t>(caught) | uncaught) == 0; }
};

class Unwinding {
 public:
  // Only the first frame of a fiber catches this.
  struct Complete {};

  // Returns when the fiber has ended, or waits in a destructor.
  static void cancel(Fiber& fiber);
  // Returns when the fiber has ended.
  static void let_die(Fiber& fiber);

  // The running fiber has been killed, and leaves its wait.
  [[noreturn]] static void proceed();
  // Returns if the running fiber, which has been killed, may begin another wait.
  static void permit_wait();

  // True in the destructors of a fiber that dies.
  static bool is_dying();
  // A world calls this before an operation with an effect. It does not return to a dying fiber.
  static void stop_if_dying();
  // Counts the stacks that this thread has abandoned. Their objects' heap memory is never freed.
  static std::uint64_t abandoned_stacks();

  // Fails like a CHECK, because the fiber cannot be cancelled.
  [[noreturn]] static void refuse(const Fiber& fiber, const char* why);

 private:
  static _Unwind_Reason_Code before_frame(int version, _Unwind_Action actions,
                                          _Unwind_Exception_Class, _Unwind_Exception* exception,
                                          _Unwind_Context* frame, void*);
  static void on_terminate();
  [[noreturn]] static void abandon();
  [[noreturn]] static void leave();
};

}  // namespace keelson
