#include "scenarios/node/storms/transaction_storms.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

StormOptions beside_transactions() {
  FaultProfile profile;
  profile.leader_aim_per_thousand = 600;
  return {.groups = 3,
          .profile = profile,
          .probes = false,
          .s3_clients = 1,
          .s3_interval = milliseconds(150)};
}

void cross_group_cycle(RunContext& context) {
  run_storm_with_cycle(context, beside_transactions());
}

void list_append(RunContext& context) {
  run_storm_with_appends(context, beside_transactions());
}

// A coordinator waits for its answers while others roll its transaction back and forget it. Silence
// of four seconds ends a connection, and with it what was held back.
void late_messages(RunContext& context) {
  StormOptions options = beside_transactions();
  options.nodes = 3;
  options.safety_span = seconds(8);
  options.profile.none().set(FaultKind::hold_and_release, 1000).set(FaultKind::pause, 300);
  options.profile.hold_most = seconds(4);
  options.profile.leader_aim_per_thousand = 300;
  run_storm_with_appends(context, std::move(options), {.patience = seconds(6)});
}

}  // namespace

void run_storm_with_cycle(RunContext& context, StormOptions options) {
  run_preset(context, std::move(options), {{"cycle"}});
}

void run_storm_with_appends(RunContext& context, StormOptions options,
                            const TransactionClients& clients) {
  StormDraft draft(context, std::move(options), {.odds = {{"appends"}}});
  draft.transaction_clients = clients;
  draft.run();
}

std::vector<Scenario> transaction_storms() {
  return {
      {.name = "cross_group_cycle",
       .promise = "Transactions over several groups are serializable, happen wholly or not at all, "
                  "and leave no lock behind, whichever node crashes.",
       .must_reach =
           {"cycle: the ring was permuted", "cycle: the ring was read beside those who permute it",
            "cycle: a transaction of unknown outcome", "kv: a lock was resolved by somebody else",
            "kv: a transaction was rolled forward", "kv: an expired transaction was rolled back"},
       .run = cross_group_cycle},
      {.name = "list_append",
       .promise = "Of transactions that read and append to lists of several groups, what each has "
                  "read has an explanation by some serial order, and writers keep to real time.",
       .must_reach = {"list append: over several groups", "list append: an unknown outcome",
                      "list append: what was unknown was seen",
                      "kv: a lock was resolved by somebody else"},
       .run = list_append},
      {.name = "late_messages",
       .promise = "A request that arrives when its transaction was long rolled back changes "
                  "nothing, though its coordinator still waits.",
       .must_reach = {"list append: over several groups", "kv: prepared after the decision",
                      "kv: an expired transaction was rolled back"},
       .run = late_messages},
  };
}

}  // namespace keelson::scenarios
