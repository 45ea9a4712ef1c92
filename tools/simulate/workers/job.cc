#include "tools/simulate/workers/job.h"

#include <boost/json.hpp>
#include <utility>

#include "core/base/check.h"
#include "scenarios/stage/search.h"
#include "scenarios/verdict/finding_json.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/scenario_name.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/json_forms.h"

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(FaultSelection, (), (only, with, without, is_for_antithesis))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(CommandScenario, (),
                      (words, check, environment, folder, has_aws, timeout, file_system, faults,
                       with, without, accepted))
BOOST_DESCRIBE_ENUM(ScenarioSpec::Kind, built_in, file, command)
BOOST_DESCRIBE_STRUCT(ScenarioSpec, (), (kind, source, command, faults))
BOOST_DESCRIBE_STRUCT(PlanOrder, (), (uses_filters, folder_before))
BOOST_DESCRIBE_STRUCT(TellingOrder, (),
                      (repeat, page, trace, is_brief, shrunk, comparison, is_summary))

namespace {

json::object to_object(const sim::ChoicesByStream& choices) {
  json::object object;
  for (const auto& [stream, each] : choices) {
    json::array numbers;
    for (const sim::Choice& choice : each) {
      numbers.push_back(choice.nth);
      numbers.push_back(choice.value);
    }
    object[stream] = std::move(numbers);
  }
  return object;
}

sim::ChoicesByStream to_choices(const json::object& object) {
  sim::ChoicesByStream choices;
  for (const auto& [stream, numbers] : object) {
    std::vector<sim::Choice>& each = choices[std::string(stream)];
    const json::array& array = numbers.as_array();
    for (std::size_t i = 0; i + 1 < array.size(); i += 2) {
      each.push_back({.nth = array[i].to_number<std::uint64_t>(),
                      .value = array[i + 1].to_number<std::uint64_t>()});
    }
  }
  return choices;
}

}  // namespace

std::string to_json_line(const Job& job) {
  // With --program, the worker may be of 0.7.0 or before, and know only the name.
  json::object object{{"scenario", job.scenario.name()},     {"seed", job.seed},
                      {"repro_path", job.repro_path},        {"events_limit", job.limits.events},
                      {"time_limit_ns", job.limits.time.ns}, {"run_ms", job.times.run_ms},
                      {"event_ms", job.times.event_ms},      {"wants_choices", job.wants_choices},
                      {"wants_faults", job.wants_faults}};
  if (job.scenario.is_described()) object["spec"] = json::value_from(job.scenario);
  if (!job.diagnoses.empty()) object["diagnoses"] = job.diagnoses;
  if (!job.diagnoses.empty()) object["diagnosis_ms"] = job.diagnosis_ms;
  if (job.covers) object["covers"] = static_cast<int>(*job.covers);
  if (job.wants_build) object["wants_build"] = true;
  if (!job.played.empty()) object["played"] = json::value_from(job.played);
  if (job.plans) object["plans"] = json::value_from(*job.plans);
  if (job.wants_needs) object["wants_needs"] = true;
  if (job.cuts_of) object["cuts_of"] = *job.cuts_of;
  if (!job.policy.list.empty() || !job.policy.accepted.empty())
    object["policy"] = json::value_from(job.policy);
  if (job.wants_lines) object["wants_lines"] = true;
  if (job.wants_events) object["wants_events"] = true;
  if (job.telling) object["telling"] = json::value_from(*job.telling);
  if (job.fixed) object["fixed"] = to_object(*job.fixed);
  if (job.redraw) {
    object["redraw_from_ns"] = job.redraw->from.ns;
    object["redraw_seed"] = job.redraw->seed;
    object["redraw_kept"] = json::value_from(job.redraw->kept);
  }
  return json::serialize(object);
}

Result<Job> job_from_json(const std::string& line) {
  boost::system::error_code failed;
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Names of scenarios and of streams come from paths.
  const json::value value = json::parse(line, failed, {}, options);
  if (failed || !value.is_object()) return Error{ErrorCode::corrupt, "not a job: " + line};
  const json::object& object = value.as_object();
  const json::value* const spec = object.if_contains("spec");
  Job job{.scenario = spec != nullptr ? json::value_to<ScenarioSpec>(*spec)
                                      : spec_named(object.at("scenario").as_string()),
          .seed = object.at("seed").to_number<std::uint64_t>(),
          .repro_path = std::string(object.at("repro_path").as_string()),
          .limits = {.events = object.at("events_limit").to_number<std::uint64_t>(),
                     .time = {object.at("time_limit_ns").to_number<std::int64_t>()}},
          .wants_choices = object.at("wants_choices").as_bool()};
  // Another build may give the job, which knows nothing of these.
  if (const json::value* const run_ms = object.if_contains("run_ms")) {
    job.times = {.run_ms = run_ms->to_number<std::int64_t>(),
                 .event_ms = object.at("event_ms").to_number<std::int64_t>()};
  }
  if (const json::value* const wants_faults = object.if_contains("wants_faults")) {
    job.wants_faults = wants_faults->as_bool();
  }
  if (const json::value* const diagnoses = object.if_contains("diagnoses")) {
    job.diagnoses = std::string(diagnoses->as_string());
  }
  if (const json::value* const fixed = object.if_contains("fixed")) {
    job.fixed = to_choices(fixed->as_object());
  }
  if (const json::value* const seed = object.if_contains("redraw_seed")) {
    job.redraw = {.from = {object.at("redraw_from_ns").to_number<std::int64_t>()},
                  .seed = seed->to_number<std::uint64_t>()};
  }
  if (const json::value* const kept = object.if_contains("redraw_kept")) {
    job.redraw->kept = json::value_to<std::vector<std::string>>(*kept);
  }
  if (const json::value* const played = object.if_contains("played")) {
    job.played = json::value_to<sim::Script>(*played);
  }
  if (const json::value* const budget = object.if_contains("diagnosis_ms")) {
    job.diagnosis_ms = budget->to_number<std::int64_t>();
  }
  if (const auto* const reach = object.if_contains("covers")) {
    job.covers = static_cast<scenarios::Reach>(reach->to_number<int>());
  }
  job.wants_build = object.contains("wants_build");
  if (object.contains("plans")) job.plans = json::value_to<PlanOrder>(object.at("plans"));
  job.wants_needs = object.contains("wants_needs");
  if (const json::value* const number = object.if_contains("cuts_of"))
    job.cuts_of = number->to_number<std::size_t>();
  if (object.contains("policy")) job.policy = json::value_to<Policy>(object.at("policy"));
  job.wants_lines = object.contains("wants_lines");
  job.wants_events = object.contains("wants_events");
  if (const json::value* const telling = object.if_contains("telling")) {
    job.telling = json::value_to<TellingOrder>(*telling);
  }
  return job;
}

sim::Choices choices_of(const Job& job) {
  CHECK(job.fixed || !job.redraw);
  if (job.redraw) return sim::Choices(*job.fixed, *job.redraw);
  if (job.fixed) return sim::Choices(*job.fixed);
  const scenarios::Scenario* const scenario = find_scenario(job.scenario);
  const bool may_be_varied = scenario != nullptr && search_of(*scenario) != nullptr;
  const bool records =
      may_be_varied || job.wants_choices || job.wants_events || !job.repro_path.empty();
  return sim::Choices(job.seed,
                      records ? sim::Choices::Recording::on : sim::Choices::Recording::off);
}

}  // namespace keelson::simulate
