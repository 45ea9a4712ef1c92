// A test over many seeds, apart from the test framework that starts it. Users include test.h.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"

namespace keelson::gtest {

// The fixture and the body of one run.
class RunFixture {
 public:
  virtual ~RunFixture() = default;
  virtual void set_up() = 0;
  virtual void run(scenarios::RunContext& context) = 0;
  virtual void tear_down() = 0;
};

struct SimulatedTest {
  std::string name;  // "Suite.Name".
  std::function<void(scenarios::RunContext&)> body;
  // Returns whether the program has a test of that name. It may be null.
  bool (*has_test)(const std::string& name) = nullptr;
  bool has_fixture_failed = false;
  std::unique_ptr<RunFixture> (*make_fixture)() = nullptr;  // If it is set, it replaces `body`.
};

std::string full_name(const char* suite, const char* test);

// A run is discarded if its arguments miss a precondition. A whole test never is.
enum class Ending { passed, failed, skipped, discarded };

struct TestVerdict {
  Ending ending = Ending::passed;
  std::string text = {};
};

// Runs the seeds that the environment chooses. The first failure is shrunk and explained.
TestVerdict run_seeds(const SimulatedTest& test);

// These end the present run. `file` may be null. fail_run() returns to the destructors of a dead
// process, which would not run in reality, and to code that cleans up, such as TearDown().
// REQUIRES: called from within a run.
void fail_run(const char* file, int line, const char* message);
[[noreturn]] void skip_run(const char* message);

// A machine's program may share a mock with the fixture, and keep it alive beyond the run. gMock
// knows its mocks only by address, so it is asked about each word that the fixture had.
std::vector<void*> words_of(const void* object, std::size_t bytes);
void verify_surviving_mocks(const std::vector<void*>& addresses);

// Adds to the counts of the present run. Unlike those of a Report, their names need not last.
void add_counts(const scenarios::Evidence::Counts& counts);
// True if the present run is from a file of 0.8, whose ClusterStorm generated other values.
bool replays_file_of_0_8();
// True if it is from a file of 0.8 or 0.9, whose ClusterStorm drew other parts and sizes.
bool replays_file_up_to_0_9();

}  // namespace keelson::gtest
