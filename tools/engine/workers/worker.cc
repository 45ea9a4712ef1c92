#include "tools/engine/workers/worker.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <ctime>
#include <iostream>
#include <utility>

#include "core/base/check.h"
#include "core/base/version.h"
#include "core/runtime/fiber.h"
#include "core/runtime/unwinding.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "scenarios/base/verdict/recorder.h"
#include "sim/shrinking/repro.h"
#include "sim/tripwire/simulated_linux.h"
#include "sim/tripwire/system_calls.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/files.h"
#include "tools/common/huge_pages.h"
#include "tools/engine/crashes/crashes.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/event_trace.h"
#include "tools/engine/workers/inputs.h"
#include "tools/engine/workers/job.h"
#include "tools/engine/workers/masking.h"
#include "tools/engine/workers/run_telling.h"
#include "tools/engine/workers/struck_faults.h"
#include "tools/engine/workers/world_evidence.h"
#include "tools/show/timeline.h"

// Of gperftools' malloc_extension_c.h; null in a program that is not linked with tcmalloc, as those
// with sanitizers are not.
extern "C" {
[[gnu::weak]] int MallocExtension_GetNumericProperty(const char* property, std::size_t* value);
[[gnu::weak]] void MallocExtension_ReleaseFreeMemory();
}

namespace keelson::simulate {

namespace {

// Programs may print any bytes, and those end up in messages and names. Every report takes its
// texts from an outcome, so they are cleaned here, once.
Outcome with_printable_texts(Outcome outcome) {
  if (outcome.failure) make_printable(*outcome.failure);
  for (scenarios::Finding& each : outcome.found) make_printable(each);
  if (!outcome.evidence.is_counted) return outcome;  // The names below are literals of ours.
  for (auto* const counts :
       {&outcome.counts, &outcome.evidence.accepted, &outcome.evidence.warnings}) {
    for (const auto& [name, count] : std::exchange(*counts, {})) {
      (*counts)[scenarios::printable_text(name)] += count;
    }
  }
  return outcome;
}

Outcome decided(Outcome outcome, const Policy& policy) {
  outcome = with_printable_texts(std::move(outcome));
  outcome.found = findings_of(outcome);
  mask_outcome(outcome);
  outcome.failure = review_run(outcome.found, policy);
  return outcome;
}

void add_findings_of_preparation(const scenarios::Scenario& scenario, Outcome& outcome) {
  if (const scenarios::Recorder* const recorder = recorder_of(scenario)) {
    for (const auto& [identity, finding] : recorder->kept()) outcome.found.push_back(finding);
  }
}

// What it takes to report a run that ends its process.
struct RunInProgress {
  const scenarios::Scenario& scenario;
  const Job& job;
  const sim::Choices& choices;
  const std::function<void(const Outcome&)>& on_end;
  const std::chrono::steady_clock::time_point start = std::chrono::steady_clock::now();
  sim::World* world = nullptr;
  scenarios::Evidence::Counts evidence_of_world = {};
  bool is_before_seed = false;
  bool has_ended = false;

  std::int64_t wall_ns() const {
    return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::steady_clock::now() -
                                                                start)
        .count();
  }

  void count_evidence() {
    evidence_of_world.clear();
    if (world == nullptr || job.scenario.is_described()) return;
    count_planned_faults(*world, evidence_of_world);
    // The scenarios of Keelson's own programs give their evidence themselves.
    if (!this_program().feels_conditions) count_world_evidence(*world, evidence_of_world);
  }

