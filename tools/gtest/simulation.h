// A test over many seeds, apart from the test framework that starts it. Users include test.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"

namespace keelson::gtest {

// The bounds of a search of all placements. docs/testing/placements.md has its rules.
struct Exploration {
  int faults = 0;  // A run has up to this many, 1 or 2. With 0, the test runs random seeds.
  sim::Duration pause_most = std::chrono::seconds(45);
};

// A test may give these after its name, in this order. The environment overrides them.
struct TestSettings {
  std::optional<std::int64_t> seeds = {};
  // No seed begins after this much real time. Without `seeds`, it is the only limit.
  std::optional<sim::Duration> time = {};
  std::optional<std::uint64_t> first_seed = {};
  std::optional<int> jobs = {};  // So many seeds run at once.
  std::optional<sim::Duration> shrink_time = {};
  // The test is vacuous unless some seed reaches each of these marks.
  std::vector<std::string> must_reach = {};
  Exploration explore = {};
};

// A run is discarded if its arguments miss a precondition. A whole test never is.
enum class Ending { passed, failed, skipped, discarded };

struct TestVerdict {
  Ending ending = Ending::passed;
  std::string text = {};
  bool blames_keelson = false;  // One of Keelson's own checks has failed, and none of the test.
};

using NamedTexts = std::map<std::string, std::string>;

// The fixture and the body of one run.
class RunFixture {
 public:
  virtual ~RunFixture() = default;
  virtual void set_up() = 0;
  virtual void run(scenarios::RunContext& context) = 0;
  virtual void tear_down() = 0;
  // This takes the place of tear_down() in a copy that cannot be torn down.
  virtual void verify_mocks() {}
};

// Keelson calls the test framework through this class. The base serves a test that has none.
class TestFramework {
 public:
  virtual ~TestFramework() = default;

  // A run calls these two. After the first, assertions go to fail_run() and skip_run().
  virtual void relay_assertions() {}
  virtual void prepare_tear_down(bool /*has_failed*/) {}

  // Tears down a fixture that has had no body. So a mock's missing call is no failure.
  virtual std::vector<std::string> failures_of_tear_down(RunFixture& fixture) {
    fixture.tear_down();
    return {};
  }
  // True if the test has failed, or has skipped itself.
  virtual bool has_ended() const { return false; }
  virtual void report(const TestVerdict& /*verdict*/) {}
  virtual NamedTexts properties() const { return {}; }
  virtual void record_property(const std::string& /*name*/, const std::string& /*text*/) {}
};

struct SimulatedTest {
  std::string name;  // "Suite.Name".
  std::function<void(scenarios::RunContext&)> body;
  // Returns whether the program has a test of that name. It may be null.
  bool (*has_test)(const std::string& name) = nullptr;
  bool has_fixture_failed = false;
  std::unique_ptr<RunFixture> (*make_fixture)() = nullptr;  // If it is set, it replaces `body`.
  bool is_fixture_empty = false;  // It is the framework's own base class, and needs no trial.
  TestSettings settings = {};
  // It gets the verdict before a shared fixture is torn down. It is never null.
  std::shared_ptr<TestFramework> framework = std::make_shared<TestFramework>();
};

std::string full_name(const char* suite, const char* test);

// Runs the seeds that the settings choose. The first failure is shrunk and explained.
TestVerdict run_seeds(const SimulatedTest& test);

// These end the present run. `file` may be null. fail_run() returns to the destructors of a dead
// process, which would not run in reality, and to code that cleans up, such as TearDown().
// REQUIRES: called from within a run.
void fail_run(const char* file, int line, const char* message);
[[noreturn]] void skip_run(const char* message);
// True in such a destructor.
bool is_in_dead_process();

// A machine's program may share a mock with the fixture, and keep it alive beyond the run. gMock
// knows its mocks only by address, so it is asked about each word that the fixture had.
std::vector<void*> words_of(const void* object, std::size_t bytes);
void verify_surviving_mocks(const std::vector<void*>& addresses);
// Verifies the mocks that are members of the object, or that a member points to.
void verify_mocks_in(void* object, std::size_t bytes);
// True for gMock's message about a call that never came.
bool is_of_unmet_expectation(const char* message);

// Returns the context in which Keelson's own checks of a cluster fail, apart from the test's.
// REQUIRES: called from within a test's body.
scenarios::RunContext& context_for_storm(scenarios::RunContext& of_test);

// Adds to the counts of the present run. Unlike those of a Report, their names need not last.
void add_counts(const scenarios::Evidence::Counts& counts);
// True if the present run is from a file of 0.8, whose ClusterStorm generated other values.
bool replays_file_of_0_8();
// True if it is from a file of 0.8 or 0.9, whose ClusterStorm drew other parts and sizes.
bool replays_file_up_to_0_9();
// True if it is from a file of 0.8 to 0.10, whose ClusterStorm drew parts by default.
bool replays_file_up_to_0_10();
// True if it is from a file of 0.8 to 0.11, whose clients had other faults and fewer operations.
bool replays_file_up_to_0_11();

}  // namespace keelson::gtest
