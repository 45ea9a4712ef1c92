// Processors: gives each simulated node one core, by charging it for what it is seen to do.
//
// Messages and syncs are charged one by one, so a node that batches less pays more for a put.
// bench/README.md says how the prices were fitted to real nodes.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "scenarios/node/cluster/cluster.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::bench {

class Processors : public scenarios::ApplyObserver, private sim::NetworkTap, private sim::DiskTap {
 public:
  // The nodes are the first machines of the world.
  Processors(sim::World& world, std::size_t nodes) : world_(world), busy_(nodes) {}
  ~Processors() override { world_.network().set_tap(nullptr); }
  Processors(const Processors&) = delete;
  Processors& operator=(const Processors&) = delete;

  // Work is free until this call.
  void start(const std::vector<sim::Machine*>& nodes) {
    nodes_ = nodes;
    world_.network().set_tap(this);
    for (sim::Machine* const node : nodes_) node->disk().set_tap(this);
  }
  bool is_started() const { return !nodes_.empty(); }

  // Sets the counts below to zero.
  void reset() {
    busy_.assign(busy_.size(), Duration::zero());
    sends_ = 0;
    syncs_ = 0;
  }
  std::uint64_t sends() const { return sends_; }
  std::uint64_t syncs() const { return syncs_; }
  std::vector<double> busy_us() const {
    std::vector<double> all;
    all.reserve(busy_.size());
    for (const Duration each : busy_) all.push_back(static_cast<double>(each.count()) / 1000);
    return all;
  }

 private:
  static constexpr Duration kSend = std::chrono::microseconds(7);
  static constexpr Duration kReceive = std::chrono::microseconds(4);
  static constexpr Duration kSync = std::chrono::microseconds(50);
  static constexpr Duration kRequest = std::chrono::microseconds(8);  // For HTTP and S3.
  static constexpr Duration kEntry = std::chrono::microseconds(11);   // For the log and the state.

  bool is_node(const sim::Machine& machine) const { return machine.index() <= nodes_.size(); }
  void charge(const sim::Machine& machine, Duration price) {
    if (!is_node(machine)) return;
    nodes_[machine.index() - 1]->occupy(price);
    busy_[machine.index() - 1] += price;
  }

  void on_write(const sim::Machine& from, const sim::Machine&, std::uint64_t, BytesView) override {
    charge(from, kSend);
    if (is_node(from)) ++sends_;
  }
  void on_read(const sim::Machine& reader, const sim::Machine& writer, std::uint64_t,
               BytesView) override {
    charge(reader, is_node(writer) ? kReceive : kReceive + kRequest);
  }
  void on_synced(const sim::Machine& machine, const std::string&) override {
    charge(machine, kSync);
    ++syncs_;
  }
  void on_applied(const sim::Machine& machine, GroupId, const raft::Entry&) override {
    charge(machine, kEntry);
  }

  // These cost nothing beyond the prices above.
  void on_write(const sim::Machine&, const std::string&, std::uint64_t, BytesView) override {}
  void on_truncate(const sim::Machine&, const std::string&, std::uint64_t) override {}
  void on_power_loss(const sim::Machine&) override {}
  void on_installed(const sim::Machine&, GroupId, const raft::StateLabel&) override {}
  void on_state(const sim::Machine&, GroupId, raft::LogIndex, std::uint64_t) override {}

  sim::World& world_;
  std::vector<sim::Machine*> nodes_;
  std::vector<Duration> busy_;
  std::uint64_t sends_ = 0;
  std::uint64_t syncs_ = 0;
};

}  // namespace keelson::bench
