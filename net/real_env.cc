// Tested by tests/net/real_env_test.cc.
#include "net/real_env.h"

#include <unistd.h>

#include <cstdio>
#include <thread>

#include "core/base/check.h"

namespace keelson {

void RealProcess::fail_stop(std::string_view why) {
  log_.event("process", std::string("ends at once: ").append(why));
  std::fflush(nullptr);
  _exit(kExitStatus);
}

Result<std::unique_ptr<RealEnv>> RealEnv::open(Reactor& reactor, const Options& options) {
  std::unique_ptr<RealEnv> real(new RealEnv(reactor, options));
  TRY(real->disk_, real->open_disk(options));
  // An operator who chooses threads may forbid io_uring in a way that ends the process.
  if (options.disk_io != DiskIo::threads) reactor.use_batches();
  real->log_.event("disk", real->disk_->describe_io());
  real->env_.emplace(Env{.clock = reactor.clock(),
                         .network = real->network_,
                         .disk = *real->disk_,
                         .random = real->random_,
                         .scheduler = real->scheduler_,
                         .workers = real->workers_,
                         .process = real->process_,
                         .stop_requested = real->stop_requested_,
                         .log = real->log_,
                         .marks = real->marks_});
  return real;
}

// Waits for the data directory's lock: after a restart the earlier process may still be draining.
Result<std::unique_ptr<PosixDisk>> RealEnv::open_disk(const Options& options) {
  constexpr Duration kStep = std::chrono::milliseconds(100);
  for (Duration waited{};; waited += kStep) {
    auto disk =
        PosixDisk::open_root(reactor_, scheduler_, options.data_directory, options.disk_io);
    if (disk || disk.error().code != ErrorCode::conflict) return disk;
    if (waited >= options.owner_patience) {
      return Error{ErrorCode::invalid_argument, disk.error().message};
    }
    if (waited == Duration::zero()) log_.event("disk", "waits: " + disk.error().message);
    std::this_thread::sleep_for(kStep);
  }
}

RealEnv::RealEnv(Reactor& reactor, const Options& options)
    : reactor_(reactor), scheduler_(reactor.clock(), stacks_), network_(reactor, scheduler_),
      log_(reactor.clock(), options.node, options.log_format),
      process_(log_),
      workers_(reactor, scheduler_,
               WorkerThreads::threads_for(std::thread::hardware_concurrency() / options.loops)),
      stop_requested_(scheduler_) {
  reactor_.add(scheduler_);
}

RealEnv::~RealEnv() {
  CHECK(Fiber::current() == nullptr);
  reactor_.remove(scheduler_);
  scheduler_.kill_all();  // Fibers own what refers to the members below.
}

}  // namespace keelson
