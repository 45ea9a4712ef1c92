// Tested by tests/conformance/disk_properties.cc and tests/net/posix_disk_test.cc, both ways.
#include "net/disk_syncs.h"

#include <errno.h>
#include <unistd.h>

#include "net/uring_syncs.h"

namespace keelson {

Descriptor::~Descriptor() {
  if (number_ >= 0) close(number_);
}

Result<std::unique_ptr<DiskSyncs>> make_disk_syncs(Reactor& reactor, DiskIo io) {
  std::string why;
  if (io != DiskIo::threads) {
    auto uring = UringSyncs::open(reactor);
    if (uring) return std::unique_ptr<DiskSyncs>(*std::move(uring));
    if (io == DiskIo::io_uring) return std::move(uring).error();
    why = uring.error().message;
  }
  return std::unique_ptr<DiskSyncs>(std::make_unique<PooledSyncs>(reactor, std::move(why)));
}

void SyncOperation::run_here() {
  const int file = descriptor->number();
  ssize_t outcome;
  do {
    outcome = kind == Kind::write  ? pwrite(file, buffer.get(), size, static_cast<off_t>(offset))
              : kind == Kind::data ? fdatasync(file)
                                   : fsync(file);
  } while (outcome < 0 && errno == EINTR);
  set_result(outcome < 0 ? -errno : outcome);
}

void SyncOperation::set_result(std::int64_t result) {
  const bool is_short = result < static_cast<std::int64_t>(size);
  error = result < 0 ? static_cast<int>(-result) : is_short ? ENOSPC : 0;
}

void PooledSyncs::begin(std::shared_ptr<SyncOperation> operation) {
  pool_.submit([this, operation = std::move(operation)]() mutable {
    operation->run_here();
    reactor_.post([operation = std::move(operation)] { operation->done.set(); });
  });
}

std::string PooledSyncs::describe() const {
  const std::string threads = std::to_string(kThreads) + " sync threads";
  return why_.empty() ? threads : threads + ", " + why_;
}

}  // namespace keelson
