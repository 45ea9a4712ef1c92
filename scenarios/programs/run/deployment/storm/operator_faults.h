// OperatorFaults: the faults that people cause. They set clocks wrong by hours to months, run
// commands such as a failover, and upgrade programs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/storm/named_faults.h"
#include "scenarios/programs/run/deployment/storm/script_writer.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

class OperatorFaults {
 public:
  // `nodes` are those of the nemesis, in its order. The arguments outlive this object, and the
  // world does not run after it is gone.
  OperatorFaults(Deployment& deployment, scenarios::Nemesis& nemesis,
                 std::vector<Supervisor*> nodes);

  // Schedules the faults of the whole storm. None begins while the nemesis is held or over.
  void start();
  // Schedules more, until this long after start().
  void prolong(Duration until);
  // Adds those of its faults that the file names.
  void add_named_faults(NamedFaults& named);
  // Each strike is written down there. It outlives this object.
  void attach(ScriptWriter& writer) { writer_ = &writer; }
  // Strikes now as a line of a script says, and draws the rest. Returns false if it cannot.
  bool play(const ScriptStep& step, std::optional<std::size_t> node, sim::ChoiceStream& stream);
  // Call this before the nemesis restarts a node.
  void on_restart(std::size_t node);
  // Corrects the clocks that have jumped alone.
  void heal();
  // An operator does not begin a command while the last one still runs.
  bool is_busy() const { return is_busy_; }
  bool has_run_action_on(const std::string& machine) const { return acted_on_.contains(machine); }
  scenarios::Signs signs_of_actions(const std::string& machine) const;
  const std::map<std::string, std::uint64_t>& counts() const { return counts_; }

 private:
  // The stream draws what a line of a script has not fixed.
  struct Order {
    const ScriptStep& step;
    std::optional<std::size_t> node;
    sim::ChoiceStream& stream;
  };

  void draw_slot(std::int64_t slot);
  void strike(const std::string& kind, sim::ChoiceStream& stream);
  void jump_one_clock(const Order& order);
  void jump_all_clocks(const Order& order);
  void jump_at_boot(const Order& order);
  void run_action(const Order& order);
  void upgrade(const Order& order);

  Duration draw_jump(sim::ChoiceStream& stream) const;
  Duration draw_length(sim::ChoiceStream& stream) const;
  void jump_alone(std::size_t node, Duration jump);
  void correct_clock(std::size_t node);
  void restart(std::size_t node, Duration down_for);
  void note(ScriptStep step);

  Deployment& deployment_;
  const System& system_;
  sim::World& world_;
  scenarios::Nemesis& nemesis_;
  const std::vector<Supervisor*> nodes_;
  std::vector<std::string> kinds_;  // Those that are on and possible.
  sim::TrueTime began_;
  Duration shared_offset_ = {};                  // The sum of the jumps of all clocks.
  std::map<std::size_t, Duration> own_offsets_;  // By node: the jumps that will be corrected.
  std::map<std::size_t, Duration> boot_jumps_;   // By node: these wait for its next start.
  bool is_busy_ = false;
  std::uint32_t busy_per_million_ = 0;
  std::int64_t scheduled_slots_ = 0;
  std::map<std::string, std::uint64_t> counts_;    // How often each kind has struck.
  std::map<std::string, sim::TrueTime> acted_on_;  // The last action may stop a service until then.
  ScriptWriter* writer_ = nullptr;
};

}  // namespace keelson::programs
