// Interruption: asks the next Linux program that makes a system call where it is. The handler of a
// signal cannot find that out by itself, since the program may be running at that moment.
#pragma once

#include <atomic>
#include <string>

namespace keelson::sim {

struct Interruption {
  // If it is set, the kernel calls it with the program's stack. It ends this process.
  static inline std::atomic<void (*)(const std::string& where)> handler = nullptr;
};

}  // namespace keelson::sim
