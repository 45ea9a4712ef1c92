// SignalsHeld: a thread that is started while it lives leaves all signals to the loop.
#pragma once

#include <pthread.h>

#include <csignal>
#include <initializer_list>

#include "core/base/check.h"

namespace keelson {

class SignalsHeld {
 public:
  SignalsHeld() {
    sigset_t held;
    sigfillset(&held);
    // A thread's own fault would otherwise end the process without its handler and its backtrace.
    for (const int fault : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP}) sigdelset(&held, fault);
    CHECK(pthread_sigmask(SIG_BLOCK, &held, &before_) == 0);
  }
  ~SignalsHeld() { CHECK(pthread_sigmask(SIG_SETMASK, &before_, nullptr) == 0); }
  SignalsHeld(const SignalsHeld&) = delete;
  SignalsHeld& operator=(const SignalsHeld&) = delete;

 private:
  sigset_t before_ = {};
};

}  // namespace keelson
