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

// tripwire.cc has this for the handler. REQUIRES: `call` is a string literal.
void trip_if_armed(const char* call);

}  // namespace keelson::sim
