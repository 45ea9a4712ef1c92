// Tested by tests/tools/test_report_by_test.py.
#include "scenarios/run/command/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "scenarios/run/command/slowness.h"
#include "scenarios/run/command/symptom.h"
#include "scenarios/run/deployment/output/last_lines.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/stage/secrets.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kLossesShown = 5;
constexpr int kExitCodeOfTimeout = 124;  // That of timeout(1).
constexpr int kExitCodeOfAlarm = 142;    // SIGALRM has ended the command.
constexpr int kExitCodeOfLateCurl = 28;  // With --silent, curl gives no other sign of its timeout.
// If more tests were under way, the output does not tell which one is to blame.
constexpr std::size_t kMaxUnfinishedTests = 3;

struct OneFailure {
  std::string kind;  // As in Report::fail().
  scenarios::FailedTest test;
  bool has_timed_out = false;
  std::string short_name = {};
  std::string long_output = {};
};

bool is_late(const CommandResult& result) {
  return result.end == CommandResult::End::timed_out;
}

// A test may crash a child on purpose, so a crash counts only if a signal gave the exit code.
bool has_crashed(const Ending& ending) {
  constexpr int kFirstCodeOfSignals = 129;
  return !is_late(ending.result) && ending.result.exit_code >= kFirstCodeOfSignals;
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
  scenarios::FailureFacts facts = ending.facts_of_crash;
  facts.reason = said.reason;
  facts.output = said.output;
  if (facts.place.empty()) facts.place = said.place;
  return facts;
}

OneFailure failure_of_whole(const Ending& ending, Duration timeout) {
  const CommandResult& result = ending.result;
  std::string how =
      is_late(result) ? "did not finish within " + scenarios::say(timeout) : describe(result);
  if (const auto& at = ending.hang.deadlocked_at) {
    how = "has been deadlocked since " + scenarios::say(sim::TrueTime{at->ns / 1000 * 1000});
  }
  std::string reason = scenarios::stated_reason(result.output);
  if (reason.empty() && has_crashed(ending)) reason = ending.last_crash;
  const scenarios::FailureFacts facts = facts_of_whole(ending);
  return {is_late(result) ? "timeout" : how + scenarios::reason_suffix(result.output),
          {.message = fmt::format("{}the {} {}{}{}{}{}{}", ending.prelude, ending.promise, how,
                                  reason.empty() ? "" : ": ", reason, losses_as_text(ending.losses),
                                  ending.hang.threads.lines, quote_as_text(facts.output.front())),
           .is_unfinished = is_late(result) || has_crashed(ending),
           .symptom = symptom_in(result.output),
           .facts = facts},
          result.exit_code == kExitCodeOfTimeout || result.exit_code == kExitCodeOfAlarm ||
              (result.exit_code == kExitCodeOfLateCurl && ending.was_waiting) ||
              has_run_into_limit(result.output, ending.was_waiting)};
}

OneFailure failure_of_test(const TestResults::Test& test, const Ending& ending) {
  const std::string reason = scenarios::stated_reason(test.output);
  std::string message = fmt::format("the test '{}' failed{}{}{}", test.name,
                                    ending.result.succeeded() ? ", and passed only on a retry" : "",
                                    reason.empty() ? "" : ": ", reason);
  scenarios::FailureFacts facts = scenarios::facts_in(test.output);
  if (!test.output.empty()) {
    scenarios::Quote& quote = facts.output.emplace_back(scenarios::Quote{"the test"});
    std::istringstream lines(test.output);
    for (std::string line; std::getline(lines, line);) quote.lines.push_back(line);
    message += quote_as_text(quote, "output");
  } else if (ending.tests.failed.size() == 1) {
    facts.output = facts_of_whole(ending).output;
    message += quote_as_text(facts.output.front());
  }
  return {
      "test " + test.name,
      {.name = test.name, .message = message, .symptom = symptom_in(test.output), .facts = facts},
      has_run_into_limit(test.output, test.was_waiting),
      test.short_name,
      test.long_output};
}

