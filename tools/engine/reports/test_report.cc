// Tested by tests/tools/test_report_by_test.py and tests/tools/gtest/test_cluster.py.
#include "tools/engine/reports/test_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "scenarios/base/test_events.h"
#include "tools/engine/reports/known_text.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/failure_text.h"
#include "tools/engine/workers/world_evidence.h"

namespace keelson::simulate {

namespace {

using scenarios::Finding;

constexpr const char* kHeadingsOfFailures[] = {"failed under faults", "only need a long delay",
                                               "fail without any fault"};

std::size_t heading_of(const Finding& test) {
  if (test.fails_anyway) return 2;
  return test.is_timing_assumption() ? 1 : 0;
}

// Hangs and crashes come first.
std::vector<Finding> by_importance(const Summary& summary) {
  std::vector<Finding> tests;
  for (Finding& kind : summary.ledger.red_kinds()) {
    if (kind.has(scenarios::Sign::tested_command)) tests.push_back(std::move(kind));
  }
  std::ranges::stable_sort(tests, {}, [](const Finding& test) {
    return std::tuple(heading_of(test), !test.is_unfinished, test.diagnosis.delay_ns);
  });
  return tests;
}

std::string first_line_of(const Finding& test) {
  return test.message.substr(0, test.message.find('\n'));
}

std::string title_of(const Finding& test) {
  if (test.facts.test.empty()) return first_line_of(test);
  return test.facts.test + (test.is_unfinished ? " (did not finish)" : "");
}

std::string repeat_of_test(const Finding& test, const Summary& summary) {
  return repeat_line({.scenario = summary.scenario, .seed = test.seed});
}

std::string baseline_as_text(const scenarios::Baseline& baseline) {
  return fmt::format("  baseline: {}{} process{}{}; the date is {}\n",
                     baseline.tests == 0 ? "" : counted(baseline.tests, "test") + " in ",
                     baseline.processes, baseline.processes == 1 ? "" : "es",
                     baseline.tool_processes == 0
                         ? ""
                         : fmt::format(" (launchers and compilers: {})", baseline.tool_processes),
                     baseline.date);
}

std::string say_covered(const scenarios::Coverage& coverage, std::uint64_t seeds) {
  const std::uint64_t struck = coverage.struck_chances();
  std::string text = coverage.wording;
  const std::size_t gap = std::min(text.find("{}"), text.size());
  text.replace(gap, 2, fmt::format("{} of {}", struck, coverage.chances));
  text.front() = static_cast<char>(std::toupper(text.front()));
  const std::uint64_t outcomes = coverage.chances * coverage.outcomes;
  if (coverage.outcomes > 1) {
    text += fmt::format(", in {} of {} combinations with what the disk keeps",
                        coverage.struck.size(), outcomes);
  }
  const bool lacks_chances = struck < coverage.chances;
  const std::uint64_t needed = coverage.seeds_for_all * (lacks_chances ? 1 : coverage.outcomes);
  if (coverage.struck.size() == outcomes || needed <= seeds) return text;
  return fmt::format("{}; about {} for the rest", text, counted(needed - seeds, "more seed"));
}

std::string diagnosis_as_text(const Finding& test, bool is_verbose) {
  const scenarios::Diagnosis& diagnosis = test.diagnosis;
  std::string text = diagnosis.text.empty() ? "" : fmt::format("      {}\n", diagnosis.text);
  // The sentence about a fault of AWS says more than its name.
  const bool is_said = !diagnosis.fault.empty() && diagnosis.needs.faults.size() == 1;
  const std::string needs = is_said ? "" : say_needs(diagnosis.needs);
  if (!needs.empty())
    text += fmt::format(
        "      This seed {}{}.\n", needs,
        diagnosis.needs.faults.empty() ? ", by its order of threads or its random numbers" : "");
  if (diagnosis.is_cut_short && diagnosis.text.empty() && !is_verbose) return text;
  for (const std::string& line : diagnosis.suspects) text += fmt::format("      {}\n", line);
  return text;
}

// The diagnosis is about one seed, and the test may fail in other ways too.
std::string other_causes(const Finding& test, const Summary& summary) {
  std::set<std::string> said(test.facts.causes.begin(), test.facts.causes.end());
  std::vector<std::string> lines;
  for (const auto& [key, group] : summary.ledger.book().findings) {
    if (group.is_excused() || group.fingerprint != test.fingerprint) continue;
    for (const std::string& cause : group.facts.causes) {
      if (group.answered.contains(scenarios::Question::need) && said.insert(cause).second)
        lines.push_back(fmt::format("      Seed {} has another cause: {}\n", group.seed, cause));
    }
  }
  return at_most(3, lines);
}

// The words follow "15 tests".
std::string say_mistake(const Finding& test) {
  constexpr std::pair<std::string_view, const char*> kMistakes[] = {
      {"aws_old_read",
       "expect a read to show the latest write; DynamoDB needs ConsistentRead for that"},
      {"aws_unconfirmed", "fail when a write takes effect, but the client is not told so"},
      {"aws_late", "fail when a write takes effect after its connection was reset"},
      {"aws_refused", "fail when a request is throttled or refused"},
      {"aws_partial_batch", "fail when a batch leaves entries undone"},
      {"aws_short_page", "expect all results on one page"},
      {"aws_duplicate", "expect each message only once"},
      {"aws_reorder", "expect an order that AWS does not keep"}};
  for (const auto& [fault, words] : kMistakes) {
    if (fault == test.diagnosis.fault) return words;
  }
  return "need the same fault";
}

// The example is a test whose own run was examined.
std::string group_as_text(const std::vector<const Finding*>& tests, const Summary& summary) {
  const Finding& example = **std::ranges::min_element(
      tests, {}, [](const Finding* each) { return each->diagnosis.suspects.empty(); });
  return fmt::format("{} tests {} ({})\n      One is {}: {}. --verbose lists all.\n{}",
                     tests.size(), say_mistake(example), example.diagnosis.fault, title_of(example),
                     say_rate(example, summary), diagnosis_as_text(example, false));
}

using TestCounts = scenarios::Evidence::Counts;

// With fewer of these, a wish may have stayed unmet by chance.
constexpr std::uint64_t kSeedsOfWish = 5;
constexpr std::uint64_t kRefusalsOfWish = 5;
constexpr std::uint64_t kCallsOfWish = 20;

struct UnmetWishes {
  void add(bool is_sure, std::string sentence) {
    (is_sure ? sure : doubtful).push_back(std::move(sentence));
  }

