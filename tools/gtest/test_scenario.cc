// Tested by tests/tools/gtest/test_macros.py.
#include "tools/gtest/test_scenario.h"

#include <fmt/format.h>
#include <rapidcheck.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "core/runtime/unwinding.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/property/fault_plans.h"
#include "sim/hindsight.h"
#include "sim/stream_table.h"
#include "sim/tripwire/real_ids.h"
#include "sim/tripwire/stand_in.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/workers/job.h"
#include "tools/engine/workers/outcome.h"
#include "tools/engine/workers/worker.h"
#include "tools/engine/workers/world_evidence.h"
#include "tools/gtest/own_marks.h"
#include "tools/gtest/settings.h"
#include "tools/gtest/storm_report.h"
#include "tools/gtest/storm_values.h"
#include "tools/gtest/watched_fork.h"

namespace keelson::gtest {

namespace {

using rc::detail::Any;

// GeneratedValues: answers rapidcheck's `*generator` during a run.
//
// rapidcheck's own search keeps its values in the process that runs the property, and a crash would
// lose them. Here a value follows from a seed and a path, which another process can keep.
class GeneratedValues {
 public:
  // `job` outlives this object.
  GeneratedValues(const simulate::Job& job, void (*on_draw)());
  ~GeneratedValues();

  // Returns the values so far. The text of a plan has these names for its nodes.
  std::vector<simulate::GeneratedValue> list(const std::vector<std::string>& machines) const;
  // True if one of them is a plan with a fault.
  bool has_faults() const;
  // Returns Outcome::cuts.
  const std::vector<std::uint64_t>& cuts() const;

 private:
  struct Handler;
  std::unique_ptr<Handler> handler_;
};

// Returns null for a value of another type, which an Any tells only by its name.
const scenarios::FaultPlan* plan_in(const Any& value) {
  std::ostringstream type;
  value.showType(type);
  const bool is_plan = type.str() == rc::detail::typeToString<scenarios::FaultPlan>();
  return is_plan ? &value.get<scenarios::FaultPlan>() : nullptr;
}

std::string text_of(const std::string& name, const Any& value,
                    const std::vector<std::string>& machines) {
  std::stringstream shown;
  if (const scenarios::FaultPlan* const plan = plan_in(value)) {
    shown << describe(*plan, machines);
  } else {
    value.showValue(shown);
  }
  std::string text = fmt::format("  {}:\n", name);
  for (std::string line; std::getline(shown, line);) text += fmt::format("    {}\n", line);
  if (text.contains("<?\?\?>")) text += "    (define operator<< for this type to see its values)\n";
  return scenarios::printable_text(text);
}

// An Any hides the length of its list. But lists and rc::state print their elements apart.
std::ptrdiff_t pieces_in(const rc::Shrinkable<Any>& tree) {
  std::ostringstream shown;
  tree.value().showValue(shown);
  return 1 + std::ranges::count_if(shown.view(), [](char at) { return at == ',' || at == '\n'; });
}

// rapidcheck drops every stretch of a list: row r of its forms keeps r elements, at r + 1 offsets.
// Returns the positions of the halves, the quarters and so on, which are far fewer.
std::vector<std::uint64_t> halvings_among_stretches(std::uint64_t length) {
  std::vector<std::uint64_t> positions;
  for (std::uint64_t dropped = length; dropped > 0; dropped /= 2) {
    const std::uint64_t row = length - dropped;
    for (std::uint64_t first = 0; first <= row; first += dropped)
      positions.push_back(row * (row + 1) / 2 + first);
  }
  return positions;
}

// The forms that drop elements come first. A wrong guess here only changes the order of the tries.
std::vector<std::uint64_t> cuts_of(const rc::Shrinkable<Any>& tree) {
  const std::ptrdiff_t whole = pieces_in(tree);
  rc::Seq<rc::Shrinkable<Any>> forms = tree.shrinks();
  const auto second = rc::seq::at(forms, 1);
  const bool has_rows = second && 3 * pieces_in(*second) < whole;
  std::vector<std::uint64_t> positions;
  while (const auto form = forms.next()) {
    if (pieces_in(*form) >= whole) break;
    for (std::size_t rest = has_rows ? positions.size() : 0; rest > 0; --rest) forms.next();
    positions.push_back(positions.size());
  }
  return has_rows ? halvings_among_stretches(positions.size()) : positions;
}

struct GeneratedValues::Handler : rc::gen::detail::GenerationHandler {
  Handler(const simulate::Job& the_job, void (*listener)())
      : job(the_job), on_draw(listener), random(job.seed) {}

