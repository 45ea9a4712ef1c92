// Tested by tests/core/runtime/scheduler_test.cc.
#include "core/runtime/fiber.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/unwinding.h"
#include "core/runtime/waiting_fiber.h"

// These are null in a program without AddressSanitizer. A program may have it although this file
// was compiled without it.
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** saved, const void* bottom, size_t size);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* saved, const void** bottom, size_t* size);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void* begin, size_t size);
}

// These are null in a program without ThreadSanitizer.
extern "C" {
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned flags);
[[gnu::weak]] void __tsan_destroy_fiber(void* fiber);
[[gnu::weak]] void __tsan_switch_to_fiber(void* fiber, unsigned flags);
}

namespace keelson {

namespace {

// Which fiber runs on this thread.
constinit thread_local Fiber* current_fiber = nullptr;
// ExceptionState::of_thread(), which is too slow to call at each switch. The state is empty
// whenever the stack changes: a side that handles an exception keeps it on its own stack.
constinit thread_local ExceptionState* thread_exceptions = nullptr;

class ExceptionsSetAside {
 public:
  ExceptionsSetAside() {
    thread_exceptions = &ExceptionState::of_thread();
    own_ = std::exchange(*thread_exceptions, {});
  }
  ~ExceptionsSetAside() { *thread_exceptions = own_; }

