// Simulations as GoogleTest tests. Other projects include this file as <keelson/test.h>, and link
// keelson::gtest and GoogleTest. docs/testing/library.md is the tutorial.
//
//   KEELSON_TEST(Counter, OnlyGrows) {
//     context.world.add_machine("server").start([](keelson::Env& env) { EXPECT_EQ(...); });
//     context.run_for(std::chrono::seconds(3));
//   }
#pragma once

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <tuple>
#include <type_traits>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "scenarios/faults/nemesis.h"
#include "scenarios/property/fault_plans.h"
#include "scenarios/property/workloads.h"
#include "sim/network/sim_network.h"
#include "tools/gtest/simulation.h"

// The body runs once for each seed, in a new world and a new process. It has a
// scenarios::RunContext named `context`.
#define KEELSON_TEST(suite, name) KEELSON_PROPERTY(suite, name, ())

// The same, but rapidcheck generates and shrinks the parameters, such as (int n, std::string key).
#define KEELSON_PROPERTY(suite, name, parameters)               \
  KEELSON_DEFINE_TEST(suite, name, parameters, ::testing::Test, \
                      ::testing::internal::GetTestTypeId())

// These two have a fixture. It is set up once, and each run gets a copy of it.
#define KEELSON_TEST_F(fixture, name) KEELSON_PROPERTY_F(fixture, name, ())
#define KEELSON_PROPERTY_F(fixture, name, parameters) \
  KEELSON_DEFINE_TEST(fixture, name, parameters, fixture, ::testing::internal::GetTypeId<fixture>())

// The rest of this file is what the macros need.

#define KEELSON_WITH_CONTEXT(...) \
  ([[maybe_unused]] ::keelson::scenarios::RunContext & context __VA_OPT__(, ) __VA_ARGS__)

// NOLINTBEGIN(bugprone-macro-parentheses)
#define KEELSON_DEFINE_TEST(suite, name, parameters, fixture, fixture_id)         \
  struct suite##_##name : fixture {                                               \
    void simulate KEELSON_WITH_CONTEXT parameters;                                \
  };                                                                              \
  GTEST_TEST_(suite, name, suite##_##name, fixture_id) {                          \
    ::keelson::gtest::keep_label("\001keelson test 1: " #suite "." #name);        \
    ::keelson::gtest::run_test<suite##_##name>(*this, &suite##_##name::simulate); \
  }                                                                               \
  void suite##_##name::simulate KEELSON_WITH_CONTEXT parameters
// NOLINTEND(bugprone-macro-parentheses)

namespace keelson::gtest {

// Hands the results of EXPECT and ASSERT to the run, in place of GoogleTest.
class AssertionRelay : public ::testing::ScopedFakeTestPartResultReporter {
 public:
  AssertionRelay() : ScopedFakeTestPartResultReporter(nullptr) {}

  void ReportTestPartResult(const ::testing::TestPartResult& result) override {
    if (result.skipped()) skip_run(result.message());
    if (result.failed()) fail_run(result.file_name(), result.line_number(), result.message());
  }
};

// keelson-sim finds the tests of a program by their labels, so no optimiser may drop one.
inline void keep_label(const char* label) {
  [[maybe_unused]] const char* volatile kept = label;
}

inline bool has_test(const std::string& name) {
  const ::testing::UnitTest& all = *::testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const ::testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int k = 0; k < suite.total_test_count(); ++k) {
      if (std::string(suite.name()) + "." + suite.GetTestInfo(k)->name() == name) return true;
    }
  }
  return false;
}

template <typename Test, typename... Parameters>
void run_test(Test& test, void (Test::*body)(scenarios::RunContext&, Parameters...)) {
  const ::testing::TestInfo& info = *::testing::UnitTest::GetInstance()->current_test_info();
  const auto run = [&](scenarios::RunContext& context) {
    AssertionRelay relay;
    // Braces draw the arguments from left to right with every compiler.
    std::tuple<std::decay_t<Parameters>...> arguments{
        *rc::gen::arbitrary<std::decay_t<Parameters>>()...};
    std::apply([&](auto&... each) { (test.*body)(context, std::forward<Parameters>(each)...); },
               arguments);
  };
  const TestVerdict verdict = run_seeds({std::string(info.test_suite_name()) + "." + info.name(),
                                         run, has_test, ::testing::Test::HasFailure()});
  if (verdict.ending == Ending::failed) ADD_FAILURE_AT(info.file(), info.line()) << verdict.text;
  if (verdict.ending == Ending::skipped) GTEST_SKIP() << verdict.text;
}

}  // namespace keelson::gtest