  void report(const std::optional<Crash>& crash) {
    has_ended = true;
    Outcome outcome{.scenario = job.scenario, .seed = job.seed, .failure = {}};
    outcome.virtual_ns = choices.now().ns;
    const bool is_stuck = crash && crash->oracle == scenarios::promise::kStuck;
    if (crash) {
      outcome.failure = scenarios::Failure{.oracle = crash->oracle,
                                           .message = crash->message,
                                           .fingerprint = crash->oracle + "/" + crash->kind,
                                           .at = choices.now()};
      outcome.failure->facts.causes = crash->causes;
      const scenarios::Recorder* const recorder = recorder_of(scenario);
      if (is_stuck && recorder != nullptr && recorder->explain_interruption)
        recorder->explain_interruption(*outcome.failure);
      outcome.failure->facts.test = crash->slow_test;
      // The programs of a scenario file are processes of their own, so this crash is not theirs.
      if (job.scenario.is_described() && !is_stuck) {
        outcome.failure->oracle = scenarios::kSimulatorFault;
      }
    }
    outcome.wall_ns = wall_ns();
    if (world != nullptr) {
      outcome.events = world->events().taken();
      // Where it was stuck depends on the real time.
      if (!is_stuck) outcome.digest = world->trace().digest();
    }
    outcome.is_last = true;
    if (const auto& forks = this_program().forks) forks->complete(outcome);
    count_evidence();
    outcome.counts.merge(evidence_of_world);
    on_end(decided(std::move(outcome), job.policy));
    if (const auto& forks = this_program().forks) forks->clean_up();
  }
};

// A process has one run at a time, and what ends it gets no argument that could carry it.
RunInProgress* present_run = nullptr;

void report_failed_check(void*, std::string_view expression, const char* file, int line) {
  end_run(crash_of_check(expression, file, line));
}

Outcome to_outcome(const scenarios::Scenario& scenario, const Job& job,
                   const scenarios::RunResult& result) {
  Outcome outcome{.scenario = job.scenario, .seed = job.seed, .failure = {}};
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
  return outcome;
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
  const int descriptor;
  std::optional<RunTelling> telling = {};
  std::optional<EventRecorder> events = {};
  StruckFaults faults = {};
  std::vector<show::TraceLine> lines = {};
  const std::int64_t processor_ns_before = processor_ns_so_far();
  const bool is_of_file = job.scenario.is_described();

  void listen(scenarios::RunOptions& options) {
    const bool lists_faults =
        (job.wants_faults || !job.repro_path.empty()) && (is_of_file || this_program().forks);
    if (lists_faults || job.wants_lines) {
      options.listener = [this](const sim::TraceEvent& event) { hear(event); };
    }
    if (job.wants_lines) options.detail = sim::Trace::Detail::all;
    if (job.wants_events) events.emplace(options);
    if (job.telling) telling.emplace(*job.telling, options);
  }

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

  void give(Outcome outcome) {
    outcome.struck = faults.list(outcome.evidence);
    outcome.played = job.played;
    outcome.lines = lines;
    outcome.processor_ns = processor_ns_so_far() - processor_ns_before;
    if (!job.repro_path.empty()) write_repro(job.repro_path, outcome, choices);
    if (job.wants_choices) outcome.choices = choices.history();
    if (events) outcome.all_events = events->events();
    if (telling) outcome.telling = telling->tell(outcome, choices);
    outcome.matched = choices.matched();
    // Only a new process gets back the memory that abandoned stacks have held.
    constexpr std::uint64_t kAbandonedStacksMax = 100;
    if (Unwinding::abandoned_stacks() > kAbandonedStacksMax) outcome.is_last = true;
    std::cout.flush();
    std::fflush(nullptr);
    write_to_pipe(descriptor, to_json_line(outcome) + "\n");
  }
};

using OnEnd = std::function<void(const Outcome&)>;

void watch_host_unless_used(scenarios::RunOptions& options) {
  if (!may_watch_host()) return;
  if (!this_program().forks) sim::watch_system_calls();  // A test does so after its SetUp().
  if (!options.listener) return;
  options.listener = [hear = options.listener](const sim::TraceEvent& event) {
    const sim::TripwireLifted lifted;  // It may write a trace.
    hear(event);
  };
}

// The run may have been a baseline, which later seeds would build on. So the worker ends, and its
// pool repeats the job.
void end_if_program_was_killed(const RunInProgress& run, const scenarios::RunResult& result) {
  if (!this_program().is_worker || !result.failure || !result.failure->facts.is_transient) return;
  Outcome outcome = to_outcome(run.scenario, run.job, result);
  outcome.failure = result.failure;
  outcome.is_last = true;
  run.on_end(decided(std::move(outcome), run.job.policy));
  std::_Exit(1);
}

scenarios::RunResult run_guarded(RunInProgress& in_progress, sim::Choices& choices,
                                 scenarios::RunOptions options, const RunTimes& times) {
  present_run = &in_progress;
  set_check_handler(report_failed_check, nullptr);
  scenarios::RunResult result;
  {
    const CrashReports reports([&](const Crash& crash) { in_progress.report(crash); });
    Watchdog watchdog(times);
    const scenarios::Search* const search = search_of(in_progress.scenario);
    watchdog.show_progress_of(!in_progress.is_before_seed
                                  ? fmt::format("seed {}", in_progress.job.seed)
                              : search != nullptr ? "the baseline"
                                                  : "calibration");
    options.on_world = [&, also = options.on_world](sim::World* world) {
      if (also) also(world);
      if (world == nullptr) in_progress.count_evidence();
      in_progress.world = world;
      watchdog.watch(world);
    };
    options.listener = masking_listener(std::move(options.listener), in_progress.job.scenario);
    watch_host_unless_used(options);
    const sim::TripwireArmed armed;
    result = run_scenario(in_progress.scenario, choices, options);
  }
  set_check_handler(nullptr, nullptr);
  present_run = nullptr;
  end_if_program_was_killed(in_progress, result);
  result.counts.merge(in_progress.evidence_of_world);
  return result;
}

// The arguments outlive the result.
scenarios::Search::Run runs_for_search(const scenarios::Scenario& scenario, const Job& job,
                                       const OnEnd& on_end, bool is_before_seed = false) {
  return [&, is_before_seed](sim::Choices& choices) {
    RunInProgress in_progress{.scenario = scenario,
                              .job = job,
                              .choices = choices,
                              .on_end = on_end,
                              .is_before_seed = is_before_seed};
    return run_guarded(in_progress, choices, {}, job.times);
  };
}

scenarios::LineRecord* line_record_for(const Job& job) {
  static std::map<std::string, scenarios::LineRecord> records;
  if (!job.covers) return nullptr;
  scenarios::LineRecord& record = records[job.scenario.name()];
  record.reach = *job.covers;
  return &record;
}

Outcome diagnose(const scenarios::Scenario& scenario, const Job& job, const OnEnd& on_end) {
  scenarios::Search* const search = search_of(scenario);
  CHECK(search != nullptr);
  run_baseline(scenario, job, on_end);
  const std::int64_t began_ns = processor_ns_so_far();
  const auto is_over = [&] {
    return (processor_ns_so_far() - began_ns) / 1'000'000 >= job.diagnosis_ms;
  };
  Outcome outcome{.scenario = job.scenario, .seed = job.seed};
  for (auto& [fingerprint, diagnosis] :
       search->diagnose(job.seed, job.diagnoses, runs_for_search(scenario, job, on_end), is_over)) {
    diagnosis.text = scenarios::printable_text(diagnosis.text);
    outcome.diagnoses[fingerprint] = diagnosis;
  }
  mask_outcome(outcome);
  return outcome;
}

std::vector<scenarios::SuitePart> plan_parts(const scenarios::Scenario& scenario, const Job& job,
                                             const OnEnd& on_end) {
  scenarios::Search* const search = search_of(scenario);
  if (search == nullptr || !job.plans) return {};
  recorder_of(scenario)->policy_of_job = job.policy;
  std::function<scenarios::ChangedLines()> changes;
  if (job.plans->uses_filters)
    changes = [&] { return changed_lines(search->folder(), job.plans->folder_before); };
  Job impatient = job;
  impatient.times.test_ms = job.plans->test_ms;
  return search->plan(changes, runs_for_search(scenario, impatient, on_end, true));
}

Outcome describe_build(const scenarios::Scenario& scenario, const Job& job, const OnEnd& on_end) {
  Outcome outcome{.scenario = job.scenario, .parts = plan_parts(scenario, job, on_end)};
  run_baseline(scenario, job, on_end);
  outcome.build = tested_build(job.scenario);
  add_findings_of_preparation(scenario, outcome);
  if (const auto* const search = search_of(scenario))
    outcome.files_of_baseline = search->files_of_baseline();
  mask_outcome(outcome);
  return outcome;
}

// This is more than the range of prefer_huge_pages(), whose pages a release would split.
constexpr std::size_t kKeptMost = 144 << 20;

// What a worker does with memory between two runs.
// Gives memory that nobody uses back to the system, if it is more than a usual run needs: tcmalloc
// keeps it, and one run in a few hundred takes several times as much as the others. Does nothing
// with another allocator.
void give_back_free_memory() {
  if (MallocExtension_GetNumericProperty == nullptr) return;
  std::size_t free = 0;
  const bool is_known =
      MallocExtension_GetNumericProperty("tcmalloc.pageheap_free_bytes", &free) != 0;
  if (is_known && free > kKeptMost) MallocExtension_ReleaseFreeMemory();
}

}  // namespace

