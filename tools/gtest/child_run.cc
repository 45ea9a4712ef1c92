#include "tools/gtest/child_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <exception>

#include "core/runtime/scheduler.h"
#include "core/runtime/unwinding.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/run.h"
#include "sim/hindsight.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "tools/gtest/generated_values.h"
#include "tools/show/diagram.h"
#include "tools/show/explanation.h"
#include "tools/show/story.h"
#include "tools/show/timeline_builder.h"
#include "tools/simulate/crashes/crashes.h"

namespace keelson::gtest {

namespace {

CaseResult result_of(const simulate::Crash& crash) {
  return {.ending = Ending::failed,
          .message = crash.message,
          .fingerprint = crash.oracle + "/" + crash.kind};
}

bool has_never_run(sim::World& world) {
  return world.now().ns == 0 && std::ranges::any_of(world.machines(), [](const auto& machine) {
           return machine->is_running() && machine->scheduler().has_ready();
         });
}

struct ChildRun {
  // An exception of the body goes to on_terminate(), like one of a machine.
  [[gnu::noinline]] void call_body() const noexcept { test.body(*context); }

  void attempt(scenarios::RunContext& the_context) {
    context = &the_context;
    values.emplace(input);
    call_body();
    if (context->world.options().hindsight->is_void()) return;  // run_scenario() tries again.
    if (has_never_run(context->world)) {
      finish(result_of({"test", "never ran",
                        "the test starts machines, but never runs them; call context.run_for()"}));
    }
    // The machines are not unwound, because they may refer to the body's variables, which are gone.
    finish({});
  }

  [[noreturn]] void finish(CaseResult result) {
    const sim::TripwireLifted lifted;
    watchdog.reset();
    // After context.fail() the world stands still, so a later failure is only a consequence.
    if (const auto& first = context->report.failure()) {
      result = {
          .ending = Ending::failed, .message = first->message, .fingerprint = first->fingerprint};
    }
    result.message = scenarios::printable_text(result.message);
    result.at = context->world.now();
    result.events = context->world.events().taken();
    result.processor_ms = std::clock() / (CLOCKS_PER_SEC / 1000);
    result.paths = values->paths();
    if (result.ending == Ending::failed) {
      result.choices = context->choices.history();
      if (!repeat.empty()) explain(result);
    }
    deliver(std::move(result));
    std::_Exit(0);
  }

  void explain(CaseResult& result) {
    constexpr std::size_t kLastLines = 8;
    show::Timeline timeline = builder.take();
    timeline.scenario = test.name;
    timeline.seed = input.seed;
    timeline.repeat = scenarios::printable_text(repeat);
    timeline.digest = context->world.trace().digest();
    timeline.end = std::max(timeline.end, result.at.ns);
    const std::string story = show::to_story(timeline, kLastLines);
    const std::string oracle = result.fingerprint.substr(0, result.fingerprint.find('/'));
    timeline.violation = {
        .oracle = scenarios::printable_text(oracle),
        .message = result.message,
        .at = result.at.ns,
        .verdict = fmt::format("failed at {}: {}", scenarios::say(result.at), result.message)};
    result.explanation = scenarios::printable_text(values->describe()) +
                         show::to_text(show::explain_faults(timeline));
    if (!story.empty()) result.explanation += "  the run:\n" + story;
    result.page = show::to_page(timeline, {});
  }

  const SimulatedTest& test;
  const Case& input;
  const std::string& repeat;
  const std::function<void(CaseResult)>& deliver;
  scenarios::RunContext* context = nullptr;
  std::optional<simulate::Watchdog> watchdog = {};
  std::optional<GeneratedValues> values = {};
  show::TimelineBuilder builder = {};
};

// The process has only this run, and the handlers below get no argument that could carry it.
ChildRun* present_run = nullptr;

[[noreturn]] void on_terminate() {
  if (std::current_exception() == nullptr) std::abort();
  const std::optional<CaseResult> known = result_of_rapidcheck();
  if (known) present_run->finish(*known);
  simulate::Crash crash = simulate::crash_of_exception();
  crash.kind = abi::__cxa_current_exception_type()->name();
  present_run->finish(result_of(crash));
}

void on_failed_check(void*, std::string_view expression, const char* file, int line) {
  present_run->finish(result_of(simulate::crash_of_check(expression, file, line)));
}

}  // namespace

void run_and_exit(const SimulatedTest& test, const Case& input, const std::string& repeat,
                  const std::function<void(CaseResult)>& deliver) noexcept {
  ChildRun run{test, input, repeat, deliver};
  present_run = &run;
  std::set_terminate(on_terminate);
  set_check_handler(on_failed_check, nullptr);
  const simulate::CrashReports reports(
      [&](const simulate::Crash& crash) { run.finish(result_of(crash)); });
  run.watchdog.emplace(input.times).show_progress_of(input.seed);
  sim::Choices choices = input.choices ? sim::Choices(*input.choices)
                                       : sim::Choices(input.seed, sim::Choices::Recording::on);
  scenarios::RunOptions options;
  options.limits = input.limits;
  options.on_world = [&](sim::World* world) { run.watchdog->watch(world); };
  if (!repeat.empty()) run.builder.attach(options);
  const sim::TripwireArmed armed;
  scenarios::run_scenario({.name = test.name,
                           .promise = {},
                           .must_reach = {},
                           .run = [&](scenarios::RunContext& context) { run.attempt(context); }},
                          choices, options);
  std::abort();  // The last attempt has ended the process.
}

void fail_run(const char* file, int line, const char* message) {
  if (Unwinding::is_dying()) return;
  const std::string place = file == nullptr ? "unknown file" : fmt::format("{}:{}", file, line);
  present_run->finish(result_of({"assertion", place, fmt::format("{}:\n{}", place, message)}));
}

void skip_run(const char* message) {
  present_run->finish({.ending = Ending::skipped, .message = message});
}

}  // namespace keelson::gtest
