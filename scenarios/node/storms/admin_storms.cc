#include "scenarios/node/storms/admin_storms.h"

#include "scenarios/node/storms/staged_storm.h"
#include "scenarios/node/workloads/admin_workload.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

void run_admin_storm(RunContext& context) {
  StagedStorm staged{.storm = {.nodes = 3,
                               .probes = false,
                               .s3_clients = 1,
                               .s3_interval = milliseconds(200),
                               .adjust =
                                   [](NodeConfig& config) {
                                     config.admin_keys = admin_operators();
                                     config.admin_token = kAdminToken;
                                   }},
                     .protocol = "admin",
                     .no_set_up = "a healthy cluster let no client make a bucket",
                     .no_end = "the audit and the ended sessions were not looked at"};
  staged.storm.profile.strike_leaders_per_thousand = 300;
  run_staged_storm(context, std::move(staged), [&](Storm& storm) {
    return AdminWorkload(context.world, storm.cluster(), storm.claim(),
                         storm.nemesis().disturbances(), context.report);
  });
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
