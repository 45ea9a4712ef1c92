// Lets the programs of a run that is over exit cleanly, so that they write what they write only
// then, such as coverage data. Everything up to that moment is the same as in any other run.
#pragma once

#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/base/watcher.h"

namespace keelson::scenarios {

// A run that has this watcher is asked to stop its machines cleanly before it kills them.
class CleanStop final : public Watcher {
 public:
  void on_world(sim::World&) override {}
  void on_narrator(Narrator*) override {}
  void on_write(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}
  void on_read(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}

  static bool is_wanted(const RunContext& context);
  // Sends SIGTERM, and lets the world run until the machines have stopped, or for half a minute.
  static void stop(sim::World& world, const std::vector<sim::Machine*>& machines);
};

}  // namespace keelson::scenarios
