// FixtureOfRun: the steps of a fixture within one run. fixture_plan.h decides which ones it takes.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tools/gtest/run_notes.h"
#include "tools/gtest/simulation.h"

namespace keelson::gtest {

// The test's own process fills this in, and each run reads its copy.
struct RunOrder {
  enum class Trial : std::uint8_t {
    none,
    isolated,   // It has no body, and the tripwire ends it at the first use of the real world.
    pretended,  // Its set-up and its tear-down change no file.
    real,
  };

  RunNotes& notes;
  Trial trial = Trial::none;
  bool uses_real_world = false;
  bool takes_lock = false;  // Other processes of this program may run the fixture, too.
  // If this is set, the run has a copy of it, and builds no fixture.
  RunFixture* shared = nullptr;
  pid_t owner_of_shared = 0;
  bool tears_down_copy = false;
  std::vector<std::string> warnings = {};  // Each outcome carries them to `run` or `gate`.

  // True if each run may make files, which it must get the time to remove.
  bool has_own_files() const { return uses_real_world && shared == nullptr; }
};

class FixtureOfRun {
 public:
  // Waits for the lock, if the order asks for it. The arguments outlive this object.
  FixtureOfRun(const SimulatedTest& test, const RunOrder& order);

  void set_up();
  void run(scenarios::RunContext& context);
  // Does nothing unless a fixture is there, and its tear-down has yet to begin.
  void tear_down(bool has_failed);
  bool is_tearing_down() const { return is_tearing_down_; }

  void on_drawn_value();
  void on_failure(const scenarios::Failure& failure);

 private:
  void enter(TrialNotes::Step step);
  void tear_down_copy();

  const SimulatedTest& test_;
  const RunOrder& order_;
  int lock_ = -1;
  std::unique_ptr<RunFixture> own_;
  RunFixture* fixture_ = nullptr;
  bool is_tearing_down_ = false;
};

// Returns true if a copy of the fixture gets through TearDown() and its destructor, although it has
// had no body, has no other threads, and changes no file.
bool can_tear_down_copy(const SimulatedTest& test, RunFixture& fixture, TrialNotes& notes);

// True if watch_host() has an effect.
bool sees_system_calls();
// The filter would kill a thread or a child of SetUp() that blocks its signal, so it comes later.
void watch_host();

}  // namespace keelson::gtest
