// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/processes/process.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

Process::Process(Kernel& its_kernel, int its_id, int its_parent)
    : kernel(its_kernel),
      id(its_id),
      parent(its_parent),
      group(its_id),
      session(its_id),
      nothing_(its_kernel.env.scheduler),
      fibers_(its_kernel.env.scheduler) {}

Process::~Process() {
  fibers_.stop();
  reap();
}

void Process::inherit(const Process& from, bool borrows_memory) {
  CHECK(threads_.empty());
  borrows_memory_ = borrows_memory;
  group = from.group;
  session = from.session;
  user = from.user;
  group_of_user = from.group_of_user;
  working_directory = from.working_directory;
  executable = from.executable;
  mask_of_modes = from.mask_of_modes;
  dispositions = from.dispositions;
  replaced = from.replaced;
  descriptors_ = from.descriptors_;
}

void Process::on_exec(std::string path) {
  executable = std::move(path);
  borrows_memory_ = false;
  replaced.clear();
  for (Disposition& disposition : dispositions) {
    constexpr std::uint64_t kIgnore = 1;  // SIG_IGN, which alone is kept.
    if (disposition.handler != kIgnore) disposition = {};
  }
  for (const int descriptor : descriptors()) {
    if (closes_on_exec(descriptor)) close(descriptor);
  }
  kernel.changed();
}

// --- threads ---

Thread& Process::add_thread(std::unique_ptr<Tracee> tracee, int thread_id) {
  CHECK(!is_ending_ && !threads_.contains(thread_id));
  if (threads_.empty()) real_id = tracee->id();
  auto& thread = threads_[thread_id];
  thread = std::make_unique<Thread>(*this, std::move(tracee), thread_id);
  fibers_.spawn(fmt::format("thread {}", thread_id), [this, &its = *thread] {
    its.live();
    on_end(its);
  });
  return *thread;
}

Thread* Process::find_thread(int thread_id) {
  const auto found = threads_.find(thread_id);
  return found == threads_.end() ? nullptr : found->second.get();
}

void Process::on_end(Thread& thread) {
  CHECK(thread.is_over);
  kernel.futexes.on_end(thread);
  const bool is_last =
      std::ranges::all_of(threads_, [](const auto& each) { return each.second->is_over; });
  if (is_last) end_here(thread.exit_status << 8);
  // The real kernel keeps the first thread until all others are gone.
  if (thread.id == id) return;
  thread.tracee().wait_for_end();
  threads_.erase(thread.id);
}

// --- its end ---

void Process::end(int wait_status, std::string why) {
  if (is_ending_) return;
  CHECK(!has_ended_);
  is_ending_ = true;
  wait_status_ = wait_status;
  why_ = std::move(why);
  kernel.changed();
  // Not by one of the fibers that end.
  kernel.spawn("end of process", [this] {
    fibers_.stop();
    for (const auto& [thread_id, thread] : threads_) {
      if (!thread->is_over) kernel.futexes.leave_mutexes(*thread);
    }
    reap();
    descriptors_.clear();
    kernel.segments.on_end(id);
    has_ended_ = true;
    kernel.on_end(*this);
  });
}

void Process::end_here(int wait_status, std::string why) {
  end(wait_status, std::move(why));
  while (true) (void)nothing_.wait(Deadline::never());
}

void Process::reap() {
  if (real_id == 0) return;
  kill(std::exchange(real_id, 0), SIGKILL);
  // The real kernel reports the first thread when all others are gone.
  for (auto each = threads_.rbegin(); each != threads_.rend(); ++each) {
    each->second->tracee().wait_for_end();
  }
  threads_.clear();
}

// --- descriptors ---

int Process::open(std::shared_ptr<posix::Description> description, bool closes_on_exec, int least) {
  CHECK(description != nullptr && least >= 0);
  int descriptor = least;
  for (auto next = descriptors_.lower_bound(least);
       next != descriptors_.end() && next->first == descriptor; ++next) {
    ++descriptor;
  }
  CHECK(!descriptors_.contains(descriptor));
  descriptors_[descriptor] = {std::move(description), closes_on_exec};
  return descriptor;
}

std::shared_ptr<posix::Description> Process::find(int descriptor) const {
  const auto found = descriptors_.find(descriptor);
  return found == descriptors_.end() ? nullptr : found->second.description;
}

void Process::replace(int descriptor, std::shared_ptr<posix::Description> description,
                      bool closes_on_exec) {
  CHECK(description != nullptr && descriptor >= 0);
  descriptors_[descriptor] = {std::move(description), closes_on_exec};
}

bool Process::close(int descriptor) {
  const auto found = descriptors_.find(descriptor);
  if (found == descriptors_.end()) return false;
  const auto last = std::move(found->second.description);  // It ends after the table has changed.
  descriptors_.erase(found);
  return true;
}

std::vector<int> Process::descriptors() const {
  std::vector<int> all;
  for (const auto& [descriptor, open] : descriptors_) all.push_back(descriptor);
  return all;
}

bool Process::closes_on_exec(int descriptor) const {
  const auto found = descriptors_.find(descriptor);
  return found != descriptors_.end() && found->second.closes_on_exec;
}

void Process::set_closes_on_exec(int descriptor, bool closes) {
  CHECK(descriptors_.contains(descriptor));
  descriptors_[descriptor].closes_on_exec = closes;
}

// --- signals ---

void Process::set_alarm(Duration span, Duration interval) {
  const std::uint64_t setting = ++alarm_settings_;
  if (span == Duration::zero()) return;
  fibers_.spawn("alarm", [this, setting, interval, next = kernel.clocks.in(span).at]() mutable {
    while (true) {
      kernel.env.scheduler.sleep_until(next);
      if (alarm_settings_ != setting) return;
      CHECK(interval >= Duration::zero());
      siginfo_t about = {};
      about.si_signo = SIGALRM;
      signal(SIGALRM, about);
      if (interval == Duration::zero()) return;
      next = next + interval;
    }
  });
}

bool Process::ignores(int signal) const {
  constexpr std::uint64_t kIgnore = 1;  // SIG_IGN
  const std::uint64_t handler = dispositions.at(static_cast<std::size_t>(signal)).handler;
  const bool is_harmless = signal == SIGCHLD || signal == SIGURG || signal == SIGWINCH ||
                           signal == SIGCONT || signal == SIGSTOP || signal == SIGTSTP;
  return handler == kIgnore || (handler == 0 && is_harmless);
}

void Process::signal(int number, const siginfo_t& about, Thread* thread) {
  CHECK(number >= 1 && number <= 64);
  if (is_ending_) return;
  if (number == SIGKILL) return end(SIGKILL, "ended by SIGKILL");
  (thread != nullptr ? thread->signals : signals).emplace(number, about);
  for (const auto& [thread_id, each] : threads_) each->look_at_signals();
  kernel.changed();
}

}  // namespace keelson::packaged
