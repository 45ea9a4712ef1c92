#include "scenarios/protocols/base/store.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/protocols/base/wire.h"

namespace keelson::programs {

namespace {

constexpr std::string_view kLagMark = "a replica has not caught up: ";

}  // namespace

const std::string& next_server(const StoreRequests& requests, const std::string& server) {
  const auto found = std::find(requests.servers.begin(), requests.servers.end(), server);
  const auto position = static_cast<std::size_t>(found - requests.servers.begin());
  return requests.servers[(position + 1) % requests.servers.size()];
}

std::vector<std::string> servers_of_session(const StoreRequests& requests, std::size_t session) {
  std::vector<std::string> servers{requests.servers[session % requests.servers.size()]};
  const std::size_t step = std::max<std::size_t>(1, requests.sessions);
  for (std::size_t next = session + step; next < requests.servers.size(); next += step) {
    servers.push_back(requests.servers[next]);
  }
  return servers;
}

Trouble as_lag(const Trouble& trouble) {
  Trouble lag = trouble.prefixed(kLagMark);
  lag.may_be_lag = !lag.empty();
  return lag;
}

bool is_lag(std::string_view trouble) {
  return trouble.starts_with(kLagMark);
}

std::string difference_at(const std::string& replica, const checker::Operation& read,
                          const std::optional<std::string>& value) {
  if (value == read.value) return "";
  return fmt::format("{} has {} in {}, and not {}", replica, printable(value.value_or("nothing")),
                     read.key, printable(read.value.value_or("nothing")));
}

}  // namespace keelson::programs
