// Tested by tests/sim/posix/program_test.cc.
#include <pthread.h>
#include <semaphore.h>

#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/clocks.h"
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

// Forgets what was there, and begins anew.
Meeting& new_meeting(Process& process, const void* place) {
  process.threads.forget_meeting(place);
  return process.threads.meeting(place);
}

Meeting& mutex_at(Process& process, pthread_mutex_t* place) {
  Meeting& mutex = process.threads.meeting(place);
  // C++ makes and destroys its mutexes without a call, so only the memory has the current kind.
  mutex.is_recursive = place->__data.__kind == PTHREAD_MUTEX_RECURSIVE;
  return mutex;
}

// False if somebody else has it.
bool take(Meeting& mutex, std::uint64_t thread) {
  const bool is_again = mutex.is_recursive && mutex.owner == thread;
  if (mutex.owner != 0 && !is_again) return false;
  mutex.owner = thread;
  ++mutex.count;
  return true;
}

// Calls attempt() until it succeeds, and returns 0 or ETIMEDOUT.
template <typename Attempt>
int acquire(Process& process, Meeting& lock, Deadline deadline, const Attempt& attempt) {
  while (!attempt()) {
    if (process.env.clock.now() >= deadline.at) {
      process.pass_time();  // A thread that spins on a lock must let its owner run.
      return ETIMEDOUT;
    }
    (void)lock.waiters.wait(deadline);
  }
  return 0;
}

Deadline at_once(Process& process) {
  return {process.env.clock.now()};
}

int lock_mutex(Call& call, void* place, Deadline deadline) {
  Meeting& mutex = mutex_at(call, static_cast<pthread_mutex_t*>(place));
  return acquire(call, mutex, deadline, [&] { return take(mutex, call.thread().id); });
}

void give_back(Meeting& mutex) {
  if (mutex.count > 0 && --mutex.count > 0) return;
  mutex.owner = 0;
  mutex.waiters.notify_one();
}

int wait(Call& call, pthread_cond_t* place, pthread_mutex_t* mutex, Deadline deadline) {
  // A program may destroy a condition as soon as it has notified all waiters.
  const std::shared_ptr<Meeting> condition = call.process().threads.hold(place);
  give_back(mutex_at(call, mutex));
  const bool is_notified = condition->waiters.wait(deadline);
  CHECK(lock_mutex(call, mutex, Deadline::never()) == 0);
  return is_notified ? 0 : ETIMEDOUT;
}

// Of readers and writers there are `count` readers, or one owner.
int lock_shared(Call& call, void* place, Deadline deadline) {
  Meeting& lock = call.process().threads.meeting(place);
  const int error = acquire(call, lock, deadline, [&] { return lock.owner == 0; });
  if (error == 0) ++lock.count;
  return error;
}

int lock_alone(Call& call, void* place, Deadline deadline) {
  Meeting& lock = call.process().threads.meeting(place);
  const int error =
      acquire(call, lock, deadline, [&] { return lock.owner == 0 && lock.count == 0; });
  if (error == 0) lock.owner = call.thread().id;
  return error;
}

Outcome take(Process& process, sem_t* place, Deadline deadline, Outcome otherwise) {
  Meeting& semaphore = process.threads.meeting(place);
  if (acquire(process, semaphore, deadline, [&] { return semaphore.count > 0; }) != 0) {
    return otherwise;
  }
  --semaphore.count;
  return 0;
}

// Answers the four forms in which pthreads offers each way to lock.
template <int (*lock)(Call&, void*, Deadline)>
void add_forms(Calls& calls, std::string_view plain, std::string_view trying,
               std::string_view timed, std::string_view by_clock) {
  calls.answer({plain},
               [](Call& call, void* place) { return lock(call, place, Deadline::never()); });
  calls.answer({trying}, [](Call& call, void* place) {
    return lock(call, place, at_once(call)) == 0 ? 0 : EBUSY;
  });
  calls.answer({timed}, [](Call& call, void* place, const timespec* until) {
    return lock(call, place, deadline_by(call.process(), CLOCK_REALTIME, *until));
  });
  calls.answer({by_clock}, [](Call& call, void* place, clockid_t clock, const timespec* until) {
    return lock(call, place, deadline_by(call.process(), clock, *until));
  });
}

int call_barrier_wait(Process& process, pthread_barrier_t* place) {
  const std::shared_ptr<Meeting> held = process.threads.hold(place);
  Meeting& barrier = *held;
  if (++barrier.count == barrier.limit) {
    barrier.count = 0;
    ++barrier.turns;
    barrier.waiters.notify_all();
    return PTHREAD_BARRIER_SERIAL_THREAD;
  }
  const std::uint64_t turn = barrier.turns;
  while (barrier.turns == turn) (void)barrier.waiters.wait(Deadline::never());
  return 0;
}

