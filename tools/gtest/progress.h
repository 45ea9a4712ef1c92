// Progress: a line on standard error every ten seconds of long work.
#pragma once

#include <chrono>
#include <cstdio>
#include <string>

namespace keelson::gtest {

class Progress {
 public:
  std::chrono::nanoseconds elapsed() const { return std::chrono::steady_clock::now() - start_; }

  void show(const std::string& line) {
    if (elapsed() - shown_ < std::chrono::seconds(10)) return;
    shown_ = elapsed();
    std::fprintf(stderr, "%s\n", line.c_str());
  }

 private:
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::chrono::nanoseconds shown_{};
};

}  // namespace keelson::gtest
