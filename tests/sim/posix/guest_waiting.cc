// A program that waits in each way of the C++ library, or asks for a feature that is missing. Its
// argument names the case, and program_test.cc runs it.
#include <linux/futex.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <barrier>
#include <condition_variable>
#include <functional>
#include <future>
#include <latch>
#include <mutex>
#include <semaphore>
#include <shared_mutex>
#include <string_view>
#include <thread>

#include "tests/sim/posix/guest.h"

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using std::chrono::system_clock;

void take_a_second() {
  std::this_thread::sleep_for(1s);
}

std::jthread in_a_second(const std::function<void()>& action) {
  return std::jthread([action] {
    take_a_second();
    action();
  });
}

int wait_for_futures() {
  for (int round = 0; round < 3; ++round) {  // Later rounds get the memory of the first.
    std::promise<int> promise;
    auto future = promise.get_future();
    const auto setter = in_a_second([&] { promise.set_value(round); });
    const auto start = steady_clock::now();
    EXPECT(future.wait_for(100ms) == std::future_status::timeout);
    EXPECT(future.wait_until(system_clock::now() + 100ms) == std::future_status::timeout);
    EXPECT(steady_clock::now() - start >= 200ms);
    EXPECT(future.get() == round);
  }
  return 0;
}

int wait_for_atomics() {
  std::atomic<int> word = 0;
  std::atomic<bool> flag = false;
  const std::jthread other([&] {
    word.wait(0);
    take_a_second();
    flag = true;
    flag.notify_one();
  });
  const auto setter = in_a_second([&] {
    word = 1;
    word.notify_all();
  });
  word.wait(0);
  flag.wait(false);
  return 0;
}

int wait_for_counters() {
  std::binary_semaphore semaphore(0);
  std::latch latch(2);
  std::barrier barrier(2);
  const auto other = in_a_second([&] {
    semaphore.release();
    latch.arrive_and_wait();
    barrier.arrive_and_wait();
  });
  EXPECT(!semaphore.try_acquire_for(100ms));
  semaphore.acquire();
  latch.arrive_and_wait();
  barrier.arrive_and_wait();
  return 0;
}

int wait_for_a_static() {
  int constructions = 0;
  const auto get = [&] {
    static const int value = (take_a_second(), ++constructions);
    return value;
  };
  const std::jthread other(get);
  EXPECT(get() == 1 && constructions == 1);
  return 0;
}

int call_once_after_an_exception() {
  for (int round = 0; round < 2; ++round) {
    std::once_flag once;
    int calls = 0;
    const auto call = [&] {
      try {
        std::call_once(once, [&] {
          take_a_second();
          if (++calls == 1) throw std::runtime_error("the first call fails");
        });
      } catch (const std::runtime_error&) {
        return;
      }
    };
    { const std::jthread first(call), second(call), third(call); }
    EXPECT(calls == 2);
  }
  return 0;
}

template <typename Lock>
int wait_for_a_lock() {
  typename Lock::mutex_type mutex;
  const auto hold = [&] {
    const std::lock_guard held(mutex);
    take_a_second();
  };
  Lock lock(mutex, std::defer_lock);
  for (const bool spins : {false, true}) {
    const std::jthread holder(hold);
    std::this_thread::sleep_for(750ms);
    EXPECT(!lock.try_lock_for(100ms) && !lock.try_lock_until(system_clock::now() + 100ms));
    while (spins && !lock.try_lock()) continue;
    EXPECT(spins || lock.try_lock_until(steady_clock::time_point::max()));
    lock.unlock();
  }
  return 0;
}

int reuse_the_memory_of_a_mutex() {
  alignas(std::mutex) char memory[sizeof(std::recursive_mutex)];
  { const std::lock_guard held(*new (memory) std::mutex); }
  auto& recursive = *new (memory) std::recursive_mutex;
  const std::lock_guard once(recursive), twice(recursive);
  return 0;
}

int wait_for_a_stop() {
  std::stop_source source;
  std::condition_variable_any condition;
  std::mutex mutex;
  const auto stopper = in_a_second([&] { source.request_stop(); });
  std::unique_lock lock(mutex);
  EXPECT(!condition.wait(lock, source.get_token(), [] { return false; }));
  return 0;
}

int sleep_for_ever() {
  std::thread([] {
    std::this_thread::sleep_for(std::chrono::seconds::max());
    _exit(1);
  }).detach();
  take_a_second();
  return 0;
}

int retry_a_missing_call() {
  while (syscall(SYS_membarrier, 0, 0, 0) < 0) continue;
  return 0;
}

int requeue() {
  int words[2] = {};
  return static_cast<int>(syscall(SYS_futex, words, FUTEX_REQUEUE, 1, 1, words + 1, 0));
}

int open_socket(int domain, int type) {
  return socket(domain, type, 0) < 0 ? 1 : 0;
}

int fail_later() {
  open_socket(AF_INET6, SOCK_STREAM);
  take_a_second();
  return 3;
}

constexpr std::pair<std::string_view, int (*)()> kCases[] = {
    {"futures", wait_for_futures},
    {"atomics", wait_for_atomics},
    {"counters", wait_for_counters},
    {"static", wait_for_a_static},
    {"once", call_once_after_an_exception},
    {"timed mutex", wait_for_a_lock<std::unique_lock<std::timed_mutex>>},
    {"writer", wait_for_a_lock<std::unique_lock<std::shared_timed_mutex>>},
    {"reader", wait_for_a_lock<std::shared_lock<std::shared_timed_mutex>>},
    {"reused mutex", reuse_the_memory_of_a_mutex},
    {"stop", wait_for_a_stop},
    {"for ever", sleep_for_ever},
    {"by number", [] { return syscall(SYS_gettid) == gettid() ? 0 : 1; }},
    {"udp", [] { return open_socket(AF_INET, SOCK_DGRAM); }},
    {"ipv6", [] { return open_socket(AF_INET6, SOCK_STREAM); }},
    {"fallback",
     [] { return open_socket(AF_INET6, SOCK_STREAM) * open_socket(AF_INET, SOCK_STREAM); }},
    {"fails later", fail_later},
    {"retry", retry_a_missing_call},
    {"requeue", requeue},
};

}  // namespace

int main(int count, char** arguments) {
  for (const auto& [name, run] : kCases) {
    if (count == 2 && name == arguments[1]) return run();
  }
  return 2;
}
