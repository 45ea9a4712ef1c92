// Tested by tests/scenarios/programs/test_antithesis.py.
#include "tools/simulate/reports/assertion_report.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "scenarios/stage/assertion_counts.h"

namespace keelson::simulate {

namespace {

std::string_view verdict_of(const scenarios::AssertionCounts& assertion) {
  if (assertion.is_broken()) return "broken";
  return assertion.vacuity().empty() ? "held" : "vacuous";
}

}  // namespace

std::string assertions_as_text(const Summary& summary) {
  std::string text;
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    text += fmt::format("    {:7} {:19} {:>8} {:>8}  {}\n", verdict_of(each), name_of(each.type),
                        each.held, each.not_held, each.message);
  }
  return text.empty() ? "" : "  assertions (true / false):\n" + text;
}

boost::json::value assertions_as_json(const Summary& summary) {
  boost::json::array assertions;
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    assertions.push_back(boost::json::object{{"type", name_of(each.type)},
                                             {"message", each.message},
                                             {"true", each.held},
                                             {"false", each.not_held},
                                             {"verdict", verdict_of(each)}});
  }
  return assertions;
}

void add_vacuous_assertions(const Summary& summary, std::vector<std::string>& vacuities) {
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    if (each.vacuity().empty()) continue;
    vacuities.push_back(fmt::format("{}: {} '{}' {}", summary.scenario.name(), name_of(each.type),
                                    each.message, each.vacuity()));
  }
}

}  // namespace keelson::simulate
