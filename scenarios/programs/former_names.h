// The names that earlier releases gave to parts of the tester, for programs that use them.
#pragma once

#include "scenarios/protocols/base/store_history.h"
#include "scenarios/protocols/etcd/etcd.h"
#include "scenarios/protocols/http/http.h"
#include "scenarios/protocols/protocols.h"
#include "scenarios/protocols/redis/redis.h"
#include "scenarios/protocols/s3/s3.h"
#include "scenarios/protocols/s3/s3_client.h"
#include "scenarios/protocols/sql/sql.h"
#include "scenarios/run/clients/clients.h"
#include "scenarios/run/system_run.h"
#include "scenarios/system/short_forms.h"
#include "scenarios/system/system.h"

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
