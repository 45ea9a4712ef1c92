#include "tools/simulate/reports/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <boost/locale/encoding_utf.hpp>
#include <iterator>
#include <set>
#include <string_view>

#include "core/base/bytes.h"
#include "scenarios/stage/dealer.h"
#include "scenarios/stage/report.h"
#include "tools/simulate/reports/assertion_report.h"
#include "tools/simulate/reports/evidence_report.h"
#include "tools/simulate/reports/summary_text.h"
#include "tools/simulate/reports/test_report.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/scenario_name.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/coverage_json.h"
#include "tools/simulate/workers/failure_text.h"
#include "tools/simulate/workers/json_forms.h"
#include "tools/simulate/workers/verdict_json.h"

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(Excuses, (),
                      (seeds, seed_of_entry, too_frequent, also_before, not_before,
                       as_frequent_before, timeouts))

namespace {

// A fault that was injected seldom may well have come to nothing each time.
constexpr std::uint64_t kInjectedToJudge = 20;

// Every world has these, whatever a scenario wants to go wrong. A system that looks at no clock, or
// sends little, is not hurt by them: that tells something of the simulator only where the systems
// are known to be.
bool comes_unasked(std::string_view kind) {
  constexpr std::string_view kConditions[] = {"clock.drift",    "clock.offset",  "clock.origin",
                                              "net.bandwidth",  "net.delay_tail", "net.loss",
                                              "net.segment",    "disk.slow"};
  return std::find(std::begin(kConditions), std::end(kConditions), kind) != std::end(kConditions);
}

// A frequent failure must not push a rare one out of the report.
void drop_last_repetition(std::vector<Outcome>& failures) {
  std::set<std::pair<std::string, std::string_view>> seen;
  auto last = failures.end();
  for (auto each = failures.begin(); each != failures.end(); ++each) {
    if (!seen.emplace(each->scenario.name(), each->failure->fingerprint).second) last = each;
  }
  if (last != failures.end()) failures.erase(last);
}

}  // namespace

