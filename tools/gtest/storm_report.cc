// Tested by tests/tools/gtest/test_blame.py.
#include "tools/gtest/storm_report.h"

#include <algorithm>
#include <string_view>

#include "core/base/number.h"
#include "scenarios/base/script_failure.h"
#include "sim/machine.h"

namespace keelson::gtest {

namespace {

// The storm makes these checks for the test. They are the beginnings of fingerprints.
constexpr std::string_view kChecksOfTest[] = {"invariant/", "liveness/script",
                                              "vacuity/the test never called run()"};

void copy_failure(const scenarios::Failure& failure, scenarios::Report& to) {
  const std::string kind = failure.fingerprint.substr(failure.oracle.size() + 1);
  to.fail(failure.oracle, kind, failure.message, failure.at, failure.facts);
}

}  // namespace

bool is_node_of_storm(const sim::Machine& machine) {
  return machine.name().starts_with('n') && parse_number(machine.name().substr(1));
}

StormReport::StormReport(scenarios::RunContext& of_test)
    : context_{.world = of_test.world,
               .choices = of_test.choices,
               .report = report_,
               .watcher = of_test.watcher,
               .limits = of_test.limits,
               .trial = of_test.trial,
               .script = of_test.script} {
  if (const auto& earlier = of_test.report.failure()) {
    first_to_fail_ = &of_test.report;
    copy_failure(*earlier, report_);
  }
  forward_failures(of_test.report, report_);
  forward_failures(report_, of_test.report);
}

void StormReport::forward_failures(scenarios::Report& from, scenarios::Report& to) {
  from.set_excuse([this, &from, &to](const scenarios::Failure& failure) {
    if (first_to_fail_ != nullptr) return false;
    first_to_fail_ = &from;
    copy_failure(failure, to);
    return false;
  });
}

simulate::Blame StormReport::blame_for_failure() const {
  const auto& failure = report_.failure();
  const auto is_it = [&](std::string_view check) {
    return failure && failure->fingerprint.starts_with(check);
  };
  const bool is_of_test = first_to_fail_ != &report_ || is_failure_of_script(report_) ||
                          std::ranges::any_of(kChecksOfTest, is_it);
  return is_of_test ? simulate::Blame::check_of_test : simulate::Blame::keelson;
}

simulate::Blame StormReport::blame_for_crash() const {
  const sim::Machine* const machine = context_.world.running();
  const bool is_node = machine != nullptr && is_node_of_storm(*machine);
  return is_node ? simulate::Blame::keelson : simulate::Blame::code_of_test;
}

}  // namespace keelson::gtest
