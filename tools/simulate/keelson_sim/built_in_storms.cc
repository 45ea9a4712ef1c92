// Tested by tests/tools/test_first_commands.py.
#include "tools/simulate/keelson_sim/built_in_storms.h"

#include "core/base/version.h"
#include "scenarios/aws/promises/aws_promises.h"
#include "scenarios/aws/referee/aws_referee.h"
#include "scenarios/node/oracles/stale_probes.h"
#include "scenarios/node/storms/catalogue.h"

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
                 .calm_scenario = "calm_requests",
                 .scripted_scenario = "calm_tours"};
  return parts;
}

}  // namespace keelson::simulate
