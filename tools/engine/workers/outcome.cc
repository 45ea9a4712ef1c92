#include "tools/engine/workers/outcome.h"

#include <algorithm>
#include <boost/json.hpp>

#include "tools/engine/workers/json_forms.h"

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(SuitePart, (),
                      (first_seed, is_whole, weight, cost, tests, changed_tests, has_rivals, foci))
BOOST_DESCRIBE_STRUCT(OwnCallSite, (), (stream, item, at_ns, operation, details, placements))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(GeneratedValue, (), (path, text))
BOOST_DESCRIBE_ENUM(Blame, unknown, check_of_test, code_of_test, keelson)
BOOST_DESCRIBE_STRUCT(Telling, (), (text, needs, error))

namespace {

using RunEvents = std::vector<EventTrace::Event>;
using FaultCounts = std::map<std::string, FaultCount>;

constexpr JsonForm<sim::DrawnChoice> kDrawnChoiceForm{
    [](const sim::DrawnChoice& each) -> json::value {
      return json::array{each.stream, each.choice.nth, each.choice.value, each.at.ns};
    },
    [](const json::value& in) -> Result<sim::DrawnChoice> {
      return sim::DrawnChoice{.stream = std::string(in.at(0).as_string()),
                              .choice = {.nth = in.at(1).to_number<std::uint64_t>(),
                                         .value = in.at(2).to_number<std::uint64_t>()},
                              .at = {in.at(3).to_number<std::int64_t>()}};
    }};

// A run may have millions of events, so their fields follow each other in one array.
constexpr JsonForm<RunEvents> kRunEventsForm{
    [](const RunEvents& events) -> json::value {
      json::array array;
      for (const auto& [digest, text, at_ns, role] : events)
        array.insert(array.end(), {digest, text, at_ns, static_cast<int>(role)});
      return array;
    },
    [](const json::value& in) -> Result<RunEvents> {
      const json::array& array = in.as_array();
      RunEvents events;
      for (std::size_t i = 0; i + 3 < array.size(); i += 4) {
        events.push_back({json::value_to<std::string>(array[i]),
                          json::value_to<std::string>(array[i + 1]),
                          array[i + 2].to_number<std::int64_t>(),
                          static_cast<EventTrace::Role>(array[i + 3].to_number<int>())});
      }
      return events;
    }};

constexpr JsonForm<FaultCounts> kFaultPairsForm{
    [](const FaultCounts& faults) -> json::value {
      json::object out;
      for (const auto& [kind, count] : faults)
        out[kind] = json::array{count.injected, count.effective};
      return out;
    },
    [](const json::value& in) -> Result<FaultCounts> {
      FaultCounts faults;
      for (const auto& [kind, count] : in.as_object()) {
        faults[std::string(kind)] = {.injected = count.at(0).to_number<std::uint64_t>(),
                                     .effective = count.at(1).to_number<std::uint64_t>()};
      }
      return faults;
    }};

void list_timed_failure(JsonMembers& members, scenarios::Failure& failure) {
  list_failure(members, failure);
  members.required("at_ns", failure.at.ns);
}

void list_outcome(JsonMembers& members, Outcome& outcome) {
  members.required("seed", outcome.seed);
  members.required("digest", outcome.digest);
  members.required("virtual_ns", outcome.virtual_ns);
  members.required("wall_ns", outcome.wall_ns);
  members.required("events", outcome.events);
  members.required("reached", outcome.reached);
  members.required("counts", outcome.counts);
  members.required("choices", outcome.choices, kArrayForm<sim::DrawnChoice, kDrawnChoiceForm>);
  members.required("matched", outcome.matched);
  members.added("evidence", outcome.evidence, kEvidenceForm);
  // The evidence of a simulated test is not counted, so its form would drop them.
  members.only_if(outcome.scenario.is_test() && !outcome.evidence.warnings.empty(), "warnings",
                  outcome.evidence.warnings);
  members.added("struck", outcome.struck);
  members.added("script_record", outcome.script);
  members.added("played", outcome.played);
  members.added("lines", outcome.lines);
  members.added("processor_ns", outcome.processor_ns);
  members.added("command", outcome.findings, kFindingsForm);
  members.added("values", outcome.values);
  members.added("discarded", outcome.discarded);
  members.added("skipped", outcome.skipped);
  members.added("all_events", outcome.all_events, kRunEventsForm);
  members.added("telling", outcome.telling);
  members.required("is_last", outcome.is_last);
  members.only_if(!outcome.call_sites.empty(), "call_sites", outcome.call_sites);
  members.only_if(!outcome.cuts.empty(), "cuts", outcome.cuts);
  members.only_if(outcome.blame != Blame::unknown, "blame", outcome.blame);
  members.added("found", outcome.found);
  members.added("diagnoses", outcome.diagnoses);
  members.if_set("line_coverage", outcome.line_coverage, kLineCoverageForm);
  members.added("build", outcome.build);
  members.only_if(!outcome.build.empty(), "parts", outcome.parts);
  members.only_if(!outcome.build.empty(), "files", outcome.files_of_baseline);
  members.required("faults", outcome.faults, kFaultPairsForm);
  members.if_set("failure", outcome.failure,
                 JsonMembers::form_of<scenarios::Failure, list_timed_failure>());
}

constexpr auto kOutcomeForm = JsonMembers::form_of<Outcome, list_outcome>();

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
  return json::serialize(kOutcomeForm.write(outcome));
}

Result<Outcome> outcome_from_json(const std::string& line) {
  const std::optional<json::value> value = parse_line_of_worker(line);
  if (!value) return Error{ErrorCode::corrupt, "not an outcome: " + line};
  return kOutcomeForm.read(*value);
}

}  // namespace keelson::simulate
