#include "tools/simulate/workers/worker.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <iostream>
#include <utility>

#include "core/base/check.h"
#include "core/base/version.h"
#include "core/runtime/fiber.h"
#include "core/runtime/unwinding.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/search.h"
#include "sim/shrinking/repro.h"
#include "sim/tripwire/tripwire.h"
#include "tools/files.h"
#include "tools/show/timeline.h"
#include "tools/simulate/crashes/crashes.h"
#include "tools/simulate/runs/repro_location.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/free_memory.h"
#include "tools/simulate/workers/inputs.h"
#include "tools/simulate/workers/job.h"
#include "tools/simulate/workers/struck_faults.h"

namespace keelson::simulate {

namespace {

// Programs may print any bytes, and those end up in messages and names. Every report takes its
// texts from an outcome, so they are cleaned here, once.
Outcome with_printable_texts(Outcome outcome) {
  if (outcome.failure) {
    outcome.failure->message = scenarios::printable_text(outcome.failure->message);
    outcome.failure->fingerprint = scenarios::printable_text(outcome.failure->fingerprint);
    std::ranges::replace(outcome.failure->fingerprint, '\n', ' ');
  }
  if (!outcome.evidence.is_counted) return outcome;  // The names below are literals of ours.
  for (auto* const counts :
       {&outcome.counts, &outcome.evidence.accepted, &outcome.evidence.warnings}) {
    for (const auto& [name, count] : std::exchange(*counts, {})) {
      (*counts)[scenarios::printable_text(name)] += count;
    }
  }
  return outcome;
}

// What it takes to report a run that ends its process.
struct RunInProgress {
  const scenarios::Scenario& scenario;
  std::uint64_t seed;
  const sim::Choices& choices;
  const std::function<void(const Outcome&)>& on_end;
  const std::chrono::steady_clock::time_point start = std::chrono::steady_clock::now();
  sim::World* world = nullptr;

  std::int64_t wall_ns() const {
    return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::steady_clock::now() -
                                                                start)
        .count();
  }

  void report(const Crash& crash) const {
    Outcome outcome{.scenario = std::string(scenario.name), .seed = seed, .failure = {}};
    outcome.failure = Outcome::Failure{.oracle = crash.oracle,
                                       .message = crash.message,
                                       .fingerprint = crash.oracle + "/" + crash.kind,
                                       .at_ns = choices.now().ns};
    // The programs of a scenario file are processes of their own, so this crash is not theirs.
    if (is_scenario_file(scenario.name) && crash.oracle != "stuck") {
      outcome.failure->oracle = scenarios::kSimulatorFault;
    }
    outcome.virtual_ns = outcome.failure->at_ns;
    outcome.wall_ns = wall_ns();
    if (world != nullptr) {
      outcome.events = world->events().taken();
      // Where it was stuck depends on the real time.
      if (crash.oracle != "stuck") outcome.digest = world->trace().digest();
    }
    outcome.is_last = true;
    on_end(with_printable_texts(std::move(outcome)));
  }
};

void report_failed_check(void* context, std::string_view expression, const char* file, int line) {
  const sim::TripwireLifted lifted;
  static_cast<const RunInProgress*>(context)->report(crash_of_check(expression, file, line));
  // The run's fibers and objects are in an unknown state: nothing is unwound.
  std::_Exit(1);
}

Outcome to_outcome(const scenarios::Scenario& scenario, std::uint64_t seed,
                   const scenarios::RunResult& result) {
  Outcome outcome{.scenario = std::string(scenario.name), .seed = seed, .failure = {}};
  outcome.digest = result.digest;
  outcome.virtual_ns = result.virtual_ns;
  outcome.events = result.events;
  for (const auto& [kind, count] : result.faults) {
    outcome.faults[kind] = {.injected = count.injected, .effective = count.effective};
  }
  for (const std::string_view path : scenario.must_reach) outcome.reached[std::string(path)] = 0;
  for (const auto& [path, count] : result.reached) outcome.reached[path] += count;
  outcome.counts = result.counts;
  outcome.evidence = result.evidence;
  if (result.failure) {
    outcome.failure = Outcome::Failure{.oracle = result.failure->oracle,
                                       .message = result.failure->message,
                                       .fingerprint = result.failure->fingerprint,
                                       .at_ns = result.failure->at.ns};
  }
  return with_printable_texts(std::move(outcome));
}

// Returns the processor time of this process, and of the programs that have ended.
std::int64_t processor_ns_so_far() {
  std::int64_t sum = 0;
  for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage used = {};
    getrusage(who, &used);
    for (const timeval& time : {used.ru_utime, used.ru_stime}) {
      sum += time.tv_sec * 1'000'000'000 + time.tv_usec * 1000;
    }
  }
  return sum;
}

