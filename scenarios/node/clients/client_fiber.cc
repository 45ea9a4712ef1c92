// Tested by tests/tools/gtest/test_ordinary_code.py.
#include "scenarios/node/clients/client_fiber.h"

#include "core/runtime/unwinding.h"

namespace keelson::scenarios {

struct ClientFiber::State {
  explicit State(Scheduler& scheduler) : has_ended(scheduler) {}

  std::stop_source stop;
  Event has_ended;
};

ClientFiber::ClientFiber(Scheduler& scheduler, TaskGroup& group,
                         std::function<void(std::stop_token)> body)
    : state_(std::make_shared<State>(scheduler)) {
  group.spawn("client's fiber", [state = state_, run = std::move(body)] {
    run(state->stop.get_token());
    state->has_ended.set();
  });
}

ClientFiber::~ClientFiber() {
  if (Unwinding::is_dying()) return;  // The process has taken the fiber with it.
  request_stop();
  join();
}

void ClientFiber::request_stop() {
  if (state_) state_->stop.request_stop();
}

void ClientFiber::join() {
  if (const auto state = std::exchange(state_, nullptr))
    (void)state->has_ended.wait(Deadline::never());
}

}  // namespace keelson::scenarios
