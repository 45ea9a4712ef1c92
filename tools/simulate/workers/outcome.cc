#include "tools/simulate/workers/outcome.h"

#include <algorithm>
#include <boost/json.hpp>

#include "tools/simulate/workers/coverage_json.h"
#include "tools/simulate/workers/json_forms.h"
#include "tools/simulate/workers/verdict_json.h"

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(SuitePart, (), (first_seed, is_whole, weight, cost, tests, changed_tests))
}  // namespace keelson::scenarios

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(OwnCallSite, (), (stream, item, at_ns, operation, details))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(GeneratedValue, (), (path, text))
BOOST_DESCRIBE_STRUCT(Telling, (), (text, needs, error))

namespace {

using Counts = std::map<std::string, std::uint64_t>;

json::array to_array(const std::vector<sim::DrawnChoice>& choices) {
  json::array array;
  for (const auto& [stream, choice, at] : choices) {
    array.push_back(json::array{stream, choice.nth, choice.value, at.ns});
  }
  return array;
}

std::vector<sim::DrawnChoice> to_choices(const json::value& value) {
  std::vector<sim::DrawnChoice> choices;
  for (const json::value& each : value.as_array()) {
    const json::array& parts = each.as_array();
    choices.push_back({.stream = std::string(parts.at(0).as_string()),
                       .choice = {.nth = parts.at(1).to_number<std::uint64_t>(),
                                  .value = parts.at(2).to_number<std::uint64_t>()},
                       .at = {parts.at(3).to_number<std::int64_t>()}});
  }
  return choices;
}

// A run may have millions of events, so their fields follow each other in one array.
json::array to_array(const std::vector<EventTrace::Event>& events) {
  json::array array;
  for (const auto& [digest, text, at_ns, role] : events) {
    array.insert(array.end(), {digest, text, at_ns, static_cast<int>(role)});
  }
  return array;
}

std::vector<EventTrace::Event> to_events(const json::array& array) {
  std::vector<EventTrace::Event> events;
  for (std::size_t i = 0; i + 3 < array.size(); i += 4) {
    events.push_back({json::value_to<std::string>(array[i]),
                      json::value_to<std::string>(array[i + 1]),
                      array[i + 2].to_number<std::int64_t>(),
                      static_cast<EventTrace::Role>(array[i + 3].to_number<int>())});
  }
  return events;
}

}  // namespace

std::vector<scenarios::Finding> findings_of(const Outcome& outcome) {
  std::vector<scenarios::Finding> found = outcome.found;
  if (outcome.failure && first_red(found) == nullptr) {
    scenarios::Finding& own = *found.emplace(found.begin(), *outcome.failure);
    own.is_first = true;
    own.note(scenarios::Sign::ends_run);
  }
  for (scenarios::Finding& each : found) {
    each.scenario = outcome.scenario.name();
    each.seeds = 1;
    if (each.origin == scenarios::Origin::seed) each.seed = outcome.seed;
  }
  return found;
}

bool fails_anyway(const Outcome& outcome) {
  const scenarios::Finding* const red = first_red(outcome.found);
  return red != nullptr && red->fails_anyway;
}

bool may_prove_known(const Outcome& outcome) {
  return first_red(outcome.found) != nullptr &&
         std::ranges::all_of(outcome.found, [](const scenarios::Finding& each) {
           return each.is_excused() || each.origin != scenarios::Origin::seed ||
                  each.awaits(scenarios::Question::diagnosis);
         });
}

sim::ChoicesByStream with_values(sim::ChoicesByStream choices,
                                 const std::vector<GeneratedValue>& values) {
  for (std::size_t number = 0; number < values.size(); ++number) {
    for (const std::uint64_t position : values[number].path) {
      std::vector<sim::Choice>& steps =
          choices[std::string(kValueStreams) + std::to_string(number)];
      steps.push_back({.nth = steps.size(), .value = position + 1});
    }
  }
  return choices;
}

std::string to_json_line(const Outcome& outcome) {
  json::object object{{"seed", outcome.seed},
                      {"digest", outcome.digest},
                      {"virtual_ns", outcome.virtual_ns},
                      {"wall_ns", outcome.wall_ns},
                      {"events", outcome.events},
                      {"reached", json::value_from(outcome.reached)},
                      {"counts", json::value_from(outcome.counts)},
                      {"choices", to_array(outcome.choices)},
                      {"matched", outcome.matched},
                      {"evidence", evidence_as_json(outcome.evidence)},
                      {"struck", json::value_from(outcome.struck)},
                      {"script_record", json::value_from(outcome.script)},
                      {"played", json::value_from(outcome.played)},
                      {"lines", json::value_from(outcome.lines)},
                      {"processor_ns", outcome.processor_ns},
                      {"command", findings_as_json(outcome.findings)},
                      {"values", json::value_from(outcome.values)},
                      {"discarded", outcome.discarded},
                      {"skipped", outcome.skipped},
                      {"all_events", to_array(outcome.all_events)},
                      {"telling", json::value_from(outcome.telling)},
                      {"is_last", outcome.is_last}};
  if (!outcome.call_sites.empty()) object["call_sites"] = json::value_from(outcome.call_sites);
  if (!outcome.cuts.empty()) object["cuts"] = json::value_from(outcome.cuts);
  object["found"] = json::value_from(outcome.found);
  object["diagnoses"] = json::value_from(outcome.diagnoses);
  object["known"] = json::object();  // Up to 0.8.0, a front reads `build` only beside this.
  add_line_coverage(object, outcome.line_coverage);
  object["build"] = outcome.build;
  if (!outcome.build.empty()) {
    object["parts"] = json::value_from(outcome.parts);
    object["files"] = json::value_from(outcome.files_of_baseline);
  }
  json::object faults;
  for (const auto& [kind, count] : outcome.faults) {
    faults[kind] = json::array{count.injected, count.effective};
  }
  object["faults"] = std::move(faults);
  if (outcome.failure) {
    json::object failure = failure_as_json(*outcome.failure);
    failure["at_ns"] = outcome.failure->at.ns;
    object["failure"] = std::move(failure);
  }
  return json::serialize(object);
}

