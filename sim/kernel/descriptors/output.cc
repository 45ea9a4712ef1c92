// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/descriptors/output.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"

namespace keelson::packaged {

Output::Output(Kernel& kernel, const Program& program, int descriptor)
    : Description(kernel),
      program_(program),
      observer_(observer_of(program)),
      descriptor_(descriptor) {
  CHECK(descriptor == 1 || descriptor == 2);
  flags = O_WRONLY;
}

void Output::end_line() {
  if (!line_.empty()) take("\n");
}

Outcome Output::write(Thread& thread, BytesView bytes) {
  take(bytes);
  slow_down_flood(thread, bytes);
  return static_cast<Outcome>(bytes.size());
}

// A loop that retries at once, and prints its error each time, waits for something. Computing is
// free here, so a second of it would take a million calls. Like polling, it gets slower.
void Output::slow_down_flood(Thread& thread, BytesView bytes) {
  using namespace std::chrono_literals;
  constexpr Duration kTimeOfRepeat = 20us, kLongestBacklog = 30'000 * kTimeOfRepeat, kPause = 100us;
  const std::uint64_t hash = hash64(bytes);
  if (std::exchange(recent_writes_[hash % recent_writes_.size()], hash) != hash) return;
  const Instant now = kernel_.clocks.now();
  if (now > drained_at_) backlog_ -= std::min(backlog_, now - std::exchange(drained_at_, now));
  if (backlog_ < kLongestBacklog) {
    backlog_ += kTimeOfRepeat;
    return;
  }
  drained_at_ = now + kPause;
  thread.processor_time += kPause;
  thread.process.processor_time += kPause;
  kernel_.env.scheduler.sleep_until(drained_at_);
}

void Output::take(BytesView bytes) {
  observer_->on_output(descriptor_, bytes);
  line_ += bytes;
  const std::string component = program_.name.empty() ? "program" : "program/" + program_.name;
  std::size_t begin = 0;
  for (std::size_t end; (end = line_.find('\n', begin)) != Bytes::npos; begin = end + 1) {
    kernel_.env.log.event(component, BytesView(line_).substr(begin, end - begin));
  }
  line_.erase(0, begin);
}

std::uint32_t Output::ready() const {
  return EPOLLOUT;
}

// The C library takes this device for a terminal and writes each line at once, although isatty()
// says no.
void Output::fill(struct stat& about) const {
  constexpr unsigned kTerminal = 136;
  Description::fill(about);
  about.st_mode = S_IFCHR | 0666;
  about.st_rdev = makedev(kTerminal, 0);
}

}  // namespace keelson::packaged
