#include "tools/engine/reports/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <iterator>
#include <set>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/dealer.h"
#include "scenarios/base/report.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/ledger_json.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/scenario_name.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/failure_text.h"
#include "tools/engine/workers/json_forms.h"
#include "tools/engine/workers/world_evidence.h"

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(FaultCount, (), (injected, effective))
BOOST_DESCRIBE_STRUCT(Summary::Example, (), (scenario, fingerprint, seed, message, at_ns, account))
BOOST_DESCRIBE_ENUM(ControlResult::Kind, noticed, blind, intended, undecided, ignored)

namespace {

// A fault that was injected seldom may well have come to nothing each time.
std::uint64_t injected_to_judge(std::string_view kind) {
  return kind == "net.half_open" ? 500 : 20;  // One power loss injects it for each connection.
}

// Every world has these, whatever a scenario wants to go wrong. A system that looks at no clock, or
// sends little, is not hurt by them: that tells something of the simulator only where the systems
// are known to be.
bool comes_unasked(std::string_view kind) {
  constexpr std::string_view kConditions[] = {"clock.drift",    "clock.offset",  "clock.origin",
                                              "net.bandwidth",  "net.delay_tail", "net.loss",
                                              "net.segment",    "disk.slow"};
  return std::find(std::begin(kConditions), std::end(kConditions), kind) != std::end(kConditions);
}

constexpr JsonForm<std::int64_t> kSecondsForm{
    [](const std::int64_t& ns) -> json::value { return seconds_number(ns); },
    [](const json::value& in) -> Result<std::int64_t> { return nanoseconds_in(in); }};

void list_control(JsonMembers& members, ControlResult& control) {
  members.required("name", control.name);
  members.required("damage", control.damage);
  members.required("result", control.kind);
  members.required("detail", control.detail);
}

constexpr auto kControlForm = JsonMembers::form_of<ControlResult, list_control>();

json::array failures_as_json(const Summary& summary) {
  json::array failures;
  for (const Outcome& outcome : summary.failures()) {
    json::object entry{{"scenario", outcome.scenario.name()}, {"seed", outcome.seed}};
    const json::value failure = kFailureForm.write(*outcome.failure);
    for (const auto& member : failure.as_object()) entry[member.key()] = member.value();
    entry["at_seconds"] = seconds_number(outcome.failure->at.ns);
    entry["finding"] = outcome.found.front().key;
    entry["repeat"] = repeat_line(outcome);
    failures.push_back(std::move(entry));
  }
  return failures;
}

void list_summary(JsonMembers& members, Summary& summary) {
  const json::object* const in = members.in();
  members.derived("scenario", [&] { return summary.scenario.name(); });
  if (in != nullptr) summary.scenario = spec_named(in->at("scenario").as_string());
  members.required("seeds", summary.seeds);
  members.derived("failure_count", [&] { return summary.failure_count(); });
  members.derived("failures", [&] { return failures_as_json(summary); });
  members.required("divergences", summary.divergences);
  members.derived("vacuities", [&] { return summary.vacuities; });
  members.required("virtual_seconds", summary.virtual_ns, kSecondsForm);
  members.required("wall_seconds", summary.wall_ns, kSecondsForm);
  members.required("events", summary.events);
  members.required("digest_sum", summary.digest_sum);
  members.derived("digest", [&] { return fmt::format("{:016x}", summary.digest()); });
  if (in != nullptr)
    summary.last_digest = std::stoull(json::value_to<std::string>(in->at("digest")), nullptr, 16);
  members.required("faults", summary.faults);
  members.required("reached", summary.reached);
  members.derived("assertions", [&] { return assertions_as_json(summary); });
  members.required("counts", summary.counts);
  members.added("evidence", summary.evidence, kEvidenceForm);
  members.added("command", summary.findings, kFindingsForm);
  members.added("controls", summary.controls, kArrayForm<ControlResult, kControlForm>);
  members.derived("missing_evidence", [&] { return missing_evidence(summary); });
  members.derived("warnings", [&] {
    std::vector<std::string> warnings = warnings_of(summary);
    std::ranges::copy(notes_of(summary), std::back_inserter(warnings));
    return warnings;
  });
  members.added("seeds_run_once", summary.seeds_run_once);
  members.only_if(!summary.examples.empty(), "examples", summary.examples);
  members.added("notes", summary.notes);
  if (in == nullptr) add_ledger(members.out(), summary.ledger);
  if (in != nullptr) members.take(ledger_of_report(*in), summary.ledger);
  members.only_if(!summary.parts.empty(), "parts", summary.parts);
  members.only_if(!summary.parts.empty(), "pairs", summary.pairs);
  members.if_set("line_coverage", summary.line_coverage, kLineCoverageForm);
}

}  // namespace

