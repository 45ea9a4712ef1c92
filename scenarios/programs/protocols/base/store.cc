// Tested by tests/scenarios/programs/test_final_phase.py.
#include "scenarios/programs/protocols/base/store.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {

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
  Trouble lag = trouble.prefixed("a replica has not caught up: ");
  lag.may_be_lag = !lag.empty();
  return lag;
}

std::string difference_at(const std::string& replica, const checker::Operation& read,
                          const std::optional<std::string>& value) {
  if (value == read.value) return "";
  return fmt::format("{} has {} in {}, and not {}", replica, printable(value.value_or("nothing")),
                     read.key, printable(read.value.value_or("nothing")));
}

StorePlan::StorePlan(const Client& client, sim::TrueTime now)
    : client_(client),
      servers_(
          std::max<std::size_t>(1, std::min(client.store.servers.size(), client.store.sessions))),
      began_(now),
      writing_since_(client.store.sessions) {}

bool StorePlan::writes() const {
  return !client_.store.has_former_rules && client_.store.read_percent != 100U;
}

std::string StorePlan::fresh_key() {
  if (client_.store.model == "register") return client_.host.name + "-1";
  return fmt::format("{}-c{}", client_.host.name, ++fresh_keys_);
}

// They get rarer as the run goes on, so that a long storm does not leave too many to read.
std::optional<std::string> StorePlan::take_cold_key(sim::TrueTime now) {
  if (!writes() || client_.store.model == "register" || now < next_cold_write_) return std::nullopt;
  next_cold_write_ = now + std::max<Duration>(std::chrono::milliseconds(400), (now - began_) / 32);
  return fresh_key();
}

std::optional<std::string> StorePlan::cold_key(std::size_t session, std::size_t nth) const {
  const std::size_t sharers = (client_.store.sessions - session % servers_ - 1) / servers_ + 1;
  const std::size_t position = session / servers_ + nth * sharers;
  if (position >= cold_keys_.size()) return std::nullopt;
  return cold_keys_[position];
}

bool StorePlan::needs_final_write(std::size_t session) const {
  if (!writes()) return false;
  if (first_writers_.size() < servers_) return final_writers_.empty();
  return !final_writers_.contains(session % servers_);
}

void StorePlan::note_writing(std::size_t session, std::optional<sim::TrueTime> since) {
  writing_since_.at(session) = since;
}

bool StorePlan::must_read(std::size_t session, sim::TrueTime now) const {
  constexpr Duration kStuckAfter = std::chrono::milliseconds(50);
  if (!writes() || client_.store.model == "queue" || client_.store.read_percent == 0U) return false;
  bool has_others = false;
  for (std::size_t other = session % servers_; other < writing_since_.size(); other += servers_) {
    if (other == session) continue;
    if (now - writing_since_[other].value_or(now) < kStuckAfter) return false;
    has_others = true;
  }
  return has_others;
}

}  // namespace keelson::programs
