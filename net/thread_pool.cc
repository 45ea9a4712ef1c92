// Tested by tests/net/posix_disk_test.cc and tests/conformance/workers_properties.cc.
#include "net/thread_pool.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/sync.h"
#include "net/signals_held.h"

namespace keelson {

namespace {

constexpr int kThreadsMost = 4;  // More digests than this at once a node does not have.

// It keeps the work by itself, as the fiber that asked may be unwound meanwhile.
struct Running {
  Running(Scheduler& scheduler, std::unique_ptr<Work> what)
      : work(std::move(what)), done(scheduler) {}

  std::unique_ptr<Work> work;
  Event done;  // Set on the loop, outside any fiber.
};

}  // namespace

ThreadPool::ThreadPool(int threads_count) {
  const SignalsHeld held;
  for (int i = 0; i < threads_count; ++i) threads_.emplace_back([this] { work(); });
}

ThreadPool::~ThreadPool() {
  {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void ThreadPool::submit(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    CHECK(!is_closing_);
    tasks_.push_back(std::move(task));
  }
  changed_.notify_one();
}

void ThreadPool::work() {
  while (true) {
    std::function<void()> task;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return is_closing_ || !tasks_.empty(); });
      if (tasks_.empty()) return;
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
  }
}

WorkerThreads::WorkerThreads(Reactor& reactor, Scheduler& scheduler, int threads_count)
    : reactor_(reactor), scheduler_(scheduler) {
  if (threads_count > 0) pool_ = std::make_unique<ThreadPool>(threads_count);
}

int WorkerThreads::threads_for(unsigned processors) {
  return std::clamp(static_cast<int>(processors) - 1, 0, kThreadsMost);
}

std::unique_ptr<Work> WorkerThreads::run(std::unique_ptr<Work> work) {
  if (pool_ == nullptr) {
    work->run();
    return work;
  }
  const auto running = std::make_shared<Running>(scheduler_, std::move(work));
  pool_->submit([this, running = std::shared_ptr(running)]() mutable {
    running->work->run();
    reactor_.post([running = std::move(running)] { running->done.set(); });
  });
  (void)running->done.wait(Deadline::never());
  return std::move(running->work);
}

}  // namespace keelson
