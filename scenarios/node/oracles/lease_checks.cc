// Tested by the planted bugs M10 and M11, and in scenarios with leases.
#include "scenarios/node/oracles/lease_checks.h"

#include <fmt/format.h>

#include <optional>

namespace keelson::scenarios {

void LeaseChecks::start() {
  clocks_.assign(cluster_.size(), Instant());
  for (std::size_t i = 0; i < clocks_.size(); ++i) {
    if (cluster_.node(i + 1) != nullptr) clocks_[i] = cluster_.machines()[i]->clock().reading();
  }
  for (std::size_t number = 0; number < groups_; ++number) look(GroupId(number));
  world_.at(world_.now() + std::chrono::milliseconds(1), [this] { start(); });
}

void LeaseChecks::look(GroupId group) {
  std::optional<std::size_t> holder;
  raft::Epoch holders_epoch;
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    Node* const node = cluster_.node(number);
    if (node == nullptr || !node->raft().has_group(group)) continue;
    if (!node->raft().core(group).lease_read_index(clocks_[number - 1])) continue;
    ++seen_;
    // A majority that a recovery has given up may still run.
    const raft::Epoch epoch = raft::epoch_of(node->raft().core(group).current_term());
    if (epoch < holders_epoch) continue;
    if (!holder || epoch > holders_epoch) {
      holder = number;
      holders_epoch = epoch;
      continue;
    }
    report_.fail("lease", "two at once",
                 fmt::format("n{} and n{} both hold a lease of {}", *holder, number,
                             to_string(group)),
                 world_.now());
  }
}

}  // namespace keelson::scenarios
