// Nodes are restarted one after another, and speak different versions meanwhile.
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

ScenarioRows upgrades_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "rolling_restart",
     .promise = "Nodes that stop gracefully, one after another, break no promise, and their probes "
                "fail from the moment they are told to stop.",
     .paths = {"kv: forwarded to the leader"},
     .options = {.profile = only(
                     {{stop, 1000}},
                     {.leader_aim_per_thousand = 600, .may_be_calm = false, .slot = 500ms})}},
    // A rolling upgrade, and one that is taken back, while members change and leadership is handed
    // over.
    {.name = "mixed_version",
     .promise = "Nodes of different versions make one cluster, in which nothing is said that one "
                "of them could not read.",
     .paths = {"operator: leadership handed over", "operator: learner promoted"},
     .options = {.profile = only(
                     {{stop, 900}, {kill, 700}, {crash, 500}, {isolate, 300}},
                     {.may_be_calm = false}),
                 .operations = OperatorOptions{.interval = 100ms}, .joiners = 2,
                 .versions_change = true}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
