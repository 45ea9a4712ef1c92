#include "scenarios/programs/store.h"

#include <algorithm>

namespace keelson::programs {

const std::vector<Protocol>& protocols() {
  static const std::vector<Protocol> kAll = {
      {.name = "etcd", .models = {"kv", "register", "watch", "lease"}, .make = make_etcd},
      {.name = "http", .models = {"kv", "register"}, .make = make_http},
      {.name = "mariadb", .models = {"kv", "register", "list-append"}, .make = make_sql},
      {.name = "mysql", .models = {"kv", "register", "list-append"}, .make = make_sql},
      {.name = "postgres", .models = {"kv", "register", "list-append"}, .make = make_sql},
      {.name = "redis", .models = {"kv", "register", "queue", "set"}, .make = make_redis},
      {.name = "s3", .models = {"kv", "register"}, .make = make_s3}};
  return kAll;
}

const Protocol* find_protocol(std::string_view name) {
  const auto found = std::find_if(protocols().begin(), protocols().end(),
                                  [&](const Protocol& each) { return each.name == name; });
  return found == protocols().end() ? nullptr : &*found;
}

const std::string& next_server(const StoreRequests& requests, const std::string& server) {
  const auto found = std::find(requests.servers.begin(), requests.servers.end(), server);
  const auto position = static_cast<std::size_t>(found - requests.servers.begin());
  return requests.servers[(position + 1) % requests.servers.size()];
}

}  // namespace keelson::programs
