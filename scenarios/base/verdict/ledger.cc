// Tested by tests/tools/simulate/verdict_test.cc.
#include "scenarios/base/verdict/ledger.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/check.h"

namespace keelson::scenarios {

namespace {

// Errors with random words would otherwise fill the memory.
constexpr std::size_t kMostDistinctFindings = 2000;

// A race says more than a timeout of the same test.
auto rank_to_show(const Finding& finding) {
  return std::tuple(finding.origin, finding.diagnosis.text.empty(), finding.is_timing_assumption(),
                    finding.fails_anyway, finding.effort, !finding.is_first, finding.seed);
}

// Later seeds share the answers. Of two different answers, the one that leaves it red counts.
// Of two undecided ones, that with more failures does, so the order of shards cannot matter.
auto rank_to_keep(const Finding& finding) {
  const bool is_examined = finding.answered.contains(Question::diagnosis) ||
                           finding.answered.contains(Question::earlier_build);
  return std::tuple(!is_examined, finding.is_excused(), is_examined && finding.is_undecided(),
                    finding.is_undecided() ? ~finding.before.now.failed : 0, rank_to_show(finding));
}

// The earlier build is the same for all shards, so one may have found there what another missed.
bool is_settled_by(const Finding& excused, const Finding& red) {
  EarlierResult both = red.before;
  both.is_found = both.can_pass = true;
  return excused.decision.rule == Rule::before && red.is_undecided() && age_of(both) == Age::older;
}

void insert_by_seed(std::vector<Finding>& findings, const Finding& finding) {
  findings.insert(std::ranges::upper_bound(findings, finding.seed, {}, &Finding::seed), finding);
}

}  // namespace

std::optional<Ledger> Ledger::of(Book book) {
  std::uint64_t seen = 0;
  for (const auto& [key, finding] : book.findings) {
    if (key != finding.key || finding.seeds == 0) return std::nullopt;
    seen += finding.seeds;
  }
  const auto is_there = [&](const std::string& key) { return book.findings.contains(key); };
  for (const auto& [keys, seeds] : book.runs) {
    if (!std::ranges::all_of(keys, is_there)) return std::nullopt;
  }
  if (seen != book.seen) return std::nullopt;
  Ledger ledger;
  ledger.book_ = std::move(book);
  return ledger;
}

void Ledger::add(const std::vector<Finding>& findings) {
  std::vector<std::string> keys;
  const Finding* const own = first_red(findings);
  for (const Finding& given : findings) {
    Finding each = given;
    if (book_.findings.size() >= kMostDistinctFindings && each.has(Sign::tested_command) &&
        !book_.findings.contains(each.identity())) {
      each.facts.causes = {"one of too many causes to keep"};
      each.symptom = each.need = "";
    }
    each.key = each.identity();
    book_.seen += each.seeds;
    enter(each);
    if (each.origin == Origin::seed) keys.push_back(each.key);
    if (&given == own) add_example(each);
  }
  if (!keys.empty()) ++book_.runs[keys];
}

void Ledger::add(const Ledger& other) {
  const Book& more = other.book_;
  book_.seen += more.seen;
  for (const auto& [key, finding] : more.findings) {
    // What one shard has shown does not excuse the seeds of another.
    const auto known = book_.findings.find(key);
    const bool differs =
        known != book_.findings.end() && known->second.is_excused() != finding.is_excused();
    const Finding red = differs && finding.is_excused() ? known->second : finding;
    const Finding excused = differs && !finding.is_excused() ? known->second : finding;
    enter(finding);
    if (!differs) continue;
    const std::uint64_t seeds = known->second.seeds;
    known->second = is_settled_by(excused, red) ? excused : red;
    known->second.seeds = seeds;
  }
  for (const auto& [keys, seeds] : more.runs) book_.runs[keys] += seeds;
  for (const auto& [entry, rate] : more.too_frequent) {
    const bool is_new = book_.too_frequent.emplace(entry, rate).second;
    if (!more.undecided.contains(entry)) book_.undecided.erase(entry);
    if (is_new && more.undecided.contains(entry)) book_.undecided.insert(entry);
  }
  book_.as_frequent_before.insert(more.as_frequent_before.begin(), more.as_frequent_before.end());
  for (const Finding& each : other.examples_) add_example(each);
  if (policy_.list.empty()) policy_ = other.policy_;
}

void Ledger::enter(const Finding& finding) {
  CHECK(finding.seeds > 0);
  const auto [place, is_new] = book_.findings.try_emplace(finding.key, finding);
  if (is_new) return;
  Finding& known = place->second;
  // Each seed reports the same baseline and the same calibration.
  const std::uint64_t repeated = finding.origin == Origin::seed ? 0 : finding.seeds;
  const std::uint64_t seeds = known.seeds + finding.seeds - repeated;
  book_.seen -= repeated;
  if (rank_to_keep(finding) < rank_to_keep(known)) known = finding;
  known.seeds = seeds;
}

void Ledger::add_example(const Finding& finding) {
  const auto known = book_.findings.find(finding.key);
  if (known == book_.findings.end() || known->second.origin != Origin::seed) return;
  insert_by_seed(examples_, finding);
  if (examples_.size() > kExamples) examples_.pop_back();
}

void Ledger::review(const Policy& policy) {
  policy_ = policy;
  for (auto& [key, finding] : book_.findings) {
    if (!finding.is_excused()) finding.decision = decide(finding, policy_);
    // The gate may end before the experiment begins.
    finding.before.is_undecided |= finding.awaits(Question::earlier_build);
  }
}

void Ledger::learn(const std::string& key, const std::function<void(Finding&)>& answer) {
  Finding& finding = book_.findings.at(key);
  answer(finding);
  finding.decision = decide(finding, policy_);
}

void Ledger::compare_rate(const std::string& entry, sim::Rate now, bool is_divided) {
  const bool was_known = book_.too_frequent.erase(entry) > 0;
  if (!is_far_more_frequent(now, policy_.rates.at(entry), is_divided) ||
      book_.as_frequent_before.contains(entry))
    return static_cast<void>(book_.undecided.erase(entry));
  book_.too_frequent[entry] = now;
  if (!was_known && policy_.has_earlier_build) book_.undecided.insert(entry);
}

void Ledger::learn_age(const std::string& entry, Age age) {
  if (age != Age::unknown) book_.undecided.erase(entry);
  if (age != Age::older) return;
  book_.as_frequent_before.insert(entry);
  book_.too_frequent.erase(entry);
}

std::vector<Finding> Ledger::all(const Filter& is_wanted) const {
  std::vector<Finding> found;
  for (const auto& [key, finding] : book_.findings) {
    if (is_wanted(finding)) found.push_back(finding);
  }
  std::ranges::stable_sort(found, {}, [](const Finding& each) {
    return std::pair(each.is_undecided(), rank_to_show(each));
  });
  return found;
}

std::vector<Finding> Ledger::red_kinds() const {
  std::map<std::pair<std::string, std::string>, Finding> kinds;
  for (const Finding& each : all(std::not_fn(&Finding::is_excused))) {
    const auto [kind, is_new] = kinds.try_emplace({each.scenario, each.fingerprint}, each);
    if (!is_new && each.origin == Origin::seed) kind->second.seeds += each.seeds;
  }
  std::vector<Finding> found;
  for (auto& [name, kind] : kinds) found.push_back(std::move(kind));
  return found;
}

std::vector<Finding> Ledger::red_examples() const {
  std::vector<Finding> shown;
  for (const Finding& each : examples_) {
    const Finding& known = book_.findings.at(each.key);
    if (known.is_excused()) continue;
    Finding& example = shown.emplace_back(known.seed == each.seed ? known : each);
    example.before = known.before;
    example.note(Sign::beside_skipped, known.has(Sign::beside_skipped));
  }
  std::vector<Finding> kinds = red_kinds();
  std::ranges::stable_sort(
      kinds, {}, [](const Finding& each) { return std::pair(each.origin, !each.is_first); });
  for (const Finding& kind : kinds) {
    const bool is_shown = std::ranges::any_of(shown, [&](const Finding& each) {
      return each.scenario == kind.scenario &&
             (each.fingerprint == kind.fingerprint ||
              (each.seed == kind.seed && each.origin == kind.origin));
    });
    if (!is_shown && kind.origin == Origin::seed) insert_by_seed(shown, kind);
    if (!is_shown && kind.origin != Origin::seed) shown.push_back(kind);
  }
  return shown;
}

Ledger::Totals Ledger::totals() const {
  Totals totals;
  for (const KnownCause& entry : policy_.list) totals.by_entry[entry.text()] = 0;
  for (const auto& [key, finding] : book_.findings) {
    const Rule rule = finding.decision.rule;
    (finding.is_excused() ? totals.excused[rule] : totals.red) += finding.seeds;
    if (!finding.is_excused() || finding.origin != Origin::seed) continue;
    if (finding.has(Sign::ends_run) && finding.is_first) totals.ended += finding.seeds;
  }
  std::uint64_t excused = 0;
  for (const auto& [rule, count] : totals.excused) excused += count;
  CHECK(book_.seen == totals.red + excused);
  count_seeds(totals);
  return totals;
}

void Ledger::count_seeds(Totals& totals) const {
  for (const auto& [keys, seeds] : book_.runs) {
    const Finding* red = nullptr;
    bool has_bug = false;
    std::set<std::string> entries;
    for (const std::string& key : keys) {
      const Finding& finding = book_.findings.at(key);
      if (red == nullptr && !finding.is_excused()) red = &finding;
      has_bug |= accepts_bug(finding.decision.rule);
      // The evidence of each run counts the entries of a scenario file.
      if (finding.decision.rule != Rule::accept)
        entries.insert(finding.decision.entries.begin(), finding.decision.entries.end());
    }
    for (const std::string& entry : entries) totals.by_entry[entry] += seeds;
    if (red == nullptr) {
      totals.accepted += has_bug ? seeds : 0;
      continue;
    }
    totals.red_seeds += seeds;
    totals.by_kind[red->fingerprint] += seeds;
    if (red->fails_anyway) totals.failing_anyway += seeds;
  }
}

const Finding* first_red(const std::vector<Finding>& findings) {
  const auto found = std::ranges::find_if(findings, [](const Finding& each) {
    return each.origin == Origin::seed && !each.is_excused();
  });
  return found == findings.end() ? nullptr : &*found;
}

std::optional<Failure> review_run(std::vector<Finding>& findings, const Policy& policy) {
  for (Finding& each : findings) {
    if (!each.is_excused()) each.decision = decide(each, policy);
  }
  const Finding* const red = first_red(findings);
  return red != nullptr ? std::optional(red->with_suspects()) : std::nullopt;
}

}  // namespace keelson::scenarios
