#include "scenarios/node/storms/admin_storms.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

void run_admin_storm(RunContext& context) {
  StormOptions options = beside_workload();
  options.profile.strike_leaders_per_thousand = 300;
  run_preset(context, options, {{"admin"}});
}

}  // namespace

Scenario admin_storm() {
  return {
      .name = "admin",
      .promise =
          "What operators write through any node acts once and on the rightful leader, "
          "is in the audit once, and is refused as soon as their session or role is over.",
      .must_reach = {"admin: a write was forwarded and carried out",
                     "admin: a write was known by its token", "admin: a write of unknown outcome",
                     "admin: a record outlived the node that was asked",
                     "admin: an ended session was refused",
                     "admin: a role that was taken away was refused",
                     "admin: a node still granted what the leader refused",
                     "admin: a forged write was refused"},
      .run = run_admin_storm};
}

}  // namespace keelson::scenarios