void add_mutexes(Calls& calls) {
  calls.answer({"pthread_mutex_init"},
               [](Process& process, pthread_mutex_t* place, const pthread_mutexattr_t* attributes) {
                 int kind = PTHREAD_MUTEX_NORMAL;
                 if (attributes != nullptr) pthread_mutexattr_gettype(attributes, &kind);
                 process.threads.forget_meeting(place);
                 place->__data.__kind = kind;
                 return 0;
               });
  add_forms<lock_mutex>(calls, "pthread_mutex_lock", "pthread_mutex_trylock",
                        "pthread_mutex_timedlock", "pthread_mutex_clocklock");
  calls.answer({"pthread_mutex_unlock"}, [](Process& process, pthread_mutex_t* place) {
    give_back(mutex_at(process, place));
    return 0;
  });
}

void add_conditions(Calls& calls) {
  calls.answer({"pthread_cond_init"},
               [](Process& process, pthread_cond_t* place, const pthread_condattr_t* attributes) {
                 clockid_t clock = CLOCK_REALTIME;
                 if (attributes != nullptr) pthread_condattr_getclock(attributes, &clock);
                 new_meeting(process, place).is_monotonic = clock != CLOCK_REALTIME;
                 return 0;
               });
  calls.answer({"pthread_cond_wait"},
               [](Call& call, pthread_cond_t* place, pthread_mutex_t* mutex) {
                 return wait(call, place, mutex, Deadline::never());
               });
  calls.answer({"pthread_cond_clockwait"},
               [](Call& call, pthread_cond_t* place, pthread_mutex_t* mutex, clockid_t clock,
                  const timespec* until) {
                 return wait(call, place, mutex, deadline_by(call.process(), clock, *until));
               });
  calls.answer({"pthread_cond_timedwait"}, [](Call& call, pthread_cond_t* place,
                                              pthread_mutex_t* mutex, const timespec* until) {
    Meeting& condition = call.process().threads.meeting(place);
    const clockid_t clock = condition.is_monotonic ? CLOCK_MONOTONIC : CLOCK_REALTIME;
    return wait(call, place, mutex, deadline_by(call.process(), clock, *until));
  });
  calls.answer({"pthread_cond_signal"}, [](Process& process, pthread_cond_t* place) {
    process.threads.meeting(place).waiters.notify_one();
    return 0;
  });
  calls.answer({"pthread_cond_broadcast"}, [](Process& process, pthread_cond_t* place) {
    process.threads.meeting(place).waiters.notify_all();
    return 0;
  });
}

void add_locks_of_readers(Calls& calls) {
  add_forms<lock_shared>(calls, "pthread_rwlock_rdlock", "pthread_rwlock_tryrdlock",
                         "pthread_rwlock_timedrdlock", "pthread_rwlock_clockrdlock");
  add_forms<lock_alone>(calls, "pthread_rwlock_wrlock", "pthread_rwlock_trywrlock",
                        "pthread_rwlock_timedwrlock", "pthread_rwlock_clockwrlock");
  calls.answer({"pthread_rwlock_unlock"}, [](Process& process, pthread_rwlock_t* place) {
    Meeting& lock = process.threads.meeting(place);
    if (lock.owner != 0) {
      lock.owner = 0;
    } else if (lock.count > 0) {
      --lock.count;
    }
    lock.waiters.notify_all();
    return 0;
  });
}

void add_semaphores(Calls& calls) {
  calls.answer({"sem_init"}, [](Process& process, sem_t* place, int, unsigned value) {
    new_meeting(process, place).count = value;
    return 0;
  });
  calls.answer({"sem_wait"}, [](Process& process, sem_t* place) {
    return take(process, place, Deadline::never(), 0);
  });
  calls.answer({"sem_trywait"}, [](Process& process, sem_t* place) {
    return take(process, place, at_once(process), -EAGAIN);
  });
  calls.answer({"sem_timedwait"}, [](Process& process, sem_t* place, const timespec* until) {
    return take(process, place, deadline_by(process, CLOCK_REALTIME, *until), -ETIMEDOUT);
  });
  calls.answer({"sem_post"}, [](Process& process, sem_t* place) {
    Meeting& semaphore = process.threads.meeting(place);
    ++semaphore.count;
    semaphore.waiters.notify_one();
    return 0;
  });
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

void add_calls_of_locks(Calls& calls) {
  add_mutexes(calls);
  add_conditions(calls);
  add_locks_of_readers(calls);
  add_semaphores(calls);
  calls.answer({"pthread_barrier_init"}, [](Process& process, pthread_barrier_t* place,
                                            const pthread_barrierattr_t*, unsigned limit) {
    new_meeting(process, place).limit = limit;
    return 0;
  });
  calls.answer<&call_barrier_wait>({"pthread_barrier_wait"});
  calls.answer({"pthread_mutex_destroy", "pthread_cond_destroy", "pthread_rwlock_init",
                "pthread_rwlock_destroy", "sem_destroy", "pthread_barrier_destroy"},
               [](Process& process, void* place) {
                 process.threads.forget_meeting(place);
                 return 0;
               });
  // Locks that the C library keeps of its own: 1 if held, 2 if somebody waits for it.
  calls.answer({"__lll_lock_wait_private"}, [](Process& process, int* lock) {
    constexpr Duration kTheirTime = std::chrono::microseconds(1);
    while (std::exchange(*lock, 2) != 0) process.env.scheduler.sleep_for(kTheirTime);
  });
  calls.ignore({"__lll_lock_wake_private"});
}

}  // namespace keelson::posix
