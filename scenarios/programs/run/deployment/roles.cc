// Tested by tests/scenarios/programs/test_roles.py.
#include "scenarios/programs/run/deployment/roles.h"

#include <algorithm>
#include <utility>

#include "scenarios/programs/description/replicas.h"
#include "sim/network/sim_network.h"

namespace keelson::programs {

namespace {

// A look at the traffic reads every link.
constexpr std::size_t kMaxNodesForGuess = 16;

// Returns the position of the number that exceeds all others by a quarter.
std::optional<std::size_t> clearly_largest(const std::vector<std::uint64_t>& numbers) {
  const auto largest = std::ranges::max_element(numbers);
  const auto is_near = [&](std::uint64_t each) { return each + each / 4 >= *largest; };
  if (std::ranges::count_if(numbers, is_near) > 1) return std::nullopt;
  return static_cast<std::size_t>(largest - numbers.begin());
}

// A look must span a few heartbeats, and still see a new leader soon.
Duration time_between_looks(const System& system, const StormFit& fit) {
  if (fit.failover == Duration() || !system.script.empty()) return system.longest_fault / 6;
  return std::max<Duration>(fit.failover / 8, std::chrono::milliseconds(250));
}

}  // namespace

Roles::Roles(sim::World& world, const System& system, const StormFit& fit,
             std::vector<Supervisor*> nodes)
    : world_(world),
      longest_fault_(system.longest_fault),
      between_looks_(time_between_looks(system, fit)),
      nodes_(std::move(nodes)),
      recovers_until_(nodes_.size()),
      traffic_(nodes_.size()) {
  if (nodes_.size() == 1) leader_ = 0;
  if (nodes_.size() < 2) return;
  std::vector<const Host*> hosts;
  for (const Supervisor* const node : nodes_) hosts.push_back(&node->host());
  groups_ = replica_groups(hosts);
}

void Roles::claim(const std::string& source, std::string_view machine) {
  const std::optional<std::size_t> node = position_of(machine);
  if (!node) return withdraw(source);
  has_had_claim_ = true;
  const std::uint64_t incarnation = nodes_[*node]->machine().incarnation();
  const auto old = std::ranges::find(claims_, source, &Claim::source);
  if (old == claims_.end() || old->node != *node || old->incarnation != incarnation) {
    if (old != claims_.end()) claims_.erase(old);
    claims_.push_back({.source = source, .node = *node, .incarnation = incarnation});
  }
  follow_claims();
}

void Roles::withdraw(const std::string& source) {
  std::erase_if(claims_, [&](const Claim& each) { return each.source == source; });
  follow_claims();
}

void Roles::follow_claims() {
  const auto newest = std::find_if(claims_.rbegin(), claims_.rend(), [this](const Claim& each) {
    const sim::Machine& machine = nodes_[each.node]->machine();
    return machine.is_running() && machine.incarnation() == each.incarnation;
  });
  if (newest != claims_.rend()) set_leader(newest->node);
}

void Roles::set_leader(std::size_t node) {
  if (leader_ != node) former_leader_ = std::exchange(leader_, node);
}

// A leader talks with all others, and they talk with it alone. Between two machines, the leader is
// the one that sends the data.
void Roles::look_at_traffic() {
  if (has_had_claim_ || size() < 2 || size() > kMaxNodesForGuess) return;
  if (world_.now() < next_look_) return;
  next_look_ = world_.now() + between_looks_;
  const std::vector<Traffic> before = std::exchange(traffic_, traffic_so_far());
  std::vector<std::uint64_t> messages;
  std::vector<std::uint64_t> bytes;
  for (std::size_t node = 0; node < size(); ++node) {
    // A silent machine is not the leader, however much the others send to it.
    bytes.push_back(traffic_[node].bytes - before[node].bytes);
    messages.push_back(bytes.back() == 0 ? 0 : traffic_[node].messages - before[node].messages);
  }
  std::optional<std::size_t> busiest = clearly_largest(messages);
  if (!busiest) busiest = clearly_largest(bytes);
  if (busiest) set_leader(*busiest);
}

std::vector<Roles::Traffic> Roles::traffic_so_far() const {
  std::vector<Traffic> all(size());
  for (std::size_t from = 0; from < size(); ++from) {
    for (std::size_t to = 0; to < size(); ++to) {
      if (from == to) continue;
      const sim::LinkCounters sent =
          world_.network().sent(nodes_[from]->machine(), nodes_[to]->machine());
      all[from].messages += sent.messages;
      all[to].messages += sent.messages;
      all[from].bytes += sent.bytes;
    }
  }
  return all;
}

void Roles::note_start(std::size_t node) {
  last_started_ = node;
  recovers_until_[node] = world_.now() + longest_fault_ / 3;
}

bool Roles::is_recovering(std::size_t node) const {
  return world_.now() < recovers_until_[node];
}

bool Roles::are_replicas(std::size_t one, std::size_t other) const {
  return one != other && std::ranges::any_of(groups_, [&](const auto& group) {
           return std::ranges::count(group, one) > 0 && std::ranges::count(group, other) > 0;
         });
}

std::optional<std::size_t> Roles::position_of(std::string_view machine) const {
  for (std::size_t node = 0; node < size(); ++node) {
    if (name(node) == machine) return node;
  }
  return std::nullopt;
}

}  // namespace keelson::programs
