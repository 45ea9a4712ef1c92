// Tested by tests/tools/test_one_verdict.py.
#include "tools/engine/reports/ledger_json.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cmath>

#include "tools/engine/reports/known_text.h"
#include "tools/engine/workers/json_forms.h"

namespace keelson::simulate {

namespace json = boost::json;

namespace {

using scenarios::Finding;
using scenarios::Ledger;
using scenarios::Rule;

json::object members_of(const Finding& finding, std::initializer_list<const char*> names) {
  const json::value all = json::value_from(finding);
  json::object object;
  for (const char* const name : names) object[name] = all.at(name);
  return object;
}

void add_failed_tests(json::object& command, const Ledger& ledger) {
  json::object tests;
  for (const Finding& kind : ledger.red_kinds()) {
    if (!kind.has(scenarios::Sign::tested_command)) continue;
    json::object test = members_of(kind, {"message", "fails_anyway", "is_unfinished", "seeds",
                                          "seed", "is_first", "diagnosis", "facts", "effort"});
    test["name"] = kind.facts.test;
    test["is_timing_assumption"] = kind.is_timing_assumption();
    test["symptom"] = kind.key;
    test["groups"] = json::object();
    tests[kind.fingerprint] = std::move(test);
  }
  for (const auto& [key, each] : ledger.book().findings) {
    if (each.is_excused() || !tests.contains(each.fingerprint)) continue;
    tests[each.fingerprint].at("groups").as_object()[key] =
        members_of(each, {"seeds", "seed", "message", "need", "effort", "fails_anyway", "facts"});
  }
  command["failures"] = std::move(tests);
  command["seeds_failing_anyway"] = ledger.totals().failing_anyway;
  command["accepted_causes"] = json::value_from(causes_accepted_by_name(ledger));
  json::object& slow = command["slow_tests"].emplace_object();
  for (const auto& [name, each] : slow_tests(ledger))
    slow[name] = json::object{{"seeds", each.seeds}, {"delay_ns", each.request_delay_ns}};
}

json::object excuses_as_json(const Ledger& ledger) {
  const Ledger::Totals totals = ledger.totals();
  json::object rules;
  json::object seeds_of_entries;
  json::array timeouts;
  for (const Finding& each : ledger.all(&Finding::is_excused)) {
    const Rule rule = each.decision.rule;
    rules.emplace(name_of_rule(rule),
                  json::object{{"failures", totals.excused.at(rule)}, {"seed", each.seed}});
    for (const std::string& entry : each.decision.entries)
      seeds_of_entries.emplace(entry, each.seed);
    if (rule == Rule::timing) timeouts.emplace_back(each.fingerprint + " " + each.key);
  }
  return {{"seeds", totals.accepted},
          {"rules", std::move(rules)},
          {"seed_of_entry", std::move(seeds_of_entries)},
          {"too_frequent", json::value_from(ledger.book().too_frequent)},
          {"also_before", json::value_from(also_before(ledger))},
          {"not_before", json::value_from(not_before(ledger))},
          {"undecided", json::value_from(undecided(ledger))},
          {"as_frequent_before", json::value_from(ledger.book().as_frequent_before)},
          {"timeouts", std::move(timeouts)}};
}

Finding failed_run_in(const json::value& written) {
  auto run = json::value_to<Finding>(written);
  run.at = {nanoseconds_in(written.at("at_seconds"))};
  run.is_first = true;
  return run;
}

}  // namespace

std::int64_t nanoseconds_in(const json::value& seconds) {
  return std::llround(std::clamp(seconds.to_number<double>(), 0.0, 9e9) * 1e9);
}

void add_ledger(json::object& report, const Ledger& ledger) {
  const Ledger::Totals totals = ledger.totals();
  if (report.at("command").is_object()) add_failed_tests(report.at("command").as_object(), ledger);
  report["kinds"] = json::value_from(totals.by_kind);
  report["known"] = json::value_from(totals.by_entry);
  report["excuses"] = excuses_as_json(ledger);
  report["ledger"] = ledger_as_json(ledger);
}

Result<Ledger> ledger_of_report(const json::object& report) {
  if (!report.contains("ledger")) {
    return Error{ErrorCode::unsupported,
                 "this report has no ledger, like those of Keelson 0.8.0 and earlier; repeat the "
                 "command that wrote it"};
  }
  std::optional<Ledger> ledger = scenarios::ledger_in(report.at("ledger"));
  if (!ledger)
    return Error{ErrorCode::corrupt, "its ledger does not add up, or is that of a later release"};
  for (const json::value& each : report.at("failures").as_array()) {
    Finding run = failed_run_in(each);
    run.key = each.at("finding").as_string();
    ledger->add_example(run);
  }
  return *std::move(ledger);
}

}  // namespace keelson::simulate
