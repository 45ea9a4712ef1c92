// Tested by tests/tools/simulate/gate_report_test.cc and tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/gate_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>

#include "tools/engine/reports/coverage_report.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/known_text.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/failure_text.h"
#include "tools/engine/workers/world_evidence.h"
#include "tools/simulate/gate/missed_turns.h"

namespace keelson::simulate {

namespace {

// With these limits the short text has at most 29 lines.
constexpr std::size_t kLinesOfProblems = 17;
constexpr std::size_t kLinesOfAMessage = 4;
constexpr std::size_t kExamplesShown = 3;

// Returns the walk if the report has it beside whole runs. Its seeds and its faults are so cheap
// that they would hide how few the others have.
const Summary* walk_of(const GateReport& report) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || report.scenarios.size() < 2) return nullptr;
  const auto walk = std::ranges::find(report.scenarios, built_in(claim->walk), &Summary::scenario);
  return walk == report.scenarios.end() ? nullptr : &*walk;
}

Summary without_walk(Summary all, const GateReport& report) {
  const Summary* const walk = walk_of(report);
  if (walk == nullptr) return all;
  all.seeds -= walk->seeds;
  all.seeds_run_once -= walk->seeds_run_once;
  all.virtual_ns -= walk->virtual_ns;
  if (walk->planned_faults() > 0) all.counts[kBegunFaults] -= walk->planned_faults();
  return all;
}

// The seeds of one scenario, or of all, have held only if the whole gate has.
std::string bound(const Summary& each, const GateReport& report, ExitCode whole) {
  if (each.is_broken()) {
    return "BROKEN in " + (each.failure_count() > 0 ? counted(each.failure_count(), "seed")
                                                    : each.ledger.red_kinds().front().where());
  }
  if (each.has_too_frequent()) return fmt::format("BROKEN: {}", kTooFrequent);
  if (!each.divergences.empty()) return "NOT DETERMINISTIC";
  if (each.has_undecided() && each.ledger.policy().allows_undecided)
    return "no failure is known to be new; warning: --allow-undecided lets undecided ones pass";
  if (each.has_undecided()) return fmt::format("UNDECIDED: {}", kUndecided);
  if (whole == ExitCode::vacuous) return "no failure, but the gate is VACUOUS";
  if (whole != ExitCode::held) return "no failure in these seeds, but the gate has failed";
  if (report.is_shard()) return "no failure in this shard; `merge` gives the verdict";
  const std::string unchecked = say_unchecked(each);
  if (const std::uint64_t excused = std::min(each.ledger.totals().accepted, each.seeds)) {
    return fmt::format("held, apart from accepted failures in {}{}; {} passed",
                       counted(excused, "seed"), unchecked, each.seeds - excused);
  }
  if (each.seeds <= 3) return "held" + unchecked + "; too few runs to estimate a failure rate";
  return fmt::format("held{}; with 95 % confidence fewer than {:.2g} of such runs fail (3/{})",
                     unchecked, 3.0 / static_cast<double>(each.seeds), each.seeds);
}

// Returns one failure of each kind, with the line that repeats it.
std::vector<std::string> say_failures(const Summary& all, std::size_t lines_of_first,
                                      std::size_t lines_of_others) {
  std::vector<std::string> texts;
  for (const Outcome& each : all.kinds_of_failures()) {
    const std::size_t lines = texts.empty() ? lines_of_first : lines_of_others;
    const std::string message = each.failure->message + details_of(*each.failure);
    texts.push_back(
        fmt::format(
            "{} '{}' in {}: {}\n  repeat: {}\n",
            each.found.front().is_undecided() ? "UNDECIDED" : "BROKEN", each.failure->oracle,
            each.scenario.name(),
            lines == SIZE_MAX
                ? message
                : first_lines(with_short_output(message, each.failure->facts.output), lines),
            repeat_line(each)) +
        needs_as_text(each) + account_as_text(all, each));
  }
  return texts;
}