// A site has a path, which may hold any bytes.
scenarios::ScriptRecord with_printable_lines(scenarios::ScriptRecord record) {
  for (std::vector<std::string>& draft : record.drafts) {
    for (std::string& line : draft) {
      line = scenarios::printable_text(line);
      std::ranges::replace(line, '\n', '?');
    }
  }
  return record;
}

// Tells who gave the job how it went, with all that the job asks for.
struct AnswerTo {
  const Job& job;
  const sim::Choices& choices;
  StruckFaults faults = {};
  std::vector<show::TraceLine> lines = {};
  const std::int64_t processor_ns_before = processor_ns_so_far();
  const bool is_of_file = is_scenario_file(job.scenario);

  bool lists_faults() const { return (job.wants_faults || !job.repro_path.empty()) && is_of_file; }

  void hear(const sim::TraceEvent& event) {
    if (!job.wants_lines) return faults.hear(event);
    // A long run has millions of messages, and its faults and logs must do.
    constexpr std::size_t kLinesWithMessages = 100'000;
    const bool is_rare = event.kind == sim::Kind::log || event.kind == sim::Kind::note;
    if (!is_rare && (event.kind == sim::Kind::call || lines.size() > kLinesWithMessages)) return;
    const bool is_printed =
        event.kind == sim::Kind::log && (!is_of_file || show::program_in(event.component));
    lines.push_back(
        {event.at.ns, std::string(event.machine_name), std::string(event.detail), is_printed});
  }

  void give(Outcome outcome) const {
    outcome.struck = faults.list(outcome.evidence);
    outcome.played = job.played;
    outcome.lines = lines;
    outcome.processor_ns = processor_ns_so_far() - processor_ns_before;
    if (!job.repro_path.empty()) write_repro(job.repro_path, outcome, choices);
    if (job.wants_choices) outcome.choices = choices.history();
    outcome.matched = choices.matched();
    // Only a new process gets back the memory that abandoned stacks have held.
    constexpr std::uint64_t kAbandonedStacksMax = 100;
    if (Unwinding::abandoned_stacks() > kAbandonedStacksMax) outcome.is_last = true;
    std::cout << to_json_line(outcome) << "\n" << std::flush;
  }
};

using OnEnd = std::function<void(const Outcome&)>;

scenarios::RunResult run_guarded(RunInProgress& in_progress, sim::Choices& choices,
                                 scenarios::RunOptions options, const RunTimes& times) {
  set_check_handler(report_failed_check, &in_progress);
  scenarios::RunResult result;
  {
    const CrashReports reports([&](const Crash& crash) { in_progress.report(crash); });
    Watchdog watchdog(times);
    watchdog.show_progress_of(in_progress.seed);
    options.on_world = [&, also = options.on_world](sim::World* world) {
      if (also) also(world);
      in_progress.world = world;
      watchdog.watch(world);
    };
    const sim::TripwireArmed armed;
    result = run_scenario(in_progress.scenario, choices, options);
  }
  set_check_handler(nullptr, nullptr);
  return result;
}

// The arguments outlive the result.
scenarios::Search::Run runs_for_search(const scenarios::Scenario& scenario, const Job& job,
                                       const OnEnd& on_end) {
  return [&](sim::Choices& choices) {
    RunInProgress in_progress{
        .scenario = scenario, .seed = job.seed, .choices = choices, .on_end = on_end};
    return run_guarded(in_progress, choices, {}, job.times);
  };
}

