// Tested by tests/scenarios/programs/stores_test.py.
#include "scenarios/programs/protocols/protocols.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/programs/protocols/etcd/etcd.h"
#include "scenarios/programs/protocols/http/http.h"
#include "scenarios/programs/protocols/redis/redis.h"
#include "scenarios/programs/protocols/s3/s3.h"
#include "scenarios/programs/protocols/sql/sql.h"

namespace keelson::programs {

const std::vector<Protocol>& protocols() {
  const auto sql = [](const char* name) {
    return Protocol{name,
                    {"kv", "register", "list-append"},
                    make_sql,
                    {{"list-append", make_list_workload}},
                    make_sql_leader_probe};
  };
  static const std::vector<Protocol> kAll = {
      {"etcd",
       {"kv", "register", "watch", "lease"},
       make_etcd,
       {{"watch", make_watch_workload}, {"lease", make_lease_workload}},
       make_etcd_leader_probe},
      {"http", {"kv", "register"}, make_http},
      sql("mariadb"),
      sql("mysql"),
      sql("postgres"),
      {"redis",
       {"kv", "register", "queue", "set"},
       make_redis,
       {{"set", make_set_workload}},
       make_redis_leader_probe},
      {"s3", {"kv", "register"}, make_s3},
  };
  return kAll;
}

const Protocol* find_protocol(std::string_view name) {
  const auto found = std::ranges::find(protocols(), name, &Protocol::name);
  return found == protocols().end() ? nullptr : &*found;
}

std::unique_ptr<GeneratedWorkload> make_workload(const GeneratedWorkload::Setting& setting) {
  const Protocol* protocol = find_protocol(setting.client.store.protocol);
  CHECK(protocol != nullptr);
  const auto own = protocol->workloads.find(setting.client.store.model);
  if (own != protocol->workloads.end()) return own->second(setting);
  return make_store_workload(setting, protocol->make);
}

}  // namespace keelson::programs
