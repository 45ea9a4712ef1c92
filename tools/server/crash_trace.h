// What a crash leaves on standard error: the signal, and the calls that led to it.
//
// The packaged program is stripped, so each call is a file and an offset, which the package of
// symbols turns into a line. Unlike a core, that holds no secret and needs no room on a disk.
#pragma once

#include <vector>

namespace keelson::server {

// From now on, a fatal signal prints the calls of its thread or fiber. The process still ends by
// that signal, with a core if its limits allow one.
void trace_crashes();

// While it lives, the calling thread can print its calls even if it has overflowed its stack.
class CrashStack {
 public:
  CrashStack();
  ~CrashStack();
  CrashStack(const CrashStack&) = delete;
  CrashStack& operator=(const CrashStack&) = delete;

 private:
  std::vector<char> memory_;  // Empty if the thread had such a stack already.
};

}  // namespace keelson::server