std::vector<std::string> labelled(const char* label, std::vector<std::string> texts) {
  for (std::string& text : texts) text = fmt::format("{}: {}\n", label, text);
  return texts;
}

std::string say_effects(const Summary& all) {
  std::uint64_t effects = 0;
  std::string idle;
  for (const auto& [kind, count] : all.faults) {
    if (kind == "clock.origin") continue;  // Every clock has one, also without a storm.
    effects += count.effective;
    if (count.injected > 0 && count.effective == 0) idle += " " + kind;
  }
  return fmt::format("faults: {} planned; faults and conditions had {}; kinds without any:{}\n",
                     all.planned_faults(), counted(effects, "effect"),
                     idle.empty() ? " none" : idle);
}

// Only a list of all marks gives a total, because no run tells of a mark that it has missed.
std::string say_reached(const GateReport& report, const Summary& all) {
  const auto was_taken = [](const auto& path) { return static_cast<bool>(path.second); };
  const std::map<std::string, bool> marks = marks_by_reach(report);
  if (marks.empty()) {
    return fmt::format("reached: {} that the code marks as worth testing\n",
                       counted(std::ranges::count_if(all.reached, was_taken), "situation"));
  }
  return fmt::format("reached: {} of {} situations that the node's code marks as worth testing{}\n",
                     std::ranges::count_if(marks, was_taken), marks.size(),
                     std::ranges::all_of(marks, was_taken) ? "" : "; --verbose names the others");
}

std::string say_paths(const GateReport& report, const Summary& all) {
  auto paths = all.reached;
  for (const auto& [mark, is_reached] : marks_by_reach(report)) paths.try_emplace(mark, 0);
  std::size_t taken = 0;
  std::string missed;
  for (const auto& [path, count] : paths) {
    if (count > 0)
      ++taken;
    else
      missed += "\n  " + path;
  }
  return fmt::format("paths: {} of {} taken; not taken:{}\n", taken, paths.size(),
                     missed.empty() ? " none" : missed);
}

std::string say_seeds(const Summary& all, const std::string& outcome) {
  const double wall = seconds_number(all.wall_ns);
  const std::string twice = all.seeds_run_once == 0 ? "each"
                            : all.seeds_run_once == all.seeds
                                ? "none"
                                : fmt::format("only {} of them", all.seeds - all.seeds_run_once);
  return fmt::format("{}, {} run twice, in {:.1f} s: {:.1f} a second; {}\n",
                     counted(all.seeds, "seed"), twice, wall,
                     wall > 0 ? static_cast<double>(all.seeds) / wall : 0, outcome);
}

std::string say_whole_seeds(const Summary& all, const GateReport& report, ExitCode code) {
  const Summary* const walk = walk_of(report);
  // Otherwise more seeds could be broken than the line has.
  const Summary whole = walk != nullptr && walk->has_failed() ? all : without_walk(all, report);
  return say_seeds(whole, bound(whole, report, code));
}

std::string say_walks(const GateReport& report) {
  const Summary* const walk = walk_of(report);
  if (walk == nullptr) return "";
  return fmt::format("also simulated: {} of {}\n", counted(walk->seeds, "short run"),
                     this_program().claim.value_or(Claim()).words_for_walk);
}

std::string say_simulated(const Summary& all, const GateReport& report) {
  const Summary whole = without_walk(all, report);
  const std::size_t scenarios = report.scenarios.size() - (walk_of(report) == nullptr ? 0 : 1);
  // A scenario may cause its faults without a plan.
  const std::string faults = whole.planned_faults() == 0
                                 ? ""
                                 : ", with " + counted(whole.planned_faults(), "planned fault");
  return fmt::format("simulated: {:.0f} seconds in {} of {}{}; each run has its own random seed\n",
                     seconds_number(whole.virtual_ns), counted(whole.seeds, "run"),
                     counted(scenarios, "scenario"), faults) +
         say_walks(report);
}

