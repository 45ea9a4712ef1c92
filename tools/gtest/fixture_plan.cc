// Tested by tests/tools/gtest/test_fixtures.py.
#include "tools/gtest/fixture_plan.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <new>

#include "tools/engine/specs/catalogue.h"
#include "tools/engine/workers/processors.h"
#include "tools/engine/workers/worker.h"
#include "tools/gtest/settings.h"

namespace keelson::gtest {

FixturePlan::FixturePlan(const SimulatedTest& test) : test_(test) {}

// After an exception of SetUp(), GoogleTest calls TearDown() too.
FixturePlan::~FixturePlan() {
  tear_down_shared();
}

NamedTexts FixturePlan::examine(std::uint64_t seed) {
  if (test_.make_fixture == nullptr || test_.is_fixture_empty) return testing_variables();
  notes_->variables_after_set_up.write(testing_variables());
  const char* const obstacle = find_obstacle(seed);
  if (obstacle == nullptr || draws_values_) return notes_->variables_after_set_up.read();
  share(obstacle);
  return testing_variables();
}

// The first two trials leave nothing behind if they get stuck. The second one has a body, because
// TearDown() may wait for what the body provides.
const char* FixturePlan::find_obstacle(std::uint64_t seed) {
  using enum RunOrder::Trial;
  using Step = TrialNotes::Step;
  constexpr const char* kNeedsThread = "it needs a thread that the runs do not have";
  const TrialNotes& notes = notes_->trial;
  const bool has_threads = has_other_threads();
  // A debugger follows the first fork, so that must be the run. These guesses suit most fixtures.
  if (is_under_debugger()) {
    order_.uses_real_world = true;
    return has_threads ? "its suite has threads, and a debugger allows no trial" : nullptr;
  }
  if (sees_system_calls()) {
    const ForkEnding ending = make_trial(isolated, seed);
    const bool is_plain = !ending.was_stuck && !notes.has_failed_set_up;
    if (is_plain && notes.step == Step::done) return nullptr;
    if (has_threads && make_trial(pretended, seed).was_stuck) return kNeedsThread;
  }
  order_.uses_real_world = true;
  const ForkEnding ending = make_trial(real, seed);
  if (has_threads && (ending.was_stuck || notes.has_failed_set_up)) return kNeedsThread;
  if (notes.has_exceeded_limit) return "its set-up takes longer than a run may";
  if (notes.has_met_filter) return "a thread of its TearDown blocks the tripwire's signal";
  return nullptr;
}

ForkEnding FixturePlan::make_trial(RunOrder::Trial trial, std::uint64_t seed) {
  using Step = TrialNotes::Step;
  TrialNotes& notes = *new (&notes_->trial) TrialNotes;
  const bool may_be_stuck = trial != RunOrder::Trial::real || has_other_threads();
  const auto run = [&] {
    order_.trial = trial;
    const simulate::Job job{.scenario = simulate::built_in(test_.name), .seed = seed};
    simulate::answer_job(job, open("/dev/null", O_WRONLY | O_CLOEXEC), nullptr);
  };
  const ForkEnding ending = try_in_fork(run, [&] {
    return may_be_stuck && (notes.step == Step::set_up || notes.step == Step::tear_down);
  });
  draws_values_ = draws_values_ || notes.has_drawn_values;
  return ending;
}

std::size_t FixturePlan::jobs(std::optional<std::size_t> wanted) const {
  if (order_.has_own_files()) return may_overlap_ ? wanted.value_or(1) : 1;
  return wanted.value_or(std::min(simulate::default_workers(), kJobsMax));
}

bool FixturePlan::runs_overlap(std::optional<std::size_t> wanted_jobs) const {
  return order_.has_own_files() && jobs(wanted_jobs) > 1;
}

bool FixturePlan::share_randomness() {
  if (draws_values_ || !order_.has_own_files()) return false;
  share("two runs of one seed have differed");
  return true;
}

void FixturePlan::share(const char* reason) {
  fmt::print("the fixture is set up once, and each run gets a copy, because {}\n", reason);
  shared_ = test_.make_fixture();
  if (!test_.framework->has_ended()) shared_->set_up();
  order_.shared = shared_.get();
  order_.owner_of_shared = getpid();
  if (test_.framework->has_ended()) return;
  order_.tears_down_copy = can_tear_down_copy(test_, *shared_, notes_->trial);
  const char* const warning =
      order_.tears_down_copy
          ? "a copy of the fixture changes no file, so checks of files in TearDown see no run"
          : "TearDown fails in a copy of the fixture, so its checks see no run";
  order_.warnings.emplace_back(warning);
  fmt::print("warning: {}\n", warning);
}

void FixturePlan::tear_down_shared() {
  const std::unique_ptr<RunFixture> fixture = std::move(shared_);
  order_.shared = nullptr;
  if (!fixture) return;
  for (const std::string& failure : test_.framework->failures_of_tear_down(*fixture))
    test_.framework->report({Ending::failed, failure});
}

void FixturePlan::finish() {
  for (const auto& [name, text] : notes_->properties.read())
    test_.framework->record_property(name, text);
  tear_down_shared();
}

}  // namespace keelson::gtest
