// Tested by tests/tools/gtest/test_macros.py.
#include "tools/gtest/test_scenario.h"

#include <fmt/format.h>
#include <rapidcheck.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>

#include "core/runtime/unwinding.h"
#include "scenarios/stage/controls.h"
#include "sim/hindsight.h"
#include "sim/stream_table.h"
#include "sim/tripwire/system_calls.h"
#include "sim/tripwire/tripwire.h"
#include "tools/gtest/generated_values.h"
#include "tools/gtest/storm_values.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/workers/worker.h"
#include "tools/simulate/workers/world_evidence.h"

namespace keelson::gtest {

// This is testing::Mock::VerifyAndClearExpectations. It is null in a program without gMock.
[[gnu::weak]] bool verify_mock(void* mock) asm("_ZN7testing4Mock26VerifyAndClearExpectationsEPv");

namespace {

// A fork has only one run, and the handlers below get no argument that could carry it.
struct {
  const simulate::Job* job = nullptr;
  scenarios::RunContext* context = nullptr;
  std::optional<GeneratedValues> values;
  std::string discarded;
  std::string skipped;
  scenarios::Evidence::Counts counts;
  std::shared_ptr<const std::vector<scenarios::OwnCallSite>> call_sites;
  std::uint64_t former_rules = 0;
  std::unique_ptr<RunFixture> fixture;
  bool is_tearing_down = false;
  std::optional<simulate::Crash> failure_of_thread;  // GoogleTest's lock guards it.
} forked;

// A fixture is outside the world, so it may use real files.
void set_up_fixture(const SimulatedTest& test) {
  const sim::TripwireLifted lifted;
  forked.is_tearing_down = false;
  forked.fixture = test.make_fixture();
  forked.fixture->set_up();
}

void tear_down_fixture() {
  if (!forked.fixture || std::exchange(forked.is_tearing_down, true)) return;
  const sim::TripwireLifted lifted;
  forked.fixture->tear_down();
  forked.fixture.reset();  // This verifies its mocks.
  if (const auto& failure = forked.failure_of_thread)
    forked.context->fail(failure->oracle, failure->kind, failure->message);
}

// The filter would kill a thread or a child of SetUp() that blocks its signal, so it comes later.
void watch_host() {
  const sim::TripwireLifted lifted;
  if (simulate::may_watch_host()) sim::watch_system_calls();
}

// The run has ended halfway, and has its verdict. The fixture should still remove its files, but
// may meet any state now, so a crash or a hang only ends the process.
void clean_up_after_verdict() {
  constexpr unsigned kSecondsToCleanUp = 10;
  for (const int number : {SIGABRT, SIGALRM, SIGBUS, SIGFPE, SIGILL, SIGSEGV})
    std::signal(number, [](int) { std::_Exit(1); });
  alarm(kSecondsToCleanUp);
  tear_down_fixture();
  std::fflush(nullptr);
}

// gMock holds its lock while it says this, so the mocks of the fixture could not be destroyed.
bool is_of_unmet_expectation(const char* message) {
  return std::strstr(message, "call count doesn't match") != nullptr;
}

[[noreturn]] void on_terminate() {
  if (std::current_exception() == nullptr) std::abort();
  using Thrown = rc::detail::CaseResult;
  std::optional<simulate::Crash> crash;
  try {
    throw;
  } catch (const Thrown& thrown) {
    const std::string& text = thrown.description;
    if (thrown.type == Thrown::Type::Failure)
      crash = {"assertion", text.substr(0, text.find('\n')), text};
    if (thrown.type == Thrown::Type::Discard) forked.discarded = "a precondition: " + text;
  } catch (const rc::GenerationFailure& thrown) {
    forked.discarded = fmt::format("a generator: {}", thrown.what());
  } catch (...) {
    crash = simulate::crash_of_exception();
    crash->kind = abi::__cxa_current_exception_type()->name();
  }
  if (!crash && forked.discarded.empty()) tear_down_fixture();  // It may still fail the run.
  simulate::end_run(crash);
}

void prepare_fork(const simulate::Job& job) {
  forked.job = &job;
  std::set_terminate(on_terminate);
}

// An exception of the body goes to on_terminate(), like one of a machine.
[[gnu::noinline]] void run_body(const SimulatedTest& test,
                                scenarios::RunContext& context) noexcept {
  forked.context = &context;
  forked.values.emplace(*forked.job);
  forked.counts.clear();
  forked.former_rules = scenarios::given_choice(
      context.choices, stream_name(sim::StreamKind::former_rules), simulate::kTestOf09 + 1);
  if (test.make_fixture == nullptr) {
    watch_host();
    test.body(context);
  } else {
    set_up_fixture(test);
    watch_host();
    forked.fixture->run(context);
    tear_down_fixture();
  }
  if (context.world.options().hindsight->is_void()) return;  // run_scenario() tries again.
  // The machines are not unwound, because they may refer to the body's variables, which are gone.
  simulate::end_run(std::nullopt);
}

void add_evidence(simulate::Outcome& outcome) {
  const scenarios::Report& report = forked.context->report;
  outcome.counts = forked.counts;
  for (const auto& [name, count] : report.counts()) outcome.counts[std::string(name)] += count;
  outcome.counts[simulate::kFinishedRuns] =
      forked.discarded.empty() && forked.skipped.empty() ? 1 : 0;
  outcome.evidence.warnings = report.evidence().warnings;
}

void complete_outcome(simulate::Outcome& outcome) {
  if (!forked.values) return;
  add_evidence(outcome);
  sim::FaultLedger& ledger = forked.context->world.ledger();
  outcome.values = forked.values->list(ledger.plans().machines);
  outcome.cuts = forked.values->cuts();
  if (forked.call_sites && forked.job->wants_choices) outcome.call_sites = *forked.call_sites;
  // No nemesis may have got the generated plan. The test may also have applied it by itself.
  const bool is_calm = ledger.counts().size() == ledger.counts().count("clock.origin");
  const bool has_machines = !forked.context->world.machines().empty();
  if (forked.values->has_faults() && has_machines && ledger.plans().machines.empty()) {
    outcome.counts[simulate::kStartedPlans] = is_calm ? 0 : 1;
  }
  // After context.fail() the world stands still, so a later failure is only a consequence.
  if (const auto& first = forked.context->report.failure()) {
    outcome.failure = *first;
    return;
  }
  outcome.discarded = forked.discarded;
  outcome.skipped = forked.skipped;
}

}  // namespace

simulate::ThisProgram program_of(const SimulatedTest& test) {
  const auto run = [&test](scenarios::RunContext& context) { run_body(test, context); };
  return {.called_as = program_invocation_name,
          .scenarios = {{.name = test.name, .promise = {}, .must_reach = {}, .run = run}},
          .forks = simulate::ForkedRuns{prepare_fork, complete_outcome, clean_up_after_verdict}};
}

void fail_run(const char* file, int line, const char* message) {
  const std::string place = file == nullptr ? "unknown file" : fmt::format("{}:{}", file, line);
  const std::string text = fmt::format("{}:\n{}", place, message);
  // A thread of the fixture must not touch the world, so its failure counts at the end.
  if (gettid() != getpid()) {
    if (!forked.failure_of_thread) forked.failure_of_thread = {"assertion", place, text};
    return;
  }
  if (Unwinding::is_dying()) return;
  if (forked.is_tearing_down || is_of_unmet_expectation(message))
    return forked.context->fail("assertion", place, text);
  simulate::end_run(simulate::Crash{"assertion", place, text});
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

std::string full_name(const char* suite, const char* test) {
  return fmt::format("{}.{}", suite, test);
}

void share_call_sites(std::shared_ptr<const std::vector<scenarios::OwnCallSite>> sites) {
  forked.call_sites = std::move(sites);
}

void add_counts(const scenarios::Evidence::Counts& counts) {
  for (const auto& [name, count] : counts) forked.counts[name] += count;
}

bool replays_file_of_0_8() {
  return forked.former_rules == simulate::kTestOf08;
}

bool replays_file_up_to_0_9() {
  return forked.former_rules != 0;
}

void skip_run(const char* message) {
  forked.skipped = *message == 0 ? "the test has skipped itself" : message;
  tear_down_fixture();
  simulate::end_run(std::nullopt);
}

}  // namespace keelson::gtest
