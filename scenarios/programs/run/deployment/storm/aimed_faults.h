// AimedFaults: faults that strike just before or after a system call, such as a sync, a rename or a
// reply. All sites (sim/kernel/calls/sites.h) are about equally likely, however often the program
// visits them. A fault at a random moment almost never hits a rare one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/storm/script_writer.h"
#include "scenarios/programs/run/deployment/supervisor.h"
#include "sim/kernel/observer.h"

namespace keelson::programs {

class AimedFaults {
 public:
  // Create it when the storm begins. `nodes` are those of the nemesis, in its order. The arguments
  // outlive this object, and the world does not run after it is gone.
  AimedFaults(Deployment& deployment, scenarios::Nemesis& nemesis, std::vector<Supervisor*> nodes);

  // Turns System::occasional_faults on.
  void add_occasional_faults(const scenarios::FaultProfile& profile);
  // A race needs one of very many short delays. These leave the system time to work, so they can
  // be far denser than other faults.
  void add_brief_parks();
  // Each strike is written down there. The arguments outlive this object.
  void attach(const Roles& roles, ScriptWriter& writer);

  // A line of a script that waits for its call. The pointers outlive the wait.
  struct Awaited {
    const ScriptStep* step;
    sim::ChoiceStream* stream;  // It draws the length, if the line has none.
    std::function<bool(std::size_t node)> fits;
    std::function<void(std::size_t node)> on_strike;
  };
  void await(Awaited awaited) { awaited_ = std::move(awaited); }
  const ScriptStep* awaited_step() const { return awaited_ ? awaited_->step : nullptr; }

  // Called in the fiber of a thread of `machine`, which it may suspend. Returns true if the call
  // must fail. With `own_park`, the caller parks the thread for the time that it gets there.
  bool visit(sim::Machine& machine, const packaged::Site& site, bool is_after,
             Duration* own_park = nullptr);
  const std::map<std::string, std::uint64_t>& counts() const { return counts_; }

 private:
  struct Visits {
    sim::ChoiceStream* stream = nullptr;  // Its item k decides the k-th visit.
    std::int64_t count = 0;
    sim::TrueTime last_at;
  };
  struct Call {
    std::size_t node;
    const packaged::Site& site;
    bool is_after;
  };
  struct Blow {
    std::string kind;
    Duration length;
  };
  // A blow that has struck a machine at its disk while it recovered.
  struct Echo {
    std::size_t kind = 0;
    sim::TrueTime until;
    std::set<std::size_t> struck;
  };

  void turn_on(std::vector<std::string> kinds, Duration longest_interval);
  std::optional<Blow> awaited_blow(const Call& call);
  std::optional<Blow> draw_blow(const Call& call, const std::string& place, Visits& visits);
  Echo* echo_at(const Call& call);
  void carry_out(const Blow& blow, std::size_t node);
  std::uint32_t chance_per_million(const Call& call, const Visits& visits) const;
  Duration draw_length(sim::ChoiceStream& stream) const;
  void strike(std::size_t node, scenarios::FaultKind kind, Duration length);
  void park(sim::Machine& machine, Duration length);
  bool is_calm() const { return nemesis_.is_over() || nemesis_.is_held(); }

  const System& system_;
  sim::World& world_;
  scenarios::Nemesis& nemesis_;
  const std::vector<Supervisor*> nodes_;
  const sim::TrueTime began_;
  Duration longest_;                     // No fault lasts longer.
  std::vector<std::string> kinds_;       // Those that are on.
  Duration interval_ = {};               // The mean time between two strikes in this run.
  std::map<std::string, Visits> sites_;  // By "n1 after fsync /data/log".
  std::vector<std::uint32_t> weights_;   // By kind. One that has not struck yet comes first.
  std::map<std::string, std::uint64_t> counts_;  // How often each kind has struck.
  const Roles* roles_ = nullptr;
  ScriptWriter* writer_ = nullptr;
  std::optional<Awaited> awaited_;
  std::map<std::pair<std::string, bool>, Echo> echoes_;  // By the site's name and `is_after`.
};

}  // namespace keelson::programs
