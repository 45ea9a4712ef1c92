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

// Returns an empty object if the report lacks it.
json::object object_at(const json::value& report, const char* pointer) {
  boost::system::error_code ignored;
  const json::value* const found = report.find_pointer(pointer, ignored);
  return found != nullptr && found->is_object() ? found->get_object() : json::object();
}

// The views of earlier releases use the names of a finding's fields.
class FormerReport {
 public:
  explicit FormerReport(const json::object& report) : report_(report) {
    for (const auto& test : object_at(report_, "/command/failures"))
      add_test(test.key(), test.value());
    add_red_runs();
    add_excused();
  }

  Ledger::Book book;
  std::map<std::string, std::vector<std::string>> keys;  // By fingerprint.

 private:
  std::string add(Finding finding) {
    finding.scenario = report_.at("scenario").as_string();
    finding.key = finding.identity();
    book.seen += finding.seeds;
    const auto [known, is_new] = book.findings.try_emplace(finding.key, finding);
    if (!is_new) known->second.seeds += finding.seeds;
    return keys[finding.fingerprint].emplace_back(finding.key);
  }

  void add_test(const std::string& fingerprint, const json::value& written) {
    auto test = json::value_to<Finding>(written);
    const auto add_part = [&](Finding part) {
      part.fingerprint = fingerprint;
      part.oracle = fingerprint.substr(0, fingerprint.find('/'));
      part.facts.test = written.at("name").as_string();
      part.is_unfinished = test.is_unfinished;
      part.note(scenarios::Sign::tested_command);
      if (!part.need.empty()) part.answered.insert(scenarios::Question::need);
      if (part.symptom == test.symptom) part.diagnosis = test.diagnosis;
      if (!part.diagnosis.text.empty()) part.answered.insert(scenarios::Question::diagnosis);
      test.seeds -= std::min(test.seeds, part.seeds);
      of_tests_.push_back(add(std::move(part)));
    };
    for (const auto& group : object_at(written, "/groups")) {
      auto part = json::value_to<Finding>(group.value());
      part.symptom = group.key();
      test.facts.causes.clear();  // Those of any seeds without a group are not known.
      add_part(std::move(part));
    }
    if (test.seeds > 0) add_part(test);
  }

  // Any test may have failed beside a run's own failure.
  void add_red_runs() {
    auto kinds = json::value_to<Ledger::Counts>(json::value(object_at(report_, "/kinds")));
    const bool has_kinds = !kinds.empty();
    const json::array& failures = report_.at("failures").as_array();
    for (const json::value& each : failures)
      kinds[json::value_to<std::string>(each.at("fingerprint"))] += has_kinds ? 0 : 1;
    auto left = report_.at("failure_count").to_number<std::uint64_t>();
    for (const json::value& each : failures) {
      Finding own = failed_run_in(each);
      const auto kind = kinds.extract(own.fingerprint);
      if (!kind) continue;
      const std::uint64_t seeds = kinds.empty() ? left : std::min(left, kind.mapped());
      left -= seeds;
      own.seeds = std::max<std::uint64_t>(seeds, 1);
      own.note(scenarios::Sign::ends_run);
      if (!keys.contains(own.fingerprint)) (void)add(own);
      std::vector<std::string> run = keys.at(own.fingerprint);
      run.insert(run.end(), of_tests_.begin(), of_tests_.end());
      book.runs[run] += seeds;
    }
  }

  void add_excused() {
    std::vector<std::string> accepted;
    const std::pair<const char*, Rule> views[] = {{"/known", Rule::list},
                                                  {"/evidence/accepted", Rule::accept},
                                                  {"/excuses/also_before", Rule::before},
                                                  {"/command/slow_tests", Rule::slow_requests}};
    for (const auto& [pointer, rule] : views) {
      for (const auto& entry : object_at(report_, pointer)) {
        const json::value& count = entry.value();
        Finding each;
        each.fingerprint = each.facts.test = entry.key();
        each.seeds = (count.is_object() ? count.at("seeds") : count).to_number<std::uint64_t>();
        const json::object seeds = object_at(report_, "/excuses/seed_of_entry");
        each.seed =
            seeds.contains(entry.key()) ? seeds.at(entry.key()).to_number<std::uint64_t>() : 0;
        each.decision.rule = rule;
        if (rule == Rule::list) each.decision.entries = {each.fingerprint};
        if (rule == Rule::slow_requests)
          each.request_delay_ns = count.at("delay_ns").to_number<std::int64_t>();
        each.note(rule == Rule::slow_requests ? scenarios::Sign::timed_out
                                              : scenarios::Sign::ends_run);
        each.is_first = object_at(report_, "/evidence").empty();
        if (each.seeds > 0) accepted.push_back(add(std::move(each)));
      }
    }
    const json::object excuses = object_at(report_, "/excuses");
    if (excuses.empty()) return;
    book.runs[accepted] += excuses.at("seeds").to_number<std::uint64_t>();
    book.too_frequent = json::value_to<decltype(book.too_frequent)>(excuses.at("too_frequent"));
    book.as_frequent_before =
        json::value_to<std::set<std::string>>(excuses.at("as_frequent_before"));
  }

  const json::value report_;
  std::vector<std::string> of_tests_;
};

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
  std::optional<FormerReport> former;
  if (!report.contains("ledger")) former.emplace(report);
  std::optional<Ledger> ledger =
      former ? Ledger::of(former->book) : scenarios::ledger_in(report.at("ledger"));
  if (!ledger)
    return Error{ErrorCode::corrupt, "its ledger does not add up, or is that of a later release"};
  for (const json::value& each : report.at("failures").as_array()) {
    Finding run = failed_run_in(each);
    if (!former) run.key = each.at("finding").as_string();
    if (former && former->keys[run.fingerprint].size() == 1)
      run.key = former->keys[run.fingerprint].front();
    ledger->add_example(run);
  }
  return *std::move(ledger);
}

}  // namespace keelson::simulate
