// Tested by tests/sim/kernel/debugger_test.py.
#include "sim/kernel/debugger/debugger.h"

#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "core/base/check.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/kernel.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

// Starts gdb, which connects to that socket. Returns 0 if it cannot be started.
pid_t spawn_gdb(const Process& process, const std::string& socket) {
  const std::string program = program_on_host(process);
  const std::string libraries = "set sysroot " + root_on_host(process);
  const std::string connect = "target remote " + socket;
  const char* const arguments[] = {"gdb",           "-q",  "-iex",          libraries.c_str(),
                                   program.c_str(), "-ex", connect.c_str(), nullptr};
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t id = 0;
  const int error =
      posix_spawnp(&id, "gdb", nullptr, &attributes, const_cast<char* const*>(arguments), environ);
  posix_spawnattr_destroy(&attributes);
  return error == 0 ? id : 0;
}

bool is_alive(const Thread* thread) {
  return thread != nullptr && !thread->is_over && !thread->tracee().has_ended();
}

// Returns null if no thread is alive.
Thread* youngest_thread(const Kernel& kernel) {
  Thread* youngest = nullptr;
  for (const auto& [id, process] : kernel.processes()) {
    for (const auto& [thread_id, thread] : process->threads()) {
      if (is_alive(thread.get())) youngest = thread.get();
    }
  }
  return youngest;
}

}  // namespace

Debugger::Debugger(Then then) : then_(then) {}

Debugger::~Debugger() {
  wait_for_gdb();
}

Debugger* Debugger::present() {
  return dynamic_cast<Debugger*>(DebugHooks::present());
}

// --- what the simulated kernel tells ---

void Debugger::on_call(const Thread& thread) {
  const Kernel* const kernel = &thread.process.kernel;
  std::erase_if(callers_, [kernel](const Caller& each) { return each.kernel == kernel; });
  callers_.push_back({kernel, thread.process.id, thread.id});
}

void Debugger::on_end(const Kernel& kernel) {
  // Its machine has crashed, or the run ends.
  if (watched_ != nullptr && &watched_->kernel == &kernel) on_end(*watched_);
  std::erase(kernels_, &kernel);
}

void Debugger::on_end(const Process& process) {
  if (&process != watched_) return;
  watched_ = nullptr;
  if (gdb_) gdb_->tell_end(process.wait_status());
}

bool Debugger::is_watched(const Thread& thread) const {
  return gdb_ != nullptr && &thread.process == watched_;
}

void Debugger::before_run(Thread& thread) {
  if (!is_watched(thread)) return;
  if (gdb_->is_interrupted()) serve(thread, SIGINT);
  while (is_watched(thread) && stepping_ == thread.id && !thread.tracee().has_more_to_tell()) {
    if (crosses_call_) {
      serve(thread, SIGTRAP);
    } else {
      (void)step(thread);
    }
  }
}

bool Debugger::step(Thread& thread) {
  Tracee& tracee = thread.tracee();
  const auto owns_trap = [&](const auto& hooks) { return hooks->owns_trap(thread); };
  while (!tracee.step()) {
    const bool is_breakpoint = is_watched(thread) && tracee.has_trapped() &&
                               std::ranges::none_of(thread.kernel.hooks, owns_trap);
    if (!is_breakpoint) {
      crosses_call_ = stepping_ == thread.id;
      return false;
    }
    CHECK(tracee.run() == Tracee::Stop::signal);
    serve(thread, SIGTRAP);
  }
  if (is_watched(thread) && stepping_ == thread.id) serve(thread, SIGTRAP);
  return true;
}

bool Debugger::on_trap(Thread& thread) {
  if (!is_watched(thread) || thread.tracee().stop_signal() != SIGTRAP) return false;
  serve(thread, SIGTRAP);
  return true;
}

std::optional<std::uint8_t> Debugger::byte_under_breakpoint(const Thread& thread,
                                                            std::uint64_t address) const {
  return is_watched(thread) ? gdb_->byte_under_breakpoint(address) : std::nullopt;
}

void Debugger::on_crash(Thread& thread, int signal) {
  if (is_watched(thread)) return serve(thread, signal);
  if (stops_at_crash_) begin(thread, signal);
}

// --- stopping ---