  std::vector<std::string> sure;
  std::vector<std::string> doubtful;
};

// The names in the result lack the prefix.
TestCounts counts_under(const TestCounts& counts, std::string_view prefix) {
  TestCounts found;
  for (const auto& [name, count] : counts) {
    if (name.starts_with(prefix)) found[name.substr(prefix.size())] = count;
  }
  return found;
}

struct CountedCalls {
  std::string workload;
  std::string ending;
  std::string refusal;
  std::string operation;
  std::uint64_t count = 0;
};

std::vector<CountedCalls> calls_in(const TestCounts& counts) {
  std::vector<CountedCalls> all;
  for (const auto& [name, count] : counts_under(counts, scenarios::kCountOfCalls)) {
    CountedCalls& calls = all.emplace_back(CountedCalls{{}, {}, {}, name, count});
    for (std::string* const field : {&calls.workload, &calls.ending, &calls.refusal}) {
      *field = calls.operation.substr(0, calls.operation.find('|'));
      calls.operation.erase(0, field->size() + 1);
    }
  }
  return all;
}

// True for the clients of add_workload() and add_client().
bool is_under_faults(const std::string& workload) {
  return workload != scenarios::kFirstScripts && workload != scenarios::kScriptsWithVerbs &&
         workload != scenarios::kFinalScripts;
}

// Each operation is checked by itself, or a probe that succeeds would hide a put that never does.
void add_futile_calls(const TestCounts& counts, std::uint64_t seeds, UnmetWishes& unmet) {
  struct Sum {
    std::uint64_t calls = 0;
    std::uint64_t refused = 0;
    std::set<std::string> refusals;
    bool has_succeeded = false;
  };
  const TestCounts expected = counts_under(counts, scenarios::kCountOfExpectedRefusal);
  std::map<std::pair<std::string, std::string>, Sum> sums;
  std::set<std::string> successful_workloads;
  for (const CountedCalls& calls : calls_in(counts)) {
    Sum& sum = sums[{calls.workload, calls.operation}];
    sum.calls += calls.count;
    if (calls.ending == scenarios::kCallDone ||
        expected.contains(calls.refusal.empty() ? calls.ending : calls.refusal)) {
      sum.has_succeeded = true;
      successful_workloads.insert(calls.workload);
    } else if (!calls.refusal.empty()) {
      sum.refused += calls.count;
      sum.refusals.insert(calls.refusal);
    }
  }
  for (const auto& [whose, sum] : sums) {
    const bool is_sure = sum.refused >= kRefusalsOfWish || sum.calls >= kCallsOfWish ||
                         (seeds >= kSeedsOfWish && !successful_workloads.contains(whose.first));
    if (sum.has_succeeded) continue;
    const std::string refusals = sum.refused == 0 ? ""
                                                  : fmt::format(", and {} got {}", sum.refused,
                                                                fmt::join(sum.refusals, " or "));
    // A set-up, a script or a final check may well demand a refusal.
    unmet.add(
        is_sure && is_under_faults(whose.first),
        fmt::format("{} of {} never succeeded in {}{}; if that is intended, call expect_refusal()",
                    whose.second, whose.first, counted(sum.calls, "call"), refusals));
  }
}

// A client that calls once in ten seconds makes hardly any call while the faults strike.
void add_few_calls(const Summary& summary, UnmetWishes& unmet) {
  constexpr std::uint64_t kFewCallsOfSeed = 10;
  // Every seed that passes has counted its calls, and some that fail have too.
  const scenarios::Ledger::Totals failed = summary.ledger.totals();
  std::uint64_t seeds = summary.seeds - std::min(summary.seeds, failed.red_seeds + failed.accepted);
  if (const auto runs = summary.counts.find(kRunsWithCalls); runs != summary.counts.end())
    seeds = std::max(seeds, runs->second);
  std::uint64_t total = 0;
  for (const CountedCalls& calls : calls_in(summary.counts)) {
    if (is_under_faults(calls.workload)) total += calls.count;
  }
  if (total == 0 || seeds < kSeedsOfWish || total >= kFewCallsOfSeed * seeds) return;
  unmet.doubtful.push_back(
      fmt::format("the clients made only {:.1f} calls a seed, so few faults met a call; call more "
                  "often, or lengthen faults.span",
                  static_cast<double>(total) / static_cast<double>(seeds)));
}

UnmetWishes wishes_in(const Summary& summary) {
  const TestCounts& counts = summary.counts;
  const std::uint64_t seeds = summary.seeds;
  UnmetWishes unmet;
  add_futile_calls(counts, seeds, unmet);
  add_few_calls(summary, unmet);
  for (const auto& [mark, count] : summary.reached) {
    if (count == 0 && summary.scenario.is_test())
      unmet.add(seeds >= kSeedsOfWish, "never reached: " + mark);
  }
  const auto add_zeros = [&](std::string_view prefix, std::uint64_t seeds_of_each,
                             const char* sentence) {
    const TestCounts wishes = counts_under(counts, prefix);
    for (const auto& [name, count] : wishes) {
      if (count == 0)
        unmet.add(seeds >= seeds_of_each * wishes.size(),
                  fmt::format(fmt::runtime(sentence), name));
    }
  };
  add_zeros(scenarios::kCountOfScriptedFault, kSeedsOfWish,
            "a line of the script with '{}' never struck, or had no effect");
  add_zeros(
      scenarios::kCountOfWantedFault, kSeedsOfWish,
      "the fault '{}' never struck; run more seeds, or choose voters and parts that can feel it");
  add_zeros(scenarios::kCountOfExpectedRefusal, kSeedsOfWish,
            "no call got the expected refusal '{}'");
  add_zeros(scenarios::kCountOfActiveRuns, kSeedsOfWish, "{} never made a call");
  add_zeros(kFinishedRuns, 0, "every run of the test was skipped or discarded");
  return unmet;
}

}  // namespace

std::string outputs_of_tests(const Summary& summary, bool is_verbose) {
  if (!summary.findings) return "";
  std::string text;
  for (const Finding& test : by_importance(summary)) {
    const bool is_full = std::ranges::count(text, '\n') >= std::ptrdiff_t{kLinesOfOutputs};
    if (test.is_first || (!is_verbose && (is_full || !test.diagnosis.fault.empty()))) continue;
    text +=
        fmt::format("  in {}, {}\n  repeat: {}\n", test.where(),
                    is_verbose ? test.message : with_short_output(test.message, test.facts.output),
                    repeat_of_test(test, summary));
  }
  return text;
}

std::string tests_as_text(const Summary& summary, bool marks_news, bool is_verbose) {
  if (!summary.findings) return "";
  const std::vector<Finding> tests = by_importance(summary);
  std::map<std::string, std::vector<const Finding*>> groups;  // By fault.
  for (const Finding& test : tests) {
    if (!is_verbose && !test.facts.test.empty()) groups[test.diagnosis.fault].push_back(&test);
  }
  std::string table = baseline_as_text(summary.findings->baseline) + turns_as_text(summary);
  std::optional<std::size_t> heading;
  for (const Finding& test : tests) {
    const std::vector<const Finding*>& group = groups[test.diagnosis.fault];
    const bool is_grouped =
        !test.diagnosis.fault.empty() && !test.facts.test.empty() && group.size() > 1;
    if (is_grouped && &test != group.front()) continue;
    if (std::exchange(heading, heading_of(test)) != heading_of(test)) {
      table += fmt::format("  {}:\n", kHeadingsOfFailures[heading_of(test)]);
    }
    table +=
        marks_news || test.is_undecided() ? fmt::format("    {}: ", label_of_news(test)) : "    ";
    table += is_grouped
                 ? group_as_text(group, summary)
                 : fmt::format("{}: {}\n{}", title_of(test), say_rate(test, summary),
                               diagnosis_as_text(test, is_verbose) + other_causes(test, summary));
  }
  return table;
}

std::vector<std::string> notes_about_tests(const Summary& summary) {
  if (!summary.findings) return {};
  std::vector<std::string> notes;
  const auto slow = slow_tests(summary.ledger);
  if (!slow.empty()) {
    const auto& [name, test] =
        *std::ranges::max_element(slow, {}, [](const auto& each) { return each.second.seeds; });
    notes.push_back(fmt::format(
        "{} only ran into its time limit in {}, as when {}{}",
        name.empty() ? "the command" : "the test '" + name + "'", counted(test.seeds, "seed"),
        test.request_delay_ns == 0
            ? "retries or late messages made it slow"
            : fmt::format("a request was delayed by {} s", seconds_text(test.request_delay_ns)),
        slow.size() == 1 ? "" : "; so did " + counted(slow.size() - 1, "other test")));
  }
  const auto unexplained = std::ranges::count_if(
      by_importance(summary), [](const auto& each) { return each.diagnosis.is_cut_short; });
  if (unexplained > 0) {
    notes.push_back(
        fmt::format("the budget for explaining ran out, with {} left; raise --explain or --time, "
                    "or use `shrink`",
                    counted(unexplained, "failure")));
  }
  return notes;
}

std::string say_next_command(const Summary& summary) {
  if (!summary.findings) return "";
  for (const Finding& test : by_importance(summary)) {
    if (!test.is_first || test.diagnosis.text.empty()) continue;
    return fmt::format("  to store it for a gate: {} shrink {}\n",
                       shell_word(this_program().called_as),
                       words_of_run(summary.scenario, test.seed));
  }
  return "";
}

std::string say_coverage(const Summary& summary) {
  if (!summary.findings) return "";
  std::string text;
  for (const auto& [kind, coverage] : summary.findings->coverage) {
    // Where threads have places, delays near system calls only help out. The JSON counts them.
    if (kind == "thread" && summary.findings->coverage.contains("place")) continue;
    text += fmt::format(" {}.", say_covered(coverage, summary.seeds));
  }
  return text;
}

std::vector<TestCase> failed_test_cases(const Summary& summary) {
  if (!summary.findings) return {};
  std::vector<TestCase> cases;
  for (const Finding& test : by_importance(summary)) {
    if (test.facts.test.empty()) continue;
    cases.push_back(
        {title_of(test), first_line_of(test),
         fmt::format("It failed in {}. {}\n{}\n  repeat: {}\n", say_rate(test, summary),
                     test.diagnosis.text, test.message, repeat_of_test(test, summary))});
  }
  return cases;
}

std::string say_test_evidence(const TestCounts& counts) {
  TestCounts endings;
  std::map<std::string, TestCounts> refusals;  // By ending.
  std::uint64_t total = 0;
  for (const CountedCalls& calls : calls_in(counts)) {
    endings[calls.ending] += calls.count;
    if (!calls.refusal.empty()) refusals[calls.ending][calls.refusal] += calls.count;
    total += calls.count;
  }
  std::string faults =
      counted(counts.contains(kBegunFaults) ? counts.at(kBegunFaults) : 0, "fault");
  if (total == 0) return faults;
  std::vector<std::string> list;
  for (const auto& [ending, count] : endings) {
    std::string& text = list.emplace_back(fmt::format("{} {}", count, ending));
    std::vector<std::string> named;
    for (const auto& [refusal, times] : refusals[ending])
      named.push_back(fmt::format("{} {}", times, refusal));
    if (!named.empty()) text += fmt::format(" [{}]", fmt::join(named, ", "));
  }
  return fmt::format("{} ({}) and {}", counted(total, "call"), fmt::join(list, ", "), faults);
}

std::vector<std::string> unmet_wishes(const Summary& summary) {
  return wishes_in(summary).sure;
}

std::vector<std::string> doubtful_wishes(const Summary& summary) {
  return wishes_in(summary).doubtful;
}

std::string marks_as_text(const Summary& summary) {
  constexpr std::size_t kMarksShown = 30;  // A tag of a generated value can have thousands.
  if (!summary.scenario.is_test() || summary.reached.empty()) return "";
  std::vector<std::pair<std::string, std::uint64_t>> marks(summary.reached.begin(),
                                                           summary.reached.end());
  std::ranges::stable_sort(marks, std::greater(), [](const auto& each) { return each.second; });
  std::string text = "  marks, and how often they were reached:\n";
  for (std::size_t i = 0; i < std::min(marks.size(), kMarksShown); ++i)
    text += fmt::format("  {:>8}  {:.200}\n", marks[i].second, marks[i].first);
  if (marks.size() <= kMarksShown) return text;
  return text + fmt::format("  ... and {}\n", counted(marks.size() - kMarksShown, "rarer mark"));
}

std::string parts_as_text(const TestCounts& counts) {
  std::string text;
  for (const auto& [part, runs] : counts_under(counts, scenarios::kCountOfPart))
    text +=
        fmt::format("{}{} ({})", text.empty() ? "  parts (and their runs): " : ", ", part, runs);
  return text.empty() ? text : text + "\n";
}

}  // namespace keelson::simulate
