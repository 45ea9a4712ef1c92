// Tested by tests/sim/posix/program_test.cc.
#include <pthread.h>

#include <cstring>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/image.h"

namespace keelson::posix {

namespace {

int call_create(Call& call, pthread_t* made, const pthread_attr_t* attributes, void* (*body)(void*),
                void* argument) {
  int state = PTHREAD_CREATE_JOINABLE;
  if (attributes != nullptr) pthread_attr_getdetachstate(attributes, &state);
  // Until this is cleared, the C++ library takes a wait for a local static for recursion.
  auto* const is_alone = static_cast<char*>(call.process().image.find("__libc_single_threaded"));
  CHECK(is_alone != nullptr);
  *is_alone = 0;
  Thread& thread = call.process().run_thread(
      "thread", [body, argument](Thread& itself) { itself.result = body(argument); });
  thread.blocked_signals = call.thread().blocked_signals;
  thread.is_detached = state == PTHREAD_CREATE_DETACHED;
  *made = thread.id;
  return 0;
}

// What compilers call for a `thread_local` variable: `module` is the number of a shared object.
struct PlaceOfVariable {
  std::size_t module;
  std::size_t offset;
};

void* call_variable(Call& call, const PlaceOfVariable* place) {
  const ThreadVariables& all = call.process().image.thread_variables().at(place->module);
  if (all.shared != nullptr) return all.shared + place->offset;
  char*& known = call.thread().variables[place->module];
  if (known == nullptr) {
    known = static_cast<char*>(call.process().heap.allocate(all.size, all.alignment));
    std::memset(known, 0, all.size);
    std::memcpy(known, all.at_first.data(), all.at_first.size());
  }
  return known + place->offset;
}

// The state is in the program's memory, because no call announces a new flag at an old address.
int call_once(Process& process, pthread_once_t* once, void (*routine)()) {
  constexpr pthread_once_t kRunning = 1, kDone = 2;
  while (*once == kRunning) {
    const Call waiting;  // Its end gives this thread its variables back, which the routine needs.
    (void)process.threads.hold(once)->waiters.wait(Deadline::never());
  }
  if (*once == kDone) return 0;
  // If the routine throws, the next caller runs it again.
  struct Attempt {
    Threads& threads;
    pthread_once_t* flag;
    ~Attempt() {
      if (*flag != kDone) *flag = PTHREAD_ONCE_INIT;
      threads.meeting(flag).waiters.notify_all();
      threads.forget_meeting(flag);
    }
  } const attempt{process.threads, once};
  *once = kRunning;
  routine();
  *once = kDone;
  return 0;
}

}  // namespace

void add_calls_of_threads(Calls& calls) {
  calls.answer<&call_create>({"pthread_create"});
  calls.answer<&call_variable>({"__tls_get_addr"});
  calls.answer<&call_once>({"pthread_once"});
  calls.answer({"pthread_detach"}, [](Process& process, pthread_t id) {
    Thread* const thread = process.threads.find(id);
    if (thread == nullptr) return ESRCH;
    thread->is_detached = true;
    if (thread->ended.is_set()) process.threads.forget(id);
    return 0;
  });
  // The first one has the number of the process.
  calls.answer({"gettid"},
               [](Call& call) { return kProcessNumber - 1 + static_cast<int>(call.thread().id); });
  calls.answer({"pthread_join"}, [](Process& process, pthread_t id, void** result) {
    Thread* const thread = process.threads.find(id);
    if (thread == nullptr) return ESRCH;
    (void)thread->ended.wait(Deadline::never());
    if (result != nullptr) *result = thread->result;
    process.threads.forget(id);
    return 0;
  });
  calls.answer({"pthread_self", "thrd_current"}, [](Call& call) { return call.thread().id; });
  calls.answer({"pthread_exit"},
               [](Call& call, void* result) { call.process().end_thread(call.thread(), result); });
  calls.answer({"__cxa_thread_atexit_impl"}, [](Call& call, void (*destructor)(void*),
                                                void* variable, void*) {
    call.thread().destructors.emplace_back([destructor, variable] { destructor(variable); });
    return 0;
  });
  calls.answer({"pthread_key_create"},
               [](Process& process, pthread_key_t* key, void (*destructor)(void*)) {
                 *key = process.threads.add_key(destructor);
                 return 0;
               });
  calls.answer({"pthread_key_delete"}, [](Process& process, pthread_key_t key) {
    process.threads.forget_key(key);
    return 0;
  });
  calls.answer({"pthread_getspecific"}, [](Call& call, pthread_key_t key) {
    const auto found = call.thread().values.find(key);
    return found == call.thread().values.end() ? nullptr : found->second;
  });
  calls.answer({"pthread_setspecific"}, [](Call& call, pthread_key_t key, void* value) {
    call.thread().values[key] = value;
    return 0;
  });
  calls.ignore({"pthread_setname_np", "pthread_setaffinity_np", "pthread_setschedparam",
                "pthread_setcancelstate", "pthread_setcanceltype", "pthread_testcancel"});
}

}  // namespace keelson::posix
