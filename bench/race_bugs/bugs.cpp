// Races in C++. "bugs NAME" runs one, and "bugs NAME fixed" its corrected form.
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace {

bool is_fixed, is_warming;

// If it were inlined, the warm-up would run other copies of the code.
[[gnu::noinline]] void both(const std::function<void()>& one, const std::function<void()>& other) {
  if (is_warming) return one(), other();
  std::thread first(one), second(other);
  first.join();
  second.join();
}

// The owner takes from the bottom and a thief from the top. They must compete for the last task.
bool work_stealing() {
  constexpr int kTasks = 4;
  std::atomic<int> top = 0, bottom = kTasks, done = 0;
  const auto own = [&] {
    for (int last = --bottom, seen = top; seen <= last; last = --bottom, seen = top) {
      if (seen < last || !is_fixed || top.compare_exchange_strong(seen, seen + 1)) ++done;
    }
  };
  const auto steal = [&] {
    for (int seen = top; seen < bottom; seen = top) {
      if (top.compare_exchange_strong(seen, seen + 1)) ++done;
    }
  };
  both(own, steal);
  return done == kTasks;
}

// A node leaves the stack and comes back between a load and its exchange. A version prevents that.
bool lock_free_stack() {
  std::atomic<int> head = 0, next[4] = {1, 2, 3, 3};
  const auto swing = [&](int seen, int node) {
    return head.compare_exchange_strong(seen, node + (is_fixed ? seen / 4 * 4 + 4 : 0));
  };
  const auto pop = [&] {
    int seen = head;
    while (!swing(seen, next[seen % 4])) seen = head;
    return seen % 4;
  };
  int kept = 0;
  both(pop, [&] {
    const int node = pop();
    kept = pop();
    int seen = 0;
    do {
      seen = head;
      next[node] = seen % 4;
    } while (!swing(seen, node));
  });
  return head % 4 != kept;
}

bool reference_count() {
  std::atomic<int> references = 2, freed = 0;
  const auto release = [&] {
    const int left = --references;
    if ((is_fixed ? left : references.load()) == 0) ++freed;
  };
  both(release, release);
  return freed == 1;
}

bool shared_vector() {
  std::vector<int> results;
  results.reserve(8);
  std::mutex lock;
  const auto report = [&] {
    std::unique_lock guard(lock, std::defer_lock);
    if (is_fixed) guard.lock();
    results.push_back(1);
  };
  both(report, report);
  return results.size() == 2;
}

// With WARM_UP=N, a thread first makes N harmless calls of the same code.
bool passes(bool (*bug)()) {
  if (const char* const calls = std::getenv("WARM_UP")) {
    is_warming = true;
    std::thread([&] {
      for (int left = std::atoi(calls); left > 0; --left) bug();
    }).join();
    is_warming = false;
  }
  return bug();
}

}  // namespace

int main(int argc, char** argv) {
#define BUG(name) if (argc > 1 && std::strcmp(argv[1], #name) == 0) return passes(name) ? 0 : 1;
  is_fixed = argc > 2;
  BUG(work_stealing) BUG(lock_free_stack) BUG(reference_count) BUG(shared_vector)
  return 2;
}
