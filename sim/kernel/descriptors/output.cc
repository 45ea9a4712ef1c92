// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/descriptors/output.h"

#include <sys/sysmacros.h>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

Output::Output(Kernel& kernel, int descriptor)
    : Description(kernel), its_kernel_(kernel), descriptor_(descriptor) {
  CHECK(descriptor == 1 || descriptor == 2);
}

void Output::end_line() {
  if (!line_.empty()) write("\n");
}

posix::Outcome Output::write(BytesView octets) {
  if (its_kernel_.program.on_output) its_kernel_.program.on_output(descriptor_, octets);
  line_ += octets;
  std::size_t begin = 0;
  for (std::size_t end; (end = line_.find('\n', begin)) != Bytes::npos; begin = end + 1) {
    its_kernel_.env.log.event("program", BytesView(line_).substr(begin, end - begin));
  }
  line_.erase(0, begin);
  return static_cast<posix::Outcome>(octets.size());
}

// A terminal to the C library's streams, which write each line at once then, though isatty() says
// no.
void Output::fill(struct stat& about) const {
  constexpr unsigned kTerminal = 136;
  about.st_mode = S_IFCHR | 0620;
  about.st_rdev = makedev(kTerminal, 0);
}

}  // namespace keelson::packaged
