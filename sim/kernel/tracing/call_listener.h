// CallListener: receives the system calls of a real process and its children, through seccomp's
// user notification. Such a call costs half as much as a ptrace stop, but shows no registers.
//
// The filter gives a call to the listener, unless the simulator nearly always needs the registers
// for it. Those calls stop for ptrace. So do all calls of a process that has no listener, and a run
// is the same either way.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "core/base/result.h"

namespace keelson::packaged {

class Tracee;

// Calls with such a number always stop for ptrace.
bool is_always_traced(std::uint64_t number);
// Returns the address of the vDSO's syscall instruction. Its calls always stop for ptrace, too.
std::uint64_t traced_instruction();
inline constexpr std::uint64_t kCallInstructionBytes = 2;

// Makes each call of this thread stop. It then sends its listener to the socket, if it `listens`
// and the host allows one. Returns false and sets errno if there is no filter.
bool filter_calls(bool listens, int socket);

class CallListener {
 public:
  struct Call {
    std::uint64_t id;  // Later calls have higher ones.
    pid_t thread;
    std::uint64_t number;
    std::uint64_t next_instruction;
    std::array<std::uint64_t, 6> arguments;
  };

  // Each listener takes a descriptor, so there is a limit.
  static bool has_room_for_another();
  // Takes the listener that filter_calls() has sent. Errors: unavailable.
  static Result<std::shared_ptr<CallListener>> take_from(int socket);

  explicit CallListener(int descriptor);
  ~CallListener();
  CallListener(const CallListener&) = delete;
  CallListener& operator=(const CallListener&) = delete;

  // Waits for a call. Returns nothing if any traced thread may have stopped or ended instead.
  std::optional<Call> receive() const;
  // Makes the present or the next receive() return. A signal handler may call this.
  static void wake();
  // Call it when the thread that ran has stopped. It saves the next receive() a false start.
  static void forget_wake();

  // These return false if the thread no longer waits, because something has interrupted it.
  bool answer(std::uint64_t id, long result) const;
  bool let_go(std::uint64_t id) const;

  std::map<std::uint64_t, Tracee*> waiting;  // The threads keep this, by the ids of their calls.

 private:
  const int descriptor_;
};

}  // namespace keelson::packaged
