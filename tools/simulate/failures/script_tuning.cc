// Tested by tests/tools/test_lasting_failures.py. bench/shrinking measures it.
#include "tools/simulate/failures/script_tuning.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/check.h"
#include "scenarios/faults/script_variants.h"
#include "tools/simulate/reports/wording.h"

namespace keelson::simulate {

namespace {

// The score of a script is the number of these seeds that fail.
constexpr std::uint64_t kFirstSeedOfTuning = 500'001;
constexpr std::uint64_t kSeedsOfTuning = 12;
constexpr std::uint64_t kGoodScore = 10;
constexpr std::uint64_t kSureRow = 8;  // So many failures without a pass get the full score.
constexpr std::uint64_t kLeastTarget =
    3;  // A variant gets at most four seeds for its first failure.
constexpr int kRandomVariants = 12;

class ScriptTuner {
 public:
  ScriptTuner(OrderedRuns& runs, const NewRuns& new_runs, const scenarios::ScriptRecord& record)
      : runs_(runs), new_runs_(new_runs), record_(record), best_{record.drafts.front()} {}

  sim::Script tune() {
    for (const std::vector<std::string>& draft : record_.drafts) (void)improve_by({{draft}});
    shorten_to(kLinesOfShortScript);
    while (improve_by(programs::stronger_scripts(best_, record_.bounds)) ||
           improve_by(programs::scripts_with_other_conditions(best_, record_.bounds)) ||
           improve_by(random_variants())) {
    }
    shorten_to(1);
    return best_;
  }

 private:
  // One more failure among so few seeds is mostly luck.
  bool improve_by(const std::vector<sim::Script>& variants) {
    return score_ < kGoodScore && take_first(variants, score_ == 0 ? 1 : score_ + 2);
  }

  void shorten_to(std::size_t lines) {
    while (score_ > 0 && best_.lines.size() > lines &&
           take_first(programs::shorter_scripts(best_), std::min(score_, kSeedsOfTuning - 1))) {
    }
  }

  std::vector<sim::Script> random_variants() const {
    std::vector<sim::Script> variants;
    for (int i = 0; i < kRandomVariants; ++i) {
      variants.push_back(programs::with_other_times(best_, record_.bounds, tried_.size() + i));
    }
    return variants;
  }

  bool take_first(const std::vector<sim::Script>& variants, std::uint64_t needed) {
    runs_.set_activity(fmt::format("a script of {} fails in {} of {} seeds",
                                   counted(best_.lines.size(), "line"), score_, kSeedsOfTuning));
    for (const sim::Script& variant : variants) {
      if (variant.empty() || runs_.is_over() || !tried_.insert(variant).second) continue;
      const std::uint64_t score = score_of(variant, std::max(needed, kLeastTarget));
      if (score < needed) continue;
      best_ = variant;
      score_ = score;
      return true;
    }
    return false;
  }

  std::uint64_t score_of(const sim::Script& script, std::uint64_t target) {
    constexpr sim::Rate kSure = {kSureRow, kSureRow};
    const auto job = [&](std::size_t number) -> std::optional<Job> {
      if (number == kSeedsOfTuning) return std::nullopt;
      return new_runs_.scripted(script, kFirstSeedOfTuning + number);
    };
    const sim::Rate rate = new_runs_.measure(runs_, job, [&](sim::Rate so_far) {
      const bool is_behind = (so_far.failed + 1) * kSeedsOfTuning <= target * so_far.runs;
      return !is_behind && so_far != kSure;
    });
    return rate == kSure ? kSeedsOfTuning : rate.failed;
  }

  OrderedRuns& runs_;
  const NewRuns& new_runs_;
  const scenarios::ScriptRecord& record_;
  sim::Script best_;
  std::uint64_t score_ = 0;
  std::set<sim::Script> tried_;
};

}  // namespace

sim::Script tune_script(OrderedRuns& runs, const NewRuns& new_runs,
                        const scenarios::ScriptRecord& record) {
  CHECK(!record.drafts.empty());
  return ScriptTuner(runs, new_runs, record).tune();
}

}  // namespace keelson::simulate
