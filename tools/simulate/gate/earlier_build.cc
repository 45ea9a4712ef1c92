// Tested by tests/tools/test_before.py and test_renames.py.
#include "tools/simulate/gate/earlier_build.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/fingerprint.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "sim/shrinking/shrink.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reruns/diagnoses.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/simulate/gate/other_checkout.h"

namespace keelson::simulate {

namespace {

constexpr std::int64_t kSearchMsBefore = 120'000;

std::string folder_of(const ScenarioSpec& scenario) {
  const scenarios::Search* const search = search_of(*find_scenario(scenario));
  return search != nullptr ? search->folder() : "";
}

Sources sources_of(const ScenarioSpec& scenario, const ScenarioSpec& other) {
  return folder_of(scenario).empty() ? Sources()
                                     : sources_in(folder_of(scenario), folder_of(other));
}

// The paths and offsets in a fingerprint differ between two builds.
bool is_same_kind(const scenarios::Failure& earlier, const scenarios::Failure& now) {
  return scenarios::is_listed_as(earlier.fingerprint, now.fingerprint);
}

// An edit above an assertion changes its line. The same seed then fails at the same moment, in the
// same file, and with the same words of the test.
bool is_moved_assertion(const scenarios::Failure& earlier, const scenarios::Failure& now) {
  const auto facts_of = [](const scenarios::Failure& failure) {
    const std::string place = failure.fingerprint.substr(failure.fingerprint.rfind('/') + 1);
    return std::tuple(failure.oracle, failure.at, place.substr(0, place.find(':')),
                      failure.message.substr(failure.message.find('\n') + 1));
  };
  return now.oracle == scenarios::promise::kAssertion && facts_of(earlier) == facts_of(now);
}

// A test that passes before the change is not skipped there, so the builds would run other tests.
bool skips_same_tests(const std::vector<scenarios::Finding>& earlier, const Summary& summary) {
  const auto is_skipped_only_here = [&](const scenarios::Finding& each) {
    const auto is_alike = [&](const scenarios::Finding& other) {
      return other.origin == each.origin && other.facts.test == each.facts.test;
    };
    return each.origin == scenarios::Origin::baseline && each.is_excused() &&
           !each.facts.test.empty() && std::ranges::none_of(earlier, is_alike);
  };
  return summary.ledger.all(is_skipped_only_here).empty();
}

// A new cause outweighs an undecided one, and that an old one.
scenarios::EarlierResult worst_of(const std::vector<Experiment::Suspect*>& suspects) {
  const auto age = [](const Experiment::Suspect* each) { return age_of(each->result()); };
  return std::ranges::max(suspects, {}, age)->result();
}

void answer(const scenarios::Finding& finding, const scenarios::EarlierResult& result,
            scenarios::Ledger& ledger) {
  ledger.learn(finding.key, [&](scenarios::Finding& asked) {
    asked.before = result;
    asked.answered.insert(scenarios::Question::earlier_build);
  });
}

// All is then as red as it is without --before.
void excuse_nothing(const std::vector<scenarios::Finding>& findings, const Error& why,
                    Summary& summary) {
  summary.notes.insert("--before excuses nothing: " + why.message);
  for (const scenarios::Finding& each : findings) answer(each, {}, summary.ledger);
  for (const std::string& entry : std::set(summary.ledger.book().undecided))
    summary.ledger.learn_age(entry, scenarios::Age::newer);
}

}  // namespace

EarlierBuild::EarlierBuild(const GateOptions& options, ScenarioSpec scenario, WorkerPool& pool)
    : options_(options),
      scenario_(scenario.is_described() ? scenario_in_checkout(scenario, options.before)
                                        : Result<ScenarioSpec>(scenario)),
      present_(std::move(scenario)),
      present_pool_(pool),
      own_pool_(pool.size(), options.policy, options.before),
      pool_(present_.is_described() ? pool : own_pool_) {}

std::string EarlierBuild::folder() const {
  return scenario_ ? folder_of(*scenario_) : "";
}

// If the time is up, it can be called again.
void EarlierBuild::start() {
  if (!scenario_ || experiment_) return;
  const auto plan = [&](const ScenarioSpec& scenario, const ScenarioSpec& other) {
    Job job{.scenario = scenario, .times = options_.times, .wants_build = true};
    if (!folder_of(other).empty()) job.plans = PlanOrder{.folder_before = folder_of(other)};
    return run_one(pool_, job);
  };
  const Outcome outcome = plan(*scenario_, present_);
  if (outcome.is_cut_off) return;
  Result<void> checked;
  if (outcome.build.empty()) {
    checked = Error{ErrorCode::not_found, present_.is_described()
                                              ? "its baseline did not end"
                                              : fmt::format("{} cannot run the scenario '{}'",
                                                            options_.before, present_.name())};
  } else if (present_.is_described()) {
    checked = check_is_other_code(present_, *scenario_, options_.before, outcome.files_of_baseline);
  }
  if (!checked) return static_cast<void>(scenario_ = checked.error());
  found_ = bugs_in(outcome);
  parts_ = outcome.parts;
  edit_.emplace(sources_of(*scenario_, present_), sources_of(present_, *scenario_));
  const auto bugs = std::bind_front(&EarlierBuild::bugs_in, this);
  const Outcome here = outcome.parts.empty() ? outcome : plan(present_, *scenario_);
  present_parts_ = here.parts;
  experiment_.emplace(Experiment::Build{present_, present_pool_, bugs, here.parts},
                      Experiment::Build{*scenario_, pool_, bugs, outcome.parts},
                      options_.search_ms.value_or(kSearchMsBefore));
}

// An exit that a fault explains there must not excuse one that nothing explains here.
std::vector<scenarios::Finding> EarlierBuild::bugs_in(const Outcome& outcome) const {
  std::vector<Finding> bugs = findings_of(outcome);
  (void)review_run(bugs, options_.policy);  // An earlier release ignores the job's policy.
  std::erase_if(bugs, [](const Finding& each) {
    return each.is_excused() && !accepts_bug(each.decision.rule);
  });
  for (Finding& each : bugs) {
    if (moved_.contains(each.fingerprint)) each.fingerprint = moved_.at(each.fingerprint);
  }
  return bugs;
}

// A change elsewhere often leaves a seed as it was. That finds even a very rare failure again.
void EarlierBuild::repeat_seed(const Finding& finding, const std::vector<Finding>& all) {
  if (finding.origin != scenarios::Origin::seed || repeated_seeds_.contains(finding.seed)) return;
  const Outcome there =
      run_one(pool_, {.scenario = *scenario_,
                      .seed = finding.seed,
                      .times = options_.times,
                      .wants_needs = !finding.need.empty() && !finding.is_unfinished});
  if (there.is_cut_off) return;
  repeated_seeds_.insert(finding.seed);
  const auto is_in_place = [&](const Finding& one) { return is_same_kind(*there.failure, one); };
  if (present_.is_test() && there.failure && is_moved_assertion(*there.failure, finding) &&
      std::ranges::none_of(all, is_in_place))
    moved_.try_emplace(there.failure->fingerprint, finding.fingerprint);
  std::ranges::move(bugs_in(there), std::back_inserter(found_));
}

// The test also runs alone. Names decide which tests are in a subset, so the subset of a renamed
// test is replaced by its program or file, or else by the whole command.
std::vector<Experiment::Jobs> EarlierBuild::searches_for_test(const Finding& finding,
                                                              Job plain) const {
  using scenarios::PartKey;
  if (scenarios::names_part(plain.seed) && edit_->possible_names(finding.facts.test).size() > 1) {
    const std::uint64_t file = PartKey::of_seed(plain.seed).file;
    const bool has_file = std::ranges::any_of(parts_, [&](const scenarios::SuitePart& each) {
      return each.first_seed != 0 && PartKey::of_seed(each.first_seed).file == file;
    });
    const bool is_in_same_file = has_file && !edit_->may_have_moved(finding.facts.test);
    plain.seed =
        plain.seed % PartKey::kSeeds + (is_in_same_file ? PartKey{file, 0}.first_seed() : 0);
  }
  Experiment::Jobs alone{plain, plain};
  if (!finding.format.empty() && !finding.short_name.empty()) {
    alone.now.only_tests = {finding.short_name};
    alone.then.only_tests = edit_->possible_names(finding.short_name);
    alone.now.format_of_test = alone.then.format_of_test = finding.format;
  }
  return {alone, {plain, plain}};
}

// The faults of a failed storm are also played as a script.
std::vector<Experiment::Jobs> EarlierBuild::searches_for(const Finding& finding) {
  const Job plain{.scenario = present_,
                  .seed = finding.seed,
                  .times = options_.times,
                  .wants_needs = !finding.need.empty() && !finding.is_unfinished};
  if (finding.has(scenarios::Sign::tested_command)) return searches_for_test(finding, plain);
  Job aimed = plain;
  Job recorded = plain;
  recorded.wants_choices = recorded.wants_faults = true;
  Outcome failed = run_one(present_pool_, recorded);
  if (!failed.script.drafts.empty()) aimed.played = {failed.script.drafts.front()};
  // Its choices may outlast a change that its seed does not.
  failed.scenario = *scenario_;
  Job replay = job_like(failed, sim::by_stream(failed.choices));
  replay.times = options_.times;
  std::ranges::move(bugs_in(run_one(pool_, replay)), std::back_inserter(found_));
  return {{aimed, aimed}, {plain, plain}};
}

// A word may be gone from one test and stay in others. Only a list of the tests shows that.
// A test that both builds list was not renamed, whatever has become of another one.
std::vector<std::string> EarlierBuild::earlier_fingerprints(const Finding& finding) const {
  if (finding.facts.test.empty()) return edit_->earlier_causes(finding.fingerprint);
  const auto is_in = [](const std::vector<scenarios::SuitePart>& parts,
                        const std::string& fingerprint) {
    return std::ranges::any_of(parts, [&](const scenarios::SuitePart& part) {
      return std::ranges::any_of(part.tests, std::bind_front(names_test, fingerprint));
    });
  };
  const auto is_listed = [&](const std::string& each) { return is_in(present_parts_, each); };
  std::vector<std::string> all = edit_->earlier_names(finding.fingerprint);
  if (is_listed(finding.fingerprint) && !is_in(parts_, finding.fingerprint)) {
    std::ranges::remove_copy_if(edit_->possible_names(finding.fingerprint), std::back_inserter(all),
                                is_listed);
  }
  return all;
}

scenarios::Ledger::Filter EarlierBuild::same_cause(const Finding& finding,
                                                   const std::string& cause) const {
  return [kinds = earlier_fingerprints(finding),
          causes = edit_->earlier_causes(cause)](const Finding& each) {
    const auto is_its_kind = std::bind_front(scenarios::is_listed_as, each.fingerprint);
    return std::ranges::any_of(kinds, is_its_kind) &&
           (causes.front().empty() ||
            std::ranges::find_first_of(causes, each.facts.causes) != causes.end());
  };
}

// Both builds must be delayed at the same code. So the line of the race must not be new.
std::optional<Experiment::Aim> EarlierBuild::aim_of(Experiment::Suspect& suspect,
                                                    Summary& summary) {
  const std::int64_t budget_ms =
      std::min(options_.search_ms.value_or(kSearchMsBefore), time_left_ms() / 4 * 3);
  const std::string& key = suspect.example().key;
  diagnose_test(present_pool_, summary, key, options_.times, budget_ms);
  const Finding& finding = summary.ledger.book().findings.at(key);
  if (finding.decision.rule == scenarios::Rule::timing) suspect.wants_turns = false;
  Experiment::Aim aim;
  for (const scenarios::LineInFile& line : finding.diagnosis.delayed_lines) {
    const std::optional<SourceEdit::LinePair> pair = edit_->find_again(line);
    if (!pair && aim.now.empty()) break;
    if (!pair) continue;
    aim.now[pair->now.file].insert(pair->now.number);
    // An edit may have moved this line into the window of an old race.
    const int reach = pair->has_other_neighbours ? 2 : 0;
    for (int distance = -reach; distance <= reach; ++distance)
      aim.then[pair->then.file].insert(pair->then.number + distance);
  }
  return aim.now.empty() ? std::nullopt : std::optional(aim);
}

Experiment::Suspect& EarlierBuild::suspect(const std::string& name, const Finding& example,
                                           const scenarios::Ledger::Filter& has_cause) {
  Experiment::Suspect*& known = suspects_[name];
  if (known == nullptr) known = &experiment_->add({example, has_cause}, searches_for(example));
  for (const Finding& each : found_) known->compare_with(each);
  return *known;
}

std::vector<Experiment::Suspect*> EarlierBuild::suspects_in(const Finding& finding,
                                                            const Summary& summary) {
  std::vector<Experiment::Suspect*> all;
  for (const scenarios::KnownCause& entry : options_.policy.unlisted(finding)) {
    const scenarios::Ledger::Filter has_cause = same_cause(finding, entry.cause);
    Experiment::Suspect& its = *all.emplace_back(&suspect(entry.text(), finding, has_cause));
    std::uint64_t seeds = 0;
    for (const Finding& each : summary.ledger.all(has_cause)) seeds += each.seeds;
    its.in_gate = rate_of_failure(summary, finding.fingerprint, seeds);
    its.is_in_new_test = !finding.short_name.empty() && edit_->is_new_test(finding.short_name);
    // A diagnosis may excuse a timeout at once.
    its.wants_turns =
        (!finding.has(scenarios::Sign::beside_skipped) || skips_same_tests(found_, summary)) &&
        !(finding.awaits(scenarios::Question::diagnosis) &&
          finding.need == scenarios::need::kLongDelay && !finding.diagnosis.is_cut_short);
  }
  return all;
}

// A finding that was old is compared again, because later seeds may have raised its rate. One that
// is new stays so, also if the gate is resumed with too little time to show that again.
void EarlierBuild::examine(Summary& summary) {
  scenarios::Ledger& ledger = summary.ledger;
  const std::vector<Finding> findings = ledger.all([](const Finding& each) {
    if (each.is_excused()) return each.decision.rule == scenarios::Rule::before;
    return can_be_excused(each) && age_of(each.before) != scenarios::Age::newer;
  });
  std::map<std::string, sim::Rate> too_frequent = ledger.book().too_frequent;
  std::erase_if(too_frequent,
                [&](const auto& each) { return !ledger.book().undecided.contains(each.first); });
  if (!findings.empty() || !too_frequent.empty()) start();
  if (!scenario_) return excuse_nothing(findings, scenario_.error(), summary);
  if (!experiment_) return;
  std::map<std::string, std::vector<Experiment::Suspect*>> suspects;  // By key.
  for (const Finding& each : findings) {
    const auto is_known = [&](const auto& entry) { return suspects_.contains(entry.text()); };
    if (!std::ranges::all_of(options_.policy.unlisted(each), is_known)) repeat_seed(each, findings);
    suspects[each.key] = suspects_in(each, summary);
  }
  for (const auto& [entry, rate] : too_frequent) {
    const auto is_its = [text = entry](const Finding& each) {
      return each.decision.entries.contains(text);
    };
    suspect(entry, ledger.all(is_its).at(0), is_its).in_gate = rate;
  }
  constexpr const char* kCutShort = "no time was left to compare the rate of each old failure";
  summary.notes.erase(kCutShort);
  const auto aim = [&](Experiment::Suspect& each) { return aim_of(each, summary); };
  if (!experiment_->run(aim)) summary.notes.insert(kCutShort);
  for (const Finding& each : findings) answer(each, worst_of(suspects.at(each.key)), ledger);
  for (const auto& [entry, rate] : too_frequent)
    ledger.learn_age(entry, age_of(suspects_.at(entry)->result()));
}

}  // namespace keelson::simulate
