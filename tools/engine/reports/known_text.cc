// Tested by tests/tools/test_known_list.py and test_known_causes.py.
#include "tools/engine/reports/known_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/workers/known_failures.h"

namespace keelson::simulate {

namespace {

using scenarios::Finding;
using scenarios::KnownCause;
using scenarios::Ledger;
using scenarios::Rule;

constexpr std::size_t kExcusesShown = 8;

std::vector<Finding> excused_by(const Ledger& ledger, Rule rule) {
  return ledger.all([rule](const Finding& each) { return each.decision.rule == rule; });
}

std::vector<Finding> excused_by(const Ledger& ledger, const std::string& entry) {
  return ledger.all([&](const Finding& each) { return each.decision.entries.contains(entry); });
}

// Returns the seeds in which the entry could have been met, or 0 if they are too few to tell.
std::uint64_t seeds_without(const Summary& summary, const KnownCause& entry) {
  const auto& rates = summary.ledger.policy().rates;
  const std::uint64_t seeds = rate_of_failure(summary, entry.fingerprint, 0).runs;
  const bool are_enough =
      rates.contains(entry.text())
          ? scenarios::is_far_more_frequent(rates.at(entry.text()), {0, seeds}, false)
          : seeds >= kSeedsToMissAnEntry;
  return are_enough && entry.fingerprint != scenarios::kTimingAssumption ? seeds : 0;
}

std::string narrower_entries(const Ledger& ledger) {
  std::vector<std::string> lines;
  for (const auto& [fingerprint, causes] : causes_accepted_by_name(ledger)) {
    if (excused_by(ledger, fingerprint).empty()) continue;
    for (const std::string& cause : causes)
      lines.push_back("    " + as_line_of_list(KnownCause{fingerprint, cause}.text()) + "\n");
  }
  if (lines.empty()) return "";
  return "  An entry without a cause hides each new bug that its test finds. These are "
         "narrower:\n" +
         at_most(kExcusesShown, lines);
}

std::string say_too_frequent(const Ledger& ledger, const std::string& entry, sim::Rate now) {
  const auto& rates = ledger.policy().rates;
  const sim::Rate then = rates.contains(entry) ? rates.at(entry) : sim::Rate();
  const std::vector<Finding> met = excused_by(ledger, entry);
  return fmt::format("  {}: far more frequent: {}: {} of {}, but the list has {} of {}\n{}",
                     ledger.book().undecided.contains(entry) ? "undecided" : "new", entry,
                     now.failed, counted(now.runs, "seed"), then.failed, then.runs,
                     met.empty() ? ""
                                 : fmt::format("    To see it, run seed {} with --known none.\n",
                                               met.front().seed));
}

std::string unlisted_entry(const Ledger& ledger, const Finding& finding) {
  const std::vector<KnownCause> entries = ledger.policy().unlisted(finding);
  return entries.empty() ? finding.fingerprint : entries.front().text();
}

std::string say_experiment(const scenarios::EarlierResult& before) {
  if (before.is_in_new_test)
    return before.is_undecided ? "undecided, in a new test" : "in a new test";
  if (before.runs == 0)
    return "undecided, as no time was left to compare it with the earlier build";
  if (!before.can_pass)
    return "undecided, as it never passes before this change, so that checkout may be incomplete";
  if (before.now.runs == 0)  // The reports of 0.9.0 and 0.10.0 lack this rate.
    return before.is_found ? "far more frequent than before this change"
                           : "not found before this change in " + counted(before.runs, "run");
  const std::string since = fmt::format("in {} of {} with it", before.now.failed, before.now.runs);
  if (!before.is_undecided && !before.is_found && before.then.failed == 0)
    return fmt::format("not found before this change in {}, but {}", counted(before.runs, "run"),
                       since);
  return fmt::format(
      "{} (in {} of {} without the change, and {})",
      before.is_undecided ? "undecided" : "far more frequent than before this change",
      before.then.failed, counted(before.runs, "run"), since);
}

// Returns the result of the experiment by entry, for the undecided findings or the other red ones.
std::map<std::string, std::string> experiments_in(const Ledger& ledger, bool are_undecided) {
  std::map<std::string, std::string> answers;
  for (const Finding& each : excused_by(ledger, Rule::none)) {
    if (each.is_undecided() != are_undecided || (!are_undecided && each.before.runs == 0)) continue;
    answers.emplace(unlisted_entry(ledger, each),
                    each.has(scenarios::Sign::beside_skipped) && each.before.runs == 0
                        ? "undecided, as skipping an accepted test may be its cause"
                        : say_experiment(each.before));
  }
  return answers;
}

bool is_exit(const Finding& finding) {
  return finding.has(scenarios::Sign::exit) || finding.has(scenarios::Sign::early_exit);
}

// An excused exit may be a bug all the same, so each is shown, with its last line.
std::string say_kinds(const std::vector<Finding>& excused) {
  constexpr std::size_t kKindsShown = 3;
  std::map<std::string, Finding> kinds;
  for (const Finding& each : excused) {
    const auto [kind, is_new] = kinds.try_emplace(each.fingerprint, each);
    if (!is_new) kind->second.seeds += each.seeds;
  }
  std::string text;
  std::size_t others = 0;
  for (const auto& [fingerprint, kind] : kinds) {
    if (!is_exit(kind) && ++others > kKindsShown) continue;
    const std::string& said = kind.facts.reason;
    const std::string line = !is_exit(kind) || fingerprint.ends_with(": " + said) ? fingerprint
                             : said.empty() ? fingerprint + "; it printed nothing"
                                            : fingerprint + "; it printed last: " + said;
    if (kinds.size() == 1) return ": " + line + "\n";
    text += fmt::format("    {}: {}\n", counted(kind.seeds, "time"), line);
  }
  return ":\n" + text + (others > kKindsShown ? "    --json has more\n" : "");
}

}  // namespace

std::string known_as_text(const Summary& summary, bool with_unseen) {
  std::string text;
  for (const auto& [entry, count] : summary.ledger.totals().by_entry) {
    if (count == 0) continue;
    text += fmt::format("  known: {}: {} in {}\n", entry, counted(count, "time"),
                        counted(summary.seeds, "seed"));
  }
  for (const KnownCause& entry : summary.ledger.policy().list) {
    const std::uint64_t seeds = with_unseen ? seeds_without(summary, entry) : 0;
    if (seeds == 0 || !excused_by(summary.ledger, entry.text()).empty()) continue;
    text += fmt::format("  not seen in {}, so perhaps fixed: {}\n", counted(seeds, "seed"),
                        entry.text());
  }
  return text;
}

// The accepted bugs have lines of their own, and a red report is about its failures and exits.
std::string rules_as_text(const Summary& summary) {
  std::string text;
  for (const auto& [rule, count] : summary.ledger.totals().excused) {
    // The crash may be the very one that has failed the command.
    if (rule == Rule::exit_code && summary.has_failed()) continue;
    const std::vector<Finding> excused = excused_by(summary.ledger, rule);
    const bool is_brief =
        accepts_bug(rule) || (summary.has_failed() && std::ranges::none_of(excused, is_exit));
    text += fmt::format("  the rule '{}' excused {}, as in {}{}", name_of_rule(rule),
                        counted(count, "failure"), excused.front().where(),
                        is_brief ? "\n" : say_kinds(excused));
  }
  return text;
}

std::string excuses_as_text(const Summary& summary) {
  const Ledger& ledger = summary.ledger;
  std::string text = rules_as_text(summary);
  for (const auto& [entry, rate] : ledger.book().too_frequent)
    text += say_too_frequent(ledger, entry, rate);
  std::vector<std::string> lines;
  for (const auto& answers : {not_before(ledger), undecided(ledger)}) {
    for (const auto& [entry, answer] : answers)
      lines.push_back(fmt::format("  {}: {}\n", answer, entry));
  }
  for (const auto& [entry, seeds] : also_before(ledger))
    lines.push_back(
        fmt::format("  also before this change: {}: {}\n", entry, counted(seeds, "seed")));
  for (const std::string& entry : ledger.book().as_frequent_before)
    lines.push_back(
        fmt::format("  more frequent than listed, also before this change: {}\n", entry));
  return text + at_most(kExcusesShown, lines) + narrower_entries(ledger);
}

Ledger::Counts also_before(const Ledger& ledger) {
  Ledger::Counts seeds;
  for (const Finding& each : excused_by(ledger, Rule::before))
    seeds[unlisted_entry(ledger, each)] += each.origin == scenarios::Origin::seed ? each.seeds : 0;
  return seeds;
}

std::map<std::string, std::string> not_before(const Ledger& ledger) {
  return experiments_in(ledger, false);
}

std::map<std::string, std::string> undecided(const Ledger& ledger) {
  return experiments_in(ledger, true);
}

std::map<std::string, std::set<std::string>> causes_accepted_by_name(const Ledger& ledger) {
  std::map<std::string, std::set<std::string>> causes;
  for (const auto& [key, each] : ledger.book().findings) {
    const bool is_by_name =
        each.decision.rule == Rule::accept || each.decision.entries.contains(each.fingerprint);
    if (is_by_name && !each.facts.test.empty() && !each.facts.causes.empty())
      causes[each.fingerprint].insert(each.facts.causes.begin(), each.facts.causes.end());
  }
  return causes;
}

std::map<std::string, Finding> slow_tests(const Ledger& ledger) {
  std::map<std::string, Finding> tests;
  for (const Finding& each : excused_by(ledger, Rule::slow_requests)) {
    if (!each.has(scenarios::Sign::timed_out)) continue;
    const auto [test, is_new] = tests.try_emplace(each.facts.test, each);
    if (!is_new) test->second.seeds += each.seeds;
  }
  return tests;
}

}  // namespace keelson::simulate
