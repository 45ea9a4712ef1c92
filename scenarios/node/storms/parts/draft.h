// StormDraft: a storm while its parts are added to it. It lasts until the run has ended.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "scenarios/node/oracles/register_history.h"
#include "scenarios/node/storms/parts/part.h"
#include "scenarios/node/storms/storm.h"

namespace keelson::scenarios {

class ChosenFaults;
class BuiltInScript;

struct StormDraft {
  // Adds the parts. A wish that cannot be met ends the run as a misuse.
  StormDraft(RunContext& its_context, StormOptions base, const PartWishes& wishes);
  StormDraft(const StormDraft&) = delete;
  StormDraft& operator=(const StormDraft&) = delete;

  // The first call makes the storm from the fields below. Its nodes do not run yet.
  Storm& storm();
  // A script takes the place of Storm::run(). No machine runs afterwards.
  void run(const std::function<void(BuiltInScript&)>& script = {});

  // REQUIRES: the table has a part of this name.
  bool has(std::string_view part) const;
  bool needs(Guarantee guarantee) const;
  sim::ChoiceStream& stream(std::string_view name) const;

  // The change follows those that were asked for earlier.
  void configure(std::function<void(NodeConfig&)> change);
  void follow_logs(std::function<void(GroupId, const raft::Entry&)> on_applied);
  // `Kind` is an Episode, with the constructor (StormDraft&).
  template <typename Kind>
  void add_episode() {
    additions.emplace_back([this](Storm& made) { made.add(std::make_unique<Kind>(*this)); });
  }
  // An episode that only plays. `name` is that of its stream of choices and its client machine.
  void add_script(const std::string& name, Episode::Turn turn, void (*script)(BuiltInScript&));
  void add_workload(WorkloadDemands demands, std::function<std::unique_ptr<Workload>(Storm&)> make);
  // An episode will call Storm::calm_down().
  void allow_calm() { options.profile.set(FaultKind::freeze_clock, 0); }
  // An episode will restart nodes. The nemesis ends none whose last write has gone astray.
  void allow_restarts() { options.profile.set(FaultKind::misdirected_write, 0); }
  // An episode will damage disks, so random faults must not.
  void spare_durable_data();

  RunContext& context;
  // The run comes from a file of 0.10.0 or before, whose choices must keep their meaning.
  const bool has_rules_of_0_10;
  StormOptions options;
  std::vector<const StormPart*> parts;
  ClientAccess access;
  std::vector<Bytes> shard_keys;  // An operator of shards prefers to split and move at these.
  std::vector<std::function<void(NodeConfig&)>> flags;  // These are called at each start of a node.
  std::vector<std::function<void(Storm&)>> additions;   // These are called before the nodes start.
  DataLoss loss;
  bool may_end_logs = false;                 // See BuiltInScript::end_logs().
  std::unique_ptr<Storm> made_storm;         // It refers to the fields above.
  std::shared_ptr<ChosenFaults> own_faults;  // The first verb of Keelson's scripts makes it.
};

// Turns off the faults that damage durable data.
void spare_durable_data(FaultProfile& profile);

// Returns the options of a small run, to which parts add everything else.
StormOptions small_storm();

}  // namespace keelson::scenarios
