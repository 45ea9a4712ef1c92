// Tested by tests/tools/test_known_causes.py.
#include "scenarios/base/verdict/policy.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/base/fingerprint.h"
#include "scenarios/base/promise_table.h"

namespace keelson::scenarios {

namespace {

// The list must not name another need than the report does.
std::string need_to_list(const Finding& finding) {
  if (!finding.has(Sign::tested_command)) return "";
  if (finding.fails_anyway) return need::kNoFault;
  if (finding.oracle == promise::kCheck) return need::kPowerLoss;
  if (!finding.answered.contains(Question::need))
    return finding.is_timing_assumption() ? need::kLongDelay : finding.diagnosis.fault;
  const NeededFaults& shown = finding.diagnosis.needs;
  const bool is_delay = finding.need == need::kShortDelay || finding.need == need::kLongDelay;
  const bool is_refuted = shown.proof == NeededFaults::Proof::needed &&
                          finding.need != need::kSeveralFaults &&
                          std::ranges::count(shown.faults, is_delay ? "preemption" : finding.need,
                                             &NeededFault::name) == 0;
  return is_refuted ? "" : finding.need;
}

}  // namespace

bool is_need(std::string_view words) {
  return is_narrow(words) || words == need::kNoFault || words == need::kChance ||
         words == need::kShortDelay || words == need::kPowerLoss;
}

bool is_narrow(std::string_view need) {
  return need == need::kLongDelay || need == need::kSeveralFaults || need.starts_with("aws_");
}

std::string KnownCause::text() const {
  return fingerprint + (cause.empty() ? "" : kBeforeCause + cause) +
         (need.empty() ? "" : kBeforeNeed + need);
}

bool KnownCause::has_cause_of(const KnownCause& failure) const {
  return (cause.empty() || cause == failure.cause ||
          failure.cause.starts_with(cause + kBeforeTypeOfError)) &&
         is_listed_as(fingerprint, failure.fingerprint);
}

bool KnownCause::covers(const KnownCause& failure) const {
  return (!is_narrow(need) || need == failure.need) && has_cause_of(failure);
}

std::vector<KnownCause> entries_for(const Finding& finding) {
  std::vector<KnownCause> entries;
  for (const std::string& cause : finding.facts.causes)
    entries.push_back({finding.fingerprint, cause, need_to_list(finding)});
  if (entries.empty()) entries.push_back({finding.fingerprint, "", need_to_list(finding)});
  return entries;
}

bool Policy::accepts_timing_assumptions() const {
  return std::ranges::count(list, kTimingAssumption, &KnownCause::fingerprint) > 0;
}

bool Policy::is_flaky(const std::string& entry) const {
  const auto rate = rates.find(entry);
  return rate != rates.end() && 3 * rate->second.failed <= 2 * rate->second.runs;
}

std::vector<KnownCause> Policy::unlisted(const Finding& finding) const {
  std::vector<KnownCause> causes = entries_for(finding);
  for (const KnownCause& entry : list)
    std::erase_if(causes, [&](const KnownCause& each) { return entry.covers(each); });
  return causes;
}

std::string Policy::text() const {
  std::string lines;
  for (const KnownCause& each : list)
    lines += each.text() + (is_flaky(each.text()) ? " is flaky\n" : "\n");
  for (const programs::AcceptedFailure& each : accepted) lines += label_of(each) + "\n";
  return lines;
}

std::string label_of(const programs::AcceptedFailure& entry) {
  if (!entry.fingerprint.empty()) return entry.fingerprint;
  const std::string test = entry.test.empty() ? "" : entry.test + programs::kAfterNameOfTest;
  std::vector parts = {test, entry.machine, entry.program, entry.signal, entry.place, entry.text};
  std::erase(parts, "");
  return fmt::format("'{}' with \"{}\" ({})", entry.promise, fmt::join(parts, "\", \""),
                     entry.reason);
}

}  // namespace keelson::scenarios
