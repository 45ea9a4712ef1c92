// FixturePlan: decides how the runs of a test get their fixture, and owns one that they share.
//
// A run is a fork. Usually it builds a fixture of its own, and tears it down. But a fork has lost
// the suite's threads, and repeats all that is random. A fixture that suffers from that is built
// once, in the test's own process, and each run gets a copy. Trials tell the two kinds apart.
// A slow fixture is not shared, because the tear-down of a copy cannot check files.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/gtest/fixture_of_run.h"
#include "tools/gtest/watched_fork.h"

namespace keelson::gtest {

class FixturePlan {
 public:
  // `test` outlives this object.
  explicit FixturePlan(const SimulatedTest& test);
  ~FixturePlan();
  FixturePlan(const FixturePlan&) = delete;
  FixturePlan& operator=(const FixturePlan&) = delete;

  RunOrder& order() { return order_; }

  // Makes the trials, with this seed. Returns the variables as SetUp() has left them.
  // REQUIRES: this_program() is that of the test, with order().
  NamedTexts examine(std::uint64_t seed);
  // Returns how many runs may go on at once.
  std::size_t jobs(std::optional<std::size_t> wanted) const;

  // Runs with real files overlap if the user asks for that. That may cause a failure, which must
  // then be confirmed without.
  bool runs_overlap(std::optional<std::size_t> wanted_jobs) const;
  void give_up_overlap() { may_overlap_ = false; }
  // Two runs of one seed have differed. Returns false if a shared fixture could not cure that.
  bool share_randomness();

  // True if a shared fixture has failed or skipped the test in its set-up.
  bool has_ended_test() const { return shared_ && test_.framework->has_ended(); }
  // Tears a shared fixture down, and hands what the runs have recorded to the test framework.
  void finish();

 private:
  ForkEnding make_trial(RunOrder::Trial trial, std::uint64_t seed);
  // Returns why the fixture does not work in a fork, or null.
  const char* find_obstacle(std::uint64_t seed);
  void share(const char* reason);
  void tear_down_shared();

  const SimulatedTest& test_;
  RunNotes::Mapping notes_ = RunNotes::map();
  RunOrder order_{*notes_};
  std::unique_ptr<RunFixture> shared_;
  bool draws_values_ = false;
  bool may_overlap_ = true;
};

}  // namespace keelson::gtest
