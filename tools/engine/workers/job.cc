#include "tools/engine/workers/job.h"

#include <boost/json.hpp>

#include "core/base/check.h"
#include "scenarios/base/search.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/scenario_name.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/json_forms.h"

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(FaultSelection, (), (only, with, without, is_for_antithesis))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace json = boost::json;

BOOST_DESCRIBE_STRUCT(CommandScenario, (),
                      (words, check, environment, folder, has_aws, timeout, file_system, faults,
                       with, without, accepted))
BOOST_DESCRIBE_ENUM(ScenarioSpec::Kind, built_in, file, command)
BOOST_DESCRIBE_STRUCT(ScenarioSpec, (), (kind, source, command, faults, skipped))
BOOST_DESCRIBE_STRUCT(PlanOrder, (), (uses_filters, folder_before, test_ms))
BOOST_DESCRIBE_STRUCT(TellingOrder, (),
                      (repeat, page, trace, is_brief, shrunk, comparison, is_summary))

namespace {

// A stream is one array, in which each choice has two numbers.
constexpr JsonForm<sim::ChoicesByStream> kFixedChoicesForm{
    [](const sim::ChoicesByStream& choices) -> json::value {
      json::object object;
      for (const auto& [stream, each] : choices) {
        json::array& numbers = object[stream].emplace_array();
        for (const sim::Choice& choice : each)
          numbers.insert(numbers.end(), {choice.nth, choice.value});
      }
      return object;
    },
    [](const json::value& in) -> Result<sim::ChoicesByStream> {
      sim::ChoicesByStream choices;
      for (const auto& [stream, numbers] : in.as_object()) {
        std::vector<sim::Choice>& each = choices[std::string(stream)];
        const json::array& array = numbers.as_array();
        for (std::size_t i = 0; i + 1 < array.size(); i += 2) {
          each.push_back({.nth = array[i].to_number<std::uint64_t>(),
                          .value = array[i + 1].to_number<std::uint64_t>()});
        }
      }
      return choices;
    }};

constexpr JsonForm<scenarios::Reach> kReachForm{
    [](const scenarios::Reach& reach) -> json::value { return static_cast<int>(reach); },
    [](const json::value& in) -> Result<scenarios::Reach> {
      return static_cast<scenarios::Reach>(in.to_number<int>());
    }};

void list_job(JsonMembers& members, Job& job) {
  const json::object* const in = members.in();
  // With --program, the other side may be of 0.7.0 or before, and know only the name.
  members.derived("scenario", [&] { return job.scenario.name(); });
  if (in != nullptr && !in->contains("spec"))
    job.scenario = spec_named(in->at("scenario").as_string());
  members.required("seed", job.seed);
  members.required("repro_path", job.repro_path);
  members.required("events_limit", job.limits.events);
  members.required("time_limit_ns", job.limits.time.ns);
  members.added("run_ms", job.times.run_ms);
  members.added("event_ms", job.times.event_ms);
  members.required("wants_choices", job.wants_choices);
  members.added("wants_faults", job.wants_faults);
  members.only_if(job.scenario.is_described(), "spec", job.scenario);
  members.only_if(!job.diagnoses.empty(), "diagnoses", job.diagnoses);
  members.only_if(!job.diagnoses.empty(), "diagnosis_ms", job.diagnosis_ms);
  members.if_set("covers", job.covers, kReachForm);
  members.only_if(job.wants_build, "wants_build", job.wants_build);
  members.only_if(!job.played.empty(), "played", job.played);
  members.if_set("plans", job.plans);
  members.only_if(job.wants_needs, "wants_needs", job.wants_needs);
  members.only_if(!job.only_tests.empty(), "only_tests", job.only_tests);
  members.only_if(!job.only_tests.empty(), "format_of_test", job.format_of_test);
  members.only_if(!job.aim.empty(), "aim", job.aim);
  members.if_set("cuts_of", job.cuts_of);
  members.only_if(!job.policy.list.empty() || !job.policy.accepted.empty(), "policy", job.policy);
  members.only_if(job.wants_lines, "wants_lines", job.wants_lines);
  members.only_if(job.wants_events, "wants_events", job.wants_events);
  members.if_set("telling", job.telling);
  members.if_set("fixed", job.fixed, kFixedChoicesForm);
  if (in != nullptr && in->contains("redraw_seed")) job.redraw = sim::Choices::Redraw{};
  if (!job.redraw) return;
  members.required("redraw_from_ns", job.redraw->from.ns);
  members.required("redraw_seed", job.redraw->seed);
  members.added("redraw_kept", job.redraw->kept);
}

constexpr auto kJobForm = JsonMembers::form_of<Job, list_job>();

}  // namespace

std::string to_json_line(const Job& job) {
  return json::serialize(kJobForm.write(job));
}

Result<Job> job_from_json(const std::string& line) {
  const std::optional<json::value> value = parse_line_of_worker(line);
  if (!value) return Error{ErrorCode::corrupt, "not a job: " + line};
  return kJobForm.read(*value);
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
