// Tested by tests/scenarios/checker/revision_rules_test.cc.
#include "scenarios/base/checker/revision_rules.h"

#include <fmt/format.h>

#include <algorithm>

namespace keelson::checker {

std::string describe(const Change& change) {
  return change.value
             ? fmt::format("{} = {} at revision {}", change.key, *change.value, change.revision)
             : fmt::format("the deletion of {} at revision {}", change.key, change.revision);
}

void RevisionRules::on_attempt(const std::string& key, const std::string& value) {
  attempts_.emplace(key, value);
}

void RevisionRules::on_write(const std::string& who, std::int64_t known, const Change& change) {
  if (change.revision <= known) {
    report("revision goes back",
           fmt::format("{} made {}, but revision {} existed before the request", who,
                       describe(change), known));
  }
  learn(who, change);
}

void RevisionRules::on_read(const std::string& who, std::int64_t known, std::int64_t revision,
                            const std::string& key, const std::optional<Change>& found) {
  if (revision < known) {
    report("revision goes back",
           fmt::format("{} read {} at revision {}, but revision {} existed before the request", who,
                       key, revision, known));
  }
  newest_ = std::max(newest_, revision);
  if (found) learn(who, *found);
  const std::set<std::int64_t>& revisions = revisions_[key];
  const auto later = revisions.upper_bound(revision);
  if (later == revisions.begin()) return;
  const Change& last = changes_.at(*std::prev(later)).change;
  // A deletion whose reply was lost explains a missing key, unless no revision is left for it.
  const bool is_wrong =
      found ? found->revision < last.revision : last.value && last.revision == revision;
  if (!is_wrong) return;
  report("wrong read",
         fmt::format("{} read {} at revision {} and found {}, in spite of {}", who, key, revision,
                     found ? describe(*found) : "nothing", describe(last)));
}

void RevisionRules::on_event(const std::string& who, std::int64_t next, const Change& change) {
  if (change.revision < next) {
    report("watch goes back", fmt::format("the watch of {} delivered {} when revision {} was next",
                                          who, describe(change), next));
  }
  learn(who, change);
  if (change.revision <= next) return;
  const Gap& gap = gaps_.emplace(change.revision, Gap{.who = who, .first = next})->second;
  const Change& following = changes_.lower_bound(next)->second.change;
  if (following.revision < change.revision) report_gap(gap, change.revision, following);
}

void RevisionRules::learn(const std::string& who, const Change& change) {
  if (change.value && !attempts_.contains({change.key, *change.value})) {
    report("unknown value",
           fmt::format("{} was told of {}, which no session wrote", who, describe(change)));
  }
  newest_ = std::max(newest_, change.revision);
  const auto [at, is_new] = changes_.try_emplace(change.revision, Told{who, change});
  if (at->second.change != change) {
    report("revision reused", fmt::format("{} was told of {}, but {} of {}", at->second.who,
                                          describe(at->second.change), who, describe(change)));
  }
  if (!is_new) return;
  revisions_[change.key].insert(change.revision);
  for (auto gap = gaps_.upper_bound(change.revision); gap != gaps_.end(); ++gap) {
    if (gap->second.first <= change.revision) report_gap(gap->second, gap->first, change);
  }
}

void RevisionRules::report_gap(const Gap& gap, std::int64_t end, const Change& missing) {
  report("watch has a gap",
         fmt::format("the watch of {} from revision {} went on with revision {}, "
                     "and left out {}",
                     gap.who, gap.first, end, describe(missing)));
}

void RevisionRules::report(std::string name, std::string explanation) {
  if (!broken_) broken_ = Anomaly{.name = std::move(name), .explanation = std::move(explanation)};
}

}  // namespace keelson::checker
