// FinalSteps: lets the sessions of generated workloads finish, after their final reads. The time
// limit holds for each step, so a slow server is not blamed for the number of keys.
#pragma once

#include <deque>
#include <string>

#include "scenarios/protocols/base/generated_workload.h"

namespace keelson::programs {

class FinalSteps {
 public:
  struct Progress {
    const Client& client;
    sim::TrueTime at = {};  // When the session's last step succeeded.
    Trouble trouble = "no reply came";
    bool is_done = false;
    std::string server = {};  // The machine that it asks first.
  };

  // The arguments outlive this object.
  explicit FinalSteps(scenarios::RunContext& context) : context_(context) {}
  Progress& add_session(const Client& client) { return sessions_.emplace_back(Progress{client}); }

  bool have_begun() const { return have_begun_; }
  // Takes the steps of a session on its fiber, and never returns.
  void take(Env& env, GeneratedWorkload::Session& session, Progress& progress);

  // Lets the world run. Returns a session that is stuck, or null. A replica may lag for `lag`.
  const Progress* wait(Duration within, Duration lag);

 private:
  scenarios::RunContext& context_;
  std::deque<Progress> sessions_;  // Fibers refer to the elements.
  bool have_begun_ = false;
};

}  // namespace keelson::programs
