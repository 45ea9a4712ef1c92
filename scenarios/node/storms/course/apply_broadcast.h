// ApplyBroadcast: lets several observers hear one cluster, in the order in which they were added.
#pragma once

#include <cstdint>
#include <vector>

#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

class ApplyBroadcast : public ApplyObserver {
 public:
  // REQUIRES: `observer` outlives the nodes' processes.
  void add_observer(ApplyObserver& observer) { observers_.push_back(&observer); }
  void remove_observer(ApplyObserver& observer) { std::erase(observers_, &observer); }

 protected:
  void on_starting(const sim::Machine& machine, const NodeConfig& config) override {
    for (ApplyObserver* const each : observers_) each->on_starting(machine, config);
  }
  void on_started(const sim::Machine& machine) override {
    for (ApplyObserver* const each : observers_) each->on_started(machine);
  }
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override {
    for (ApplyObserver* const each : observers_) each->on_applied(machine, group, entry);
  }
  void on_result(GroupId group, const raft::Entry& entry, BytesView result) override {
    for (ApplyObserver* const each : observers_) each->on_result(group, entry, result);
  }
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override {
    for (ApplyObserver* const each : observers_) each->on_installed(machine, group, label);
  }
  void on_appointed(const sim::Machine& machine, GroupId group,
                    const raft::Configuration& members) override {
    for (ApplyObserver* const each : observers_) each->on_appointed(machine, group, members);
  }
  void on_founded(const sim::Machine& machine, GroupId group,
                  const raft::Configuration& founders) override {
    for (ApplyObserver* const each : observers_) each->on_founded(machine, group, founders);
  }
  void on_removed(const sim::Machine& machine, GroupId group) override {
    for (ApplyObserver* const each : observers_) each->on_removed(machine, group);
  }
  void on_row(const sim::Machine& machine) override {
    for (ApplyObserver* const each : observers_) each->on_row(machine);
  }
  void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                std::uint64_t digest) override {
    for (ApplyObserver* const each : observers_) each->on_state(machine, group, index, digest);
  }

 private:
  std::vector<ApplyObserver*> observers_;
};

}  // namespace keelson::scenarios
