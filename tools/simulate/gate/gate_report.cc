// Tested by tests/tools/simulate/gate_report_test.cc and tests/tools/keelson_sim_test.py.
#include "tools/simulate/gate/gate_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstring>
#include <pugixml.hpp>
#include <set>
#include <sstream>

#include "core/base/version.h"
#include "scenarios/base/printed_text.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/known_text.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/json_forms.h"
#include "tools/simulate/gate/missed_turns.h"

namespace keelson::simulate {

namespace json = boost::json;

namespace {

// Fewer seeds of a scenario than this say little about which paths it can take.
constexpr std::uint64_t kSeedsToJudgeReached = 200;

void add(Summary& sum, const Summary& each) {
  sum.seeds += each.seeds;
  sum.ledger.add(each.ledger);
  sum.seeds_run_once += each.seeds_run_once;
  sum.notes.insert(each.notes.begin(), each.notes.end());
  sum.divergences.insert(sum.divergences.end(), each.divergences.begin(), each.divergences.end());
  sum.virtual_ns += each.virtual_ns;
  sum.wall_ns = std::max(sum.wall_ns, each.wall_ns);
  sum.events += each.events;
  sum.digest_sum += each.digest_sum;
  sum.last_digest = each.last_digest;
  for (const auto& [kind, count] : each.faults) {
    sum.faults[kind].injected += count.injected;
    sum.faults[kind].effective += count.effective;
  }
  for (const auto& [name, count] : each.reached) sum.reached[name] += count;
  for (const auto& [name, count] : each.counts) sum.counts[name] += count;
  sum.evidence.add(each.evidence);
  sum.examples.insert(sum.examples.end(), each.examples.begin(), each.examples.end());
}

void list_regression(JsonMembers& members, Regression& regression) {
  members.required("file", regression.file);
  members.required("scenario", regression.scenario);
  members.required("listed", regression.listed);
  members.required("matched", regression.matched);
  members.required("deterministic", regression.is_deterministic);
  members.added("missed_faults", regression.missed_faults);
  members.added("missed_marks", regression.missed_marks.names);
  members.added("missed_required_mark", regression.missed_marks.is_required);
  members.added("similar_mark", regression.missed_marks.similar);
  members.added("accepted", regression.is_accepted);
  members.added("struck_in_search", regression.has_struck_in_search);
  members.added("searched_runs", regression.searched_runs);
  members.added("answer", regression.answer);
  members.added("undecided", regression.is_undecided);
  members.added("new_file", regression.new_file);
  members.added("was_run", regression.was_run);
  members.added("out_of_time", regression.is_out_of_time);
  members.added("ran_no_test", regression.has_run_no_test);
  members.added("findings", regression.found);
  members.derived("verdict", [&] { return verdict(regression); });
  members.if_set("failure", regression.failure, kFailureForm);
}

void list_shard(JsonMembers& members, Shard& shard) {
  members.required("base", shard.base);
  members.required("shard", shard.index);
  members.required("shards", shard.count);
  members.added("scenarios", shard.scenarios);
  members.added("build", shard.build);
  members.added("unfinished", shard.is_unfinished);
  members.added("twice", shard.percent_run_twice);
  members.added("baseline_ms", shard.baseline_ms);
}

void list_gate(JsonMembers& members, GateReport& report);

constexpr auto kRegressionForm = JsonMembers::form_of<Regression, list_regression>();
constexpr auto kShardForm = JsonMembers::form_of<Shard, list_shard>();
constexpr auto kGateForm = JsonMembers::form_of<GateReport, list_gate>();

// The object begins with the members of the summary of all scenarios.
void list_gate(JsonMembers& members, GateReport& report) {
  const json::object* const in = members.in();
  if (in == nullptr) members.out() = kSummaryForm.write(judge(report)).as_object();
  members.required("scenarios", report.scenarios, kArrayForm<Summary, kSummaryForm>);
  members.required("regressions", report.regressions, kArrayForm<Regression, kRegressionForm>);
  members.required("artifacts", report.artifacts);
  members.required("canary", report.canary);
  members.derived("without_turn", [&] {
    const MissedTurns missed = missed_turns(report);
    return json::object{{"scenarios", json::value_from(missed.scenarios)},
                        {"parts", json::value_from(missed.parts)}};
  });
  // Every later release keeps these two members, so that an earlier one can say what it lacks.
  members.derived("written_by", [] { return KEELSON_VERSION; });
  members.derived("exit_code", [&] { return static_cast<int>(exit_code(report)); });
  members.derived("marks", [&] { return json::value_from(marks_by_reach(report)); });
  members.only_if(!report.example_page.empty(), "example_page", report.example_page);
  if (in != nullptr) report.is_merged = in->contains("merged");
  if (in != nullptr && in->contains("seeds_of")) report.shards.resize(1);
  if (report.is_merged) {
    members.only_if(!report.shards.empty(), "merged", report.shards, kArrayForm<Shard, kShardForm>);
  } else if (!report.shards.empty()) {
    members.required("seeds_of", report.shards.front(), kShardForm);
  }
  members.only_if(!report.other_builds.empty(), "other_builds", report.other_builds,
                  kArrayForm<GateReport, kGateForm>);
}

pugi::xml_node add_case(pugi::xml_node suite, const std::string& group, const std::string& name) {
  pugi::xml_node test = suite.append_child("testcase");
  test.append_attribute("classname") = group.c_str();
  test.append_attribute("name") = scenarios::printable_text(name).c_str();
  return test;
}

void add_failure(pugi::xml_node test, const std::string& message, const std::string& text) {
  pugi::xml_node failure = test.append_child("failure");
  failure.append_attribute("message") = scenarios::printable_text(message).c_str();
  failure.text() = scenarios::printable_text(text).c_str();
}

void add_cases_of(pugi::xml_node suite, const std::string& group, const Summary& summary) {
  pugi::xml_node test = add_case(suite, group, summary.scenario.name());
  test.append_attribute("time") = fmt::format("{:.3f}", seconds_number(summary.wall_ns)).c_str();
  const std::string excuses = known_as_text(summary) + excuses_as_text(summary);
  const std::string caveats =
      scenarios::printable_text(caveats_as_text(summary) + notes_as_text(summary) + excuses);
  if (summary.exit_code() == ExitCode::held) {
    if (!caveats.empty()) test.append_child("system-out").text() = caveats.c_str();
    return;
  }
  const std::string no_test = say_no_test(summary.findings);
  const std::string other = has_ignored_damage(summary.controls) ? kIgnoredDamage
                            : summary.has_too_frequent()         ? kTooFrequent
                            : no_test.empty()                    ? "not deterministic or vacuous"
                                                                 : no_test;
  add_failure(test,
              summary.has_failed() ? (summary.is_broken() ? "" : "undecided: ") +
                                         summary.kinds_of_failures().front().failure->message
              : summary.has_undecided() ? kUndecided
                                        : other,
              to_text(summary) + excuses);
  const std::string scenario = scenarios::printable_text(summary.scenario.name());
  for (const TestCase& each : failed_test_cases(summary)) {
    add_failure(add_case(suite, scenario, each.name), each.message, each.text);
  }
}

std::string finish_junit(pugi::xml_document& document) {
  pugi::xml_node suite = document.first_child();
  suite.append_attribute("tests") = std::distance(suite.begin(), suite.end());
  suite.append_attribute("failures") = std::count_if(
      suite.begin(), suite.end(), [](pugi::xml_node test) { return test.child("failure"); });
  std::ostringstream out;
  document.save(out, "  ");
  return out.str();
}

// A path is judged where a scenario had seeds enough; of the others, where all that demand it had
// so many together and it was taken nowhere.
void judge_reached(const GateReport& report, Summary& all) {
  std::map<std::string, std::uint64_t> seeds_in_vain;  // By path.
  for (const Summary& each : report.scenarios) {
    if (each.scenario.is_test()) continue;  // add_missing_evidence() has its marks.
    for (const auto& [name, count] : each.reached) {
      if (count > 0) continue;
      if (each.seeds >= kSeedsToJudgeReached) {
        all.vacuities.push_back(fmt::format("{}: never reached: {}", each.scenario.name(), name));
      } else if (all.reached.at(name) == 0) {
        seeds_in_vain[name] += each.seeds;
      }
    }
  }
  for (const auto& [name, seeds] : seeds_in_vain) {
    if (seeds < kSeedsToJudgeReached) continue;
    all.vacuities.push_back(fmt::format("never reached in any scenario: {}", name));
  }
}

// Each scenario file needs evidence of its own. Built-in scenarios share a gate with so many others
// that each may get only a calm seed.
void add_missing_evidence(const GateReport& report, std::vector<std::string>& vacuities) {
  Summary built_in;
  for (const Summary& each : report.scenarios) {
    if (each.has_only_known_endings())
      vacuities.push_back(each.scenario.name() + ": " + kOnlyKnownEndings);
    if (!each.evidence.is_counted && !each.scenario.is_test() && !each.scenario.is_chosen_storm()) {
      add(built_in, each);
      continue;
    }
    for (const std::string& missing : missing_evidence(each)) {
      vacuities.push_back(each.scenario.name() + ": " + missing);
    }
  }
  if (built_in.seeds == 0) return;
  for (std::string& missing : missing_evidence(built_in)) vacuities.push_back(std::move(missing));
}

// Returns nothing unless a baseline has left no time for a seed.
std::optional<std::string> say_time_of_baseline(const GateReport& report) {
  constexpr std::int64_t kBaselinesInGate = 4;
  const auto slowest = std::ranges::max_element(report.shards, {}, &Shard::baseline_ms);
  if (slowest == report.shards.end() || slowest->baseline_ms == 0) return std::nullopt;
  const std::int64_t seconds = (slowest->baseline_ms + 999) / 1000;
  return fmt::format("no seed was run, because the baseline {} {} s; give --time {}s or more",
                     slowest->build.empty() ? "had not ended after" : "took", seconds,
                     kBaselinesInGate * seconds);
}

void add_missing_work(const GateReport& report, std::vector<std::string>& vacuities) {
  for (const std::string& missing : missing_shards(report.shards)) vacuities.push_back(missing);
  vacuities.insert(vacuities.end(), report.unreadable.begin(), report.unreadable.end());
  if (const auto count = std::ranges::count(report.regressions, false, &Regression::was_run)) {
    vacuities.push_back(
        fmt::format("no time was left for {} of the stored failures; raise --time", count));
  }
  std::set<std::string> without_seeds;
  for (const Shard& shard : report.shards) {
    without_seeds.insert(shard.scenarios.begin(), shard.scenarios.end());
  }
  for (const Summary& each : report.scenarios) {
    for (const std::string& test : each.scenario.skipped) {
      vacuities.push_back(
          fmt::format("the test '{}' held the baseline up, so the gate went on without it; shorten "
                      "it, leave it "
                      "out of the command, or raise --time",
                      test.substr(test.find(':') + 1)));
    }
  }
  if (report.scenarios.empty() && without_seeds.empty()) without_seeds.insert("gate");
  for (const Summary& each : report.scenarios) {
    if (each.seeds > 0 || each.has_failed()) without_seeds.erase(each.scenario.name());
  }
  for (const std::string& name : without_seeds) {
    vacuities.push_back(
        name + ": " +
        say_time_of_baseline(report).value_or("no seed was run; raise --seeds or --time"));
  }
}

void add_untested_claim(const GateReport& report, Summary& all) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || !report.is_of_all_scenarios()) return;
  for (const std::string& name : missed_turns(report).scenarios) {
    if (claim->share_of(name).start == TimeShare::Start::first)
      all.vacuities.push_back(name + ": no seed was run; raise --seeds or --time");
  }
  if (all.counts[claim->trials] > 0) return;
  all.vacuities.push_back("no " + claim->words_for_trials + "; raise --seeds or --time");
}

