// Tested by tests/tools/simulate/gate_report_test.cc and tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/gate_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/simulate/reports/evidence_report.h"
#include "tools/simulate/reports/summary_text.h"
#include "tools/simulate/reports/test_report.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

// With these limits the short text has at most 26 lines.
constexpr std::size_t kLinesOfProblems = 17;
constexpr std::size_t kLinesOfAMessage = 4;

// The seeds of one scenario, or of all, have held only if the whole gate has.
std::string bound(const Summary& each, const GateReport& report, ExitCode whole) {
  if (each.failure_count > 0) return "BROKEN in " + counted(each.failure_count, "seed");
  if (!each.divergences.empty()) return "NOT DETERMINISTIC";
  if (whole == ExitCode::vacuous) return "no failure, but the gate is VACUOUS";
  if (whole != ExitCode::held) return "no failure in these seeds, but the gate has failed";
  if (report.is_shard()) return "no failure in this shard; `merge` gives the verdict";
  if (each.seeds <= 3) return "held; too few runs to estimate a failure rate";
  return fmt::format("held; with 95 % confidence fewer than {:.2g} of such runs fail (3/{})",
                     3.0 / static_cast<double>(each.seeds), each.seeds);
}

// One failure of each sort, with the line that repeats it.
std::string say_failures(const Summary& all) {
  std::string text;
  for (const Outcome* const each : all.kinds_of_failures()) {
    text += fmt::format("BROKEN '{}' in {}: {}\n  repeat: {}\n", each->failure->oracle,
                        each->scenario, each->failure->message, repeat_line(*each));
  }
  return text;
}

std::string say_faults(const Summary& all) {
  FaultCount sum;
  std::size_t kinds = 0;
  std::string idle;
  for (const auto& [kind, count] : all.faults) {
    if (kind == "clock.origin") continue;  // Every clock has one, also without a storm.
    ++kinds;
    sum.injected += count.injected;
    sum.effective += count.effective;
    if (count.injected > 0 && count.effective == 0) idle += " " + kind;
  }
  return fmt::format("faults: {} injected, of {} kinds, with {} effects; kinds without any:{}\n",
                     sum.injected, kinds, sum.effective, idle.empty() ? " none" : idle);
}

std::string say_paths(const Summary& all) {
  std::size_t taken = 0;
  std::string missed;
  for (const auto& [path, count] : all.reached) {
    if (count > 0)
      ++taken;
    else
      missed += "\n  " + path;
  }
  return fmt::format("paths: {} of {} taken; not taken:{}\n", taken, all.reached.size(),
                     missed.empty() ? " none" : missed);
}

std::string say_seeds(const Summary& all, const std::string& outcome) {
  const double wall = seconds_number(all.wall_ns);
  return fmt::format("{} seeds, each run twice, in {:.1f} s: {:.1f} a second; {}\n", all.seeds,
                     wall, wall > 0 ? static_cast<double>(all.seeds) / wall : 0, outcome);
}

std::string say_claim(const Summary& all) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || !all.counts.contains(claim->trials)) return "";
  const auto violations = all.counts.find(claim->violations);
  return fmt::format("claim: {}\n  {} {}; {} {}\n", claim->sentence, all.counts.at(claim->trials),
                     claim->words_for_trials,
                     violations == all.counts.end() ? 0 : violations->second,
                     claim->words_for_violations);
}

std::string say_answer(const Regression& regression) {
  return regression.answer.empty() ? "" : "  " + regression.answer + "\n";
}

std::string say_stored_failures(const std::vector<Regression>& all) {
  std::string text = fmt::format("stored failures: {} of {} no longer fail",
                                 std::ranges::count_if(all, is_well), all.size());
  std::uint64_t runs = 0;
  for (const Regression& each : all) runs += is_well(each) ? each.searched_runs : 0;
  if (runs > 0) text += fmt::format(", and were not found in {} like them", counted(runs, "run"));
  const auto undecided = std::ranges::count(all, true, &Regression::is_undecided);
  if (undecided > 0)
    text += fmt::format("; for {}, the gate could not tell how likely a find was", undecided);
  return text + "\n";
}

