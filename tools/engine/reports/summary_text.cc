// Tested by tests/tools/test_verdicts.py.
#include "tools/engine/reports/summary_text.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "tools/engine/reports/coverage_report.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/known_text.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/failure_text.h"

namespace keelson::simulate {

namespace {

std::string say_broken(const Summary& summary) {
  if (!summary.has_failed() && summary.has_too_frequent())
    return fmt::format("Broken: {}.", kTooFrequent);
  if (!summary.has_failed()) {
    return fmt::format("Broken: no seed failed, but {}. Any run with --controls repeats that.",
                       kIgnoredDamage);
  }
  if (summary.failure_count() == 0)
    return fmt::format("Broken: no seed failed, but {} did.",
                       summary.ledger.red_kinds().front().where());
  std::set<std::string> promises;
  for (const Outcome& each : summary.failures()) {
    if (exit_code_of(*each.failure) != ExitCode::broken) continue;
    promises.insert("'" + each.failure->oracle + "'");
  }
  const std::uint64_t anyway = summary.ledger.totals().failing_anyway;
  const std::string blame =
      anyway == 0 ? "" : fmt::format(" In {} of them, no fault is to blame.", anyway);
  const std::size_t kinds = summary.kinds_of_failures().size();
  return fmt::format("Broken: {} of {} failed{}, and broke {}.{}", summary.failure_count(),
                     counted(summary.seeds, "seed"),
                     kinds > 1 ? fmt::format(" in {} different ways", kinds) : "",
                     listed({promises.begin(), promises.end()}), blame);
}

// A service that may exit has broken no promise, but an excused command has not passed.
const char* say_exceptions(const Summary& summary) {
  const char* words = "";
  for (const auto& [key, each] : summary.ledger.book().findings) {
    if (accepts_bug(each.decision.rule)) return " apart from accepted failures";
    if (each.has(scenarios::Sign::tested_command) && each.origin == scenarios::Origin::seed)
      words = " apart from excused failures";
  }
  return words;
}

bool has_list(const Summary& summary) {
  return !summary.ledger.totals().by_entry.empty();
}

bool is_of_preparation(const Outcome& failed) {
  return !failed.found.empty() && first_red(failed.found) == nullptr;
}

std::string where_of(const Outcome& failed) {
  return is_of_preparation(failed) ? failed.found.front().where()
                                   : fmt::format("seed {}", failed.seed);
}

std::string say_verdict(const Summary& summary) {
  const std::string seeds = counted(summary.seeds, "seed");
  const ExitCode code = summary.exit_code();
  if (code == ExitCode::broken) return say_broken(summary);
  if (code == ExitCode::simulator_fault) {
    return fmt::format("No verdict: a bug or a limit of the simulator ended {} of {}.",
                       summary.failure_count(), seeds);
  }
  if (code == ExitCode::not_deterministic) {
    return fmt::format("Not deterministic: {} of {} gave two different runs.",
                       summary.divergences.size(), seeds);
  }
  if (summary.has_undecided() && code != ExitCode::held)
    return fmt::format("Undecided: {}.", kUndecided);
  const char* const except = say_exceptions(summary);
  if (code == ExitCode::vacuous || !missing_evidence(summary).empty()) {
    return fmt::format("Vacuous: no promise was broken in {}{}, but too little was tested.", seeds,
                       except);
  }
  const ScenarioSpec& scenario = summary.scenario;
  const char* const held = !scenario.is_command()           ? "no promise was broken"
                           : scenario.command.check.empty() ? "the command passed"
                                                            : "the check passed";
  return fmt::format(
      "Held: {} in {}{}, with {}{}.{}", held, seeds, except, say_evidence(summary),
      say_unchecked(summary),
      say_coverage(summary) + say_controls(summary.controls) + say_left_out(summary));
}

std::string say_trials_of_claim(const Summary& summary) {
  const std::optional<Claim>& claim = this_program().claim;
  auto counts = summary.counts;
  if (!claim || counts[claim->trials] == 0) return "";
  const auto others = counts[claim->trials] - counts[claim->violations] - counts[claim->examples];
  return fmt::format("  {} {}; {} {}, and {} {}{}\n", counts[claim->trials],
                     claim->words_for_trials, counts[claim->violations],
                     claim->words_for_violations, counts[claim->examples],
                     claim->words_for_examples,
                     others == 0 ? "" : fmt::format("; {} got no answer, or another", others));
}

}  // namespace

std::string failure_as_text(const Outcome& outcome, const std::string& repeat) {
  const std::string blame = outcome.blame == Blame::keelson ? "  " + say_blame(outcome) : "";
  return fmt::format("{} {}\n{}  repeat: {}\n", where_of(outcome), verdict_of(*outcome.failure),
                     blame, repeat);
}

std::string account_as_text(const Summary& summary, const Outcome& kind) {
  const auto* const example = summary.example_of(kind.scenario.name(), kind.failure->fingerprint);
  return example == nullptr ? "" : example->account;
}

std::string needs_as_text(const Outcome& failed) {
  const std::optional<scenarios::Failure>& failure = failed.failure;
  if (!failure || exit_code_of(*failure) != ExitCode::broken ||
      failure->oracle == scenarios::promise::kCommand ||
      failure->oracle == scenarios::promise::kCheck)
    return "";
  const std::string needs = say_needs(failure->facts.needs);
  return needs.empty()
             ? ""
             : fmt::format("  {} {}\n", where_of(failed), needs) + tolerance_as_text(failed);
}

std::string findings_as_text(const Summary& summary, bool is_verbose) {
  std::string text = fmt::format("{}: {}, {} virtual seconds in {} s, {} events, digest {:016x}\n",
                                 summary.scenario.name(), counted(summary.seeds, "seed"),
                                 seconds_text(summary.virtual_ns), seconds_text(summary.wall_ns),
                                 summary.events, summary.digest());
  text += assertions_as_text(summary) + caveats_as_text(summary) + notes_as_text(summary);
  text += line_coverage_as_text(summary);
  text +=
      outputs_of_tests(summary, is_verbose) + tests_as_text(summary, has_list(summary), is_verbose);
  for (const std::string& each : summary.divergences) text += "  not deterministic: " + each + "\n";
  for (const std::string& each : summary.vacuities) text += "  vacuous: " + each + "\n";
  return text;
}

std::vector<std::string> notes_of(const Summary& summary) {
  std::vector<std::string> notes = notes_about_tests(summary);
  notes.insert(notes.end(), summary.notes.begin(), summary.notes.end());
  return notes;
}

std::string notes_as_text(const Summary& summary) {
  constexpr std::size_t kNotesShown = 5;
  std::vector<std::string> notes = notes_of(summary);
  if (const std::size_t count = notes.size(); count > kNotesShown) {
    notes.resize(kNotesShown);
    notes.push_back(fmt::format("--json has {} more", count - kNotesShown));
  }
  std::string text;
  for (const std::string& note : notes) text += "  warning: " + note + "\n";
  return text;
}

std::string news_as_text(const Summary& summary) {
  std::string text;
  for (const scenarios::Finding& kind : summary.ledger.red_kinds()) {
    if (!kind.has(scenarios::Sign::tested_command))
      text += fmt::format("  {}: {}: {}\n", label_of_news(kind), kind.fingerprint,
                          say_rate(kind, summary));
  }
  return text;
}

std::string counters_as_text(const Summary& summary) {
  std::string text = summary.evidence.faults.empty() ? "" : "  faults that struck:\n";
  for (const auto& [name, count] : summary.evidence.faults) {
    text += fmt::format("    {:28} {:>10}\n", name, count);
  }
  if (!summary.faults.empty()) text += "  faults (injected / effective):\n";
  for (const auto& [kind, count] : summary.faults) {
    text += fmt::format("    {:28} {:>10} {:>10}\n", kind, count.injected, count.effective);
  }
  if (!summary.reached.empty()) text += "  reached:\n";
  for (const auto& [name, count] : summary.reached) {
    text += fmt::format("    {:54} {:>10}\n", name, count);
  }
  return text;
}

std::string conclusion_as_text(const Summary& summary, bool with_counters) {
  std::string text;
  for (const Outcome& each : summary.kinds_of_failures()) {
    // FailurePrinter has shown those of the seeds, and the table of tests follows.
    if (is_of_preparation(each) && !each.found.front().has(scenarios::Sign::tested_command))
      text += failure_as_text(each, repeat_line(each));
    text += needs_as_text(each);
  }
  text += findings_as_text(summary, with_counters);
  if (has_list(summary)) text += news_as_text(summary) + known_as_text(summary);
  text += excuses_as_text(summary);
  for (const std::string& each : missing_evidence(summary)) text += "  vacuous: " + each + "\n";
  text += with_counters ? counters_as_text(summary) + parts_as_text(summary.counts)
                        : marks_as_text(summary);
  text += say_trials_of_claim(summary);
  for (const auto& [fingerprint, file] : summary.repro_files) {
    text += fmt::format("  written: {}\n", file.path);
  }
  const std::string coverage = summary.seeds > 1 ? say_coverage(summary) : "";
  if (summary.has_failed() && !coverage.empty()) text += fmt::format(" {}\n", coverage);
  return text + say_next_command(summary) + say_verdict(summary) + "\n";
}

std::string to_text(const Summary& summary, bool with_counters) {
  std::string text;
  const std::vector<Outcome> shown =
      summary.examples.empty() ? summary.failures() : summary.kinds_of_failures();
  for (const Outcome& each : shown) {
    text += failure_as_text(each, repeat_line(each)) + needs_as_text(each) +
            account_as_text(summary, each);
  }
  if (summary.failure_count() > shown.size())
    text += fmt::format("... and {} more\n", summary.failure_count() - shown.size());
  return text + findings_as_text(summary) + (with_counters ? counters_as_text(summary) : "");
}

void FailurePrinter::take(const Outcome& outcome, std::uint64_t position) {
  waiting_[position] = {.scenario = outcome.scenario,
                        .seed = outcome.seed,
                        .failure = outcome.failure,
                        .found = findings_of(outcome),
                        .blame = outcome.blame};
  while (const auto next = waiting_.extract(next_)) {
    if (next.mapped().failure) print(next.mapped());
    ++next_;
  }
}

void FailurePrinter::finish() {
  for (const auto& [position, outcome] : std::exchange(waiting_, {})) {
    if (outcome.failure) print(outcome);
  }
}

// A kind of failure that was shown before gets only the first line of its message. A tested
// command gets none, since a table with the rates follows.
void FailurePrinter::print(const Outcome& outcome) {
  Outcome shown = outcome;
  const scenarios::Finding& own = *first_red(outcome.found);
  const bool is_in_table = own.has(scenarios::Sign::tested_command);
  if (is_in_table) shown.failure = own;  // The table has the suspects that it needs.
  // One fault of AWS can fail a whole suite, which the table sums up in a line.
  const bool is_of_aws = !own.diagnosis.suspects.empty();
  if (!is_verbose_)
    shown.failure->message = with_short_output(shown.failure->message, shown.failure->facts.output);
  if (!fingerprints_.insert(outcome.failure->fingerprint).second) {
    if (is_in_table || printed_ >= scenarios::Ledger::kExamples) return;
    shown.failure->facts = {};
    shown.failure->message =
        outcome.failure->message.substr(0, outcome.failure->message.find('\n'));
  }
  ++printed_;
  if (isatty(STDERR_FILENO) == 1) std::fputs("\r\033[K", stderr);  // The line of progress.
  std::string text = failure_as_text(shown, repeat_line(shown));
  if (is_in_table && !is_verbose_ && lines_ >= kLinesOfOutputs) {
    text.resize(is_of_aws ? 0 : text.find('\n') + 1);
  }
  lines_ += std::ranges::count(text, '\n');
  fmt::print("{}", text);
  std::fflush(stdout);
}

}  // namespace keelson::simulate
