// LocalPorts: decides which ports of one machine's localhost lead to the simulated AWS.
//
// A test may start a server of its own on such a port, and try to connect until it listens. So the
// baseline of a search is first refused there. Only if no program comes to listen is the port
// forwarded, and the baseline repeated. What the baseline has learnt holds for all runs.
#pragma once

#include <map>
#include <set>

#include "scenarios/system/system.h"
#include "sim/kernel/port_forwarding.h"
#include "sim/world.h"

namespace keelson::programs {

class LocalPorts final : public packaged::PortForwarding {
 public:
  LocalPorts(const AwsSettings& aws, const Host& host);

  const std::set<std::uint16_t>& candidates() const { return candidates_; }

  // Ports are forwarded only during a run. The arguments last until end_run(). `learnt` is
  // Search::forwarded_ports(), or null without a search.
  void begin_run(const sim::World& world, bool is_baseline, std::map<std::uint16_t, bool>* learnt);
  void end_run() { world_ = nullptr; }
  // Forwards the ports that the baseline has been refused at for so long. True if there are any.
  bool forward_awaited_ports(Duration patience);

  std::optional<std::string> machine_for(std::uint16_t port) override;
  void on_listen(std::uint16_t port) override;

 private:
  std::set<std::uint16_t> candidates_;

  // These belong to the present run.
  const sim::World* world_ = nullptr;
  bool is_baseline_ = false;
  std::map<std::uint16_t, bool>* is_forwarded_ = nullptr;
  std::set<std::uint16_t> taken_;  // A program has listened on these.
  std::map<std::uint16_t, sim::TrueTime> first_refusals_;
};

}  // namespace keelson::programs