std::string full_text(const GateReport& report, const Summary& all, ExitCode code) {
  // Evidence belongs to a scenario, and is shown below.
  Summary totals = all;
  totals.evidence = {};
  // The evidence of a scenario file counts its faults by the names that the file uses.
  const bool with_counters = !std::ranges::all_of(
      report.scenarios, [](const Summary& each) { return each.evidence.is_counted; });
  std::string text = to_text(totals, with_counters);
  for (const Summary& each : report.scenarios) {
    text += fmt::format("{:20} {:>7} seeds, {:>9.0f} virtual seconds: {}\n", each.scenario,
                        each.seeds, seconds_number(each.virtual_ns), bound(each, report, code));
    if (each.evidence.is_counted) text += "  evidence: " + say_evidence(each) + "\n";
    if (const std::string noticed = say_controls(each.controls); !noticed.empty()) {
      text += " " + noticed + "\n";
    }
    text += caveats_as_text(each) + tests_as_text(each);
    if (const std::string covered = say_coverage(each); !covered.empty())
      text += " " + covered + "\n";
  }
  if (!report.canary.empty()) text += fmt::format("{:20} {}\n", "canary", report.canary);
  for (const Regression& each : report.regressions) {
    text += fmt::format("regression {}: {}; {} % of its {} choices were asked for\n", each.file,
                        verdict(each), each.match_percent(), each.listed);
    text += say_answer(each);
  }
  for (const std::string& file : report.artifacts) text += fmt::format("written: {}\n", file);
  // What follows is still to be seen when all that is above has scrolled away.
  text += with_counters ? "\n" + say_faults(all) + say_paths(all) : "\n";
  text += say_claim(all) + say_seeds(all, bound(all, report, code));
  for (const std::string& each : all.vacuities) text += "VACUOUS: " + each + "\n";
  return text + say_failures(all);
}

// Returns the first lines of a message, with a line end.
std::string head_of(const std::string& message) {
  std::size_t end = 0;
  for (std::size_t line = 0; line < kLinesOfAMessage && end != std::string::npos; ++line) {
    end = message.find('\n', end + 1);
  }
  return end == std::string::npos ? message + "\n" : message.substr(0, end) + " ...\n";
}

// Returns a few lines for each problem, the worst first.
std::vector<std::string> problems_of(const GateReport& report, const Summary& all) {
  std::vector<std::string> problems;
  for (const Outcome* const each : all.kinds_of_failures()) {
    problems.push_back(fmt::format("BROKEN '{}' in {}: {}  repeat: {}\n", each->failure->oracle,
                                   each->scenario, head_of(each->failure->message),
                                   repeat_line(*each)));
  }
  for (const Regression& each : report.regressions) {
    if (is_well(each)) continue;
    problems.push_back("regression " + each.file + ": " + head_of(verdict(each)) +
                       say_answer(each));
  }
  for (const std::string& each : all.divergences) {
    problems.push_back("NOT DETERMINISTIC: " + head_of(each));
  }
  for (const std::string& each : all.vacuities) problems.push_back("VACUOUS: " + head_of(each));
  for (const std::string& file : report.artifacts) problems.push_back("written: " + file + "\n");
  if (std::string caveats = caveats_as_text(all); !caveats.empty()) {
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

std::string short_text(const GateReport& report, const Summary& all, ExitCode code) {
  const auto was_taken = [](const auto& path) { return path.second > 0; };
  std::string text =
      fmt::format("storms: {}, {:.0f} virtual seconds\n",
                  counted(report.scenarios.size(), "scenario"), seconds_number(all.virtual_ns));
  text += say_faults(all);
  text += fmt::format("paths: {} of {} taken\n", std::ranges::count_if(all.reached, was_taken),
                      all.reached.size());
  if (!report.regressions.empty()) text += say_stored_failures(report.regressions);
  if (!report.canary.empty()) text += "canary: this planted bug " + report.canary + "\n";
  return text + say_claim(all) + say_seeds(all, bound(all, report, code)) +
         say_problems(problems_of(report, all));
}

}  // namespace

std::string to_text(const GateReport& report, bool is_verbose) {
  const auto is_file = [](const Summary& each) { return each.evidence.is_counted; };
  const bool is_full = is_verbose || std::ranges::any_of(report.scenarios, is_file);
  return (is_full ? full_text : short_text)(report, judge(report), exit_code(report));
}

}  // namespace keelson::simulate