 private:
  ExceptionState own_;
};

constexpr std::size_t kGuardSize = 4096;

// Tells AddressSanitizer that the stack is about to change. `saved` keeps the fake stack of the
// side that is left; nullptr when that side ends.
void leave_stack(void** saved, const void* bottom, std::size_t size) {
  if (__sanitizer_start_switch_fiber == nullptr) [[likely]] return;
  __sanitizer_start_switch_fiber(saved, bottom, size);
}

void arrive_on_stack(void* saved, const void** left_bottom, std::size_t* left_size) {
  if (__sanitizer_finish_switch_fiber == nullptr) [[likely]] return;
  __sanitizer_finish_switch_fiber(saved, left_bottom, left_size);
}

// AddressSanitizer frees the fake stack here, so this function must not keep its locals there.
[[noreturn, gnu::no_sanitize_address]] void leave_for_good(boost::context::fiber& resumer,
                                                           const void* bottom, std::size_t size) {
  leave_stack(nullptr, bottom, size);
  resumer = std::move(resumer).resume();
  std::abort();
}

// Gives Boost.Context a stack that is already there.
struct PooledStack {
  StackPool* pool;
  boost::context::stack_context allocate() { CHECK(false); return {}; }
  void deallocate(boost::context::stack_context& stack) { pool->give_back(stack); }
};

const char* bottom_of(const boost::context::stack_context& stack) {
  return static_cast<const char*>(stack.sp) - stack.size;
}

bool has_tsan() {
  return __tsan_switch_to_fiber != nullptr;
}

// ThreadSanitizer's state of the stack's latest fiber. It is kept in the lowest word of the stack,
// which is null in a new mapping.
void*& tsan_fiber_of(const boost::context::stack_context& stack) {
  return *reinterpret_cast<void**>(static_cast<char*>(stack.sp) - stack.size);
}

// A state cannot be used again, because it lists the calls from which its fiber never returned.
void replace_tsan_fiber(const boost::context::stack_context& stack, void* next) {
  if (void* const old = std::exchange(tsan_fiber_of(stack), next)) __tsan_destroy_fiber(old);
}

// Calls `jump`, which goes to the stack and comes back. ThreadSanitizer lists the open calls of
// each fiber, so both of its switches must be made in one function.
template <typename Jump>
void visit_stack(const boost::context::stack_context& stack, Jump jump) {
  void* visitor = nullptr;
  if (has_tsan()) [[unlikely]] {
    visitor = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(tsan_fiber_of(stack), 0);
  }
  jump();
  if (visitor != nullptr) [[unlikely]] {
    __tsan_switch_to_fiber(visitor, 0);
  }
}

// Calls `create`, in which Boost.Context opens the stack's first frame. That frame must not lie
// on the creator's fake stack, which may end first. AddressSanitizer uses none during a switch.
template <typename Create>
void begin_stack(const boost::context::stack_context& stack, Create create) {
  void* fake_stack = nullptr;
  const void* own_bottom = nullptr;
  std::size_t own_size = 0;
  leave_stack(&fake_stack, bottom_of(stack), stack.size);
  visit_stack(stack, create);
  arrive_on_stack(fake_stack, &own_bottom, &own_size);
  leave_stack(&fake_stack, own_bottom, own_size);
  arrive_on_stack(fake_stack, nullptr, nullptr);
}

}  // namespace

StackPool::StackPool(std::size_t stack_size) : stack_size_(stack_size) {
  CHECK(stack_size_ % kGuardSize == 0);
}

StackPool::~StackPool() {
  for (const auto& stack : free_) {
    if (has_tsan()) replace_tsan_fiber(stack, nullptr);
    char* bottom = static_cast<char*>(stack.sp) - stack.size;
    munmap(bottom - kGuardSize, stack.size + kGuardSize);
  }
}

boost::context::stack_context StackPool::take() {
  if (!free_.empty()) {
    const auto stack = free_.back();
    free_.pop_back();
    return stack;
  }
  void* mapping = mmap(nullptr, stack_size_ + kGuardSize, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  CHECK(mapping != MAP_FAILED);
  // A protected page splits the mapping, and a process may have only 65,530 mappings by default.
  // Since Linux 6.13 a guard needs none, so a world of a hundred machines has enough stacks.
  constexpr int kInstallGuard = 102;  // MADV_GUARD_INSTALL
  if (madvise(mapping, kGuardSize, kInstallGuard) != 0) {
    CHECK(mprotect(mapping, kGuardSize, PROT_NONE) == 0);
  }
  boost::context::stack_context stack;
  stack.size = stack_size_;
  stack.sp = static_cast<char*>(mapping) + kGuardSize + stack_size_;
  return stack;
}

void StackPool::give_back(boost::context::stack_context stack) {
  // A stack that was unwound may still carry the poison of its last frames.
  if (__asan_unpoison_memory_region != nullptr) {
    __asan_unpoison_memory_region(bottom_of(stack), stack.size);
  }
  free_.push_back(stack);
}

Fiber::Fiber(StackPool& stacks, std::string name, Task body)
    : stacks_(stacks), name_(std::move(name)), body_(std::move(body)), stack_(stacks.take()) {
  if (has_tsan()) replace_tsan_fiber(stack_, __tsan_create_fiber(0));
  begin_stack(stack_, [this] {
    context_ = boost::context::fiber(
        std::allocator_arg, boost::context::preallocated(stack_.sp, stack_.size, stack_),
        PooledStack{&stacks_},
        [this](boost::context::fiber&& resumer) { return run(std::move(resumer)); });
  });
}

Fiber::~Fiber() { kill(); }

Fiber* Fiber::current() { return current_fiber; }

boost::context::fiber Fiber::run(boost::context::fiber&& resumer) {
  arrive_on_stack(nullptr, &resumer_stack_bottom_, &resumer_stack_size_);
  resumer_ = std::move(resumer);
  try {
    if (state_ != State::killed) body_();
  } catch (const Unwinding::Complete&) {
    CHECK(false);  // This handler only marks the frame.
  } catch (const FiberKilled&) {
    CHECK(state_ == State::killed);
  }
  // Captures end on the stack they may refer to. In a killed fiber that is part of the unwinding.
  thread_exceptions->uncaught = state_ == State::killed ? 1 : 0;
  body_ = Task();
  thread_exceptions->uncaught = 0;
  state_ = State::ended;
  leave_stack(nullptr, resumer_stack_bottom_, resumer_stack_size_);
  return std::move(resumer_);
}

void Fiber::switch_to() {
  if (thread_exceptions == nullptr || !thread_exceptions->is_empty()) [[unlikely]] {
    const ExceptionsSetAside aside;
    return switch_to();
  }
  Fiber* const previous = current_fiber;
  current_fiber = this;
  void* fake_stack = nullptr;
  leave_stack(&fake_stack, bottom_of(stack_), stack_.size);
  visit_stack(stack_, [this] { context_ = std::move(context_).resume(); });
  arrive_on_stack(fake_stack, nullptr, nullptr);
  current_fiber = previous;
}

void Fiber::prefetch_stack() const {
  constexpr std::size_t kCacheLine = 64;
  constexpr std::size_t kSavedRegisters = 256;  // A switch pushes them below the last frame.
  constexpr std::size_t kLimit = 16 * 1024;
  const char* const top = static_cast<const char*>(stack_.sp);
  const std::size_t depth = std::min({deepest_suspend_ + kSavedRegisters, kLimit, stack_.size});
#pragma GCC unroll 16
  for (const char* line = top - depth; line < top; line += kCacheLine) {
    __builtin_prefetch(line, /*for writing*/ 0, /*second-level cache*/ 2);
  }
}

void Fiber::resume() {
  CHECK(state_ == State::fresh || state_ == State::suspended);
  state_ = State::running;
  switch_to();
}

void Fiber::kill() {
  if (ended()) return;
  Unwinding::cancel(*this);
  if (!ended()) Unwinding::refuse(*this, "a destructor waits, and the fiber has no scheduler");
}

void Fiber::suspend() {
  Fiber* const self = &waiting_fiber(current_fiber);
  const auto switch_back = [self]() __attribute__((always_inline)) {
    self->state_ = State::suspended;
    const auto depth = reinterpret_cast<std::uintptr_t>(self->stack_.sp) -
                       reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
    self->deepest_suspend_ = static_cast<std::uint32_t>(depth);
    void* fake_stack = nullptr;
    leave_stack(&fake_stack, self->resumer_stack_bottom_, self->resumer_stack_size_);
    self->resumer_ = std::move(self->resumer_).resume();
    arrive_on_stack(fake_stack, &self->resumer_stack_bottom_, &self->resumer_stack_size_);
  };
  if (self->state_ == State::running && thread_exceptions->is_empty()) [[likely]] {
    switch_back();
  } else {
    const State before = self->state_;
    if (before == State::killed) Unwinding::permit_wait();
    const ExceptionsSetAside aside;
    if (before == State::ended) {
      self->state_ = State::suspended;
      leave_for_good(self->resumer_, self->resumer_stack_bottom_, self->resumer_stack_size_);
    }
    switch_back();
    if (self->state_ == State::running) {
      self->state_ = before;
      return;
    }
  }
  if (self->state_ == State::killed) Unwinding::proceed();
}

void Fiber::go_on_unwinding() {
  CHECK(current_fiber != nullptr);
  CHECK(current_fiber->state_ == State::killed);
  Unwinding::proceed();
}

}  // namespace keelson
