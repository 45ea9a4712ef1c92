// Experiment: runs the same new seeds on the builds before and after a change, in turns, and counts
// how often each has a failure. The seed that has found a failure does not count, since it was
// chosen for failing here.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/verdict/ledger.h"
#include "tools/engine/reruns/ordered_runs.h"

namespace keelson::simulate {

class Experiment {
 public:
  using Finding = scenarios::Finding;

  struct Build {
    ScenarioSpec scenario;
    WorkerPool& pool;
    std::function<std::vector<Finding>(const Outcome&)> bugs_in;
    std::vector<scenarios::SuitePart> parts;

    // Returns those of the seed's part, or of all parts if it has none.
    scenarios::Foci foci_for(std::uint64_t seed) const;
  };

  // The same search, as each build names its tests and its lines.
  struct Jobs {
    Job now;
    Job then;
  };
  struct Aim {
    scenarios::ChangedLines now;
    scenarios::ChangedLines then;
  };

  // One cause of a failure, which may be new.
  class Suspect {
   public:
    Suspect(Finding example, scenarios::Ledger::Filter has_cause)
        : example_(std::move(example)), has_cause_(std::move(has_cause)) {}

    // Takes a bug of the earlier build, also from outside the experiment.
    void compare_with(const Finding& earlier);
    scenarios::EarlierResult result() const;

    const Finding& example() const { return example_; }

    sim::Rate in_gate;        // The gate's own seeds have had it so often.
    bool wants_turns = true;  // Otherwise it is only looked for.
    bool is_in_new_test = false;

   private:
    friend class Experiment;
    struct Counts {
      sim::Rate now;
      sim::Rate then;
    };
    struct Tally {
      Counts of_cause;
      // An old timeout must not drown a new race that has the same words.
      Counts of_same_need;
    };
    // Returns how many of the two runs have it.
    std::uint64_t count(const std::vector<Finding>& now, const std::vector<Finding>& then,
                        Tally& tally) const;
    const Tally& fair_tally() const;
    scenarios::EarlierResult result_of(const Tally& tally) const;
    bool has_risen_only_in_focus() const;
    bool is_open(std::int64_t budget_ms) const;
    bool may_always_fail() const;
    bool wants_aim() const;

    const Finding example_;
    const scenarios::Ledger::Filter has_cause_;
    scenarios::EarlierResult seen_;  // It lacks the rates.
    Tally of_all_turns_;
    Tally of_unaimed_turns_;
    Tally of_plain_turns_;  // They have neither an aim nor a focus.
    bool had_same_need_ = false;
    std::int64_t spent_ns_ = 0;
    std::vector<std::string> searches_;
    std::vector<Jobs> jobs_;
    bool is_aimed_ = false;
  };

  // Each suspect may take `budget_ms` of processor time.
  Experiment(Build present, Build earlier, std::int64_t budget_ms)
      : present_(std::move(present)), earlier_(std::move(earlier)), budget_ms_(budget_ms) {}

  // The experiment varies the seed of each job, within its part. A job must favour neither build,
  // so it cannot keep the choices of a failed run. The result lasts as long as this object.
  // REQUIRES: there are at most two jobs.
  Suspect& add(Suspect suspect, const std::vector<Jobs>& jobs);
  // Goes on until no suspect needs further runs, or the time is up. Returns false if an old one may
  // still have become far more frequent. It asks once for the racing lines of each suspect that is
  // too rare to be decided soon.
  bool run(const std::function<std::optional<Aim>(Suspect&)>& aim_of);

 private:
  struct Search {
    Jobs jobs;
    // If there are any, each build has delays only near one place where it differs from the other.
    // A turn tries each focus of a build, until one of them fails and remains. So neither build
    // gains from having more changed lines, or fewer.
    scenarios::Foci foci_now = {};
    scenarios::Foci foci_then = {};
    std::uint64_t first_turn =
        0;  // Two searches may run the same tests, so their seeds must differ.
    std::uint64_t turns = 0;
    std::uint64_t failures = 0;
    std::int64_t spent_ns = 0;
    bool is_void = false;  // The earlier build cannot take part in it, or it has no seeds left.
    bool has_delayed_earlier = false;
  };
  struct Turn {
    std::vector<Finding> bugs;
    std::int64_t processor_ns = 0;
    bool is_refused = false;
    bool has_delays = false;
  };
  void add_search(Suspect& suspect, Search search);
  void aim(Suspect& suspect, const Aim& lines);
  std::vector<Suspect*> open_suspects();
  // Returns the turns that have ended in time.
  static std::vector<Turn> run_turns(const Build& build, const Job& job, const Search& search,
                                     scenarios::Foci& foci, std::size_t count,
                                     const std::vector<Suspect*>& suspects);
  void take_turns(Search& search, const std::vector<Suspect*>& suspects);

  const Build present_;
  const Build earlier_;
  const std::int64_t budget_ms_;
  std::deque<Suspect> suspects_;
  std::map<std::string, Search> searches_;
  std::map<std::string, Finding> bugs_before_;  // All searches have shown them. By identity.
  std::int64_t last_turn_ns_ = 0;
};

}  // namespace keelson::simulate