std::string seconds_text(std::int64_t ns) {
  return fmt::format("{}.{:03}", ns / 1'000'000'000, ns / 1'000'000 % 1000);
}

double seconds_number(std::int64_t ns) { return static_cast<double>(ns) / 1e9; }

void Summary::add(const Outcome& outcome) {
  ++seeds;
  ledger.add(findings_of(outcome));
  virtual_ns += outcome.virtual_ns;
  events += outcome.events;
  // A sum of mixed digests: the order in which workers finish does not matter.
  Bytes mixed;
  append_u64(mixed, outcome.seed);
  append_u64(mixed, outcome.digest);
  digest_sum += hash64(mixed);
  last_digest = outcome.digest;
  for (const auto& [kind, count] : outcome.faults) {
    // The end of a run that broke its promise may have come before an effect could.
    if (outcome.failure && count.effective == 0) continue;
    faults[kind].injected += count.injected;
    faults[kind].effective += count.effective;
  }
  for (const auto& [name, count] : outcome.reached) reached[name] += count;
  for (const auto& [name, count] : outcome.counts) counts[name] += count;
  evidence.add(outcome.evidence);
  add_findings(outcome.findings);
}

void Summary::keep_file(const Outcome& failed, const std::string& path) {
  const scenarios::Failure& failure = failed.failure.value();
  repro_files[failure.fingerprint] = {failed.seed, path};
  if (!scenario.is_test()) return;
  std::erase_if(examples,
                [&](const Example& each) { return each.fingerprint == failure.fingerprint; });
  const std::string blame = say_blame(failed);
  examples.push_back({scenario.name(), failure.fingerprint, failed.seed, failure.message,
                      failure.at.ns, blame.empty() ? "" : "  " + blame});
}

const Summary::Example* Summary::example_of(const std::string& scenario_name,
                                            const std::string& fingerprint) const {
  const auto found = std::ranges::find_if(examples, [&](const Example& each) {
    return each.scenario == scenario_name && each.fingerprint == fingerprint;
  });
  return found == examples.end() ? nullptr : &*found;
}

void Summary::review(const scenarios::Policy& policy) {
  ledger.review(policy);
  const scenarios::Ledger::Counts met = ledger.totals().by_entry;
  for (const scenarios::KnownCause& entry : policy.list) {
    if (!policy.rates.contains(entry.text())) continue;
    const sim::Rate now = rate_of_failure(*this, entry.fingerprint, met.at(entry.text()));
    ledger.compare_rate(entry.text(), now, is_divided(*this));
  }
}

std::vector<Outcome> Summary::failures() const {
  std::vector<Outcome> runs;
  for (const scenarios::Finding& each : ledger.red_examples()) {
    const bool is_own = each.scenario == scenario.name();
    Outcome& run = runs.emplace_back(Outcome{is_own ? scenario : spec_named(each.scenario)});
    run.seed = each.seed;
    run.failure = each.with_suspects();
    run.found = {each};
    if (counts.contains(scenarios::kFailovers)) run.counts[scenarios::kFailovers] = 0;
  }
  return runs;
}

std::uint64_t Summary::planned_faults() const {
  return counts.contains(kBegunFaults) ? counts.at(kBegunFaults) : 0;
}

bool Summary::is_broken() const {
  return std::ranges::any_of(ledger.book().findings, [](const auto& each) {
    return !each.second.is_excused() && !each.second.is_undecided();
  });
}

bool Summary::has_undecided() const {
  return !ledger.book().undecided.empty() || !ledger.all(&scenarios::Finding::is_undecided).empty();
}

bool Summary::has_only_known_endings() const {
  return !evidence.is_counted && seeds > 0 && ledger.totals().ended >= seeds;
}

void Summary::add_parts_of(std::uint64_t seed) {
  const scenarios::Deck* const deck = deck_of(scenario);
  if (deck == nullptr) return;
  for (const std::size_t kind : deck->turns) parts.try_emplace(deck->parts[kind]);
  const std::vector<std::size_t> hand = deck->parts_of_seed(seed);
  for (const std::size_t one : hand) {
    ++parts[deck->parts[one]];
    for (const std::size_t other : hand) {
      if (one < other) pairs.insert(deck->parts[one] + "+" + deck->parts[other]);
    }
  }
}

void Summary::add_lines(const std::optional<scenarios::LineCoverage>& more) {
  if (more) (line_coverage ? *line_coverage : line_coverage.emplace()).add(*more);
}

void Summary::add_findings(const std::optional<scenarios::Findings>& more) {
  if (more) (findings ? *findings : findings.emplace()).add(*more);
}

std::vector<Outcome> Summary::kinds_of_failures() const {
  std::set<std::string> seen;
  std::vector<Outcome> kinds;
  std::vector<Outcome> runs = failures();
  std::ranges::stable_sort(runs, {},
                           [](const Outcome& each) { return each.found.front().is_undecided(); });
  for (const Outcome& each : runs) {
    if (!seen.insert(each.scenario.name() + each.failure->fingerprint).second) continue;
    Outcome& kind = kinds.emplace_back(each);
    if (const Example* example = example_of(each.scenario.name(), each.failure->fingerprint)) {
      kind.seed = example->seed;
      kind.failure->message = example->message;
      kind.failure->at = {example->at_ns};
    }
  }
  return kinds;
}

void Summary::judge_vacuity(bool judge_reached) {
  const bool feels_conditions = this_program().feels_conditions && !scenario.is_described();
  for (const auto& [kind, count] : faults) {
    if (comes_unasked(kind) && !feels_conditions) continue;
    if (count.injected >= injected_to_judge(kind) && count.effective == 0) {
      vacuities.push_back(fmt::format("{}: {} was injected {} times and never had an effect",
                                      scenario.name(), kind, count.injected));
    }
  }
  if (!judge_reached) return;
  for (const auto& [name, count] : reached) {
    if (count == 0 && !scenario.is_test())  // missing_evidence() has the marks of a test.
      vacuities.push_back(fmt::format("{}: never reached: {}", scenario.name(), name));
  }
  add_vacuous_assertions(*this, vacuities);
}

std::uint64_t Summary::digest() const { return seeds == 1 ? last_digest : digest_sum; }

ExitCode exit_code_of(const scenarios::Failure& failure) {
  return failure.oracle == scenarios::kSimulatorFault ? ExitCode::simulator_fault
                                                      : ExitCode::broken;
}

ExitCode Summary::exit_code() const {
  // A broken promise comes first, even if the run was also vacuous.
  for (const auto& [key, each] : ledger.book().findings) {
    if (!each.is_excused() && !each.is_undecided() && exit_code_of(each) == ExitCode::broken)
      return ExitCode::broken;
  }
  if (has_ignored_damage(controls) || has_too_frequent()) return ExitCode::broken;
  if (is_broken()) return ExitCode::simulator_fault;
  if (!divergences.empty()) return ExitCode::not_deterministic;
  if (!vacuities.empty() || !say_no_test(findings).empty() ||
      (has_undecided() && !ledger.policy().allows_undecided))
    return ExitCode::vacuous;
  return ExitCode::held;
}

std::string verdict_of(const scenarios::Failure& failure) {
  return fmt::format("{} at {} s: {}", say_what_broke(failure), seconds_text(failure.at.ns),
                     failure.message + details_of(failure));
}

std::string repeat_line(const Outcome& outcome) {
  return fmt::format("{} run {}", shell_word(this_program().called_as),
                     words_of_run(outcome.scenario, outcome.seed));
}

constexpr JsonForm<Summary> kSummaryForm = JsonMembers::form_of<Summary, list_summary>();

std::string to_json(const Summary& summary) { return printable_json(kSummaryForm.write(summary)); }

std::string printable_json(const json::value& value) {
  return to_valid_utf8(json::serialize(value));
}

Result<Summary> summary_from_json(const std::string& text) {
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  const json::object* const object = value.if_object();
  if (failed || object == nullptr || !object->contains("digest_sum")) {
    return Error{ErrorCode::corrupt, "not a summary of keelson-sim"};
  }
  try {
    return kSummaryForm.read(value);
  } catch (const std::exception&) {
    return Error{ErrorCode::corrupt, "a member of the summary has the wrong type"};
  }
}

}  // namespace keelson::simulate
