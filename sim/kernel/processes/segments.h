// Segments: shared memory as shmget() has it. The real memory is a file that only programs map.
#pragma once

#include <cstdint>
#include <map>

#include "sim/kernel/processes/thread.h"

namespace keelson::packaged {

class Segments {
 public:
  Segments() = default;
  ~Segments();
  Segments(const Segments&) = delete;
  Segments& operator=(const Segments&) = delete;

  // These work like the system calls of the same names.
  Outcome get(int key, std::uint64_t size, int flags);
  Outcome attach(Thread& thread, int id, std::uint64_t address, int flags);
  Outcome detach(Thread& thread, std::uint64_t address);
  Outcome control(Thread& thread, int id, int command, std::uint64_t about);
  // The process has ended, and with it what it had attached.
  void on_end(int process);

 private:
  struct Segment {
    int key;
    std::uint64_t size;
    int file;
    bool is_removed = false;  // It goes when nobody has it attached.
    std::map<std::pair<int, std::uint64_t>, int> attached = {};  // By process and address.
  };

  void drop_unused();

  int next_ = 1;
  std::map<int, Segment> segments_;
};

}  // namespace keelson::packaged
