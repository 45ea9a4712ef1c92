// Tested by tests/tools/test_first_commands.py.
#include "tools/simulate/keelson_sim/built_in_storms.h"

#include "core/base/version.h"
#include "scenarios/aws/promises/aws_promises.h"
#include "scenarios/aws/referee/aws_referee.h"
#include "scenarios/node/oracles/stale_probes.h"
#include "scenarios/node/storms/catalogue.h"
#include "tools/simulate/keelson_sim/chosen_storm.h"

namespace keelson::simulate {

ProgramParts built_in_storms() {
  ProgramParts parts{.about = "Runs storms over Keelson's node",
                     .version = "keelson-sim " KEELSON_VERSION,
                     .scenarios = scenarios::all_scenarios(),
                     .feels_conditions = true};
  parts.scenarios.push_back(scenarios::aws_promises());
  parts.scenarios.push_back(scenarios::aws_referee());
  parts.claim = {.sentence = "a stale leader never answers 200 on a leader probe",
                 .scenarios = {"replaced_leader", "late_replies", "raft_walk"},
                 .trials = scenarios::kStaleProbes,
                 .violations = scenarios::kStaleProbesWith200,
                 .words_for_trials =
                     "probes reached a node that believed itself leader after another was elected",
                 .words_for_violations = "of them got 200",
                 .situations = {{scenarios::kStaleProbesInChange, "in a change of members"},
                                {scenarios::kStaleProbesInTransfer, "in a transfer"},
                                {scenarios::kStaleProbesWithSiblings, "beside siblings"},
                                {scenarios::kStaleProbesAtSharedPort, "at the shared port"}},
                 .broadest_scenario = "storm",
                 .walk = "raft_walk",
                 .words_for_walk = "Raft alone, without the rest of a node",
                 .examples = scenarios::kStaleProbesWith503,
                 .words_for_example = "to see such a node refuse its probes, open",
                 .words_for_examples = "got 503",
                 .calm_scenario = "calm_requests",
                 .scripted_scenario = "calm_tours"};
  parts.storm.make = chosen_storm;
  parts.groups = {
      {"The storm, which flags can change (see `run --help` and `list --parts`)", {"storm"}},
      {"The claim, that " + parts.claim->sentence,
       {"replaced_leader", "late_replies", "raft_walk", "stale_leader", "*probe*"}},
      {"Elections, links and clocks",
       {"default_group", "election_storm", "*partition", "*clock*", "pause", "figure_eight",
        "lease_edges", "split_votes", "false_refusals", "swizzle", "swarm", "without_leader",
        "liveness"}},
      {"Disks, damage and recovery",
       {"*disk*", "torn_write", "lost_*", "rot", "*_pages", "damaged_*", "last_copy", "snapshot_*",
        "crash_loop", "foreign_directory", "deleted_space", "nearly_full"}},
      {"Members, shards and upgrades",
       {"membership_*", "replace_node", "transfer", "rolling_restart", "mixed_version",
        "bootstrap_*", "split_*", "move_range", "grow", "machine_*", "nine_to_three", "hot_key",
        "wandering_groups"}},
      {"The tester itself", {"canary", "aws_*"}},
      {"Services and transactions", {"*"}}};
  return parts;
}

}  // namespace keelson::simulate