std::string say_claim(const GateReport& report, const Summary& all, bool is_verbose) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || !all.counts.contains(claim->trials)) return "";
  const auto say_count = [&](const std::string& name, const std::string& words) {
    return fmt::format("{} {}", all.counts.contains(name) ? all.counts.at(name) : 0, words);
  };
  std::string situations;
  for (const auto& [name, words] : claim->situations) {
    situations += (situations.empty() ? "\n  among them: " : ", ") + say_count(name, words);
  }
  std::string more = is_verbose ? situations : "";
  if (!report.example_page.empty())
    more += fmt::format("\n  {} {}", claim->words_for_example, report.example_page);
  return fmt::format("claim: {}\n  {}; {}{}\n", claim->sentence,
                     say_count(claim->trials, claim->words_for_trials),
                     say_count(claim->violations, claim->words_for_violations), more);
}

std::string say_answer(const Regression& regression) {
  Summary run;
  run.ledger.add(regression.found);
  return (regression.answer.empty() ? "" : "  " + regression.answer + "\n") + rules_as_text(run);
}

std::string say_stored_failures(const std::vector<Regression>& all) {
  const auto passes = [](const Regression& each) {
    return is_well(each) && each.was_replayed() && !each.is_accepted && !each.has_warning();
  };
  std::string text = fmt::format("regression tests: {} of {} runs that once showed a bug now pass",
                                 std::ranges::count_if(all, passes), all.size());
  std::uint64_t runs = 0;
  for (const Regression& each : all) runs += is_well(each) ? each.searched_runs : 0;
  if (runs > 0) text += fmt::format(", as do {} like them", counted(runs, "run"));
  if (const auto lost = std::ranges::count(all, false, &Regression::was_replayed))
    text += fmt::format("; {} could not be replayed", lost);
  const auto misses = [](const Regression& each) { return !each.missed_marks.empty(); };
  if (const auto astray = std::ranges::count_if(all, misses))
    text += fmt::format("; {} missed a mark", astray);
  const auto undecided = std::ranges::count(all, true, &Regression::is_undecided);
  if (undecided > 0 && runs == 0) return text + "; --search would also try runs like them\n";
  if (undecided > 0)
    text += fmt::format("; for {}, too few similar runs were tried to rule the bug out", undecided);
  return text + "\n";
}

std::string say_scenario(const Summary& each, const GateReport& report, ExitCode code,
                         bool is_verbose) {
  std::string text =
      fmt::format("{:20} {:>7} seeds, {:>9.0f} virtual seconds: {}\n", each.scenario.name(),
                  each.seeds, seconds_number(each.virtual_ns), bound(each, report, code));
  if (each.evidence.is_counted || each.scenario.is_test())
    text += "  evidence: " + say_evidence(each) + "\n" + marks_as_text(each);
  for (const std::string& line :
       {say_controls(each.controls), say_coverage(each), say_left_out(each)}) {
    if (!line.empty()) text += " " + line + "\n";
  }
  text += caveats_as_text(each) + notes_as_text(each) + line_coverage_as_text(each);
  if (is_verbose) text += outputs_of_tests(each, true);
  return text + tests_as_text(each, true, is_verbose) + news_as_text(each) + excuses_as_text(each);
}

// The seeds of one scenario say nothing about the entries that belong to another.
std::string say_known(const GateReport& report, const Summary& all) {
  if (report.scenarios.size() == 1) return known_as_text(report.scenarios.front());
  return known_as_text(all, /*with_unseen=*/false);
}