Result<Outcome> outcome_from_json(const std::string& line) {
  boost::system::error_code failed;
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Names of scenarios and of streams come from paths.
  const json::value value = json::parse(line, failed, {}, options);
  if (failed || !value.is_object()) return Error{ErrorCode::corrupt, "not an outcome: " + line};
  const json::object& object = value.as_object();
  Outcome outcome;
  outcome.seed = object.at("seed").to_number<std::uint64_t>();
  outcome.digest = object.at("digest").to_number<std::uint64_t>();
  outcome.virtual_ns = object.at("virtual_ns").to_number<std::int64_t>();
  outcome.wall_ns = object.at("wall_ns").to_number<std::int64_t>();
  outcome.events = object.at("events").to_number<std::uint64_t>();
  outcome.reached = json::value_to<Counts>(object.at("reached"));
  outcome.counts = json::value_to<Counts>(object.at("counts"));
  outcome.choices = to_choices(object.at("choices"));
  outcome.matched = object.at("matched").to_number<std::uint64_t>();
  outcome.is_last = object.at("is_last").as_bool();
  outcome.evidence = evidence_in(object);
  outcome.line_coverage = line_coverage_in(object);
  outcome.findings = findings_in(object);
  if (const json::value* const struck = object.if_contains("struck")) {
    outcome.struck = json::value_to<std::vector<std::string>>(*struck);
  }
  outcome.processor_ns = outcome.wall_ns;  // A worker of 0.5.0 or before gives only this.
  if (const json::value* const script = object.if_contains("script_record")) {
    outcome.script = json::value_to<scenarios::ScriptRecord>(*script);
    outcome.played = json::value_to<sim::Script>(object.at("played"));
    outcome.lines = json::value_to<std::vector<show::TraceLine>>(object.at("lines"));
    outcome.processor_ns = object.at("processor_ns").to_number<std::int64_t>();
  }
  if (const json::value* const telling = object.if_contains("telling")) {
    outcome.telling = json::value_to<Telling>(*telling);
    outcome.values = json::value_to<std::vector<GeneratedValue>>(object.at("values"));
    outcome.discarded = json::value_to<std::string>(object.at("discarded"));
    outcome.skipped = json::value_to<std::string>(object.at("skipped"));
  }
  if (const json::value* const sites = object.if_contains("call_sites"))
    outcome.call_sites = json::value_to<std::vector<scenarios::OwnCallSite>>(*sites);
  if (const json::value* const cuts = object.if_contains("cuts"))
    outcome.cuts = json::value_to<std::vector<std::uint64_t>>(*cuts);
  if (const json::value* const all = object.if_contains("all_events"))
    outcome.all_events = to_events(all->as_array());
  if (const json::value* const parts = object.if_contains("parts")) {
    outcome.parts = json::value_to<std::vector<scenarios::SuitePart>>(*parts);
    outcome.files_of_baseline = json::value_to<std::set<std::string>>(object.at("files"));
  }
  if (object.contains("build")) outcome.build = json::value_to<std::string>(object.at("build"));
  if (const json::value* const found = object.if_contains("found")) {
    outcome.found = json::value_to<decltype(outcome.found)>(*found);
    outcome.diagnoses = json::value_to<decltype(outcome.diagnoses)>(object.at("diagnoses"));
  } else if (const json::value* const known = object.if_contains("known")) {
    // A worker of 0.8.0 or before has read the list itself.
    for (const auto& entry : known->as_object()) {
      scenarios::Finding& met = outcome.found.emplace_back();
      met.fingerprint = entry.key();
      met.decision = decide(met, {.list = {{met.fingerprint}}});
    }
  }
  for (const auto& [kind, count] : object.at("faults").as_object()) {
    outcome.faults[std::string(kind)] = {
        .injected = count.as_array().at(0).to_number<std::uint64_t>(),
        .effective = count.as_array().at(1).to_number<std::uint64_t>()};
  }
  if (const json::value* const failure = object.if_contains("failure")) {
    outcome.failure = failure_in(failure->as_object());
    outcome.failure->at = {failure->at("at_ns").to_number<std::int64_t>()};
  }
  return outcome;
}

}  // namespace keelson::simulate
