// Ledger: the findings of many runs, with their decisions. Nothing ever leaves it. The text, JSON,
// JUnit, `merge` and the exit code all read it. It does not depend on the order of the runs.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/verdict/excuse_table.h"

namespace keelson::scenarios {

class Ledger {
 public:
  using Counts = std::map<std::string, std::uint64_t>;
  using Filter = std::function<bool(const Finding&)>;

  // A report stores this.
  struct Book {
    std::map<std::string, Finding> findings = {};  // By key.
    // It counts the seeds by the keys of their findings, the run's own failure first.
    std::map<std::vector<std::string>, std::uint64_t> runs = {};
    std::uint64_t seen = 0;  // Invariant: it is the sum of Finding::seeds.
    // These three have entries of the list, whose failures are far above their rates.
    std::map<std::string, sim::Rate> too_frequent = {};
    std::set<std::string> as_frequent_before = {};
    std::set<std::string> undecided = {};  // These are also in `too_frequent`.
  };
  // Returns nothing unless the book adds up.
  static std::optional<Ledger> of(Book book);
  const Book& book() const { return book_; }
  const Policy& policy() const { return policy_; }

  // --- these change it ---

  // Adds the findings of one run, with the decisions that they have.
  void add(const std::vector<Finding>& findings);
  void add(const Ledger& other);
  // Notes one more run that has failed like the finding with its key. That does not count it.
  void add_example(const Finding& finding);
  // Decides the red findings again. Later answers are decided by this policy too.
  void review(const Policy& policy);
  // `answer` adds the result of an experiment, and the finding is then decided again.
  void learn(const std::string& key, const std::function<void(Finding&)>& answer);
  // Takes how often a listed failure is now.
  void compare_rate(const std::string& entry, sim::Rate now, bool is_divided);
  // Takes whether a listed failure has become too frequent by the change.
  void learn_age(const std::string& entry, Age age);

  // --- these read it ---

  // The findings that are best to show come first.
  std::vector<Finding> all(const Filter& is_wanted) const;
  // Returns one red finding for each fingerprint, with the seeds of all.
  std::vector<Finding> red_kinds() const;
  // Returns red runs by their seeds: the lowest kExamples, and one more for each kind they lack.
  std::vector<Finding> red_examples() const;
  static constexpr std::size_t kExamples = 100;

  struct Totals {
    std::uint64_t red = 0;  // These two count failures, and the others count seeds.
    std::map<Rule, std::uint64_t> excused = {};
    std::uint64_t red_seeds = 0;
    std::uint64_t failing_anyway = 0;  // They are red only as the baseline is.
    std::uint64_t accepted = 0;        // They have met a bug, but none that is red.
    std::uint64_t ended = 0;           // An excused failure has kept them from their checks.
    Counts by_kind = {};               // The key is the fingerprint of the first red finding.
    Counts by_entry = {};              // It has each entry of the list, also if none has met it.
  };
  Totals totals() const;

 private:
  void enter(const Finding& finding);
  void count_seeds(Totals& totals) const;

  Book book_;
  Policy policy_;
  std::vector<Finding> examples_;  // They are sorted by seed.
};

// Returns the failure that a run is reported with, or null if all of its own are excused.
const Finding* first_red(const std::vector<Finding>& findings);
// Decides the red findings of a run again, and returns that failure.
std::optional<Failure> review_run(std::vector<Finding>& findings, const Policy& policy);

}  // namespace keelson::scenarios
