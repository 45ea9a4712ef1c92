// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/process.h"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/image.h"

namespace keelson::posix {

namespace {

// Whose call of the C library it is: that has no argument through which it could be told. Set
// whenever the program runs on, as it waits nowhere but in such calls.
constinit thread_local Thread* running = nullptr;

// The plain longjmp(). Fortified builds replace it by one that treats a change of stacks as an
// error.
extern "C" [[noreturn]] void plain_longjmp(std::jmp_buf, int) noexcept __asm__("longjmp");

std::uint64_t bit_of(int signal) {
  CHECK(signal >= 1 && signal <= 64);
  return std::uint64_t{1} << (signal - 1);
}

bool is_ignored_by_default(int signal) {
  return signal == SIGCHLD || signal == SIGURG || signal == SIGWINCH || signal == SIGCONT;
}

// What is written to standard output and error goes to the machine's log, line by line.
class Console : public Description {
 public:
  using Description::Description;

  Outcome write(BytesView octets) override {
    line_ += octets;
    for (std::size_t end = line_.find('\n'); end != Bytes::npos; end = line_.find('\n')) {
      kernel_.env.log.event("program", BytesView(line_).substr(0, end));
      line_.erase(0, end + 1);
    }
    return static_cast<Outcome>(octets.size());
  }
  Outcome read(std::span<char>) override { return 0; }
  // Ends an unfinished last line when the process ends, so that it is logged, too.
  void end_line() {
    if (!line_.empty()) write("\n");
  }
  std::uint32_t ready() const override { return kWritable; }
  // A terminal to streams, which write each line at once then, though isatty() says no.
  void fill(struct stat& about) const override {
    constexpr unsigned kTerminal = 136;
    about.st_mode = S_IFCHR | 0620;
    about.st_rdev = makedev(kTerminal, 0);
  }