// A hang or a crash comes first, so that no failed assertion hides it.
std::vector<OneFailure> failures_in(const Ending& ending, const OneFailure& whole) {
  std::vector<OneFailure> failures;
  TestResults tests = ending.tests;
  if (ending.result.succeeded()) {
    for (const TestResults::Test& test : tests.failed) {
      if (test.was_retried) failures.push_back(failure_of_test(test, ending));
    }
    return failures;
  }
  if (tests.unfinished.empty()) {
    for (const std::string& name : ending.hang.threads.tests) {
      // A test that panics by itself has been reported as failed.
      const auto is_it = [&](const auto& each) {
        return each.name.find(name) != std::string::npos;
      };
      if (std::ranges::none_of(tests.failed, is_it)) tests.unfinished.push_back({name});
    }
  }
  if (tests.unfinished.size() <= kMaxUnfinishedTests) {
    for (const TestResults::Test& test : tests.unfinished) {
      const std::string message =
          fmt::format("in the test '{}', {}", test.name, whole.test.message);
      failures.push_back({"unfinished test " + test.name,
                          {.name = test.name,
                           .message = message,
                           .is_unfinished = true,
                           .facts = whole.test.facts},
                          whole.has_timed_out,
                          test.short_name});
    }
  }
  const bool is_unexplained =
      tests.failed.empty() || !tests.unfinished.empty() || whole.test.is_unfinished;
  if (failures.empty() && is_unexplained) failures.push_back(whole);
  for (const TestResults::Test& test : tests.failed)
    failures.push_back(failure_of_test(test, ending));
  return failures;
}

// Only the report knows what the scenario accepts. It also counts the accepted failure.
bool is_accepted(scenarios::RunContext& context, const std::string& promise,
                 const OneFailure& failure) {
  const auto is_excused = [&](const std::string& message) {
    context.fail(promise, failure.kind, message, failure.test.facts);
    const bool has_failed = context.report.failed();
    context.report.withdraw_failure();
    return !has_failed;
  };
  std::string message = failure.test.message;
  if (is_excused(message)) return true;
  // An [[accept]] may quote the message of a release that named tests without their files.
  const std::size_t at = message.find("'" + failure.test.name + "'");
  return at != std::string::npos && !failure.short_name.empty() &&
         is_excused(message.replace(at + 1, failure.test.name.size(), failure.short_name));
}

std::vector<std::string> causes_of_hang(const Ending& ending) {
  std::vector<std::string> causes;
  for (const std::string& function : ending.hang.threads.functions) {
    causes.push_back(as_cause("a hang in " + function));
  }
  if (causes.empty()) causes.emplace_back("a hang");
  return causes;
}

std::vector<std::string> causes_of(const OneFailure& failure, const Ending& ending,
                                   CauseReader& reader) {
  const scenarios::FailedTest& test = failure.test;
  if (!test.name.empty() && !test.is_unfinished)
    return reader.causes_of({.name = test.name, .long_output = failure.long_output});
  // Go ends a test that hangs with a panic, whose stacks may push its reason out of the output.
  const std::string reason = scenarios::stated_reason(ending.result.output);
  const bool is_hang_of_go = !ending.hang.threads.functions.empty() &&
                             (reason.empty() || reason.starts_with("panic: test timed out") ||
                              reason.starts_with("fatal error: all goroutines are asleep"));
  if (is_late(ending.result) || is_hang_of_go) return causes_of_hang(ending);
  if (has_crashed(ending) && reason.empty()) {
    const auto& stack = test.facts.stack;
    return {as_cause(fmt::format("a crash {} {}", test.facts.signal,
                                 stack.empty() ? "" : scenarios::gist_of(stack.front())))};
  }
  // The rest of the output may belong to other tests.
  const std::string& output = ending.result.output;
  const std::size_t panic = output.rfind("\npanic: ");
  return reader.causes_of({.name = test.name,
                           .long_output = reason.empty()
                                              ? scenarios::last_line_of(output)
                                              : output.substr(panic == output.npos ? 0 : panic)});
}