// Returns an empty text unless a release after this one has written the report.
std::string later_writer_of(const json::object& report) {
  const json::value* const member = report.if_contains("written_by");
  if (member == nullptr || !member->is_string()) return "";
  const std::string version(member->get_string());
  return strverscmp(version.c_str(), KEELSON_VERSION) > 0 ? scenarios::printable_text(version) : "";
}

// A later release may know other failures, or may have given up a rule that excuses one here.
bool keeps_verdict(GateReport report, const json::object& written) {
  review_report(report, {});
  const int code = written.at("exit_code").to_number<int>();
  return (code == 0 || code == static_cast<int>(exit_code(report))) &&
         judge(report).failure_count() >= written.at("failure_count").to_number<std::uint64_t>();
}

}  // namespace

void review_report(GateReport& report, const Policy& policy) {
  for (Summary& each : report.scenarios) each.review(policy);
  for (Regression& each : report.regressions) {
    const bool had_failed = each.failure.has_value();
    each.review(policy);
    each.has_struck_in_search |= had_failed && !each.failure;
  }
}

bool GateReport::is_of_all_scenarios() const {
  return std::ranges::any_of(shards, [](const Shard& shard) { return shard.scenarios.empty(); });
}

Summary judge(const GateReport& report) {
  Summary all;
  all.scenario = built_in("gate");
  for (const Summary& each : report.scenarios) add(all, each);
  if (report.is_shard()) return all;
  add_untested_claim(report, all);
  add_missing_work(report, all.vacuities);
  add_missing_evidence(report, all.vacuities);
  // Faults are judged over all scenarios: one alone may draw a rare one in vain.
  all.judge_vacuity(false);
  judge_reached(report, all);
  for (const Summary& each : report.scenarios) add_vacuous_assertions(each, all.vacuities);
  if (report.canary.empty() && (all.seeds > 0 || !say_time_of_baseline(report))) {
    all.vacuities.push_back(
        "the canary did not fail, or did not shrink: this gate cannot detect failures");
  }
  for (const Regression& each : report.regressions) {
    if (!each.is_stale()) continue;
    all.vacuities.push_back(fmt::format("{}: {}; store the failure again, or remove the file",
                                        each.file, each.staleness()));
  }
  return all;
}

