// Tested by tests/core/runtime/unwinding_test.cc and tests/tools/gtest/specimens.cc.
#include "core/runtime/unwinding.h"

#include <atomic>
#include <cstdlib>
#include <exception>
#include <initializer_list>
#include <memory>
#include <string>
#include <typeinfo>
#include <utility>

#include "core/base/check.h"

// The C++ runtime's reader of exception tables. No header declares it.
extern "C" _Unwind_Reason_Code __gxx_personality_v0(int, _Unwind_Action, _Unwind_Exception_Class,
                                                    _Unwind_Exception*, _Unwind_Context*);
// This is null in a program without LeakSanitizer.
extern "C" [[gnu::weak]] void __lsan_ignore_object(const void* object);
// These are null in a program without AddressSanitizer.
extern "C" [[gnu::weak]] void __asan_handle_no_return();
extern "C" [[gnu::weak]] void* __asan_get_current_fake_stack();
extern "C" [[gnu::weak]] void* __asan_addr_is_in_fake_stack(void* fake_stack, void* address,
                                                            void** begin, void** end);

namespace keelson {

namespace {

// The exception of a dying fiber. Each base has its own address, so the address that a handler
// would receive tells which type it catches.
template <typename Base>
struct Padded : Base {
  char padding = 0;
};
struct AnyType {};
struct Death : Padded<AnyType>, Padded<FiberKilled>, Padded<Unwinding::Complete> {};

struct DyingFiber {
  Fiber* fiber = nullptr;
  Death* death = nullptr;
};

struct Kills {
  DyingFiber dying;
  std::uint32_t waits_after_cancel = 0;
  std::uint64_t abandoned_stacks = 0;
};
constinit thread_local Kills kills;
constinit std::atomic<std::terminate_handler> next_terminate_handler = nullptr;

// In the ABI, the unwinder's header lies just before the thrown object.
_Unwind_Exception* header_of(Death* death) {
  return reinterpret_cast<_Unwind_Exception*>(death) - 1;
}

Death* allocate_death() {
  void* const memory = abi::__cxa_allocate_exception(sizeof(Death));
  abi::__cxa_init_primary_exception(memory, const_cast<std::type_info*>(&typeid(Death)), nullptr);
  return new (memory) Death;
}

void put_first(std::terminate_handler handler) {
  if (std::get_terminate() == handler) return;
  const std::terminate_handler before = std::set_terminate(handler);
  if (before != handler) next_terminate_handler = before;
}

// AddressSanitizer moves a function's locals to a fake stack. The function must find them again
// after a call, so the real stack points to each such frame.
[[gnu::no_sanitize_address]] void excuse_fake_frame(void* address) {
  if (__asan_get_current_fake_stack == nullptr) return;
  void* begin = nullptr;
  void* end = nullptr;
  __asan_addr_is_in_fake_stack(__asan_get_current_fake_stack(), address, &begin, &end);
  for (auto* word = static_cast<void**>(begin); word < end; ++word) __lsan_ignore_object(*word);
}

[[gnu::noinline, gnu::no_sanitize_address]] void excuse_stack(const void* stack_top) {
  for (auto* word = static_cast<void**>(__builtin_frame_address(0)); word < stack_top; ++word) {
    __lsan_ignore_object(*word);
    excuse_fake_frame(*word);
  }
}

[[gnu::noinline]] void excuse_leaks(std::initializer_list<const void*> roots,
                                    const void* stack_top) {
  if (__lsan_ignore_object == nullptr) return;
  for (const void* const root : roots) __lsan_ignore_object(root);
  __builtin_unwind_init();  // This saves the registers, which may hold the only pointers.
  excuse_stack(stack_top);
  asm volatile("");  // A tail call would give the saved registers up too early.
}

}  // namespace

void Unwinding::cancel(Fiber& fiber) {
  if (fiber.ended()) return;
  CHECK(fiber.state_ == Fiber::State::fresh || fiber.state_ == Fiber::State::suspended);
  put_first(on_terminate);
  fiber.state_ = Fiber::State::killed;
  const std::uint32_t outer_waits = std::exchange(kills.waits_after_cancel, 0);
  fiber.switch_to();  // suspend() calls proceed(). In a fresh fiber, run() returns at once.
  kills.waits_after_cancel = outer_waits;
}

void Unwinding::let_die(Fiber& fiber) {
  const DyingFiber outer = std::exchange(kills.dying, {&fiber, allocate_death()});
  cancel(fiber);
  abi::__cxa_free_exception(std::exchange(kills.dying, outer).death);
  if (fiber.ended()) return;
  // The fiber has called leave(). The destructor of its context would resume it.
  std::construct_at(&fiber.context_);
  fiber.stacks_.give_back(fiber.stack_);
  fiber.state_ = Fiber::State::ended;
}

void Unwinding::proceed() {
  if (!is_dying()) throw FiberKilled{};
  ++ExceptionState::of_thread().uncaught;  // A scope guard must not take this for a success.
  if (__asan_handle_no_return != nullptr) __asan_handle_no_return();  // It only sees a throw.
  _Unwind_ForcedUnwind(header_of(kills.dying.death), before_frame, nullptr);
  abandon();
}

_Unwind_Reason_Code Unwinding::before_frame(int version, _Unwind_Action actions,
                                            _Unwind_Exception_Class, _Unwind_Exception* exception,
                                            _Unwind_Context* frame, void*) {
  if ((actions & _UA_END_OF_STACK) != 0) abandon();
  if (__gxx_personality_v0(version, _UA_SEARCH_PHASE, exception->exception_class, exception,
                           frame) != _URC_HANDLER_FOUND) {
    return _URC_NO_REASON;
  }
  const void* const caught_as = abi::__cxa_get_exception_ptr(exception);
  if (caught_as == static_cast<FiberKilled*>(kills.dying.death)) {
    // A forced unwinding passes over typed handlers, so an ordinary exception takes the last step.
    --ExceptionState::of_thread().uncaught;
    throw FiberKilled{};
  }
  if (caught_as != static_cast<Complete*>(kills.dying.death)) abandon();
  Fiber::current()->body_ = Task();
  Fiber::current()->state_ = Fiber::State::ended;  // AddressSanitizer may now free its fake stack.
  leave();
}

void Unwinding::permit_wait() {
  constexpr std::uint32_t kWaitsOfAnEndlessLoop = 10'000;
  stop_if_dying();
  if (std::uncaught_exceptions() > 0) return;
  if (++kills.waits_after_cancel < kWaitsOfAnEndlessLoop) proceed();
  refuse(*Fiber::current(),
         "a loop swallows the cancellation in catch (...); put "
         "`catch (const keelson::FiberKilled&) { throw; }` before that handler");
}

// A cancellation that meets noexcept ends here. So does a death where GCC has compiled noexcept
// as a cleanup that calls std::terminate(), which before_frame() cannot see.
void Unwinding::on_terminate() {
  if (is_dying()) abandon();
  const Fiber* const fiber = Fiber::current();
  const std::type_info* const type = abi::__cxa_current_exception_type();
  if (fiber != nullptr && fiber->is_being_killed() &&
      (type == nullptr || *type == typeid(FiberKilled))) {
    refuse(*fiber,
           "it waits in a noexcept function or a destructor; join it first, or declare "
           "the function noexcept(false)");
  }
  if (const auto next = next_terminate_handler.exchange(nullptr)) next();
  std::abort();
}

void Unwinding::abandon() {
  ++kills.abandoned_stacks;
  // The captures are abandoned too. They and the caught exceptions are not on the stack.
  const Task* const captures = new Task(std::move(Fiber::current()->body_));
  excuse_leaks({captures, ExceptionState::of_thread().caught}, Fiber::current()->stack_.sp);
  // The fake stack stays, because fibers that die later may refer to the abandoned objects.
  Fiber::current()->state_ = Fiber::State::running;
  leave();
}

void Unwinding::leave() {
  Fiber::suspend();
  std::abort();  // let_die() never resumes the fiber.
}

bool Unwinding::is_dying() {
  return kills.dying.fiber != nullptr && kills.dying.fiber == Fiber::current();
}

void Unwinding::stop_if_dying() {
  if (is_dying()) proceed();
}

std::uint64_t Unwinding::abandoned_stacks() {
  return kills.abandoned_stacks;
}

void Unwinding::refuse(const Fiber& fiber, const char* why) {
  const std::string text = "fiber '" + fiber.name() + "' cannot be cancelled: " + why;
  check_failed(text.c_str(), __FILE__, __LINE__);
}

}  // namespace keelson
