#include "sim/kernel/core/description.h"

#include <fcntl.h>
#include <sys/epoll.h>

#include <algorithm>
#include <csignal>

#include "core/base/check.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/kernel.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// A larger transfer is made in steps, so that a program cannot make the simulator allocate 2 GiB.
constexpr std::size_t kTransferStep = 64 << 20;

void signal_all(Kernel& kernel, const SignalOwner& owner, int signal) {
  std::vector<int> ids;  // A signal may end a process, which changes the kernel's map.
  for (const auto& [id, process] : kernel.processes()) {
    const bool is_meant = owner.type == F_OWNER_PGRP  ? process->group == owner.id
                          : owner.type == F_OWNER_PID ? id == owner.id
                                                      : process->find_thread(owner.id) != nullptr;
    if (is_meant) ids.push_back(id);
  }
  for (const int id : ids) {
    Process* const process = kernel.find_process(id);
    if (process == nullptr || process->has_ended()) continue;
    process->signal(signal_from_kernel(signal),
                    owner.type == F_OWNER_TID ? process->find_thread(owner.id) : nullptr);
  }
}

}  // namespace

Description::~Description() {
  while (!watchers_.empty()) {
    ChangeWatcher* const watcher = watchers_.back();
    watchers_.pop_back();
    watcher->on_gone();
  }
}

Outcome Description::read(Thread&, std::span<char>) {
  return -EINVAL;
}

Outcome Description::write(Thread&, BytesView) {
  return -EINVAL;
}

Outcome Description::read_into(Thread& thread, IoBuffer& buffer, bool waits) {
  const std::size_t step = std::min(buffer.left(), kTransferStep);
  const auto bytes = std::make_unique_for_overwrite<char[]>(step);
  while (true) {
    const std::span into(bytes.get(), std::min(buffer.left(), step));
    const Outcome size = attempt_here(thread, waits, [&] { return read(thread, into); });
    if (size <= 0) return buffer.done_or(size);
    const auto count = static_cast<std::size_t>(size);
    CHECK(count <= into.size());
    if (!buffer.put({into.data(), count})) {
      if (!can_be_polled()) seek(-size, SEEK_CUR);
      return buffer.done_or(-EFAULT);
    }
    if (count < into.size() || buffer.left() == 0) return buffer.done_or(0);
  }
}

Outcome Description::write_from(Thread& thread, IoBuffer& buffer, bool waits) {
  Bytes bytes;
  while (true) {
    const std::size_t before = buffer.done();
    bytes.clear();
    if (!buffer.take(std::min(buffer.left(), kTransferStep), bytes)) return buffer.done_or(-EFAULT);
    const Outcome size = attempt_or_wait(thread, waits, [&] { return write(thread, bytes); });
    const auto count = static_cast<std::size_t>(std::max<Outcome>(size, 0));
    CHECK(count <= bytes.size());
    buffer.move_to(before + count);
    if (count < bytes.size() || buffer.left() == 0) return buffer.done_or(size);
  }
}

Outcome Description::read_at(Thread&, std::span<char>, std::uint64_t) {
  return -ESPIPE;
}

Outcome Description::write_at(Thread&, BytesView, std::uint64_t) {
  return -ESPIPE;
}

Outcome Description::seek(std::int64_t, int) {
  return -ESPIPE;
}

Outcome Description::ioctl(Thread&, std::uint64_t, std::uint64_t) {
  return -ENOTTY;
}

Outcome Description::fcntl(Thread&, int, std::uint64_t) {
  return -EINVAL;
}

void Description::on_close(Process&) {}

// All anonymous descriptions share one inode, as on Linux.
mode_t Description::file_type() const {
  struct stat about = {};
  fill(about);
  return about.st_mode & S_IFMT;
}

void Description::fill(struct stat& about) const {
  about = {};
  about.st_dev = 14;
  about.st_ino = 1;
  about.st_mode = 0600;
  about.st_nlink = 1;
  about.st_blksize = kPageBytes;
}

void Description::changed(std::uint32_t events) {
  for (ChangeWatcher* const watcher : watchers_) watcher->on_change(events);
  if ((flags & O_ASYNC) != 0 && (events & EPOLLIN) != 0) {
    signal_the_owner(signal_owner.signal != 0 ? signal_owner.signal : SIGIO);
  }
  kernel_.changed();
  // Through a shared volume, a process of another machine may be the cause.
  const sim::Machine* const running = kernel_.machine.world().running();
  if (running != nullptr && running != &kernel_.machine) kernel_.machine.touch();
}

// A fiber sends the signal: the caller may be a destructor, or an event of the network.
void Description::signal_the_owner(int signal) {
  if (signal_owner.id == 0) return;
  kernel_.spawn("signal", [&kernel = kernel_, owner = signal_owner, signal] {
    signal_all(kernel, owner, signal);
  });
}

Outcome Description::attempt_here(Thread& thread, bool waits,
                                  const std::function<Outcome()>& attempt) {
  if (!waits) return attempt();
  return thread.wait_on([this] { return std::vector{this}; }, attempt, Deadline::never(), -EAGAIN);
}

void Description::add_watcher(ChangeWatcher& watcher) {
  watchers_.push_back(&watcher);
}

void Description::remove_watcher(ChangeWatcher& watcher) {
  const std::size_t removed = std::erase(watchers_, &watcher);
  CHECK(removed == 1);
}

bool Description::is_readable() const {
  return (flags & O_ACCMODE) == O_RDONLY || (flags & O_ACCMODE) == O_RDWR;
}

bool Description::is_writable() const {
  return (flags & O_ACCMODE) == O_WRONLY || (flags & O_ACCMODE) == O_RDWR;
}

bool Description::blocks() const {
  return (flags & O_NONBLOCK) == 0;
}

Outcome attempt_or_wait(Thread& thread, bool waits, const std::function<Outcome()>& attempt) {
  return waits ? thread.wait(attempt, Deadline::never(), -EAGAIN) : attempt();
}

}  // namespace keelson::packaged
