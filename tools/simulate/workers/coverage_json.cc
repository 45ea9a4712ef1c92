// Tested by tests/tools/test_coverage.py.
#include "tools/simulate/workers/coverage_json.h"

#include <algorithm>
#include <boost/json.hpp>

namespace keelson::simulate {

namespace json = boost::json;

void add_line_coverage(json::object& object,
                       const std::optional<scenarios::LineCoverage>& coverage) {
  if (!coverage) return;
  json::object sources;
  for (const auto& [path, source] : coverage->sources) {
    std::string digits;
    for (const scenarios::Reach each : source.lines)
      digits += static_cast<char>('0' + static_cast<int>(each));
    sources[path] =
        json::object{{"lines", digits}, {"functions", json::value_from(source.functions)}};
  }
  object["line_coverage"] =
      json::object{{"sources", std::move(sources)},
                   {"without_lines", json::value_from(coverage->without_lines)},
                   {"interpreters", json::value_from(coverage->interpreters)}};
}

std::optional<scenarios::LineCoverage> line_coverage_in(const json::object& object) {
  const json::value* const found = object.if_contains("line_coverage");
  if (found == nullptr) return std::nullopt;
  using Names = std::set<std::string>;
  scenarios::LineCoverage coverage{
      .without_lines = json::value_to<Names>(found->at("without_lines")),
      .interpreters = json::value_to<Names>(found->at("interpreters"))};
  for (const auto& [path, value] : found->at("sources").as_object()) {
    scenarios::SourceCoverage& source = coverage.sources[path];
    for (const char digit : value.at("lines").as_string()) {
      source.lines.push_back(
          std::min(static_cast<scenarios::Reach>(digit - '0'), scenarios::Reach::without_faults));
    }
    for (const json::value& each : value.at("functions").as_array()) {
      source.add_function(each.at(0).to_number<int>(), json::value_to<std::string>(each.at(1)));
    }
  }
  return coverage;
}

}  // namespace keelson::simulate