ExitCode exit_code(const GateReport& report) {
  const auto broken = [](const Regression& each) { return each.failure.has_value(); };
  const Summary all = judge(report);
  if (std::ranges::any_of(report.regressions, broken)) return ExitCode::broken;
  if (std::ranges::any_of(report.scenarios, has_ignored_damage, &Summary::controls))
    return ExitCode::broken;
  if (all.is_broken() || all.has_too_frequent()) return all.exit_code();
  if (!std::ranges::all_of(report.regressions, &Regression::is_deterministic)) {
    return ExitCode::not_deterministic;
  }
  return all.exit_code();
}

std::string to_json(const GateReport& report) {
  return printable_json(kGateForm.write(report));
}

Result<GateReport> gate_report_from_json(const std::string& text) {
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  if (failed || !value.is_object() ||
      !(value.get_object().contains("canary") || value.get_object().contains("written_by")))
    return Error{ErrorCode::corrupt, "not the output of `gate --json`"};
  const std::string later = later_writer_of(value.get_object());
  const Error too_new{
      ErrorCode::unsupported,
      later.empty()
          ? "Keelson " KEELSON_VERSION
            " cannot read this report: it is damaged, or needs the later version that wrote it"
          : fmt::format("this report needs Keelson {} or later, and this is " KEELSON_VERSION,
                        later)};
  try {
    Result<GateReport> report = kGateForm.read(value);
    if (later.empty() || (report && keeps_verdict(*report, value.get_object()))) return report;
    return too_new;
  } catch (const std::exception&) {
    return too_new;
  }
}