void run_baseline(const scenarios::Scenario& scenario, const Job& job, const OnEnd& on_end,
                  bool is_hasty) {
  if (auto* const recorder = recorder_of(scenario)) recorder->policy_of_job = job.policy;
  scenarios::Search* const search = search_of(scenario);
  if (search != nullptr)
    search->look_first(job.seed, is_hasty, runs_for_search(scenario, job, on_end, true));
  if (search != nullptr && !job.only_tests.empty())
    search->narrow_to(job.format_of_test, job.only_tests,
                      runs_for_search(scenario, job, on_end, true));
  if (search != nullptr) search->aim_at(job.aim);
  const auto* const servers = scenario.run.target<scenarios::ControlledRun>();
  if (servers != nullptr && servers->calibrate && (!job.fixed || job.redraw)) {
    servers->calibrate(runs_for_search(scenario, job, on_end, true));
  }
}

namespace {

// Returns nothing if `is_hasty`, and the run gives way to one with more tests.
std::optional<Outcome> try_seed(const scenarios::Scenario& scenario, const Job& job,
                                sim::Choices& choices, scenarios::RunOptions options,
                                const OnEnd& on_end, const RunTimes& times, bool is_hasty) {
  run_baseline(scenario, job, on_end, is_hasty);
  scenarios::Search* const search = search_of(scenario);
  if (search != nullptr) search->prepare(job.seed, job.fixed ? &*job.fixed : nullptr);
  RunInProgress in_progress{.scenario = scenario, .job = job, .choices = choices, .on_end = on_end};
  scenarios::Recorder* const recorder = recorder_of(scenario);
  if (recorder != nullptr) (void)recorder->take_found();  // A refused script makes no run.
  scenarios::ScriptedRun script{.given = job.played};
  options.script = &script;
  scenarios::LineRecord::present = line_record_for(job);
  scenarios::RunResult result = run_guarded(in_progress, choices, std::move(options), times);
  scenarios::LineRecord* const lines = std::exchange(scenarios::LineRecord::present, nullptr);
  Outcome outcome = to_outcome(scenario, job, result);
  if (recorder != nullptr) outcome.found = recorder->take_found();
  if (first_red(outcome.found) == nullptr) outcome.failure = result.failure;
  if (is_hasty && search->gives_way(runs_for_search(scenario, job, on_end, true)))
    return std::nullopt;
  if (search != nullptr) {
    search->examine(choices, job.wants_needs, outcome.found,
                    runs_for_search(scenario, job, on_end));
  }
  if (!job.fixed) add_findings_of_preparation(scenario, outcome);
  if (lines != nullptr) outcome.line_coverage = lines->take_news();
  outcome.script = with_printable_lines(std::move(script.record));
  if (search != nullptr) outcome.findings = search->findings();
  if (outcome.findings && job.fixed) outcome.findings->coverage.clear();
  outcome.wall_ns = in_progress.wall_ns();
  return decided(std::move(outcome), job.policy);
}

}  // namespace

