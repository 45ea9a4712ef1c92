// Tested by tests/tools/test_report_by_test.py and tests/tools/test_excuses.py.
#include "scenarios/programs/command/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/command/command_run.h"
#include "scenarios/programs/command/slowness.h"
#include "scenarios/programs/run/deployment/exits.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/harness/checks.h"

namespace keelson::programs {

namespace {

using scenarios::Finding;
using scenarios::Sign;

// Tells apart the ways in which one test of one build fails.
// Returns a hash of the error in a failed test's output, without its values, and of the source
// lines that the output names.
std::string symptom_in(std::string_view output) {
  std::string error = scenarios::stated_reason(output);
  if (error.empty()) error = scenarios::last_line_of(output);
  std::set<std::string> places;
  std::istringstream words(error + " " + scenarios::printable_text(output));
  for (std::string word; words >> word;) {
    if (!scenarios::gist_of(word).contains(":*")) continue;
    places.insert(word.substr(word.rfind('/') + 1));
  }
  std::uint64_t hash = hash64(scenarios::gist_of(error));
  for (const std::string& place : places) hash = hash64(place, hash);
  return fmt::format("{:016x}", hash);
}

constexpr std::size_t kLossesShown = 5;
constexpr int kExitCodeOfTimeout = 124;  // That of timeout(1).
constexpr int kExitCodeOfAlarm = 142;    // SIGALRM has ended the command.
constexpr int kExitCodeOfLateCurl = 28;  // With --silent, curl gives no other sign of its timeout.
// If more tests were under way, the output does not tell which one is to blame.
constexpr std::size_t kMaxUnfinishedTests = 3;

bool is_late(const CommandResult& result) {
  return result.end == CommandResult::End::timed_out;
}

// A test may crash a child on purpose, so a crash counts only if a signal gave the exit code.
bool has_crashed(const Ending& ending) {
  constexpr int kFirstCodeOfSignals = 129;
  return !is_late(ending.result) && ending.result.exit_code >= kFirstCodeOfSignals;
}

// Go's test runner catches a panic and raises it again, so its own frames come first.
std::string output_with_own_place(const TestResults::Test& test) {
  if (test.format != "Go" || !test.long_output.contains("panic: ")) return test.output;
  std::istringstream lines(test.long_output);
  std::string kept;
  for (std::string line; std::getline(lines, line);) {
    if (!line.contains("testing/testing.go:")) kept += line + "\n";
  }
  return kept;
}

std::string losses_as_text(const std::vector<FileLoss>& losses) {
  std::string text;
  for (std::size_t i = 0; i < std::min(losses.size(), kLossesShown); ++i) {
    text += "\n  " + losses[i].sentence;
  }
  if (losses.size() <= kLossesShown) return text;
  return text + fmt::format("\n  In all, {} files lost something.", losses.size());
}

scenarios::FailureFacts facts_of_whole(const Ending& ending) {
  scenarios::FailureFacts said =
      facts_of_command("the " + ending.promise, "", ending.result.output);
  if (!has_crashed(ending)) return said;
  scenarios::FailureFacts facts = ending.last_crash.facts;
  facts.reason = said.reason;
  facts.output = said.output;
  if (facts.place.empty()) facts.place = said.place;
  return facts;
}

std::vector<std::string> causes_of_hang(const Ending& ending) {
  std::vector<std::string> causes;
  for (const std::string& function : ending.hang.threads.functions) {
    causes.push_back(as_cause("a hang in " + function));
  }
  if (causes.empty()) causes.emplace_back("a hang");
  return causes;
}

std::string cause_of_crash(const scenarios::FailureFacts& facts) {
  return as_cause(fmt::format("a crash {} {}", facts.signal,
                              facts.stack.empty() ? "" : scenarios::gist_of(facts.stack.front())));
}

std::vector<std::string> causes_of_end(const Finding& test, const Ending& ending,
                                       CauseReader& reader) {
  // Go ends a test that hangs with a panic, whose stacks may push its reason out of the output.
  const std::string reason = scenarios::stated_reason(ending.result.output);
  const bool is_hang_of_go = !ending.hang.threads.functions.empty() &&
                             (reason.empty() || reason.starts_with("panic: test timed out") ||
                              reason.starts_with("fatal error: all goroutines are asleep"));
  if (is_late(ending.result) || is_hang_of_go) return causes_of_hang(ending);
  if (has_crashed(ending) && reason.empty()) return {cause_of_crash(test.facts)};
  // The rest of the output may belong to other tests.
  const std::string& output = ending.result.output;
  const std::size_t panic = output.rfind("\npanic: ");
  return reader.causes_of({.name = test.facts.test,
                           .long_output = reason.empty()
                                              ? scenarios::last_line_of(output)
                                              : output.substr(panic == output.npos ? 0 : panic)});
}

Finding failure_of_whole(const Ending& ending, const TestedCommand& test) {
  const CommandResult& result = ending.result;
  std::string how =
      is_late(result) ? "did not finish within " + scenarios::say(test.timeout) : describe(result);
  if (ending.hang.is_overdue)
    how = "made no progress for far longer than its baseline took (--timeout gives it more time)";
  if (const auto& at = ending.hang.deadlocked_at) {
    how = "has been deadlocked since " + scenarios::say(sim::TrueTime{at->ns / 1000 * 1000});
  }
  std::string reason = scenarios::stated_reason(result.output);
  if (reason.empty() && has_crashed(ending)) reason = ending.last_crash.how;
  const scenarios::FailureFacts facts = facts_of_whole(ending);
  Finding whole(ending.promise,
                is_late(result) ? "timeout" : how + scenarios::reason_suffix(result.output),
                fmt::format("{}the {} {}{}{}{}{}{}", ending.prelude, ending.promise, how,
                            reason.empty() ? "" : ": ", reason, losses_as_text(ending.losses),
                            ending.hang.threads.lines, quote_as_text(facts.output.front())),
                facts);
  whole.is_unfinished = is_late(result) || has_crashed(ending);
  whole.symptom = symptom_in(result.output);
  whole.note(Sign::timed_out, result.exit_code == kExitCodeOfTimeout ||
                                  result.exit_code == kExitCodeOfAlarm ||
                                  (result.exit_code == kExitCodeOfLateCurl && ending.was_waiting) ||
                                  has_run_into_limit(result.output, ending.was_waiting));
  if (is_late(result) || ending.promise == scenarios::promise::kCheck) return whole;
  whole.signs.merge(signs_in(result.output, result.exit_code));
  whole.note(Sign::disk_error, result.had_disk_error);
  const std::optional<bool>& is_silent = ending.is_silent_since_reset;
  whole.note(Sign::reset, is_silent && (*is_silent || ends_with_network_error(result.output)));
  return whole;
}

// A test that has failed before the reset must not share the excuse of a later one.
bool passes_on_reset(const TestResults::Test& test, const Ending& ending) {
  if (!ending.is_silent_since_reset) return false;
  const scenarios::Signs signs = signs_in(test.output);
  if (signs.contains(Sign::blames_network) && !signs.contains(Sign::admits_bug)) return true;
  return *ending.is_silent_since_reset && test.name == ending.tests.failed.back().name;
}

Finding failure_of_test(const TestResults::Test& test, const Ending& ending, CauseReader& reader) {
  const std::string own_output = output_with_own_place(test);
  const std::string reason = scenarios::stated_reason(own_output);
  std::string message = fmt::format(
      "the test '{}' failed{}{}{}", test.name,
      ending.result.succeeded() && test.was_retried ? ", and passed only on a retry" : "",
      reason.empty() ? "" : ": ", reason);
  scenarios::FailureFacts facts = scenarios::facts_in(own_output);
  if (!test.output.empty()) {
    scenarios::Quote& quote = facts.output.emplace_back(scenarios::Quote{"the test"});
    std::istringstream lines(test.output);
    for (std::string line; std::getline(lines, line);) quote.lines.push_back(line);
    message += quote_as_text(quote, "output");
  } else if (ending.tests.failed.size() == 1) {
    facts.output = facts_of_whole(ending).output;
    message += quote_as_text(facts.output.front());
  }
  facts.test = test.name;
  facts.causes = reader.causes_of(test);
  Finding finding(ending.promise, "test " + test.name, message, facts);
  finding.short_name = test.short_name;
  finding.format = test.format;
  finding.symptom = symptom_in(test.output);
  finding.note(Sign::timed_out, has_run_into_limit(test.output, test.was_waiting));
  finding.note(Sign::reset, passes_on_reset(test, ending));
  if (scenarios::Signs said = signs_in(test.output); said.contains(Sign::blames_disk)) {
    finding.signs.merge(said);
    finding.note(Sign::disk_error, ending.result.had_disk_error);
  }
  finding.note(Sign::inside_command, ending.result.succeeded() && !test.was_retried);
  return finding;
}

// The runner has only said that the test failed.
void add_death(const Death& death, Finding& test) {
  test.fingerprint = fmt::format("{}/unfinished test {}", test.oracle, test.facts.test);
  test.is_unfinished = true;
  add_to_message(test, "\n  It did not finish: " + death.how);
  test.facts.program = death.facts.program;
  test.facts.signal = death.facts.signal;
  test.facts.stack = death.facts.stack;
  if (!death.facts.place.empty()) test.facts.place = death.facts.place;
  if (death.facts.signal != "SIGABRT")  // A program says why it aborts.
    test.facts.causes = {death.kind.empty() ? "a hang" : cause_of_crash(death.facts)};
}

std::vector<Finding> failures_of_tests(const Ending& ending, CauseReader& reader) {
  const TestResults& tests = ending.tests;
  std::vector<Finding> failures;
  for (const TestResults::Test& test : tests.failed) {
    Finding& failure = failures.emplace_back(failure_of_test(test, ending, reader));
    const auto death = std::ranges::find(ending.deaths, test.short_name, &Death::test);
    if (death != ending.deaths.end() &&
        std::ranges::count(tests.unfinished, test.name, &TestResults::Test::name) == 0)
      add_death(*death, failure);
  }
  for (const TestResults::Test& test : tests.parents) {
    if (reader.has_failed_check(test)) failures.push_back(failure_of_test(test, ending, reader));
  }
  std::stable_partition(failures.begin(), failures.end(), std::mem_fn(&Finding::is_unfinished));
  return failures;
}

// Returns the failures of a command that has not succeeded, apart from those that its tests report.
std::vector<Finding> failures_of_end(const Ending& ending, const Finding& whole,
                                     CauseReader& reader) {
  std::vector<Finding> failures;
  TestResults tests = ending.tests;
  if (tests.unfinished.empty()) {
    for (const std::string& name : ending.hang.threads.tests) {
      // A test that panics by itself has been reported as failed.
      const auto is_it = [&](const auto& each) { return each.name.contains(name); };
      if (std::ranges::none_of(tests.failed, is_it))
        tests.unfinished.push_back({.name = name, .format = "Go"});
    }
  }
  if (tests.unfinished.size() <= kMaxUnfinishedTests) {
    for (const TestResults::Test& test : tests.unfinished) {
      Finding& finding = failures.emplace_back(
          ending.promise, "unfinished test " + test.name,
          fmt::format("in the test '{}', {}", test.name, whole.message), whole.facts);
      finding.facts.test = test.name;
      finding.short_name = test.short_name;
      finding.format = test.format;
      finding.is_unfinished = true;
      finding.note(Sign::timed_out, whole.has(Sign::timed_out));
    }
  }
  const bool is_unexplained =
      tests.failed.empty() || !tests.unfinished.empty() || whole.is_unfinished;
  if (failures.empty() && is_unexplained) failures.push_back(whole);
  for (Finding& each : failures) each.facts.causes = causes_of_end(each, ending, reader);
  if (!failures.empty()) return failures;
  for (const Death& death : ending.deaths) {
    if (!death.test.empty() || death.kind.empty()) continue;
    failures.emplace_back(ending.promise, death.kind, "in the command, " + death.how, death.facts)
        .is_unfinished = true;
  }
  return failures;
}

// A failure that the baseline has too matters least, and is not the fault of a timeout.
void compare_with_baseline(std::vector<Finding>& failures,
                           const std::set<std::string>& of_baseline) {
  bool is_after_timeout = false;
  for (Finding& each : failures) {
    each.fails_anyway = of_baseline.contains(each.fingerprint);
    if (each.fails_anyway) {
      add_to_message(each, "\n  It also fails without any fault.");
      each.facts.needs.proof = scenarios::NeededFaults::Proof::needed;
    } else if (each.has(Sign::timed_out)) {
      is_after_timeout |= !each.is_unfinished;  // Such a test is listed first, but ran last.
    } else {
      each.note(Sign::after_timeout, is_after_timeout);
    }
  }
  std::stable_partition(failures.begin(), failures.end(), std::not_fn(&Finding::fails_anyway));
}

}  // namespace

void note_beside_skipped(Finding& failure) {
  failure.note(Sign::beside_skipped);
  add_to_message(failure,
                 "\n  It fails so only while accepted tests are skipped. If that is why, as with a "
                 "threshold of coverage, accept this failure too.");
}

AllFailures report_ending(scenarios::RunContext& context, const TestedCommand& test,
                          const Ending& ending, const EarlierFailures& earlier, RunRecord& record) {
  context.report.checked(ending.promise);
  ++context.report.evidence().operations;
  const bool has_succeeded = ending.result.succeeded();
  if ((has_succeeded && ending.tests.failed.empty()) || context.report.failed()) return {};

  // A hang or a crash comes first, so that no failed assertion hides it.
  const Finding whole = failure_of_whole(ending, test);
  record.findings.fingerprint_of_command = scenarios::printable_text(whole.fingerprint);
  std::vector<Finding> failures;
  if (!has_succeeded) failures = failures_of_end(ending, whole, *earlier.reader);
  std::ranges::move(failures_of_tests(ending, *earlier.reader), std::back_inserter(failures));
  const bool is_check = ending.promise == scenarios::promise::kCheck;
  for (Finding& each : failures) {
    if (ending.result.had_disk_error) add_to_message(each, ending.result.last_error);
    each.facts.machines = {test.machine};
    if (each.facts.program.empty())
      each.facts.program = (test.check && is_check ? *test.check : test.program).path;
    make_printable(each);
    each.fingerprint = earlier.recorder->masked(each).fingerprint;  // The baseline's are masked.
    each.note(Sign::tested_command);
    if (each.fingerprint == earlier.of_skipping) note_beside_skipped(each);
    each.note(Sign::trial,
              !test.exit_code_counts && each.facts.test.empty() && !each.is_unfinished);
    each.note(Sign::gave_up, test.check && !is_check && !each.is_unfinished);
    each.note(Sign::ends_run, test.check && !is_check);
  }
  compare_with_baseline(failures, earlier.of_baseline);

  AllFailures all;
  for (const Finding& failure : failures) {
    const Finding each = earlier.recorder->record(failure);
    if (each.has(Sign::inside_command)) {
      if (&failure == &failures.front())
        context.report.warn(
            fmt::format("the command exited with 0, although it says that the test '{}' failed",
                        each.facts.test));
      continue;
    }
    if (each.decision.rule == scenarios::Rule::reset) warn_of_reset(context.report, test.machine);
    if (!each.is_excused()) record.failures.emplace(each.fingerprint, each);
    all.fingerprints.insert(each.fingerprint);
    // After an error that it was right to pass on, a command with a check is tested by that.
    if (each.decision.rule == scenarios::Rule::disk_error) continue;
    all.have_ended_run |=
        each.is_unfinished || (each.facts.test.empty() && ending.tests.count == 0);
    // Slow requests may fail some test in every seed, and the baseline has none of them.
    const bool is_slow =
        record.has_aws && (each.has(Sign::timed_out) || each.has(Sign::after_timeout));
    all.may_hide_others |=
        !has_succeeded && !is_slow && each.decision.rule != scenarios::Rule::reset;
  }
  return all;
}

}  // namespace keelson::programs