std::string seconds_text(std::int64_t ns) {
  return fmt::format("{}.{:03}", ns / 1'000'000'000, ns / 1'000'000 % 1000);
}

double seconds_number(std::int64_t ns) { return static_cast<double>(ns) / 1e9; }

// The highest seed runs the fewest tests.
void Excuses::add(const Excuses& other) {
  seeds += other.seeds;
  for (const auto& [entry, seed] : other.seed_of_entry)
    seed_of_entry[entry] = std::max(seed_of_entry[entry], seed);
  too_frequent.insert(other.too_frequent.begin(), other.too_frequent.end());
  for (const auto& [entry, count] : other.also_before) also_before[entry] += count;
  not_before.insert(other.not_before.begin(), other.not_before.end());
  as_frequent_before.insert(other.as_frequent_before.begin(), other.as_frequent_before.end());
  timeouts.insert(other.timeouts.begin(), other.timeouts.end());
}

void Summary::add(const Outcome& outcome) {
  ++seeds;
  if (outcome.failure) {
    ++failure_count;
    ++seeds_by_kind[outcome.failure->fingerprint];
    keep(outcome);
  }
  for (const auto& [entry, count] : outcome.known) {
    known[entry] += count;
    const bool has_run_all = outcome.findings && outcome.findings->turns.contains("");
    if (!has_run_all || !scenarios::names_part(outcome.seed))
      excuses.add({.seed_of_entry = {{entry, outcome.seed}}});
  }
  const bool has_accepted = std::ranges::any_of(outcome.evidence.accepted,
                                                [](const auto& each) { return each.second > 0; });
  if (!outcome.failure && (has_accepted || !outcome.known.empty())) ++excuses.seeds;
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

// They are sorted by seed, so the report does not depend on which worker finishes first.
void Summary::keep(const Outcome& failed) {
  failures.insert(std::ranges::upper_bound(failures, failed.seed, {}, &Outcome::seed), failed);
  if (failures.size() > kFailuresKept) drop_last_repetition(failures);
}

std::vector<FailureKind> Summary::kinds() const {
  std::vector<FailureKind> all;
  for (const Outcome* const each : kinds_of_failures()) {
    const std::string& fingerprint = each->failure->fingerprint;
    if (findings && findings->failures.contains(fingerprint)) continue;
    const auto count = seeds_by_kind.find(fingerprint);
    all.push_back({*each->failure, each->seed, count == seeds_by_kind.end() ? 1 : count->second});
  }
  if (!findings) return all;
  for (const auto& [fingerprint, test] : findings->failures) {
    all.push_back(
        {{fingerprint.substr(0, fingerprint.find('/')), test.message, fingerprint, {}, test.facts},
         test.seed,
         test.seeds,
         true,
         test.is_timing_assumption});
  }
  return all;
}

bool Summary::has_only_known_endings() const {
  std::uint64_t ended = 0;
  for (const auto& [entry, count] : known) ended += count;
  for (const auto& [entry, count] : excuses.also_before) ended += count;
  return !evidence.is_counted && ended > 0 && ended >= seeds;
}

void Summary::add_parts_of(std::uint64_t seed) {
  const scenarios::Deck* const deck = deck_of(scenario);
  if (deck == nullptr) return;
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

std::vector<const Outcome*> Summary::kinds_of_failures() const {
  std::set<std::string> seen;
  std::vector<const Outcome*> kinds;
  for (const Outcome& each : failures) {
    if (seen.insert(each.scenario.name() + each.failure->fingerprint).second)
      kinds.push_back(&each);
  }
  return kinds;
}

void Summary::judge_vacuity(bool judge_reached) {
  const bool feels_conditions = this_program().feels_conditions && !scenario.is_described();
  for (const auto& [kind, count] : faults) {
    if (comes_unasked(kind) && !feels_conditions) continue;
    if (count.injected >= kInjectedToJudge && count.effective == 0) {
      vacuities.push_back(fmt::format("{}: {} was injected {} times and never had an effect",
                                      scenario.name(), kind, count.injected));
    }
  }
  if (!judge_reached) return;
  for (const auto& [name, count] : reached) {
    if (count == 0)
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
  for (const Outcome& each : failures) {
    if (exit_code_of(*each.failure) == ExitCode::broken) return ExitCode::broken;
  }
  if (has_ignored_damage(controls) || !excuses.too_frequent.empty()) return ExitCode::broken;
  if (failure_count > 0) return failures.empty() ? ExitCode::broken : ExitCode::simulator_fault;
  if (!divergences.empty()) return ExitCode::not_deterministic;
  if (!vacuities.empty()) return ExitCode::vacuous;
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

std::string to_json(const Summary& summary) {
  json::array failures;
  for (const Outcome& outcome : summary.failures) {
    json::object entry{{"scenario", outcome.scenario.name()}, {"seed", outcome.seed}};
    for (const auto& member : failure_as_json(*outcome.failure))
      entry[member.key()] = member.value();
    entry["at_seconds"] = seconds_number(outcome.failure->at.ns);
    entry["repeat"] = repeat_line(outcome);
    failures.push_back(std::move(entry));
  }
  json::object faults;
  for (const auto& [kind, count] : summary.faults) {
    faults[kind] = json::object{{"injected", count.injected}, {"effective", count.effective}};
  }
  std::vector<std::string> warnings = warnings_of(summary);
  std::ranges::copy(notes_of(summary), std::back_inserter(warnings));
  json::object object{{"scenario", summary.scenario.name()},
                      {"seeds", summary.seeds},
                      {"failure_count", summary.failure_count},
                      {"failures", std::move(failures)},
                      {"divergences", json::value_from(summary.divergences)},
                      {"vacuities", json::value_from(summary.vacuities)},
                      {"virtual_seconds", seconds_number(summary.virtual_ns)},
                      {"wall_seconds", seconds_number(summary.wall_ns)},
                      {"events", summary.events},
                      {"digest_sum", summary.digest_sum},
                      {"digest", fmt::format("{:016x}", summary.digest())},
                      {"faults", std::move(faults)},
                      {"reached", json::value_from(summary.reached)},
                      {"assertions", assertions_as_json(summary)},
                      {"counts", json::value_from(summary.counts)},
                      {"evidence", evidence_as_json(summary.evidence)},
                      {"command", findings_as_json(summary.findings)},
                      {"controls", controls_as_json(summary.controls)},
                      {"missing_evidence", json::value_from(missing_evidence(summary))},
                      {"warnings", json::value_from(warnings)},
                      {"kinds", json::value_from(summary.seeds_by_kind)},
                      {"known", json::value_from(summary.known)},
                      {"seeds_run_once", summary.seeds_run_once},
                      {"notes", json::value_from(summary.notes)}};
  object["excuses"] = json::value_from(summary.excuses);
  if (!summary.parts.empty()) {
    object["parts"] = json::value_from(summary.parts);
    object["pairs"] = json::value_from(summary.pairs);
  }
  add_line_coverage(object, summary.line_coverage);
  return printable_json(object);
}

std::string printable_json(const json::value& value) {
  const std::string text = json::serialize(value);
  return boost::locale::conv::utf_to_utf<char>(text.data(), text.data() + text.size());
}

Result<Summary> summary_from_json(const std::string& text) {
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  const json::object* const object = value.if_object();
  if (failed || object == nullptr || !object->contains("digest_sum")) {
    return Error{ErrorCode::corrupt, "not a summary of keelson-sim"};
  }
  const auto number = [](const json::value& each) { return each.to_number<std::uint64_t>(); };
  const auto nanoseconds = [](const json::value& each) {
    return static_cast<std::int64_t>(each.to_number<double>() * 1e9 + 0.5);
  };
  Summary summary;
  summary.scenario = spec_named(object->at("scenario").as_string());
  summary.seeds = number(object->at("seeds"));
  summary.failure_count = number(object->at("failure_count"));
  for (const json::value& each : object->at("failures").as_array()) {
    Outcome outcome{.scenario = spec_named(each.at("scenario").as_string()),
                    .seed = number(each.at("seed"))};
    outcome.failure = failure_in(each.as_object());
    outcome.failure->at = {nanoseconds(each.at("at_seconds"))};
    summary.failures.push_back(std::move(outcome));
  }
  summary.divergences = json::value_to<std::vector<std::string>>(object->at("divergences"));
  summary.virtual_ns = nanoseconds(object->at("virtual_seconds"));
  summary.wall_ns = nanoseconds(object->at("wall_seconds"));
  summary.events = number(object->at("events"));
  summary.digest_sum = number(object->at("digest_sum"));
  for (const auto& [kind, count] : object->at("faults").as_object()) {
    summary.faults[kind] = {.injected = number(count.at("injected")),
                            .effective = number(count.at("effective"))};
  }
  using Counts = std::map<std::string, std::uint64_t>;
  summary.reached = json::value_to<Counts>(object->at("reached"));
  summary.counts = json::value_to<Counts>(object->at("counts"));
  summary.evidence = evidence_in(*object);
  summary.findings = findings_in(*object);
  summary.line_coverage = line_coverage_in(*object);
  summary.controls = controls_in(*object);
  summary.last_digest = std::stoull(json::value_to<std::string>(object->at("digest")), nullptr, 16);
  if (!object->contains("kinds")) {  // It is from 0.6.0 or before.
    for (const Outcome& each : summary.failures) ++summary.seeds_by_kind[each.failure->fingerprint];
    return summary;
  }
  summary.seeds_by_kind = json::value_to<Counts>(object->at("kinds"));
  summary.known = json::value_to<Counts>(object->at("known"));
  if (object->contains("excuses")) summary.excuses = json::value_to<Excuses>(object->at("excuses"));
  summary.seeds_run_once = number(object->at("seeds_run_once"));
  summary.notes = json::value_to<std::set<std::string>>(object->at("notes"));
  if (object->contains("parts")) {
    summary.parts = json::value_to<Counts>(object->at("parts"));
    summary.pairs = json::value_to<std::set<std::string>>(object->at("pairs"));
  }
  return summary;
}

}  // namespace keelson::simulate
