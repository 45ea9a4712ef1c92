// Nemesis: carries out a fault plan against the nodes of a world, and undoes it.
//
// Faults of one kind may overlap: a link is open again when every cut of it is over, a machine
// starts again when nothing keeps it down.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "scenarios/base/faults/disturbances.h"
#include "scenarios/base/faults/fault_budget.h"
#include "scenarios/base/faults/fault_plan.h"
#include "sim/disk/disk_harm.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct NemesisTargets {
  std::vector<sim::Machine*> nodes;         // Started already: restart() repeats their program.
  std::vector<sim::Machine*> clients = {};  // For cut_clients.
  // The position of the node that was last seen to become leader. If it is empty, the world's
  // hosted system is asked.
  std::function<std::optional<std::size_t>()> leader = {};
  // How many leaders were seen so far, the same node again included. May be empty: then a leader is
  // new when it is another than before.
  std::function<std::uint64_t()> leaders_seen = {};
  // Called before a running node is told to stop in good order; may be empty.
  std::function<void(std::size_t node)> before_stop = {};
  // Called before a node starts again.
  std::function<void(std::size_t node)> before_restart = {};
  // Called when a process has ended that nobody ended from outside; may be empty. The nemesis
  // starts it again soon, as a supervisor would; with a new disk, as an operator would, if the
  // answer is true.
  std::function<bool(std::size_t node, sim::EndReason reason, const std::string& why)> on_ended =
      {};
  // Called just before a node's disk is wiped; may be empty.
  std::function<void(std::size_t node)> before_wipe = {};
  // Called when a node has been given an empty disk; may be empty.
  std::function<void(std::size_t node)> on_wiped = {};
  // Whether a node that was harmed holds again what it had promised. Without it, none ever does.
  FaultBudget::IsWhole is_whole = {};
  // How many may be harmed at once; without it a minority of the nodes.
  std::optional<std::size_t> harmed_most = {};
  // The log of a node that writes one, as FaultProfile::places has it: rot there has to be where
  // the two functions below say, or the node could not tell it from a torn write.
  std::string log_place = {};
  // A file of pages, of which one may be written in the place of another; empty: there is none.
  std::string paged_file = {};
  // Where in its log the node can tell rot from a tear: in this file, before this offset.
  std::function<std::pair<std::string, std::uint64_t>(std::size_t node)> log_at_rest = {};
  // How many writes of the node's log have become durable so far.
  std::function<std::uint64_t(std::size_t node)> log_syncs = {};
  // The nodes are those of core 0 of each machine, then those of core 1, and so on. Siblings lose
  // power and links together, and are killed and stopped together.
  std::size_t cores = 1;
  // Which nodes are replicas of each other, for the fault budget. Without it, all are.
  std::optional<FaultBudget::Groups> replica_groups = {};
  // Called just before an action begins, and just before its time is over; each may be empty.
  std::function<void(const FaultAction& action)> before_begin = {};
  std::function<void(const FaultAction& action)> before_end = {};
  // An action is skipped if this returns false; may be empty.
  std::function<bool(const FaultAction& action)> may_begin = {};
};

class Nemesis {
 public:
  // The world, the machines and what the functions refer to outlive it. It takes the machines'
  // set_on_ended. When it is gone nothing else goes wrong, and what is down stays down.
  Nemesis(sim::World& world, NemesisTargets targets, FaultPlan plan);
  ~Nemesis();
  Nemesis(const Nemesis&) = delete;
  Nemesis& operator=(const Nemesis&) = delete;

  // Sets the conditions, and schedules the actions from now on.
  void start();
  // Goes on drawing actions beyond the plan's slots, until this long after start().
  void prolong(Duration until);

  bool may_begin(const FaultAction& action) const {
    return !targets_.may_begin || targets_.may_begin(action);
  }
  // Does this too, now; nothing once the plan is over. REQUIRES: start() was called.
  void strike(const FaultAction& action);
  // Begins a fault that lasts until the result is called or everything is healed. It also works
  // when the plan is over. `until` tells people what will end it. REQUIRES: the kind does not
  // schedule its own steps, as swizzle, crash_loop and freeze_clock do.
  std::function<void()> strike_until(const FaultAction& action, const std::string& until);

  // Cuts the link from one machine to another, until the result is called or everything is healed.
  // They need not be nodes, and the caller records the fault.
  std::function<void()> cut_link(const sim::Machine& from, const sim::Machine& to);

  // The node loses its disk now, whatever the budget says, and is started again with an empty one.
  void lose_disk(std::size_t node);

  // Undoes all faults, as heal_everything() does, but the plan goes on after `span`. Actions that
  // are due until then are skipped. REQUIRES: the plan does not strike leaders.
  void hold(Duration span);
  // Ends a hold now, and draws further actions for this long. Before start(), it only ends the
  // hold.
  void resume(Duration span);
  bool is_held() const { return world_.now() < held_until_; }

  // The node's disk drops these writes (SimDisk::lose_writes), whatever the budget says.
  void lose_writes(std::size_t node,
                   std::function<bool(const std::string& path, std::uint64_t offset)> is_lost);