  Any onGenerate(const rc::Gen<Any>& generator) override {
    on_draw();
    // Any 101 seeds in a row have all sizes, and even the first few have a large one.
    const auto size = static_cast<int>(job.seed % 101 * 37 % 101);
    rc::Shrinkable<Any> tree = generator(random.split(), size);
    const std::string stream = fmt::format("{}{}", simulate::kValueStreams, values.size());
    std::vector<std::uint64_t>& walked = values.emplace_back().path;
    if (job.fixed && job.fixed->contains(stream)) {
      for (const sim::Choice& step : job.fixed->at(stream)) {
        auto simpler = rc::seq::at(tree.shrinks(), step.value - 1);
        if (!simpler) break;
        tree = std::move(*simpler);
        walked.push_back(step.value - 1);
      }
    }
    if (job.cuts_of == values.size() - 1) {
      cuts = cuts_of(tree);
      simulate::end_run(std::nullopt);
    }
    Any value = tree.value();
    const scenarios::FaultPlan* const plan = plan_in(value);
    has_faults = has_faults || (plan != nullptr && !plan->actions.empty());
    if (job.telling) shown.emplace_back(generator.name(), tree.value());
    return value;
  }

  const simulate::Job& job;
  void (*const on_draw)();
  rc::Random random;
  std::vector<simulate::GeneratedValue> values;
  std::vector<std::pair<std::string, Any>> shown;
  bool has_faults = false;
  std::vector<std::uint64_t> cuts;
  rc::detail::ImplicitParam<rc::gen::detail::param::CurrentHandler> binding{this};
};

GeneratedValues::GeneratedValues(const simulate::Job& job, void (*on_draw)())
    : handler_(std::make_unique<Handler>(job, on_draw)) {}
GeneratedValues::~GeneratedValues() = default;

std::vector<simulate::GeneratedValue> GeneratedValues::list(
    const std::vector<std::string>& machines) const {
  std::vector<simulate::GeneratedValue> values = handler_->values;
  for (std::size_t i = 0; i < handler_->shown.size(); ++i) {
    const auto& [name, value] = handler_->shown[i];
    values[i].text = text_of(name.empty() ? fmt::format("value {}", i + 1) : name, value, machines);
  }
  return values;
}

bool GeneratedValues::has_faults() const {
  return handler_->has_faults;
}

const std::vector<std::uint64_t>& GeneratedValues::cuts() const {
  return handler_->cuts;
}

// A fork has only one run, and the handlers below get no argument that could carry it.
struct {
  const SimulatedTest* test = nullptr;  // These two are set before the fork.
  const RunOrder* order = nullptr;
  pid_t process = 0;
  const simulate::Job* job = nullptr;
  scenarios::RunContext* context = nullptr;
  std::optional<GeneratedValues> values;
  std::optional<TagCounter> tags;
  std::string discarded;
  std::string skipped;
  scenarios::Evidence::Counts counts;
  std::shared_ptr<const std::vector<scenarios::OwnCallSite>> call_sites;
  std::uint64_t former_rules = 0;
  std::optional<FixtureOfRun> fixture;
  std::optional<StormReport> storm;
  bool has_failed = false;                           // It is set with the outcome.
  std::optional<simulate::Crash> failure_of_thread;  // GoogleTest's lock guards it.
} forked;

void keep_properties() {
  const NamedTexts properties = forked.test->framework->properties();
  if (!properties.empty()) forked.order->notes.properties.write(properties);
}

void tear_down_fixture() {
  if (!forked.fixture || forked.context == nullptr || forked.fixture->is_tearing_down()) return;
  forked.fixture->tear_down(forked.has_failed || forked.context->report.failed());
  if (const auto& failure = forked.failure_of_thread)
    forked.context->fail(failure->oracle, failure->kind, failure->message);
}

// The run has ended halfway. The fixture should still remove its files, but may meet any state now,
// so a crash or a hang only ends the process. This may run in the handler of a signal.
void clean_up_after_run() {
  constexpr unsigned kSecondsToCleanUp = 10;
  // The tripwire is lifted by now, and that trial must not reach the real world.
  if (forked.order->trial == RunOrder::Trial::isolated || sim::real_process_id() != forked.process)
    return;
  const sim::TripwireLifted lifted;
  sigset_t endings;
  sigemptyset(&endings);
  for (const int number : {SIGABRT, SIGALRM, SIGBUS, SIGFPE, SIGILL, SIGSEGV}) {
    std::signal(number, [](int) { std::_Exit(1); });
    sigaddset(&endings, number);
  }
  sigprocmask(SIG_UNBLOCK, &endings, nullptr);
  alarm(kSecondsToCleanUp);
  tear_down_fixture();
  keep_properties();
  std::fflush(nullptr);
}

void clean_up_without_verdict() {
  forked.has_failed = true;
  clean_up_after_run();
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
  forked.process = getpid();
  std::set_terminate(on_terminate);
  if (forked.test->make_fixture == nullptr) return;
  forked.fixture.emplace(*forked.test, *forked.order);
  std::atexit(clean_up_without_verdict);
  if (forked.order->trial == RunOrder::Trial::none) return;
  std::signal(kGiveUpSignal, [](int) {
    clean_up_after_run();
    std::_Exit(1);
  });
}

// The seeds and their files have been chosen before the body runs.
template <typename Body>
void run_and_note_variables(Body body) {
  const NamedTexts before = testing_variables();
  body();
  NamedTexts changed = testing_variables();
  std::erase_if(changed, [&](const auto& each) { return std::ranges::count(before, each) > 0; });
  if (!changed.empty()) forked.order->notes.variables_of_body.write(changed);
}

// An exception of the body goes to on_terminate(), like one of a machine.
[[gnu::noinline]] void run_body(const SimulatedTest& test,
                                scenarios::RunContext& context) noexcept {
  forked.context = &context;
  forked.values.emplace(*forked.job, [] {
    if (forked.fixture) forked.fixture->on_drawn_value();
  });
  forked.counts.clear();
  forked.tags.emplace(forked.counts, context.world);
  forked.former_rules = scenarios::given_choice(
      context.choices, stream_name(sim::StreamKind::former_rules), simulate::kTestOf011 + 1);
  forked.storm.reset();
  if (forked.fixture) forked.fixture->set_up();
  watch_host();
  run_and_note_variables(
      [&] { forked.fixture ? forked.fixture->run(context) : test.body(context); });
  // The next attempt could not build a shared fixture again.
  const bool is_void = context.world.options().hindsight->is_void();
  if (!is_void || forked.order->shared == nullptr) tear_down_fixture();
  if (is_void) return;  // run_scenario() tries again.
  // The machines are not unwound, because they may refer to the body's variables, which are gone.
  simulate::end_run(std::nullopt);
}

void add_evidence(simulate::Outcome& outcome) {
  outcome.counts = forked.counts;
  const auto add = [&](const scenarios::Report& report) {
    for (const auto& [name, count] : report.counts()) outcome.counts[std::string(name)] += count;
    for (const auto& warning : report.evidence().warnings)
      outcome.evidence.warnings.insert(warning);
  };
  add(forked.context->report);
  if (forked.storm) add(forked.storm->report());
  add_own_marks(*forked.context, forked.storm ? &forked.storm->report() : nullptr,
                forked.test->settings.must_reach, outcome);
  outcome.counts[simulate::kFinishedRuns] =
      forked.discarded.empty() && forked.skipped.empty() ? 1 : 0;
  for (const std::string& warning : forked.order->warnings) outcome.evidence.warnings[warning] = 1;
}

// After context.fail() the world stands still, so a later failure is only a consequence.
void add_first_failure(simulate::Outcome& outcome) {
  using enum simulate::Blame;
  const scenarios::Report& report = forked.storm ? forked.storm->report() : forked.context->report;
  if (report.failed()) {
    outcome.failure = report.failure();
    outcome.blame = forked.storm ? forked.storm->blame_for_failure() : check_of_test;
  } else if (outcome.failure && outcome.failure->oracle == scenarios::promise::kAssertion) {
    outcome.blame = check_of_test;
  } else if (outcome.failure) {
    outcome.blame = forked.storm ? forked.storm->blame_for_crash() : code_of_test;
  }
  forked.has_failed = outcome.failure.has_value();
  if (outcome.failure && forked.fixture) forked.fixture->on_failure(*outcome.failure);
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
  add_first_failure(outcome);
  if (forked.context->report.failed()) return;
  outcome.discarded = forked.discarded;
  outcome.skipped = forked.skipped;
}

}  // namespace

simulate::ThisProgram program_of(const SimulatedTest& test, const RunOrder& order) {
  sim::intercept_waits();
  forked.test = &test;
  forked.order = &order;
  const auto run = [&test](scenarios::RunContext& context) { run_body(test, context); };
  const auto must_finish = [] { return forked.order->has_own_files(); };
  return {.called_as = program_invocation_name,
          .scenarios = {{.name = test.name, .promise = {}, .must_reach = {}, .run = run}},
          .forks = simulate::ForkedRuns{prepare_fork, complete_outcome, clean_up_after_run,
                                        must_finish}};
}

bool is_in_run() {
  return forked.context != nullptr;
}

bool is_in_dead_process() {
  return Unwinding::is_dying();
}

void fail_run(const char* file, int line, const char* message) {
  const std::string place = file == nullptr ? "unknown file" : fmt::format("{}:{}", file, line);
  const std::string text = fmt::format("{}:\n{}", place, message);
  // A thread of the fixture must not touch the world, so its failure counts at the end.
  if (sim::real_thread_id() != sim::real_process_id()) {
    if (!forked.failure_of_thread) forked.failure_of_thread = {"assertion", place, text};
    return;
  }
  if (is_in_dead_process()) return;
  // gMock holds its lock while it reports a missing call, so the fixture's mocks could not be
  // destroyed if the run ended there.
  if ((forked.fixture && forked.fixture->is_tearing_down()) || is_of_unmet_expectation(message))
    return forked.context->fail("assertion", place, text);
  simulate::end_run(simulate::Crash{"assertion", place, text});
}

scenarios::RunContext& context_for_storm(scenarios::RunContext& of_test) {
  // A storm may also be part of a scenario that is no test.
  if (&of_test != forked.context) return of_test;
  if (!forked.storm) forked.storm.emplace(of_test);
  return forked.storm->context();
}

std::string full_name(const char* suite, const char* test) {
  return fmt::format("{}.{}", suite, test);
}

void share_call_sites(std::shared_ptr<const std::vector<scenarios::OwnCallSite>> sites) {
  forked.call_sites = std::move(sites);
}

void add_counts(const scenarios::Evidence::Counts& counts) {
  for (const auto& [name, count] : counts) forked.counts[name] += count;
  forked.counts[simulate::kRunsWithCalls] = 1;
}

bool replays_file_of_0_8() {
  return forked.former_rules == simulate::kTestOf08;
}

bool replays_file_up_to_0_9() {
  return replays_file_of_0_8() || forked.former_rules == simulate::kTestOf09;
}

bool replays_file_up_to_0_10() {
  return replays_file_up_to_0_9() || forked.former_rules == simulate::kTestOf010;
}

bool replays_file_up_to_0_11() {
  return forked.former_rules != 0;
}

void skip_run(const char* message) {
  forked.skipped = *message == 0 ? "the test has skipped itself" : message;
  tear_down_fixture();
  simulate::end_run(std::nullopt);
}

}  // namespace keelson::gtest
