// The names that earlier releases gave to parts of the tester, for programs that use them.
#pragma once

#include "scenarios/clients/s3_client.h"
#include "scenarios/programs/description/short_forms.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/base/store_history.h"
#include "scenarios/programs/protocols/etcd/etcd.h"
#include "scenarios/programs/protocols/http/http.h"
#include "scenarios/programs/protocols/protocols.h"
#include "scenarios/programs/protocols/redis/redis.h"
#include "scenarios/programs/protocols/s3/s3.h"
#include "scenarios/programs/protocols/sql/sql.h"
#include "scenarios/programs/run/clients/clients.h"
#include "scenarios/programs/run/system_run.h"

namespace keelson::programs {

using Asker = RequestClient;

struct Audience : Clients {
  using Clients::Clients;
  void judge() { check(); }
};

struct Witness : StoreHistory {
  using StoreHistory::StoreHistory;
  void judge() { check(); }
};

inline void play(scenarios::RunContext& context, const System& system, PreparedDisks& disks) {
  run_system(context, without_short_forms(system), disks);
}

}  // namespace keelson::programs
