// FiberTrace: a SCOPED_TRACE of one fiber. GoogleTest keeps its traces by thread, so the clients of
// a run would get each other's.
#pragma once

#include <string>

namespace keelson::gtest {

class FiberTrace {
 public:
  // True on a fiber of a simulated run. Everywhere else, GoogleTest's own trace is right.
  static bool is_needed();
  // Adds the traces of the running fiber to a message of GoogleTest, in GoogleTest's form.
  static std::string added_to(std::string message);

  // REQUIRES: is_needed().
  FiberTrace(const char* file, int line, const std::string& message);
  ~FiberTrace();
  FiberTrace(const FiberTrace&) = delete;
  FiberTrace& operator=(const FiberTrace&) = delete;
};

}  // namespace keelson::gtest