// What is wrong comes first, and then the warnings.
std::string say_each_stored_failure(std::vector<Regression> all, bool is_verbose) {
  std::stable_partition(all.begin(), all.end(), std::mem_fn(&Regression::has_warning));
  const std::size_t wrong = std::stable_partition(all.begin(), all.end(), std::not_fn(is_well)) -
                            all.begin() + std::ranges::count_if(all, &Regression::has_warning);
  std::vector<std::string> texts;
  texts.reserve(all.size());
  for (const Regression& each : all) {
    const std::string match =
        fmt::format("; {} % of its {} choices were asked for", each.match_percent(), each.listed);
    texts.push_back(fmt::format(
        "regression {}: {}\n{}", each.file,
        is_verbose ? verdict(each) + match : first_lines(verdict(each), kLinesOfAMessage),
        say_answer(each)));
  }
  return at_most(is_verbose ? all.size() : std::max(wrong, kExamplesShown), texts);
}

std::string full_text(const GateReport& report, const Summary& all, ExitCode code,
                      bool is_verbose) {
  // These belong to a scenario, and are shown below.
  Summary totals = all;
  totals.evidence = {};
  totals.notes.clear();
  totals.examples.clear();
  // The evidence of a scenario file counts its faults by the names that the file uses.
  const bool with_counters =
      is_verbose && !std::ranges::all_of(report.scenarios, [](const Summary& each) {
        return each.evidence.is_counted;
      });
  const std::size_t examples = is_verbose ? SIZE_MAX : kExamplesShown;
  const std::string failures =
      at_most(examples, is_verbose ? say_failures(all, SIZE_MAX, SIZE_MAX)
                                   : say_failures(all, kLinesOfProblems, 1));
  std::string text =
      is_verbose ? to_text(totals, with_counters)
                 : failures + at_most(examples, labelled("NOT DETERMINISTIC", all.divergences)) +
                       assertions_as_text(all);
  for (const Summary& each : report.scenarios) text += say_scenario(each, report, code, is_verbose);
  text += say_known(report, all) + say_each_stored_failure(report.regressions, is_verbose);
  if (is_verbose && !report.canary.empty())
    text += fmt::format("{:20} {}\n", "canary", report.canary);
  text += at_most(examples, labelled("written", report.artifacts));
  // What follows is still to be seen when all that is above has scrolled away.
  if (with_counters) text += "\n" + say_effects(all) + say_paths(report, all);
  text += say_walks(report) + missed_turns_as_text(report, is_verbose);
  text += say_claim(report, all, is_verbose) + say_whole_seeds(all, report, code);
  text += at_most(is_verbose ? SIZE_MAX : kLinesOfProblems, labelled("VACUOUS", all.vacuities));
  return is_verbose ? text + failures : text;
}

std::string head_of(const std::string& message) {
  return first_lines(message, kLinesOfAMessage) + "\n";
}

// Returns a few lines for each problem, the worst first.
std::vector<std::string> problems_of(const GateReport& report, const Summary& all) {
  std::vector<std::string> problems = say_failures(all, kLinesOfAMessage, kLinesOfAMessage);
  // One bug can bring back many stored failures. Beside its own report, their names are enough.
  const bool has_failures = !problems.empty();
  for (const Regression& each : report.regressions) {
    if (is_well(each)) continue;
    const std::string text = has_failures && each.failure
                                 ? fmt::format("BROKEN by '{}'\n", each.failure->oracle)
                                 : head_of(verdict(each)) + say_answer(each);
    problems.push_back(fmt::format("regression {}: {}", each.file, text));
  }
  for (const std::string& each : all.divergences) {
    problems.push_back("NOT DETERMINISTIC: " + head_of(each));
  }
  for (const std::string& each : all.vacuities) problems.push_back("VACUOUS: " + head_of(each));
  for (const Regression& each : report.regressions) {
    if (each.has_warning())
      problems.push_back(fmt::format("regression {}: {}\n", each.file, verdict(each)));
  }
  for (const std::string& file : report.artifacts) problems.push_back("written: " + file + "\n");
  if (std::string caveats = caveats_as_text(all) + notes_as_text(all); !caveats.empty()) {
    problems.push_back(std::move(caveats));
  }
  return problems;
}

