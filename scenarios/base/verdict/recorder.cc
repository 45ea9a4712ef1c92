// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/base/verdict/recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/promise_table.h"

namespace keelson::scenarios {

namespace {

// A program in C++ may have set an excuse of its own, which only a copy of its report still has.
bool is_excused_by_caller(Report report, const Failure& failure) {
  report.fail(failure.oracle, Finding(failure).kind(), failure.message, failure.at, failure.facts);
  return !report.failed();
}

// A service that exits at each start breaks `alive`, whose report also has the files that it has
// lost. So such an exit fails its run only at the end, if the service has come up after all.
bool is_deferred(const Finding& finding) {
  return !finding.is_excused() && finding.has(Sign::just_restarted);
}

}  // namespace

void Recorder::begin(RunContext& context, Policy policy, std::function<void(Finding&)> observe) {
  context_ = &context;
  policy_ = std::move(policy);
  signs_of_run_.clear();
  ending_.reset();
  found_.clear();
  identities_.clear();
  for (const auto& entry : policy_.accepted)
    context.report.evidence().accepted[label_of(entry)] = 0;
  context.report.set_excuse(
      [this, observe = std::move(observe), given = context.report](const Failure& failure) {
        if (is_excused_by_caller(given, failure)) {
          ending_.reset();
          return true;
        }
        if (is_failing_run_) return false;
        Finding finding(failure);
        observe(finding);
        return may_go_on_after(decided(std::move(finding)));
      });
}

Finding Recorder::decided(Finding finding) const {
  make_printable(finding);
  finding.signs.insert(signs_of_run_.begin(), signs_of_run_.end());
  finding.decision = decide(finding, policy_);
  if (secrets.empty()) return finding;
  // An entry may have been copied from a report, or may quote the program's own words.
  if (finding.decision.rule != Rule::accept) finding.decision = decide(masked(finding), policy_);
  return masked_for_this_process(finding);
}

// Filters for later runs need the names of tests.
Finding Recorder::masked_for_this_process(const Finding& finding) const {
  Finding kept = masked(finding);
  kept.facts.test = finding.facts.test;
  kept.short_name = finding.short_name;
  return kept;
}

Finding Recorder::masked(Finding finding) const {
  if (secrets.empty()) return finding;
  const auto mask = [this](std::string_view text) { return secrets.masked(text); };
  const std::vector<std::string> machines = finding.facts.machines;  // Every report names them.
  finding.facts.clean(mask);
  finding.facts.machines = machines;
  for (std::string* const text : {&finding.message, &finding.short_name, &finding.diagnosis.text})
    *text = mask(*text);
  for (std::string& suspect : finding.diagnosis.suspects) suspect = mask(suspect);

  const std::string fingerprint = secrets.masked_fingerprint(finding.fingerprint);
  finding.fingerprint = fingerprint;
  const auto keep_as_listed = [&](const std::string& listed, const std::string& listed_cause) {
    const std::string hidden = secrets.masked_fingerprint(listed);
    if (listed.empty() || !is_listed_as(hidden, fingerprint)) return;
    if (hidden != listed) finding.fingerprint = listed;
    const std::string hidden_cause = mask(listed_cause);
    for (std::string& cause : finding.facts.causes) {
      if (cause == hidden_cause || cause.starts_with(hidden_cause + kBeforeTypeOfError))
        cause.replace(0, hidden_cause.size(), listed_cause);
    }
  };
  for (const KnownCause& entry : policy_.list) keep_as_listed(entry.fingerprint, entry.cause);
  for (const auto& entry : policy_.accepted) keep_as_listed(entry.fingerprint, "");
  return finding;
}

// A trial only measures, so it can go on as long as its servers run.
bool Recorder::may_go_on_after(Finding finding) {
  const bool can_go_on = promise_has(finding.oracle, PromiseRow::run_goes_on) ||
                         (finding.has(Sign::trial) && finding.oracle != promise::kAlive);
  if (!can_go_on || !finding.is_excused()) {
    ending_ = std::move(finding);
    return false;
  }
  add(finding);
  return true;
}

Finding Recorder::record(Finding finding) {
  CHECK(context_ != nullptr);
  Report& report = context_->report;
  // A failed run is over, and what follows is its consequence. But tests fail side by side.
  if (report.failed() && !finding.has(Sign::tested_command)) return finding;
  finding.at = context_->world.now();
  finding = decided(std::move(finding));
  if (finding.is_excused() || report.failed() || is_deferred(finding)) {
    add(finding);
    return finding;
  }
  ending_ = finding;
  is_failing_run_ = true;
  context_->fail(finding.oracle, finding.kind(), finding.message, finding.facts);
  is_failing_run_ = false;
  return finding;
}

void Recorder::add(const Finding& finding) {
  const Ruling& decision = finding.decision;
  if (decision.rule == Rule::stop) context_->report.count("stops at a disk error");
  if (!identities_.insert(finding.identity()).second) return;
  for (const std::string& entry : decision.entries) {
    if (decision.rule == Rule::accept) context_->report.evidence().accepted[entry] = 1;
    const auto has_it = [&](const Finding& each) { return each.decision.entries.contains(entry); };
    if (std::ranges::none_of(found_, has_it))
      context_->world.trace().remark(
          fmt::format("accepted: {}: {}", finding.oracle, finding.message));
  }
  found_.push_back(finding);
}

void Recorder::end() {
  CHECK(context_ != nullptr);
  Report& report = context_->report;
  report.set_excuse({});
  explain_interruption = {};
  if (const std::optional<Failure> failure = report.failure()) {
    Finding last = ending_.value_or(Finding());
    static_cast<Failure&>(last) = *failure;
    last.is_first = true;
    const bool stays_down = last.oracle == promise::kAlive || last.oracle == promise::kReady ||
                            last.oracle == promise::kAnswerWithin;
    std::erase_if(found_, [&](const Finding& each) {
      const bool is_last = is_deferred(each) && each.fingerprint == last.fingerprint;
      if (is_last) std::tie(last.signs, last.at) = std::tie(each.signs, each.at);
      return is_last || (is_deferred(each) && stays_down);
    });
    // A test was decided by its own words, before the run added those of other programs.
    if (last.has(Sign::tested_command)) {
      last = masked_for_this_process(last);
    } else {
      last.note(Sign::ends_run);
      last = decided(std::move(last));
    }
    for (Finding& each : found_) {
      if (!each.fails_anyway) each.facts.needs = last.facts.needs;
    }
    identities_.clear();
    add(last);
    std::rotate(found_.begin(), found_.end() - 1, found_.end());
    if (last.is_excused()) {
      report.warn(fmt::format("an accepted failure of '{}' ended the run early", last.oracle));
      report.evidence().promises.clear();  // Their last checks are missing.
      report.withdraw_failure();
    }
  }
  context_ = nullptr;
}

// Another process may have made the run, so this one may not know the scenario's policy yet.
void Recorder::keep(std::vector<Finding> findings, Origin origin, const Signs& signs) {
  CHECK(origin != Origin::seed);
  for (Finding& each : findings) {
    each.origin = origin;
    each.is_first = false;
    each.signs.insert(signs.begin(), signs.end());
    if (!each.is_excused() || each.decision.rule == Rule::trial)
      each.decision = decide(each, policy_);
    kept_.emplace(each.identity(), each);
  }
}

}  // namespace keelson::scenarios
