// A few threads for what would keep the loop. ThreadPool waits for the disk, and does the pure work
// of WorkerThreads.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "core/runtime/workers.h"
#include "net/reactor.h"

namespace keelson {

class ThreadPool {
 public:
  explicit ThreadPool(int threads_count);
  // Waits until everything submitted is done.
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  // Runs `task` on one of the threads; tasks begin in the order of submission. What `task` owns is
  // destroyed on that thread.
  void submit(std::function<void()> task);

 private:
  void work();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;  // Guarded by mutex_, as is is_closing_.
  bool is_closing_ = false;
  std::vector<std::thread> threads_;
};

// WorkerThreads: Workers as threads, for as many processors as the loop leaves.
class WorkerThreads final : public Workers {
 public:
  // Without any thread the work is done in place.
  WorkerThreads(Reactor& reactor, Scheduler& scheduler, int threads_count);
  // What a machine with so many processors is best given.
  static int threads_for(unsigned processors);

  std::unique_ptr<Work> run(std::unique_ptr<Work> work) override;

 private:
  Reactor& reactor_;
  Scheduler& scheduler_;
  std::unique_ptr<ThreadPool> pool_;  // Null without threads.
};

}  // namespace keelson
