// Output: standard output and standard error of a program. Each line goes to its machine's log.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "core/base/bytes.h"
#include "sim/kernel/core/description.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

class Output : public Description {
 public:
  // `descriptor` is 1 or 2.
  Output(Kernel& kernel, const Program& program, int descriptor);

  Outcome write(Thread& thread, BytesView bytes) override;
  std::uint32_t ready() const override;
  void fill(struct stat& about) const override;
  std::string name() const override { return "/dev/pts/0"; }
  // Logs an unfinished last line.
  void end_line();

 private:
  void take(BytesView bytes);
  void slow_down_flood(Thread& thread, BytesView bytes);

  const Program& program_;
  const std::unique_ptr<Observer> observer_;
  const int descriptor_;
  Bytes line_;
  std::array<std::uint64_t, 256> recent_writes_ = {};  // Their hashes.
  Duration backlog_{0};                                // Repeated writes add to it.
  Instant drained_at_ = {};
};

}  // namespace keelson::packaged
