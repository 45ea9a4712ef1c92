// UserMachine: carries out the faults of a machine that a test has added. A script can strike it by
// its name.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "scenarios/node/storms/user/client_ground.h"

namespace keelson::sim {
class Pipe;
}  // namespace keelson::sim

namespace keelson::scenarios {

// The healing may kill a minority of the nodes, so it leaves them this time for a late request.
inline constexpr Duration kTimeToLand = std::chrono::milliseconds(100);

class UserMachine {
 public:
  using End = std::function<void()>;

  // True if strike() takes this kind.
  static bool can_suffer(FaultKind kind);

  UserMachine(ClientGround& ground, sim::Machine& machine) : ground_(ground), machine_(machine) {}

  const std::string& name() const { return machine_.name(); }
  bool is_busy() const { return machine_.is_running() || is_killed_; }

  // The action's first target is ignored. A hold with a second one waits for a request to that
  // node. The fault of strike_until() lasts until the result is called, or end_open_faults().
  // REQUIRES: is_busy(), and can_suffer(action.kind).
  void strike(const FaultAction& action);
  End strike_until(const FaultAction& action, const std::string& until);
  void end_open_faults();
  // Also ends those that have a length, apart from a frozen clock.
  void end_all_faults();
  // Ends its process for good.
  void stop();

  // These three begin a fault, and return what ends it. Pauses and kills may overlap. The machine
  // goes on when the last of them has ended.
  End begin_pause();
  End keep_down();
  End hold_request(sim::Pipe& out, const sim::Machine& to, const std::string& call);
  // Calls `end` after this long. The result calls it sooner.
  End end_after(Duration length, End end);
  // Returns true if a named hold_and_release has waited for this request, and now holds it.
  bool takes_request(sim::Pipe& out, const sim::Machine& to, const std::string& call);

 private:
  // A named hold_and_release, which waits for the machine's next request.
  struct Hold {
    const sim::Machine* node = nullptr;  // Null means any machine.
    End release = {};                    // It is set once a request is held.
  };

  void announce(const FaultAction& action, const std::string& until);
  End begin_fault(const FaultAction& action);
  End begin_cut(FaultKind kind);
  End begin_hold(const FaultAction& action);
  void restart_if_free();

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  bool is_killed_ = false;
  int kills_ = 0;
  int pauses_ = 0;
  std::vector<End> open_faults_;   // An entry is null once its fault has ended.
  std::vector<End> timed_faults_;  // These end by themselves.
  std::list<Hold> holds_;
};

}  // namespace keelson::scenarios
