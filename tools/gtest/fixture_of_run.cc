// Tested by tests/tools/gtest/test_fixtures.py.
#include "tools/gtest/fixture_of_run.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "sim/tripwire/real_ids.h"
#include "sim/tripwire/system_calls.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/workers/worker.h"
#include "tools/gtest/settings.h"
#include "tools/gtest/watched_fork.h"

namespace keelson::gtest {

// This is testing::Mock::VerifyAndClearExpectations. It is null in a program without gMock.
[[gnu::weak]] bool verify_mock(void* mock) asm("_ZN7testing4Mock26VerifyAndClearExpectationsEPv");

namespace {

// Gives the steps of a fixture as much of the real world as their trial allows.
class OutsideOfWorld {
 public:
  explicit OutsideOfWorld(RunOrder::Trial trial) {
    if (trial != RunOrder::Trial::isolated) lifted_.emplace();
    if (trial == RunOrder::Trial::pretended) pretended_.emplace();
  }

 private:
  std::optional<sim::TripwireLifted> lifted_;
  std::optional<sim::ChangesPretended> pretended_;
};

}  // namespace

FixtureOfRun::FixtureOfRun(const SimulatedTest& test, const RunOrder& order)
    : test_(test), order_(order) {
  if (!order.has_own_files()) return;
  // A gate kills its workers when the time is up, and the run must still remove its files.
  prctl(PR_SET_PDEATHSIG, 0);
  std::signal(SIGPIPE, [](int) {});
  if (!order.takes_lock) return;
  lock_ = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
  flock(lock_, LOCK_EX);
}

void FixtureOfRun::set_up() {
  using enum RunOrder::Trial;
  is_tearing_down_ = false;
  test_.framework->relay_assertions();
  fixture_ = order_.shared;
  if (fixture_ != nullptr) return;
  if (order_.trial == isolated || order_.trial == pretended) watch_host();
  const OutsideOfWorld outside(order_.trial);
  enter(TrialNotes::Step::set_up);
  own_ = test_.make_fixture();
  fixture_ = own_.get();
  fixture_->set_up();
  enter(TrialNotes::Step::body);
  if (order_.trial == none) return;
  order_.notes.variables_after_set_up.write(testing_variables());
  if (order_.trial != real) return;
  TrialNotes& notes = order_.notes.trial;
  can_tear_down_copy(test_, *fixture_, notes);
  if (!notes.has_met_filter) return;
  tear_down(/*has_failed=*/false);  // After the body, the filter would keep it from its files.
  std::_Exit(0);
}

void FixtureOfRun::run(scenarios::RunContext& context) {
  if (order_.trial != RunOrder::Trial::isolated) fixture_->run(context);
}

void FixtureOfRun::tear_down(bool has_failed) {
  if (fixture_ == nullptr || std::exchange(is_tearing_down_, true)) return;
  const OutsideOfWorld outside(order_.trial);
  enter(TrialNotes::Step::tear_down);
  test_.framework->prepare_tear_down(has_failed);
  // `keelson-sim replay` makes its one run in the process that owns the fixture.
  if (own_ || sim::real_process_id() == order_.owner_of_shared) {
    fixture_->tear_down();
  } else {
    tear_down_copy();
  }
  fixture_ = nullptr;
  own_.reset();
  enter(TrialNotes::Step::done);
  if (lock_ >= 0) flock(lock_, LOCK_UN);  // A child of the fixture may keep the descriptor.
}

// The files belong to the shared fixture, which removes them after the last run.
void FixtureOfRun::tear_down_copy() {
  if (!order_.tears_down_copy) return fixture_->verify_mocks();
  const sim::ChangesPretended pretended;
  fixture_->tear_down();
}

void FixtureOfRun::on_drawn_value() {
  TrialNotes& notes = order_.notes.trial;
  if (order_.trial != RunOrder::Trial::none && notes.step == TrialNotes::Step::set_up)
    notes.has_drawn_values = true;
}

void FixtureOfRun::on_failure(const scenarios::Failure& failure) {
  TrialNotes& notes = order_.notes.trial;
  if (order_.trial == RunOrder::Trial::none || notes.step != TrialNotes::Step::set_up) return;
  notes.has_failed_set_up = true;
  notes.has_exceeded_limit = failure.oracle == scenarios::promise::kStuck;
}

void FixtureOfRun::enter(TrialNotes::Step step) {
  if (order_.trial != RunOrder::Trial::none) order_.notes.trial.step = step;
}

bool can_tear_down_copy(const SimulatedTest& test, RunFixture& fixture, TrialNotes& notes) {
  notes.has_torn_down_copy = false;
  if (!sees_system_calls()) return false;
  const auto tear_down = [&] {
    std::signal(kGiveUpSignal, SIG_DFL);
    std::set_terminate(std::abort);
    watch_host();
    const sim::ChangesPretended pretended;
    notes.has_torn_down_copy = test.framework->failures_of_tear_down(fixture).empty();
  };
  notes.has_met_filter = try_in_fork(tear_down, [] { return true; }).signal == SIGSYS;
  return notes.has_torn_down_copy;
}

bool sees_system_calls() {
  return simulate::may_watch_host() && sim::has_seccomp();
}

void watch_host() {
  const sim::TripwireLifted lifted;
  if (simulate::may_watch_host()) sim::watch_system_calls();
}

bool is_of_unmet_expectation(const char* message) {
  return std::strstr(message, "call count doesn't match") != nullptr;
}

std::vector<void*> words_of(const void* object, std::size_t bytes) {
  std::vector<void*> words(bytes / sizeof(void*));
  std::memcpy(words.data(), object, words.size() * sizeof(void*));
  return words;
}

void verify_surviving_mocks(const std::vector<void*>& addresses) {
  if (&verify_mock == nullptr) return;
  for (void* const each : addresses) verify_mock(each);
}

void verify_mocks_in(void* object, std::size_t bytes) {
  std::vector<void*> addresses = words_of(object, bytes);
  for (std::size_t offset = 0; offset < bytes; offset += sizeof(void*))
    addresses.push_back(static_cast<char*>(object) + offset);
  verify_surviving_mocks(addresses);
}

}  // namespace keelson::gtest