  // Ends the plan: every link, disk and machine is well, every node runs, conditions are healthy.
  // Clocks keep their drift. Nothing goes wrong afterwards.
  void heal_everything();
  // Heals these nodes among each other and towards clients; the others are dead for good.
  // REQUIRES: core is a majority.
  void heal_core(const std::vector<std::size_t>& core);
  // The two hear nothing of each other, until everything is healed again. REQUIRES: is_over().
  void part(std::size_t one, std::size_t other);

  // A fault that is not the nemesis's own holds the node up at this moment.
  void note_disturbance(std::size_t position);
  const Disturbances& disturbances() const { return disturbances_; }
  const FaultPlan& plan() const { return plan_; }
  // How many actions of each kind have begun.
  const std::map<FaultKind, std::uint64_t>& begun() const { return begun_; }
  bool is_over() const { return over_; }
  FaultBudget& budget() { return budget_; }
  // Whether the disk of the node was told to fail, so that the node may end itself.
  bool may_fail(std::size_t node) const { return states_[node].may_fail; }

 private:
  friend class FaultEffects;

  struct NodeState {
    std::map<FaultKind, std::uint32_t> under_way;  // Actions that keep it paused, slow, stuck.
    std::uint32_t kept_down = 0;                   // Actions that keep it from starting.
    bool is_dead = false;                          // Left out of the healed core.
    bool is_down = false;                          // As the disturbances know it.
    bool may_fail = false;                         // Its disk was told to fail.
    bool awaits_harm = false;                      // Its next write goes astray, when it comes.
    // The log of a node whose write went astray shows it only when more was written after it: until
    // so many syncs it is not ended, lest it forget in silence.
    std::optional<std::uint64_t> fragile_until_sync;
  };
  enum class LinkFault : std::uint8_t { cut, hold, clog };

  void schedule_slots(std::size_t count);
  void set_conditions();
  void restore_conditions();
  std::optional<std::size_t> leader() const;
  void undo_all();
  void watch_for_leaders(std::uint64_t seen);
  void strike_leader(std::size_t leader);
  FaultAction settle_targets(FaultAction action) const;
  void begin(const FaultAction& action);
  std::function<void()> begin_until(const FaultAction& action, const std::string& until);
  void announce(const FaultAction& action, const std::string& until);
  // These begin a fault for FaultEffects, and return what ends it.
  using End = std::function<void()>;
  End cut_where(const std::function<bool(std::size_t from, std::size_t to)>& separates);
  End take_down(const std::vector<std::size_t>& victims,
                const std::function<void(std::size_t node)>& end_process);
  // Actions of one kind may overlap on a node. Only the last one to end calls `undo`.
  End undo_with_last(const FaultAction& action, End undo);
  // The same, and the node counts as disturbed meanwhile.
  End disturb(const FaultAction& action, End undo);

  void rot(const FaultAction& action);
  bool rot_in_log(std::size_t node, sim::HarmKind kind);
  void misdirect(const FaultAction& action);
  void misplace_block(const FaultAction& action);
  void crash_harmed(std::size_t position, Duration down_for);
  void wipe(std::size_t node);
  bool is_whole(std::size_t node);
  bool is_fragile(std::size_t node);

  std::vector<std::size_t> with_siblings(std::size_t position) const;
  std::vector<std::pair<std::size_t, std::size_t>> between_machines(
      std::vector<std::pair<std::size_t, std::size_t>> links) const;
  // A fault of a link is on while at least one action wants it.
  bool first_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to);
  bool last_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to);
  void cut(const sim::Machine& from, const sim::Machine& to);
  void heal(const sim::Machine& from, const sim::Machine& to);

  void crash_again(const FaultAction& action, sim::TrueTime until);
  void keep_down(std::size_t node);
  void let_up(std::size_t node);
  void start_if_free(std::size_t node);
  void node_ended(std::size_t node, sim::EndReason reason, const std::string& why);
  void mend(std::size_t node);
  sim::Machine& node(std::size_t position) { return *targets_.nodes[position]; }
  // Does it unless the plan is over by then, hold() has undone everything, or this object is gone.
  void later(Duration span, std::function<void()> action);
  void later_even_if_over(Duration span, std::function<void()> action);

  sim::World& world_;
  const NemesisTargets targets_;
  const FaultPlan plan_;
  Disturbances disturbances_;
  std::vector<NodeState> states_;
  FaultBudget budget_;
  // By fault and the indexes of the machines.
  std::map<std::tuple<LinkFault, std::uint32_t, std::uint32_t>, std::uint32_t> on_links_;
  std::map<FaultKind, std::uint64_t> begun_;
  sim::TrueTime began_;
  bool has_started_ = false;
  std::size_t scheduled_slots_ = 0;
  bool over_ = false;
  std::uint64_t holds_ = 0;  // Calls of hold().
  sim::TrueTime held_until_;
  // What is to be done later watches it, as the world may go on without this object.
  const std::shared_ptr<const bool> presence_ = std::make_shared<const bool>(true);
};

}  // namespace keelson::scenarios
