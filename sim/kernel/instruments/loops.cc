// Implements watch_loops() of hangs.h. Tested by
// tests/scenarios/programs/test_causes_in_reports.py.
#include <sys/syscall.h>

#include <algorithm>
#include <map>

#include "core/base/check.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/hangs.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/network/inet_socket.h"

namespace keelson::packaged {

namespace {

// Printing is no progress, since a loop may well log its error in each round.
bool may_move_data(const Thread& thread) {
  constexpr long kTransfers[] = {SYS_read,     SYS_readv,   SYS_pread64,  SYS_preadv,
                                 SYS_write,    SYS_writev,  SYS_pwrite64, SYS_pwritev,
                                 SYS_recvfrom, SYS_recvmsg, SYS_recvmmsg, SYS_sendfile,
                                 SYS_sendto,   SYS_sendmsg, SYS_sendmmsg};
  if (std::ranges::count(kTransfers, thread.tracee().call_number()) == 0) return false;
  const auto descriptor = static_cast<int>(thread.tracee().call_arguments()[0]);
  const DescriptorTable& open = thread.process.descriptors;
  return open.find_as<RegularFile>(descriptor) || open.find_as<InetSocket>(descriptor);
}

class LoopHooks final : public ThreadHooks {
 public:
  Taken on_call(Thread& thread) override {
    if (thread.calls < kUnwatchedCalls) return Taken::no;
    Row& row = rows_[thread.id];
    row.call_began = thread.kernel.clocks.now();
    row.may_move_data = may_move_data(thread);
    return Taken::no;
  }

  void after_call(Thread& thread) override {
    constexpr Duration kShortestWait = std::chrono::microseconds(50);
    constexpr Duration kSlowedCall = std::chrono::milliseconds(1);
    if (thread.calls <= kUnwatchedCalls) return;
    Kernel& kernel = thread.kernel;
    Row& row = rows_[thread.id];
    const bool has_waited = kernel.clocks.now() - row.call_began >= kShortestWait;
    if (has_waited || (row.may_move_data && thread.last_outcome > 0)) row = {};
    if (++row.calls < kUnwatchedCalls) return;
    const auto most = watcher->calls_of_loop(kernel.machine, thread.process.job.program.name);
    if (!most || row.calls < *most) return;
    watcher->on_loop(kernel.machine, thread.id, row.slowed += kSlowedCall);
    kernel.env.scheduler.sleep_until(kernel.clocks.in(kSlowedCall).at);
  }

  LoopWatcher* watcher = nullptr;

 private:
  static constexpr std::uint64_t kUnwatchedCalls = 1000;  // So most threads cost nothing here.

  // A thread's calls since it last waited or moved data.
  struct Row {
    std::uint64_t calls = 0;
    Duration slowed = {};
    Instant call_began = {};
    bool may_move_data = false;
  };
  std::map<int, Row> rows_;
};

}  // namespace

void watch_loops(const sim::Machine& machine, LoopWatcher& watcher) {
  Kernel* const kernel = kernel_of(machine);
  CHECK(kernel != nullptr);
  hooks_of<LoopHooks>(*kernel).watcher = &watcher;
}

}  // namespace keelson::packaged
