// Output: standard output and standard error of a packaged program, and its machine's log.
#pragma once

#include "core/base/bytes.h"
#include "sim/posix/description.h"

namespace keelson::packaged {

class Kernel;

class Output : public posix::Description {
 public:
  // `descriptor` is 1 or 2.
  Output(Kernel& kernel, int descriptor);

  posix::Outcome write(BytesView octets) override;
  posix::Outcome read(std::span<char>) override { return 0; }
  std::uint32_t ready() const override { return posix::kWritable; }
  void fill(struct stat& about) const override;
  // Logs an unfinished last line.
  void end_line();

 private:
  Kernel& its_kernel_;
  const int descriptor_;
  Bytes line_;
};

}  // namespace keelson::packaged