Outcome diagnose(const scenarios::Scenario& scenario, const Job& job, const OnEnd& on_end) {
  scenarios::Search* const search = search_of(scenario);
  CHECK(search != nullptr);
  run_baseline(scenario, job, on_end);
  scenarios::Diagnosis diagnosis =
      search->diagnose(job.seed, job.diagnoses, runs_for_search(scenario, job, on_end));
  diagnosis.text = scenarios::printable_text(diagnosis.text);
  Outcome outcome{.scenario = job.scenario, .seed = job.seed};
  outcome.findings.emplace().failures[job.diagnoses].diagnosis = diagnosis;
  return outcome;
}

}  // namespace

void run_baseline(const scenarios::Scenario& scenario, const Job& job, const OnEnd& on_end) {
  scenarios::Search* const search = search_of(scenario);
  if (search != nullptr) search->look_first(runs_for_search(scenario, job, on_end));
}

Outcome run_seed(const scenarios::Scenario& scenario, const Job& job, sim::Choices& choices,
                 scenarios::RunOptions options, const OnEnd& on_end, const RunTimes& times) {
  run_baseline(scenario, job, on_end);
  scenarios::Search* const search = search_of(scenario);
  if (search != nullptr) search->prepare(job.seed, job.fixed ? &*job.fixed : nullptr);
  RunInProgress in_progress{
      .scenario = scenario, .seed = job.seed, .choices = choices, .on_end = on_end};
  scenarios::ScriptedRun script{.given = job.played};
  options.script = &script;
  Outcome outcome =
      to_outcome(scenario, job.seed, run_guarded(in_progress, choices, std::move(options), times));
  outcome.script = with_printable_lines(std::move(script.record));
  if (search != nullptr) outcome.findings = search->findings();
  if (outcome.findings && job.fixed) outcome.findings->coverage.clear();
  outcome.wall_ns = in_progress.wall_ns();
  return outcome;
}

int run_worker() {
  StackPool stacks;
  for (std::string line; std::getline(std::cin, line);) {
    const auto job = job_from_json(line);
    CHECK(job.has_value());
    const scenarios::Scenario* const scenario = find_scenario(job->scenario);
    CHECK(scenario != nullptr);
    // A run that crashes this process must not have to read the inputs for its .repro file.
    if (!job->repro_path.empty()) (void)inputs_of(job->scenario);
    sim::Choices choices = choices_of(*job);
    AnswerTo answer{.job = *job, .choices = choices};
    scenarios::RunOptions options{.stacks = &stacks, .listener = {}, .limits = job->limits};
    if (answer.lists_faults() || job->wants_lines) {
      options.listener = [&answer](const sim::TraceEvent& event) { answer.hear(event); };
    }
    if (job->wants_lines) options.detail = sim::Trace::Detail::all;
    const OnEnd give = [&answer](const Outcome& outcome) { answer.give(outcome); };
    give(job->diagnoses.empty() ? run_seed(*scenario, *job, choices, options, give, job->times)
                                : diagnose(*scenario, *job, give));
    give_back_free_memory();
  }
  return 0;
}

sim::Repro repro_of(const Outcome& outcome, sim::ChoicesByStream choices, const std::string& path) {
  sim::Repro repro;
  repro.scenario = outcome.scenario;
  repro.build_id = build_id();
  repro.seed = outcome.seed;
  if (outcome.failure) {
    repro.oracle = outcome.failure->oracle;
    repro.fingerprint = outcome.failure->fingerprint;
  }
  repro.inputs = inputs_of(outcome.scenario);
  record_location(repro, path);
  repro.played = outcome.played;
  if (!outcome.script.drafts.empty()) repro.script.lines = outcome.script.drafts.front();
  repro.faults = outcome.struck;
  if (is_scenario_file(outcome.scenario)) repro.rules = sim::kPresentRules;
  repro.choices = std::move(choices);
  return repro;
}

void write_repro(const std::string& path, const Outcome& outcome, const sim::Choices& choices) {
  const auto written =
      files::write(path, sim::to_text(repro_of(outcome, choices.recorded(), path)));
  if (!written) fmt::print(stderr, "{}\n", written.error().message);
}

std::string build_id() {
#ifdef __clang__
  return "keelson " KEELSON_VERSION " clang " __clang_version__;
#else
  return "keelson " KEELSON_VERSION " gcc " __VERSION__;
#endif
}

}  // namespace keelson::simulate
