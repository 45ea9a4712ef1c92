// ClientFiber: a further fiber of a test's client. It works like a std::jthread.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>

#include "core/runtime/task_group.h"

namespace keelson::scenarios {

class [[nodiscard]] ClientFiber {
 public:
  // The fiber belongs to `group`, which has this scheduler.
  ClientFiber(Scheduler& scheduler, TaskGroup& group, std::function<void(std::stop_token)> body);
  ClientFiber(ClientFiber&&) = default;
  // Asks the fiber to stop, and waits for its end.
  ~ClientFiber();

  void request_stop();
  void join();
  // The fiber goes on without this object. Its client does not end before it.
  void detach() { state_.reset(); }

 private:
  struct State;
  std::shared_ptr<State> state_;  // It is null after join() or detach().
};

}  // namespace keelson::scenarios