std::string say_problems(const std::vector<std::string>& problems) {
  std::string text;
  for (std::size_t shown = 0; shown < problems.size(); ++shown) {
    const auto lines = static_cast<std::size_t>(std::ranges::count(text + problems[shown], '\n'));
    if (lines > kLinesOfProblems) {
      return text + fmt::format("... and {} more; --verbose prints all\n", problems.size() - shown);
    }
    text += problems[shown];
  }
  return text;
}

std::string say_self_checks(const GateReport& report, const Summary& all) {
  std::uint64_t percent = 100;
  for (const Shard& each : report.shards) percent = std::min(percent, each.percent_run_twice);
  return fmt::format(
      "self-checks: a bug planted on purpose was {}; {} repeated, and must come out the same\n",
      report.canary.empty() ? "NOT found" : "found",
      all.seeds_run_once == 0 ? "every run is"
                              : fmt::format("every failure and {} % of other runs are", percent));
}

// After a pass it has at most 11 lines, which a newcomer understands without the manual.
std::string short_text(const GateReport& report, const Summary& all, ExitCode code) {
  std::string text = say_simulated(all, report) + missed_turns_as_text(report, false);
  text += say_reached(report, all);
  if (!report.regressions.empty()) text += say_stored_failures(report.regressions);
  text += say_self_checks(report, all);
  if (!all.ledger.totals().by_entry.empty()) text += news_as_text(all) + say_known(report, all);
  text += excuses_as_text(all);
  return text + say_claim(report, all, false) + say_whole_seeds(all, report, code) +
         say_problems(problems_of(report, all));
}

std::string say_build(const GateReport& report, const Summary& all) {
  const Shard& first = report.shards.front();
  return fmt::format("build {}: {} in {}, such as {}/{} of the base '{}'", first.build,
                     counted(all.seeds, "seed"), counted(report.shards.size(), "shard"),
                     first.index, first.count, first.base);
}

// A kind of failure is named for the first build that has it.
std::string say_other_builds(const GateReport& report, const Summary& all) {
  if (report.other_builds.empty()) return "";
  std::set<std::string> shown;
  for (const Summary& each : report.scenarios) {
    for (const scenarios::Finding& kind : each.ledger.red_kinds()) shown.insert(kind.fingerprint);
  }
  std::vector<std::string> builds;
  std::string news;
  for (const GateReport& other : report.other_builds) {
    const Summary sum = judge(other);
    builds.push_back(
        fmt::format("  {}: {}\n", say_build(other, sum), bound(sum, other, exit_code(other))));
    for (const Summary& each : other.scenarios) {
      for (const scenarios::Finding& kind : each.ledger.red_kinds()) {
        if (!shown.insert(kind.fingerprint).second) continue;
        news += fmt::format("  new in build {}: {}, such as seed {}\n", other.shards.front().build,
                            kind.fingerprint, kind.seed);
      }
    }
  }
  return fmt::format(
      "The tested programs differ between the reports. The above is {}. The others:\n{}{}",
      say_build(report, all), at_most(kExamplesShown, builds), news);
}

}  // namespace

std::string to_text(const GateReport& report, bool is_verbose) {
  const auto is_of_user = [](const Summary& each) {
    return each.evidence.is_counted || each.scenario.is_test() ||
           (each.seeds == 0 && each.has_failed());
  };
  const bool is_full =
      is_verbose ||
      std::ranges::any_of(report.shards, [](const Shard& each) { return each.baseline_ms > 0; }) ||
      std::ranges::any_of(report.scenarios, is_of_user);
  const Summary all = judge(report);
  const ExitCode code = exit_code(report);
  std::string text =
      is_full ? full_text(report, all, code, is_verbose) : short_text(report, all, code);
  text += say_other_builds(report, all);
  for (const GateReport& other : report.other_builds) {
    if (is_verbose)
      text += fmt::format("\n{}:\n{}", say_build(other, judge(other)), to_text(other));
  }
  return text;
}

}  // namespace keelson::simulate
