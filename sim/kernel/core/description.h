// Description: an open file description, which one or several descriptors refer to.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class IoBuffer;
class Kernel;
class Process;
class Thread;

// Is told what happens to a description. Neither method may suspend.
class ChangeWatcher {
 public:
  virtual ~ChangeWatcher() = default;
  virtual void on_change(std::uint32_t events) = 0;
  // The description is being destroyed, and has already forgotten the watcher.
  virtual void on_gone() = 0;
};

// The C library defines O_LARGEFILE as 0, but F_GETFL shows it.
constexpr int kLargeFile = 0100000;

// Who gets SIGIO and SIGURG for a description, as F_SETOWN_EX and F_SETSIG set it.
struct SignalOwner {
  int type = 0;  // F_OWNER_TID, F_OWNER_PID or F_OWNER_PGRP.
  int id = 0;    // 0: there is no owner.
  int signal = 0;
};

// A destructor never suspends and does no I/O: it also runs when the machine loses power.
class Description : public std::enable_shared_from_this<Description> {
 public:
  explicit Description(Kernel& kernel) : kernel_(kernel) {}
  virtual ~Description();
  Description(const Description&) = delete;
  Description& operator=(const Description&) = delete;

  // One attempt each: -EAGAIN where a blocking call would wait. Files on the disk may suspend. The
  // caller has checked the access mode. A file gets all bytes of one system call at once.
  virtual Outcome read(Thread& thread, std::span<char> into);  // By default -EINVAL.
  virtual Outcome write(Thread& thread, BytesView bytes);      // By default -EINVAL.
  // Do all the work of read() and write(), and advance the buffer. With `waits` they suspend until
  // they can go on. By default they call the two methods above.
  virtual Outcome read_into(Thread& thread, IoBuffer& buffer, bool waits);
  virtual Outcome write_from(Thread& thread, IoBuffer& buffer, bool waits);
  // These return -ESPIPE by default.
  virtual Outcome read_at(Thread& thread, std::span<char> into, std::uint64_t offset);
  virtual Outcome write_at(Thread& thread, BytesView bytes, std::uint64_t offset);
  virtual Outcome seek(std::int64_t offset, int whence);

  // Handles the requests of ioctl() that are not common to all descriptions. By default -ENOTTY.
  virtual Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument);
  // The same for fcntl(): locks, seals, the size of a pipe. By default -EINVAL.
  virtual Outcome fcntl(Thread& thread, int command, std::uint64_t argument);
  // The process has closed one of its descriptors for this description. Never suspends.
  virtual void on_close(Process& process);

  // Returns EPOLLIN, EPOLLOUT and the like.
  virtual std::uint32_t ready() const = 0;
  // False for regular files and directories: epoll refuses them, and a short write is final.
  virtual bool can_be_polled() const { return true; }
  // Fills in all that fstat() returns. Never suspends. The default suits an anonymous inode.
  virtual void fill(struct stat& about) const;
  // Returns the file type that fstat() reports, such as S_IFIFO.
  mode_t file_type() const;
  // The target of its link in /proc/self/fd: an absolute path, "pipe:[7]", "anon_inode:[eventfd]".
  virtual std::string name() const = 0;

  // Wakes the threads that wait, and tells epoll: these events have happened.
  void changed(std::uint32_t events);
  // The watcher stays the caller's, and is removed before it is destroyed.
  void add_watcher(ChangeWatcher& watcher);
  void remove_watcher(ChangeWatcher& watcher);
  const std::vector<ChangeWatcher*>& watchers() const { return watchers_; }

  bool is_readable() const;
  bool is_writable() const;
  bool blocks() const;

  int flags = 0;  // As F_GETFL returns them.
  SignalOwner signal_owner;
  bool is_awaited = false;  // A call has waited for it, or has tried to read it.

 protected:
  void signal_the_owner(int signal);
  // Works like attempt_or_wait(), for an attempt that only a change of this description can help.
  Outcome attempt_here(Thread& thread, bool waits, const std::function<Outcome()>& attempt);

  Kernel& kernel_;

 private:
  std::vector<ChangeWatcher*> watchers_;
};

// Makes one attempt, or with `waits` as many as it takes to get something other than -EAGAIN.
Outcome attempt_or_wait(Thread& thread, bool waits, const std::function<Outcome()>& attempt);

}  // namespace keelson::packaged
