// A failure is reported on the fiber that has failed, where getpid() and gettid() may be simulated.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

namespace keelson::sim {

inline pid_t real_process_id() {
  return static_cast<pid_t>(syscall(SYS_getpid));
}

inline pid_t real_thread_id() {
  return static_cast<pid_t>(syscall(SYS_gettid));
}

}  // namespace keelson::sim