 private:
  Bytes line_;
};

}  // namespace

Process::Process(Env& world, sim::Heap& its_heap, const Surroundings& its_surroundings,
                 Image& its_image)
    : Kernel(world, its_surroundings),
      heap(its_heap),
      image(its_image),
      files(*this, world),
      threads(*this, world.scheduler),
      ended_(world.scheduler),
      nothing_(world.scheduler),
      fibers_(world.scheduler) {
  for (int descriptor = 0; descriptor < 3; ++descriptor) open(std::make_shared<Console>(*this));
}

Exit Process::run(std::function<int()> body) {
  run_thread("main", [this, body = std::move(body)](Thread&) { exit(body()); });
  fibers_.spawn("signals", [this] { wait_for_stop(); });
  (void)ended_.wait(Deadline::never());
  fibers_.stop();
  return std::move(exit_);
}

Thread& Process::run_thread(std::string name, std::function<void(Thread&)> body) {
  CHECK(!ended_.is_set());
  Thread& thread = threads.add();
  thread.shared_variables = image.shared_at_first();
  fibers_.spawn(std::move(name), [this, &thread, body = std::move(body)] {
    if (setjmp(thread.beginning) != 0) {
      ThreadIdentity::drop();
      if (!thread.ended.is_set()) Fiber::go_on_unwinding();
      if (thread.is_detached) threads.forget(thread.id);
      return;
    }
    thread.stack.run([&] {
      try {
        let_run(thread);
        thread.identity.take_on();
        body(thread);
        const Call call;
        end_thread(thread, thread.result);
      } catch (const FiberKilled&) {
        // Handled as in guarded(). The fiber may have been killed outside any call, after other
        // threads ran.
      }
      running = &thread;
      leave_program();
    });
  });
  return thread;
}

void Process::let_run(Thread& thread) {
  running = &thread;
  if (running_ == &thread) return;
  CHECK(!thread.ended.is_set());
  const std::span<char> place = image.shared_place();
  if (running_ != nullptr) running_->shared_variables.assign(place.data(), place.size());
  CHECK(thread.shared_variables.size() == place.size());
  std::copy(thread.shared_variables.begin(), thread.shared_variables.end(), place.begin());
  running_ = &thread;
}

void Process::let_go(const Thread& thread) {
  if (running_ == &thread) running_ = nullptr;
}

void Process::end_thread(Thread& thread, void* result) {
  CHECK(&thread == running && !thread.ended.is_set());
  thread.result = result;
  threads.destroy_variables(thread);
  threads.destroy_values(thread);
  thread.ended.set();
  leave_program();
}

// --- signals ---

void Process::wait_for_stop() {
  (void)env.stop_requested.wait(Deadline::never());
  signal_from_outside(SIGTERM);
}

void Process::signal_from_outside(int number) {
  run_thread(fmt::format("SIG{}", sigabbrev_np(number)), [this, number](Thread& thread) {
    // It stands for whichever thread would have it: all of them may block it.
    thread.blocked_signals = threads.blocked_by_all(thread);
    signal(number);
  });
}

void Process::signal(int number) {
  if ((running->blocked_signals & bit_of(number)) != 0) {
    kept_signals_ |= bit_of(number);
    changed();
    return;
  }
  const auto handler = signal_handlers.find(number);
  if (handler != signal_handlers.end()) {
    if (handler->second != SIG_IGN) handler->second(number);
    return;
  }
  if (is_ignored_by_default(number)) return;
  end(128 + number, fmt::format("ended by SIG{}", sigabbrev_np(number)));
}

void Process::handle_kept_signals() {
  for (int number = 1; number <= 64; ++number) {
    if ((kept_signals_ & ~running->blocked_signals & bit_of(number)) == 0) continue;
    kept_signals_ &= ~bit_of(number);
    signal(number);
  }
}

int Process::wait_for_signal(std::uint64_t numbers, Deadline deadline) {
  while ((kept_signals_ & numbers) == 0) {
    if (!wait_for_change(deadline)) return 0;
  }
  const int number = std::countr_zero(kept_signals_ & numbers) + 1;
  CHECK((numbers & bit_of(number)) != 0);
  kept_signals_ &= ~bit_of(number);
  return number;
}

// --- its end ---

void Process::exit(int status) {
  threads.destroy_variables(*running);
  while (!at_exit_.empty()) {
    const auto handler = std::move(at_exit_.back());
    at_exit_.pop_back();
    handler();
  }
  reinterpret_cast<int (*)(std::FILE*)>(image.find("fflush"))(nullptr);
  mappings.write_back();
  end(status, {});
}

Outcome Process::refuse(const std::string& feature, int error) {
  constexpr int kMostRefusals = 10'000;
  CHECK(!feature.empty() && error > 0);
  last_refused_ = feature;
  refused_at_ = env.clock.now();
  const int count = ++refusal_counts_[feature];
  if (count == 1) env.log.event("program", feature + " is not supported");
  if (count == kMostRefusals) end(127, "it keeps repeating a call");
  return -error;
}

void Process::end(int status, std::string why) {
  if (status != 0 && !last_refused_.empty() && refused_at_ == env.clock.now()) {
    why = fmt::format("{}; it had just tried {}, which is not supported",
                      why.empty() ? "it exited with an error" : why, last_refused_);
  }
  for (const auto& [descriptor, open] : descriptors_) {
    if (const auto console = std::dynamic_pointer_cast<Console>(open)) console->end_line();
  }
  if (!ended_.is_set()) exit_ = {.status = status & 0xff, .why = std::move(why)};
  ended_.set();
  while (true) (void)nothing_.wait(Deadline::never());
}

// --- descriptors ---

int Process::open(std::shared_ptr<Description> description, int least) {
  CHECK(description != nullptr && least >= 0);
  int descriptor = least;
  while (descriptors_.contains(descriptor)) ++descriptor;
  descriptors_[descriptor] = std::move(description);
  return descriptor;
}

std::shared_ptr<Description> Process::find(int descriptor) const {
  const auto found = descriptors_.find(descriptor);
  return found == descriptors_.end() ? nullptr : found->second;
}

void Process::replace(int descriptor, std::shared_ptr<Description> description) {
  CHECK(description != nullptr && descriptor >= 0);
  descriptors_[descriptor] = std::move(description);
}

bool Process::close(int descriptor) {
  const auto found = descriptors_.find(descriptor);
  if (found == descriptors_.end()) return false;
  const std::shared_ptr<Description> last = std::move(found->second);  // Ends after the table.
  descriptors_.erase(found);
  return true;
}

// --- calls ---

void leave_program() {
  CHECK(running != nullptr);
  plain_longjmp(running->beginning, 1);
}

int& error_of_program() {
  CHECK(running != nullptr);
  return running->process.image.error();
}

Call::Call() : thread_(*running), is_first_(!std::exchange(running->is_in_call, true)) {
  thread_.error = error_of_program();
  if (is_first_) ThreadIdentity::drop();
}

Call::~Call() {
  thread_.process.let_run(thread_);
  error_of_program() = thread_.error;
  thread_.is_in_call = !is_first_;
  if (is_first_) thread_.identity.take_on();
}

Process& Call::process() const {
  return thread_.process;
}

long Call::tell(Outcome outcome) {
  if (outcome >= 0) return outcome;
  CHECK(outcome > -4096);  // As far as the kernel's errors go.
  thread_.error = static_cast<int>(-outcome);
  return -1;
}

}  // namespace keelson::posix
