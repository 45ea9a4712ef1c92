// FailoverWatch: tells when other servers have taken over from one, and counts such failovers. It
// goes by acknowledged writes and by the roles, and changes no run.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/roles.h"

namespace keelson::programs {

class FailoverWatch {
 public:
  // The arguments outlive this object, and the world does not run after it is gone.
  FailoverWatch(Deployment& deployment, Roles& roles);

  // Begins to count.
  void start();
  // Notes an acknowledged write. `server` is empty if it is unknown.
  void note_write(const std::string& server, sim::TrueTime asked_at);
  // It is called after each write, on a client's fiber.
  void set_on_write(std::function<void()> on_write) { on_write_ = std::move(on_write); }

  // True if a write that was sent after `since` is acknowledged, or if no client writes.
  bool has_served(sim::TrueTime since) const;
  // True if [leader] names another machine. Without that, another one must have acknowledged a
  // write that was sent after `since`.
  bool is_replaced(std::size_t node, sim::TrueTime since) const;

 private:
  void look();
  void count_by_claims();
  void count_by_writes();
  bool is_away(std::size_t node) const;

  Deployment& deployment_;
  sim::World& world_;
  Roles& roles_;
  std::map<std::string, sim::TrueTime> last_writes_;  // By server: when the write was sent.
  std::function<void()> on_write_;
  std::optional<std::size_t> claimed_leader_;
  std::optional<std::size_t> guessed_leader_;
  std::optional<sim::TrueTime> leader_left_at_;
  sim::TrueTime all_present_since_;
};

}  // namespace keelson::programs
