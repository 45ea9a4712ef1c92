// KEELSON_TEST and its siblings. Only this file knows GoogleTest. Users include test.h or storm.h.
#pragma once

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <rapidcheck.h>

#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <vector>

#include "tools/gtest/simulation.h"

// The body runs once for each seed, in a new world and a new process. It has a
// scenarios::RunContext named `context`.
#define KEELSON_TEST(suite, name) KEELSON_PROPERTY(suite, name, ())

// The same, but rapidcheck generates and shrinks the parameters, such as (int n, std::string key).
#define KEELSON_PROPERTY(suite, name, parameters)               \
  KEELSON_DEFINE_TEST(suite, name, parameters, ::testing::Test, \
                      ::testing::internal::GetTestTypeId())

// These two have a fixture. Each run builds it, sets it up, tears it down and destroys it.
#define KEELSON_TEST_F(fixture, name) KEELSON_PROPERTY_F(fixture, name, ())
#define KEELSON_PROPERTY_F(fixture, name, parameters) \
  KEELSON_DEFINE_TEST(fixture, name, parameters, fixture, ::testing::internal::GetTypeId<fixture>())

// The rest of this file is what the macros need.

#define KEELSON_WITH_CONTEXT(...) \
  ([[maybe_unused]] ::keelson::scenarios::RunContext & context __VA_OPT__(, ) __VA_ARGS__)

// NOLINTBEGIN(bugprone-macro-parentheses)
#define KEELSON_DEFINE_TEST(suite, name, parameters, fixture, fixture_id)          \
  struct suite##_##name : fixture {                                                \
    void TestBody() override {}                                                    \
    void simulate KEELSON_WITH_CONTEXT parameters;                                 \
  };                                                                               \
  GTEST_TEST_(suite, name, ::keelson::gtest::SuiteOf<fixture>, fixture_id) {       \
    ::keelson::gtest::keep_label("\001keelson test 1: " #suite "." #name);         \
    ::keelson::gtest::run_with(::keelson::gtest::FixtureOf<suite##_##name>::make); \
  }                                                                                \
  void suite##_##name::simulate KEELSON_WITH_CONTEXT parameters
// NOLINTEND(bugprone-macro-parentheses)

namespace keelson::gtest {

// GoogleTest has no way to release the lock under which it reports a result. Only an explicit
// instantiation may name that private member.
namespace {  // NOLINT(google-build-namespaces, cert-dcl59-cpp)
struct LockOfResults {
  friend ::testing::internal::Mutex& lock_of(LockOfResults);
};
template <auto kMember>
struct ExposedLock {
  friend ::testing::internal::Mutex& lock_of(LockOfResults) {
    return ::testing::UnitTest::GetInstance()->*kMember;
  }
};
template struct ExposedLock<&::testing::UnitTest::mutex_>;
}  // namespace

// Hands the results of EXPECT and ASSERT to the run, in place of GoogleTest.
class AssertionRelay : public ::testing::ScopedFakeTestPartResultReporter {
 public:
  AssertionRelay() : ScopedFakeTestPartResultReporter(INTERCEPT_ALL_THREADS, nullptr) {}

  void ReportTestPartResult(const ::testing::TestPartResult& result) override {
    reporting_thread_ = pthread_self();
    if (result.skipped()) skip_run(result.message());
    if (result.failed()) fail_run(result.file_name(), result.line_number(), result.message());
    reporting_thread_ = {};
  }

  // A run that ends within a report never returns to it, but its fixture may report more.
  void abandon_report() {
    if (pthread_equal(reporting_thread_, pthread_self()) == 0) return;
    reporting_thread_ = {};
    new (&lock_of(LockOfResults()))::testing::internal::Mutex();
  }

 private:
  pthread_t reporting_thread_ = {};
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
      if (full_name(suite.name(), suite.GetTestInfo(k)->name()) == name) return true;
    }
  }
  return false;
}

// GoogleTest builds this in place of the fixture, and so runs only what the whole suite shares.
template <typename Fixture>
struct SuiteOf : ::testing::Test {
  using Shared = ::testing::internal::SuiteApiResolver<Fixture>;

  static void SetUpTestSuite() {  // NOLINT(readability-identifier-naming)
    if (const auto set_up = Shared::GetSetUpCaseOrSuite(__FILE__, __LINE__)) set_up();
  }
  static void TearDownTestSuite() {  // NOLINT(readability-identifier-naming)
    if (const auto tear_down = Shared::GetTearDownCaseOrSuite(__FILE__, __LINE__)) tear_down();
  }
};

// A fixture may make these two private, so they are reached through its base.
struct FixtureSteps : ::testing::Test {
  static void set_up(::testing::Test& test) { (test.*&FixtureSteps::SetUp)(); }
  static void tear_down(::testing::Test& test) { (test.*&FixtureSteps::TearDown)(); }
};

template <typename Test, typename... Parameters>
void call_with_drawn_arguments(Test& test,
                               void (Test::*body)(scenarios::RunContext&, Parameters...),
                               scenarios::RunContext& context) {
  // Braces draw the arguments from left to right with every compiler.
  std::tuple<std::decay_t<Parameters>...> arguments{
      *rc::gen::arbitrary<std::decay_t<Parameters>>()...};
  std::apply([&](auto&... each) { (test.*body)(context, std::forward<Parameters>(each)...); },
             arguments);
}

template <typename Test>
class FixtureOf final : public RunFixture {
 public:
  static std::unique_ptr<RunFixture> make() { return std::unique_ptr<RunFixture>(new FixtureOf); }

  void set_up() override { FixtureSteps::set_up(*test_); }
  void run(scenarios::RunContext& context) override {
    call_with_drawn_arguments(*test_, &Test::simulate, context);
  }
  void tear_down() override {
    relay_.abandon_report();
    FixtureSteps::tear_down(*test_);
    const std::vector<void*> pointers = words_of(&*test_, sizeof(Test));
    test_.reset();
    verify_surviving_mocks(pointers);
  }

 private:
  AssertionRelay relay_;  // It comes first, because mocks report when they are destroyed.
  std::optional<Test> test_{std::in_place};
};

// Completes `test` with what GoogleTest knows, runs its seeds, and reports the verdict.
inline void run_as_present_test(SimulatedTest test) {
  const ::testing::TestInfo& info = *::testing::UnitTest::GetInstance()->current_test_info();
  test.name = full_name(info.test_suite_name(), info.name());
  test.has_test = has_test;
  test.has_fixture_failed = ::testing::Test::HasFailure();
  const TestVerdict verdict = run_seeds(test);
  if (verdict.ending == Ending::failed) ADD_FAILURE_AT(info.file(), info.line()) << verdict.text;
  if (verdict.ending == Ending::skipped) GTEST_SKIP() << verdict.text;
}

inline void run_with(std::unique_ptr<RunFixture> (*make_fixture)()) {
  run_as_present_test({.name = {}, .body = {}, .make_fixture = make_fixture});
}

// For macros of your own: each run gets a copy of an object that exists already.
template <typename Test, typename... Parameters>
void run_test(Test& test, void (Test::*body)(scenarios::RunContext&, Parameters...)) {
  const auto run = [&](scenarios::RunContext& context) {
    AssertionRelay relay;
    call_with_drawn_arguments(test, body, context);
  };
  run_as_present_test({.name = {}, .body = run});
}

}  // namespace keelson::gtest