bool Debugger::stop(const std::string& machine) {
  // What led here may be a call of a process that is ending.
  std::erase_if(callers_, [this](const Caller& each) {
    return std::ranges::find(kernels_, each.kernel) == kernels_.end();
  });
  for (const bool is_exact : {true, false}) {
    for (auto each = callers_.rbegin(); each != callers_.rend(); ++each) {
      const auto kernel = std::ranges::find(kernels_, each->kernel);
      if (is_exact && (*kernel)->machine.name() != machine) continue;
      Process* const process = (*kernel)->find_process(each->process);
      Thread* thread = process == nullptr ? nullptr : process->find_thread(each->thread);
      if (!is_alive(thread)) thread = youngest_thread(**kernel);
      if (thread == nullptr) continue;
      begin(*thread, SIGTRAP);
      return true;
    }
  }
  return false;
}

void Debugger::print_all(const Thread& chosen) const {
  for (const Kernel* const kernel : kernels_) {
    for (const auto& [id, process] : kernel->processes()) {
      if (process->has_ended()) continue;
      fmt::print("  {}: process {}, {}\n", kernel->machine.name(), id, process->executable);
      for (const auto& [thread_id, thread] : process->threads()) {
        if (thread->is_over || thread->tracee().has_ended()) continue;
        fmt::print("  {} thread {} {}{}\n", thread.get() == &chosen ? "=>" : "  ", thread_id,
                   thread->occupation(), kernel->upper.source_of(*thread, true));
      }
    }
  }
}

void Debugger::begin(Thread& thread, int signal) {
  const sim::TripwireLifted lifted;  // The run stands still, and sees nothing of this.
  stops_at_crash_ = false;
  if (signal != SIGTRAP) fmt::print("SIG{} comes to the marked thread\n", sigabbrev_np(signal));
  print_all(thread);
  std::fflush(stdout);
  if (then_ == Then::ends) std::_Exit(0);  // The real kernel ends the processes.
  if (!start_gdb(thread.process)) return;
  watched_ = &thread.process;
  serve(thread, signal);
}

void Debugger::serve(Thread& thread, int signal) {
  const sim::TripwireLifted lifted;
  stepping_ = 0;
  crosses_call_ = false;
  const GdbServer::Order order = gdb_->serve(thread, signal);
  switch (order.kind) {
    case GdbServer::Order::Kind::run:
      return;
    case GdbServer::Order::Kind::step:
      stepping_ = order.thread;
      return;
    case GdbServer::Order::Kind::leave:
      return wait_for_gdb();
    case GdbServer::Order::Kind::end:
      wait_for_gdb();
      std::_Exit(0);
  }
}

// --- gdb ---

bool Debugger::start_gdb(const Process& process) {
  sockaddr_un address = {};
  // TMPDIR may name no directory, or one whose path is too long for a socket.
  std::error_code unusable;
  const std::string name = fmt::format("keelson-gdb-{}", getpid());
  std::string path = std::filesystem::temp_directory_path(unusable) / name;
  if (unusable || path.size() >= sizeof address.sun_path) path = P_tmpdir "/" + name;
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK(listener >= 0);
  unlink(path.c_str());
  const bool listens =
      bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      listen(listener, 1) == 0;
  if (listens) gdb_process_ = spawn_gdb(process, path);
  if (gdb_process_ == 0) fmt::print("gdb cannot be started: is it installed?\n");
  while (gdb_process_ != 0) {
    pollfd ready = {.fd = listener, .events = POLLIN, .revents = 0};
    constexpr int kPatienceMs = 100;
    if (poll(&ready, 1, kPatienceMs) == 1) {
      gdb_ = std::make_unique<GdbServer>(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
      std::signal(SIGINT, SIG_IGN);  // Ctrl-C is meant for gdb.
      break;
    }
    if (waitpid(gdb_process_, nullptr, WNOHANG) == gdb_process_) gdb_process_ = 0;
  }
  close(listener);
  unlink(path.c_str());
  return gdb_ != nullptr;
}

void Debugger::wait_for_gdb() {
  gdb_.reset();
  watched_ = nullptr;
  stepping_ = 0;
  if (gdb_process_ == 0) return;
  while (waitpid(gdb_process_, nullptr, 0) < 0 && errno == EINTR) continue;
  gdb_process_ = 0;
  remove_root_on_host();
  std::signal(SIGINT, SIG_DFL);
}

}  // namespace keelson::packaged
