// Tested by tests/tools/simulate/verdict_test.cc.
#include "scenarios/base/verdict/finding_json.h"

#include <boost/describe.hpp>
#include <boost/json.hpp>
#include <boost/mp11/algorithm.hpp>

#include "scenarios/base/verdict/baseline_fields.h"

// These names are members in the output of --json.
namespace keelson::sim {
BOOST_DESCRIBE_STRUCT(TrueTime, (), (ns))
}  // namespace keelson::sim

namespace keelson::programs {
BOOST_DESCRIBE_STRUCT(AcceptedFailure, (), (promise, reason, test))
}  // namespace keelson::programs

namespace keelson::scenarios {

BOOST_DESCRIBE_STRUCT(Quote, (), (source, lines))
BOOST_DESCRIBE_STRUCT(NeededFault, (), (name, machine))
BOOST_DESCRIBE_ENUM(NeededFaults::Proof, unknown, struck, partial, needed)
BOOST_DESCRIBE_STRUCT(NeededFaults, (), (proof, faults, script_lines))
BOOST_DESCRIBE_STRUCT(FailureFacts, (),
                      (test, machines, program, signal, place, reason, stack, output, needs,
                       causes))
BOOST_DESCRIBE_STRUCT(Failure, (), (oracle, message, fingerprint, at, facts))
BOOST_DESCRIBE_STRUCT(LineInFile, (), (file, number))
BOOST_DESCRIBE_STRUCT(Diagnosis, (),
                      (text, delay_ns, suspects, fault, is_cut_short, needs, delayed_lines))
BOOST_DESCRIBE_ENUM(Origin, seed, baseline, calibration, extra_run)
BOOST_DESCRIBE_ENUM(Sign, tested_command, inside_command, crash, early_exit, exit, gave_up,
                    uncaught, admits_bug, memory_error, blames_disk, blames_network, timed_out,
                    does_not_compile, killed, disk_error, damaged_disk, reset, after_fault,
                    after_action, during_action, after_timeout, slow_requests, passes_when_fast,
                    may_retry_start, one_power_loss, trial, beside_stored, ends_run, may_end_steps,
                    lost_peer, just_restarted, restart_policy, disturbed, beside_skipped)
BOOST_DESCRIBE_ENUM(Question, slowness, need, diagnosis, earlier_build)
BOOST_DESCRIBE_ENUM(Rule, none, trial, exit_code, may_crash, disk_error, stop, damage, action,
                    restart, reset, list, accept, slow_requests, timing, left_to_seeds, before)
BOOST_DESCRIBE_STRUCT(Ruling, (), (rule, entries, open))
BOOST_DESCRIBE_STRUCT(EarlierResult, (),
                      (is_found, can_pass, runs, then, now, is_divided, is_undecided,
                       is_in_new_test))
BOOST_DESCRIBE_STRUCT(Finding, (Failure),
                      (scenario, origin, seed, is_first, signs, fails_anyway, is_unfinished,
                       short_name, format, symptom, effort, request_delay_ns, answered, need,
                       diagnosis, before, decision, key, seeds))
BOOST_DESCRIBE_STRUCT(Ledger::Book, (),
                      (findings, seen, too_frequent, as_frequent_before, undecided))
BOOST_DESCRIBE_STRUCT(KnownCause, (), (fingerprint, cause, need))
BOOST_DESCRIBE_STRUCT(Policy, (), (list, rates, accepted))
BOOST_DESCRIBE_STRUCT(Coverage, (), (wording, chances, outcomes, seeds_for_all, struck))
BOOST_DESCRIBE_STRUCT(Turns, (), (seeds, cut_short))
BOOST_DESCRIBE_STRUCT(Findings, (),
                      (coverage, fingerprint_of_command, turns, changed_tests, endless_seeds,
                       overtakes))

namespace json = boost::json;

namespace {

constexpr int kFormatOfLedger = 1;

template <typename Type>
using MembersOf = boost::describe::describe_members<Type, boost::describe::mod_public |
                                                              boost::describe::mod_inherited>;

template <typename Type>
json::object write_members(const Type& value) {
  json::object object;
  boost::mp11::mp_for_each<MembersOf<Type>>(
      [&](auto member) { object[member.name] = json::value_from(value.*member.pointer); });
  return object;
}

// Boost.JSON itself refuses an object with more or fewer members.
template <typename Type>
Type read_members(const json::value& in) {
  Type value;
  boost::mp11::mp_for_each<MembersOf<Type>>([&](auto member) {
    auto& field = value.*member.pointer;
    if (const json::value* const written = in.as_object().if_contains(member.name))
      field = json::value_to<std::remove_reference_t<decltype(field)>>(*written);
  });
  return value;
}

}  // namespace

void tag_invoke(json::value_from_tag, json::value& out, const FailureFacts& facts) {
  out = write_members(facts);
}
FailureFacts tag_invoke(json::value_to_tag<FailureFacts>, const json::value& in) {
  return read_members<FailureFacts>(in);
}

void tag_invoke(json::value_from_tag, json::value& out, const Diagnosis& diagnosis) {
  out = write_members(diagnosis);
}
Diagnosis tag_invoke(json::value_to_tag<Diagnosis>, const json::value& in) {
  return read_members<Diagnosis>(in);
}

EarlierResult tag_invoke(json::value_to_tag<EarlierResult>, const json::value& in) {
  return read_members<EarlierResult>(in);
}

void tag_invoke(json::value_from_tag, json::value& out, const Finding& finding) {
  out = write_members(finding);
}
Finding tag_invoke(json::value_to_tag<Finding>, const json::value& in) {
  return read_members<Finding>(in);
}

void tag_invoke(json::value_from_tag, json::value& out, const Policy& policy) {
  out = write_members(policy);
}
Policy tag_invoke(json::value_to_tag<Policy>, const json::value& in) {
  return read_members<Policy>(in);
}

void tag_invoke(json::value_from_tag, json::value& out, const Findings& findings) {
  out = write_members(findings);
  out.as_object()["baseline"] = write_members(findings.baseline);
}
Findings tag_invoke(json::value_to_tag<Findings>, const json::value& in) {
  auto findings = read_members<Findings>(in);
  findings.baseline = read_members<Baseline>(in.at("baseline"));
  return findings;
}

json::value ledger_as_json(const Ledger& ledger) {
  json::object object = write_members(ledger.book());
  object["format"] = kFormatOfLedger;
  json::array& runs = object["runs"].emplace_array();
  for (const auto& [keys, seeds] : ledger.book().runs)
    runs.push_back(json::object{{"findings", json::value_from(keys)}, {"seeds", seeds}});
  return object;
}

std::optional<Ledger> ledger_in(const json::value& in) {
  if (in.at("format") != kFormatOfLedger) return std::nullopt;
  auto book = read_members<Ledger::Book>(in);
  for (const json::value& each : in.at("runs").as_array()) {
    book.runs[json::value_to<std::vector<std::string>>(each.at("findings"))] =
        each.at("seeds").to_number<std::uint64_t>();
  }
  return Ledger::of(std::move(book));
}

}  // namespace keelson::scenarios
