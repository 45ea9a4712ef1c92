// SignalFile: what signalfd() makes. Signals that its process blocks are read from it.
#pragma once

#include <cstdint>

#include "sim/posix/description.h"

namespace keelson::packaged {

class Kernel;
class Process;

class SignalFile : public posix::Description {
 public:
  SignalFile(Kernel& kernel, int process, std::uint64_t mask);

  // Takes the signals of another mask from now on.
  void set_mask(std::uint64_t mask) { mask_ = mask; }

  posix::Outcome read(std::span<char> into) override;
  std::uint32_t ready() const override;

 private:
  // The number of a pending signal that the mask has; 0: there is none.
  int pending() const;

  Kernel& its_kernel_;
  const int process_;
  std::uint64_t mask_;
};

}  // namespace keelson::packaged