// It also counts the accepted failure.
bool is_known_or_accepted(scenarios::RunContext& context, const std::string& promise,
                          const OneFailure& failure, const EarlierFailures& earlier,
                          scenarios::Findings& findings) {
  const std::string fingerprint = promise + "/" + failure.kind;
  const std::vector<std::string>& causes = failure.test.facts.causes;
  const auto excuses = excuses_for(earlier.known, fingerprint, causes, "");
  for (const auto& entry : excuses) context.report.evidence().accepted[entry.text()] = 1;
  if (!excuses.empty()) return true;
  if (!is_accepted(context, promise, failure)) return false;
  if (!failure.test.name.empty())
    findings.accepted_causes[fingerprint].insert(causes.begin(), causes.end());
  return true;
}

}  // namespace

AllFailures report_ending(scenarios::RunContext& context, const TestedCommand& test,
                          const Ending& ending, const EarlierFailures& earlier,
                          scenarios::Findings& findings, TimedOutTests& timed_out) {
  const auto cleaned = [&](std::string_view text) {
    return scenarios::printable_text(
        scenarios::without_secrets(std::string(text), test.program.environment));
  };
  context.report.checked(ending.promise);
  ++context.report.evidence().operations;
  const bool has_passed =
      ending.result.succeeded() &&
      std::ranges::none_of(ending.tests.failed, &TestResults::Test::was_retried);
  if (has_passed && !ending.tests.failed.empty()) {
    context.report.warn(
        cleaned(fmt::format("the command exited with 0, although it says that the test '{}' failed",
                            ending.tests.failed.front().name)));
  }
  if (has_passed || context.report.failed()) return {};

  const OneFailure whole = failure_of_whole(ending, test.timeout);
  findings.fingerprint_of_command = ending.promise + "/" + cleaned(whole.kind);
  const packaged::Program& program =
      test.check && ending.promise == scenarios::promise::kCheck ? *test.check : test.program;
  std::vector<OneFailure> failures;
  AllFailures all{.have_ended_run = ending.tests.has_stopped_early};
  bool is_after_timeout = false;
  for (OneFailure each : failures_in(ending, whole)) {
    for (std::string* const text : {&each.kind, &each.test.name, &each.test.message})
      *text = cleaned(*text);
    each.test.facts.test = each.test.name;
    each.test.facts.machines = {test.machine};
    if (each.test.facts.program.empty()) each.test.facts.program = program.path;
    each.test.facts.causes = causes_of(each, ending, *earlier.reader);
    each.test.facts.clean(cleaned);
    all.fingerprints.insert(ending.promise + "/" + each.kind);
    all.have_ended_run |=
        each.test.is_unfinished || (each.test.name.empty() && ending.tests.count == 0);
    each.test.fails_anyway = earlier.of_baseline.contains(ending.promise + "/" + each.kind);
    if (each.test.fails_anyway) {
      each.test.message += "\n  It also fails without any fault.";
      each.test.facts.needs.proof = scenarios::NeededFaults::Proof::needed;
    } else if (each.has_timed_out) {
      timed_out.themselves.insert(ending.promise + "/" + each.kind);
      is_after_timeout |= !each.test.is_unfinished;  // Such a test is listed first, but ran last.
    } else if (is_after_timeout) {
      timed_out.later_failures.insert(ending.promise + "/" + each.kind);
    }
    if (!is_known_or_accepted(context, ending.promise, each, earlier, findings))
      failures.push_back(std::move(each));
  }
  if (failures.empty()) return all;
  std::stable_partition(failures.begin(), failures.end(),
                        [](const auto& each) { return !each.test.fails_anyway; });
  OneFailure& first = failures.front();
  first.test.is_first = true;
  findings.seeds_failing_anyway = first.test.fails_anyway ? 1 : 0;
  for (const OneFailure& each : failures)
    findings.failures.emplace(ending.promise + "/" + each.kind, each.test);
  context.fail(ending.promise, first.kind, first.test.message, first.test.facts);
  return all;
}

}  // namespace keelson::programs