Outcome run_seed(const scenarios::Scenario& scenario, const Job& job, sim::Choices& choices,
                 scenarios::RunOptions options, const OnEnd& on_end, const RunTimes& times) {
  if (const auto& forks = this_program().forks) forks->prepare(job);
  // Whoever watches the run must see only one.
  const bool is_watched = options.listener || options.on_world || options.watcher != nullptr ||
                          options.digest_log != nullptr;
  if (search_of(scenario) != nullptr && !job.fixed && !is_watched && job.only_tests.empty()) {
    std::optional<Outcome> outcome = try_seed(scenario, job, choices, options, on_end, times, true);
    if (outcome) return *std::move(outcome);
    choices.rewind();
  }
  return try_seed(scenario, job, choices, std::move(options), on_end, times, false).value();
}

// The simulated Linux makes real system calls while its world runs. Nothing else may.
bool may_watch_host() {
  if (sim::simulated_linux_is_linked != nullptr) return false;
  return !this_program().feels_conditions;  // Keelson's own programs must all judge alike.
}

void end_run(const std::optional<Crash>& crash) {
  const sim::TripwireLifted lifted;
  abort_in_child_of_run(crash ? crash->message : "");
  CHECK(present_run != nullptr);
  if (present_run->has_ended) std::_Exit(1);  // Its clean-up has failed.
  for (const int timer : {SIGPROF, SIGALRM}) std::signal(timer, SIG_IGN);  // The watchdog's.
  present_run->report(crash);
  // The run's fibers and objects are in an unknown state: nothing is unwound.
  std::_Exit(1);
}

