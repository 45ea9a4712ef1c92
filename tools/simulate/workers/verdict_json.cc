// Tested by tests/tools/simulate/gate_report_test.cc.
#include "tools/simulate/workers/verdict_json.h"

#include <boost/describe.hpp>
#include <boost/json.hpp>

#include "scenarios/stage/baseline_fields.h"

// These names are members in the output of --json.
namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(Quote, (), (source, lines))
BOOST_DESCRIBE_STRUCT(NeededFault, (), (name, machine))
BOOST_DESCRIBE_ENUM(NeededFaults::Proof, unknown, struck, partial, needed)
BOOST_DESCRIBE_STRUCT(NeededFaults, (), (proof, faults, script_lines))
BOOST_DESCRIBE_STRUCT(FailureFacts, (),
                      (test, machines, program, signal, place, reason, stack, output, needs,
                       causes))
BOOST_DESCRIBE_STRUCT(Coverage, (), (wording, chances, outcomes, seeds_for_all, struck))
BOOST_DESCRIBE_STRUCT(Diagnosis, (), (text, delay_ns, suspects, fault, is_cut_short, needs))
BOOST_DESCRIBE_STRUCT(SlowTest, (), (seeds, delay_ns))
BOOST_DESCRIBE_STRUCT(SeedGroup, (), (seeds, seed, message, need, effort, fails_anyway, facts))
BOOST_DESCRIBE_STRUCT(Turns, (), (seeds, cut_short))
BOOST_DESCRIBE_STRUCT(FailedTest, (),
                      (name, message, fails_anyway, is_unfinished, seeds, seed, is_first, diagnosis,
                       is_timing_assumption, symptom, groups, facts, effort))
BOOST_DESCRIBE_STRUCT(Findings, (),
                      (baseline, coverage, failures, seeds_failing_anyway, fingerprint_of_command,
                       slow_tests, turns, changed_tests, accepted_causes))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace json = boost::json;
using scenarios::Evidence;

namespace {

// Earlier releases wrote fewer members, which get their defaults here.
template <typename Type>
void add_missing_members(json::value& written) {
  const json::value defaults = json::value_from(Type());
  for (const auto& member : defaults.as_object())
    written.as_object().emplace(member.key(), member.value());
}

}  // namespace

json::object failure_as_json(const scenarios::Failure& failure) {
  json::object object{{"oracle", failure.oracle},
                      {"message", failure.message},
                      {"fingerprint", failure.fingerprint}};
  object["facts"] = json::value_from(failure.facts);
  return object;
}

scenarios::Failure failure_in(const json::object& object) {
  json::value facts = object.contains("facts") ? object.at("facts") : json::object();
  add_missing_members<scenarios::FailureFacts>(facts);
  return {.oracle = json::value_to<std::string>(object.at("oracle")),
          .message = json::value_to<std::string>(object.at("message")),
          .fingerprint = json::value_to<std::string>(object.at("fingerprint")),
          .facts = json::value_to<scenarios::FailureFacts>(facts)};
}

json::value evidence_as_json(const Evidence& evidence) {
  if (!evidence.is_counted) return nullptr;
  return json::object{{"operations", evidence.operations},
                      {"health_checks", evidence.health_checks},
                      {"faults", json::value_from(evidence.faults)},
                      {"promises", json::value_from(evidence.promises)},
                      {"accepted", json::value_from(evidence.accepted)},
                      {"warnings", json::value_from(evidence.warnings)}};
}

Evidence evidence_in(const json::object& owner) {
  const json::value* const value = owner.if_contains("evidence");
  if (value == nullptr || value->is_null()) return {};
  return {.is_counted = true,
          .operations = value->at("operations").to_number<std::uint64_t>(),
          .health_checks = value->at("health_checks").to_number<std::uint64_t>(),
          .faults = json::value_to<Evidence::Counts>(value->at("faults")),
          .promises = json::value_to<Evidence::Counts>(value->at("promises")),
          .accepted = json::value_to<Evidence::Counts>(value->at("accepted")),
          .warnings = json::value_to<Evidence::Counts>(value->at("warnings"))};
}

json::value findings_as_json(const std::optional<scenarios::Findings>& findings) {
  return findings ? json::value_from(*findings) : json::value();
}

std::optional<scenarios::Findings> findings_in(const json::object& owner) {
  const json::value* const value = owner.if_contains("command");
  if (value == nullptr || value->is_null()) return std::nullopt;
  json::value findings = *value;
  add_missing_members<scenarios::Findings>(findings);
  add_missing_members<scenarios::Baseline>(findings.at("baseline"));
  for (auto& test : findings.at("failures").as_object()) {
    add_missing_members<scenarios::FailedTest>(test.value());
    add_missing_members<scenarios::Diagnosis>(test.value().at("diagnosis"));
  }
  return json::value_to<scenarios::Findings>(findings);
}

}  // namespace keelson::simulate
