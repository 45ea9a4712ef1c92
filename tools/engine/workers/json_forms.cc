// Tested by tests/tools/simulate/gate_report_test.cc and tests/tools/test_coverage.py.
#include "tools/engine/workers/json_forms.h"

#include <algorithm>

namespace keelson::simulate {

namespace json = boost::json;

namespace {

using scenarios::Evidence;
using scenarios::Findings;
using scenarios::Reach;

void list_evidence(JsonMembers& members, Evidence& evidence) {
  if (members.in() != nullptr) evidence.is_counted = true;
  members.required("operations", evidence.operations);
  members.required("health_checks", evidence.health_checks);
  members.required("faults", evidence.faults);
  members.required("promises", evidence.promises);
  members.required("accepted", evidence.accepted);
  members.required("warnings", evidence.warnings);
}

using CoveredSources = decltype(scenarios::LineCoverage::sources);

// A source has one digit for each of its lines, from line 0, which is its Reach.
constexpr JsonForm<CoveredSources> kCoveredSourcesForm{
    [](const CoveredSources& sources) -> json::value {
      json::object out;
      for (const auto& [path, source] : sources) {
        std::string digits;
        for (const Reach each : source.lines)
          digits += static_cast<char>('0' + static_cast<int>(each));
        out[path] =
            json::object{{"lines", digits}, {"functions", json::value_from(source.functions)}};
      }
      return out;
    },
    [](const json::value& in) -> Result<CoveredSources> {
      CoveredSources sources;
      for (const auto& [path, value] : in.as_object()) {
        scenarios::SourceCoverage& source = sources[path];
        for (const char digit : value.at("lines").as_string())
          source.lines.push_back(std::min(static_cast<Reach>(digit - '0'), Reach::without_faults));
        for (const json::value& each : value.at("functions").as_array())
          source.add_function(each.at(0).to_number<int>(), json::value_to<std::string>(each.at(1)));
      }
      return sources;
    }};

void list_line_coverage(JsonMembers& members, scenarios::LineCoverage& coverage) {
  members.required("sources", coverage.sources, kCoveredSourcesForm);
  members.required("without_lines", coverage.without_lines);
  members.required("interpreters", coverage.interpreters);
}

constexpr auto kCountedEvidenceForm = JsonMembers::form_of<Evidence, list_evidence>();

}  // namespace

void list_failure(JsonMembers& members, scenarios::Failure& failure) {
  members.required("oracle", failure.oracle);
  members.required("message", failure.message);
  members.required("fingerprint", failure.fingerprint);
  members.added("facts", failure.facts);
}

constexpr JsonForm<Evidence> kEvidenceForm{
    [](const Evidence& evidence) {
      return evidence.is_counted ? kCountedEvidenceForm.write(evidence) : json::value();
    },
    [](const json::value& in) -> Result<Evidence> {
      if (in.is_null()) return Evidence();
      return kCountedEvidenceForm.read(in);
    }};

constexpr JsonForm<std::optional<Findings>> kFindingsForm{
    [](const std::optional<Findings>& findings) {
      return findings ? json::value_from(*findings) : json::value();
    },
    [](const json::value& in) -> Result<std::optional<Findings>> {
      return in.is_null() ? std::nullopt : std::optional(json::value_to<Findings>(in));
    }};

constexpr JsonForm<scenarios::LineCoverage> kLineCoverageForm =
    JsonMembers::form_of<scenarios::LineCoverage, list_line_coverage>();

std::optional<json::value> parse_line_of_worker(const std::string& line) {
  boost::system::error_code failed;
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Names of scenarios and of streams come from paths.
  json::value value = json::parse(line, failed, {}, options);
  if (failed || !value.is_object()) return std::nullopt;
  return value;
}

}  // namespace keelson::simulate