std::string to_junit(const GateReport& report) {
  pugi::xml_document document;
  pugi::xml_node suite = document.append_child("testsuite");
  suite.append_attribute("name") = (program_name() + " gate").c_str();
  for (const Summary& each : report.scenarios) add_cases_of(suite, "gate", each);
  for (const GateReport& other : report.other_builds) {
    for (const Summary& each : other.scenarios) add_cases_of(suite, "another build", each);
  }
  for (const Regression& each : report.regressions) {
    pugi::xml_node test = add_case(suite, "regression", each.file);
    if (!is_well(each)) add_failure(test, verdict(each), verdict(each));
    const std::string warning = each.has_warning() ? verdict(each) + "\n" : "";
    const std::string answer = scenarios::printable_text(warning + each.answer);
    if (!answer.empty()) test.append_child("system-out").text() = answer.c_str();
  }
  const Summary all = judge(report);
  const pugi::xml_node whole = add_case(suite, "gate", "the gate sees");
  std::string vacuities;
  for (const std::string& vacuity : all.vacuities) vacuities += vacuity + "\n";
  if (!all.vacuities.empty()) add_failure(whole, all.vacuities.front(), vacuities);
  return finish_junit(document);
}

std::string to_junit(const std::vector<Summary>& summaries) {
  pugi::xml_document document;
  pugi::xml_node suite = document.append_child("testsuite");
  suite.append_attribute("name") = (program_name() + " run").c_str();
  for (const Summary& each : summaries) add_cases_of(suite, "run", each);
  return finish_junit(document);
}

Result<void> merge_into(GateReport& report, const GateReport& shard) {
  for (const Shard& each : shard.shards) {
    TRY(check_is_new(each, report.shards));
    report.shards.push_back(each);
  }
  report.is_merged = true;
  for (const Summary& each : shard.scenarios) {
    const auto known = std::ranges::find(report.scenarios, each.scenario, &Summary::scenario);
    if (known == report.scenarios.end()) {
      report.scenarios.push_back(each);
    } else {
      add(*known, each);
      known->add_lines(each.line_coverage);
      known->add_findings(each.findings);
      for (const auto& [part, runs] : each.parts) known->parts[part] += runs;
      known->pairs.insert(each.pairs.begin(), each.pairs.end());
      if (known->controls.empty()) known->controls = each.controls;
    }
  }
  // Several gates may have run the same file. The worst result counts.
  for (const Regression& each : shard.regressions) {
    const auto known = std::ranges::find(report.regressions, each.file, &Regression::file);
    if (known == report.regressions.end()) {
      report.regressions.push_back(each);
    } else if (!known->failure && (each.failure || is_well(*known))) {
      *known = each;
    }
  }
  if (report.canary.empty()) report.canary = shard.canary;
  if (report.example_page.empty()) report.example_page = shard.example_page;
  report.artifacts.insert(report.artifacts.end(), shard.artifacts.begin(), shard.artifacts.end());
  return {};
}

}  // namespace keelson::simulate
