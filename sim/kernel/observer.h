// Observer: the one interface through which the kernel reports what a program does, and asks how to
// disturb it.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/bytes.h"
#include "core/runtime/clock.h"

namespace keelson::packaged {

// Site: system calls of one kind on one file or peer. A fault can be aimed at it.
struct Site {
  // The call and a path or a peer: "fsync /data/log.#", "sendto n2". A '#' stands for a number in a
  // path, so that all segments of a log are one site.
  std::string name;
  bool is_on_disk = false;  // Linux may fail the call with EIO.
};

class Caller;
struct Execution;
struct FileCall;
struct ProcessCrash;

// The methods are called in a fiber of the program's machine. Only on_site(), on_file_call() and
// after_call() may suspend.
class Observer {
 public:
  virtual ~Observer() = default;

  // The program has written to standard output (1) or standard error (2). Each line is also in the
  // machine's log.
  virtual void on_output(int /*descriptor*/, BytesView /*bytes*/) {}
  // A process has written to the history device of channel.h.
  virtual void on_history(int /*process*/, BytesView /*bytes*/) {}

  // A process has ended by a fault or by abort(). `how` is like "ended by SIGSEGV at
  // libc.so.6+0x85d16".
  virtual void on_crash(const std::string& /*executable*/, const std::string& /*how*/) {}
  // The same with fields. The kernel calls both.
  virtual void on_process_crash(const ProcessCrash& /*crash*/) {}
  // Any process is ending, with this status of waitpid(). A crash is reported first.
  virtual void on_process_end(int /*process*/, int /*parent*/, int /*wait_status*/) {}
  // Other processes of the program still run when its first process ends.
  virtual void on_background() {}
  // The program has asked for a feature of Linux that the simulator lacks, such as "mount()". The
  // call fails as on a Linux without that feature. Each feature is reported once.
  virtual void on_unsupported(const std::string& /*what*/) {}
  // The simulator has to end the program because of a limit of its own.
  virtual void on_limit(const std::string& /*why*/) {}
  // It comes before on_limit() if this computer has killed a real process, or cannot start one.
  virtual void on_host_trouble() {}

  // Paths and sites cost time to find, so the kernel asks first.
  virtual bool watches_opens() const { return false; }
  virtual bool watches_sites() const { return false; }
  virtual bool watches_changes() const { return false; }
  // Takes the absolute path of each file that is executed or opened for reading, and of each
  // directory that is opened for listing, whether or not it exists. Only the observer of the
  // program that boots a machine is told, for all programs there.
  virtual void on_open(const std::string& /*path*/) {}
  // Called before each system call that has a site (calls/sites.h), and again after it if it has
  // succeeded. Returning true before a call fails that call with EIO.
  virtual bool on_site(const Site& /*site*/, bool /*is_after*/) { return false; }
  // Takes the absolute path of each file on the machine's disk that the program creates, changes,
  // renames or removes.
  virtual void on_change(const std::string& /*path*/) {}

  // Asked after each system call: after how many of a million the thread loses the processor
  // between two instructions (preemption.h). With 0, threads change at calls only.
  virtual std::uint32_t preemptions_per_million() { return 0; }
  // A shorter sleep takes this long, as with a coarse timer. Threads that poll then cost less.
  virtual Duration shortest_sleep() { return {}; }

  // Called after each system call. The observer may preempt the thread (caller.h).
  virtual void after_call(Caller& /*caller*/) {}
  // Called before each call that changes or syncs a file, and again after it if it has succeeded.
  virtual bool watches_file_calls() const { return false; }
  virtual void on_file_call(const FileCall& /*call*/, bool /*is_after*/) {}
  // A program has come across a regular file of this computer, which was written at this time, in
  // seconds since 1970. Only the observer of the program that boots a machine is told.
  virtual void on_host_file(const std::string& /*path*/, std::int64_t /*written_at*/) {}
  // The run depends on this path of this computer, whether or not it exists, or on the names in
  // this directory. The same observer is told.
  virtual void on_host_path(const std::string& /*path*/, bool /*is_listed*/) {}
  // A process has loaded a new program.
  virtual void on_execution(const Execution& /*execution*/) {}
};

}  // namespace keelson::packaged
