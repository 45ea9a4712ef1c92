// Roles: which machine leads, which led before, and which has started last. Faults prefer these.
//
// Probes and printed lines make claims. The newest claim that stands names the leader. Until the
// first claim, the leader is guessed from the traffic. This object only watches: it changes no run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

// Machines are known by their positions in `nodes`.
class Roles {
 public:
  // `nodes` are those of the nemesis, in its order. The arguments outlive this object.
  Roles(sim::World& world, const System& system, const StormFit& fit,
        std::vector<Supervisor*> nodes);

  // `source` says that `machine` leads. Repeating a claim does not make it newer.
  void claim(const std::string& source, std::string_view machine);
  void withdraw(const std::string& source);
  bool has_had_claim() const { return has_had_claim_; }
  // Call it now and then.
  void look_at_traffic();
  void note_start(std::size_t node);

  // A leader that is down stays the leader until it has a successor.
  std::optional<std::size_t> leader() const { return leader_; }
  std::optional<std::size_t> former_leader() const { return former_leader_; }
  std::optional<std::size_t> last_started() const { return last_started_; }
  // True if the machine has restarted so recently that it may still be catching up.
  bool is_recovering(std::size_t node) const;
  // True if the two are different machines that run the same thing.
  bool are_replicas(std::size_t one, std::size_t other) const;

  std::size_t size() const { return nodes_.size(); }
  const std::string& name(std::size_t node) const { return nodes_[node]->host().name; }
  std::optional<std::size_t> position_of(std::string_view machine) const;

 private:
  struct Claim {
    std::string source;
    std::size_t node = 0;
    std::uint64_t incarnation = 0;  // The claim ends with it.
  };
  struct Traffic {
    std::uint64_t messages = 0;  // Sent to the other nodes, or received from them.
    std::uint64_t bytes = 0;     // Sent to them.
  };

  void follow_claims();
  void set_leader(std::size_t node);
  std::vector<Traffic> traffic_so_far() const;

  sim::World& world_;
  const Duration longest_fault_;
  const Duration between_looks_;
  const std::vector<Supervisor*> nodes_;
  std::vector<std::vector<std::size_t>> groups_;
  std::vector<Claim> claims_;  // The oldest is first.
  bool has_had_claim_ = false;
  std::optional<std::size_t> leader_;
  std::optional<std::size_t> former_leader_;
  std::optional<std::size_t> last_started_;
  std::vector<sim::TrueTime> recovers_until_;
  std::vector<Traffic> traffic_;  // At the last look.
  sim::TrueTime next_look_;
};

}  // namespace keelson::programs
