// The tripwire's second half. The C library has hundreds of functions that reach files and sockets,
// and they all end in a few system calls. A seccomp filter turns those into a signal, whose handler
// trips the wire, or makes the call after all if the thread is not armed.
//
// The filter only sees calls from this process's C library. So it leaves alone the handler, the
// sanitizers, and the programs that this process starts.
#pragma once

namespace keelson::sim {

// This lasts as long as the thread. A host without seccomp gets no filter.
// REQUIRES: the thread is not armed, and will not run sim/kernel or sim/posix, which use the host.
void watch_system_calls();
bool are_system_calls_watched();
bool has_seccomp();

// While it exists, this process changes nothing outside. Calls that write or remove a file or
// signal a process report success. Other changes fail, and so does the start of a program.
// REQUIRES: watch_system_calls() was called.
class ChangesPretended {
 public:
  ChangesPretended();
  ~ChangesPretended();
  ChangesPretended(const ChangesPretended&) = delete;
  ChangesPretended& operator=(const ChangesPretended&) = delete;
};
bool are_changes_pretended();

// tripwire.cc has this for the handler. `output` is the descriptor that the call writes to, or -1.
// REQUIRES: `call` is a string literal.
void trip_if_armed(const char* call, int output = -1);

}  // namespace keelson::sim
