// Tested by tests/tools/simulate/gate_report_test.cc.
#include "tools/simulate/workers/verdict_json.h"

#include <boost/json.hpp>

namespace keelson::simulate {

namespace json = boost::json;
using scenarios::Evidence;

json::object failure_as_json(const scenarios::Failure& failure) {
  json::object object{{"oracle", failure.oracle},
                      {"message", failure.message},
                      {"fingerprint", failure.fingerprint}};
  object["facts"] = json::value_from(failure.facts);
  return object;
}

scenarios::Failure failure_in(const json::object& object) {
  json::value facts = object.contains("facts") ? object.at("facts") : json::object();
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
  return json::value_to<scenarios::Findings>(*value);
}

}  // namespace keelson::simulate