void answer_job(const Job& job, int descriptor, StackPool* stacks) {
  const scenarios::Scenario* const scenario = find_scenario(job.scenario);
  // A later build of this program may ask about a scenario that was added since.
  CHECK(scenario != nullptr || job.wants_build);
  // A run that crashes this process must not have to read the inputs for its .repro file.
  if (!job.repro_path.empty()) (void)inputs_of(job.scenario);
  sim::Choices choices = choices_of(job);
  AnswerTo answer{.job = job, .choices = choices, .descriptor = descriptor};
  scenarios::RunOptions options{.stacks = stacks, .listener = {}, .limits = job.limits};
  answer.listen(options);
  const OnEnd give = [&answer](const Outcome& outcome) { answer.give(outcome); };
  if (scenario == nullptr) return give({.scenario = job.scenario});
  if (job.wants_build) return give(describe_build(*scenario, job, give));
  give(job.diagnoses.empty() ? run_seed(*scenario, job, choices, options, give, job.times)
                             : diagnose(*scenario, job, give));
}

// Only a build with KEELSON_COVERAGE has these functions.
[[gnu::weak]] void write_line_counters() asm("__gcov_dump");
[[gnu::weak]] void reset_line_counters() asm("__gcov_reset");

int run_worker() {
  // What a scenario prints must not get among the answers.
  const int answers = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  CHECK(answers >= 0);
  dup2(STDERR_FILENO, STDOUT_FILENO);
  StackPool stacks;
  std::clock_t counters_written = 0;
  bool is_first = true;
  for (std::string line; std::getline(std::cin, line);) {
    const Job job = *job_from_json(line);
    // A worker that runs programs forks often, which huge pages would slow down.
    if (std::exchange(is_first, false) && !job.scenario.is_described()) prefer_huge_pages();
    answer_job(job, answers, &stacks);
    give_back_free_memory();
    // A worker is killed when the time is up, so it cannot leave this to its exit.
    if (write_line_counters != nullptr && std::clock() > counters_written + CLOCKS_PER_SEC) {
      write_line_counters();
      reset_line_counters();
      counters_written = std::clock();
    }
  }
  return 0;
}

sim::Repro repro_of(const Outcome& outcome, sim::ChoicesByStream choices, const std::string& path) {
  sim::Repro repro;
  repro.build_id = build_id();
  repro.seed = outcome.seed;
  if (outcome.failure) {
    repro.oracle = outcome.failure->oracle;
    repro.fingerprint = outcome.failure->fingerprint;
  }
  repro.inputs = inputs_of(outcome.scenario);
  record_scenario(repro, outcome.scenario, path);
  repro.played = outcome.played;
  if (!outcome.script.drafts.empty()) repro.script.lines = outcome.script.drafts.front();
  repro.faults = outcome.struck;
  if (outcome.scenario.is_described()) repro.rules = sim::kPresentRules;
  repro.choices = with_values(std::move(choices), outcome.values);
  return repro;
}

void write_repro(const std::string& path, const Outcome& outcome, const sim::Choices& choices) {
  const auto written = files::write(
      path, stored_text(repro_of(outcome, choices.recorded(), path), outcome.scenario));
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
