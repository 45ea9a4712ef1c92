// The system calls that packaged programs may make, each with the function that answers it.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "sim/kernel/processes/process.h"
#include "sim/kernel/processes/thread.h"

namespace keelson::packaged {

struct Arguments {
  long number;
  std::array<std::uint64_t, 6> values;

  std::uint64_t operator[](std::size_t index) const { return values[index]; }
  int as_int(std::size_t index) const { return static_cast<int>(values[index]); }
};

// Returns what the program gets, or one of the outcomes of thread.h. May suspend.
using Handler = Outcome (*)(Thread& thread, const Arguments& arguments);

struct NumberedCall {
  long number;
  Handler handler;
};

// One list a subject, in the file of the same name.
std::span<const NumberedCall> calls_of_descriptors();
std::span<const NumberedCall> calls_of_memory();
std::span<const NumberedCall> calls_of_paths();
std::span<const NumberedCall> calls_of_polling();
std::span<const NumberedCall> calls_of_processes();
std::span<const NumberedCall> calls_of_signals();
std::span<const NumberedCall> calls_of_sockets();
std::span<const NumberedCall> calls_of_system();
std::span<const NumberedCall> calls_of_threads();
std::span<const NumberedCall> calls_of_time();

// Handlers of calls that need no work, of calls that programs can do without, and of calls that are
// left to the real kernel.
inline Outcome succeed(Thread&, const Arguments&) {
  return 0;
}
inline Outcome refuse(Thread&, const Arguments&) {
  return -ENOSYS;
}
inline Outcome let_go(Thread&, const Arguments&) {
  return kLetGo;
}

// Opens what a call has made, with the flags O_NONBLOCK and O_CLOEXEC. SOCK_NONBLOCK and its like
// have the same values.
int open_made(Thread& thread, const std::shared_ptr<posix::Description>& made, int flags);

// Null: the call is not there.
Handler find_handler(long number);
// "openat", or "system call 1000" if it has no name.
std::string name_of_call(long number);

}  // namespace keelson::packaged
