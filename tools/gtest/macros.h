// KEELSON_TEST and its siblings. Only this file knows GoogleTest. Users include test.h or storm.h.
#pragma once

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <unistd.h>

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "sim/tripwire/real_ids.h"
#include "tools/gtest/fiber_trace.h"
#include "tools/gtest/simulation.h"

// The body runs once for each seed, in a new world and a new process. It has a
// scenarios::RunContext named `context`. Fields of TestSettings may follow, such as .seeds = 1000.
#define KEELSON_TEST(suite, name, ...) KEELSON_PROPERTY(suite, name, (), __VA_ARGS__)

// The same, but rapidcheck generates and shrinks the parameters, such as (int n, std::string key).
#define KEELSON_PROPERTY(suite, name, parameters, ...)                                   \
  KEELSON_DEFINE_TEST(suite, name, parameters, ::testing::Test, GTEST_TEST(suite, name), \
                      __VA_ARGS__)

// These two have a fixture. Each run gets a fresh one, tears it down and destroys it.
#define KEELSON_TEST_F(fixture, name, ...) KEELSON_PROPERTY_F(fixture, name, (), __VA_ARGS__)
#define KEELSON_PROPERTY_F(fixture, name, parameters, ...)                                       \
  KEELSON_DEFINE_TEST(fixture, name, parameters, fixture, KEELSON_HEAD_OF_TEST_F(fixture, name), \
                      __VA_ARGS__)

// These two run for each value of INSTANTIATE_TEST_SUITE_P, which GetParam() returns.
#define KEELSON_TEST_P(fixture, name, ...) KEELSON_PROPERTY_P(fixture, name, (), __VA_ARGS__)
#define KEELSON_PROPERTY_P(fixture, name, parameters, ...) \
  KEELSON_DEFINE_TEST_P(fixture, name, parameters, __VA_ARGS__)

// These two run for each type of TYPED_TEST_SUITE, which the body knows as TypeParam.
#define KEELSON_TYPED_TEST(fixture, name, ...) \
  KEELSON_TYPED_PROPERTY(fixture, name, (), __VA_ARGS__)
#define KEELSON_TYPED_PROPERTY(fixture, name, parameters, ...) \
  KEELSON_DEFINE_TYPED_TEST(fixture, name, parameters, __VA_ARGS__)

// In a simulated run, a trace belongs to its fiber. Elsewhere this is GoogleTest's macro.
#undef SCOPED_TRACE
#define SCOPED_TRACE(message) \
  const ::keelson::gtest::ScopedTrace KEELSON_TRACE_NAME(__LINE__)(__FILE__, __LINE__, (message))

// The rest of this file is what the macros need.

#define KEELSON_WITH_CONTEXT(...) \
  ([[maybe_unused]] ::keelson::scenarios::RunContext & context __VA_OPT__(, ) __VA_ARGS__)

#define KEELSON_TRACE_NAME(line) KEELSON_TRACE_NAME_AT(line)
#define KEELSON_TRACE_NAME_AT(line) keelson_trace_##line

// NOLINTBEGIN(bugprone-macro-parentheses)

// GoogleTest's public ways to add a test all build its fixture, which only a run may do. So this
// macro, add_for_each_value() and add_for_each_type() use what TEST_F, TEST_P and TYPED_TEST use.
// tests/tools/gtest/test_newest_googletest.py tries them with the newest release.
#define KEELSON_HEAD_OF_TEST_F(fixture, name)                    \
  GTEST_TEST_(fixture, name, ::keelson::gtest::SuiteOf<fixture>, \
              ::testing::internal::GetTypeId<fixture>())

#define KEELSON_DEFINE_TEST(suite, name, parameters, fixture, head, ...)   \
  struct suite##_##name : fixture {                                        \
    void TestBody() override {}                                            \
    void simulate KEELSON_WITH_CONTEXT parameters;                         \
  };                                                                       \
  head {                                                                   \
    ::keelson::gtest::keep_label("\001keelson test 1: " #suite "." #name); \
    ::keelson::gtest::run_with<suite##_##name, fixture>({__VA_ARGS__});    \
  }                                                                        \
  void suite##_##name::simulate KEELSON_WITH_CONTEXT parameters

// GoogleTest gives the instances their names as the program starts, so the label has only the stem.
#define KEELSON_RUN_INSTANCE(suite, name, test, fixture, ...)                   \
  void TestBody() override {                                                    \
    ::keelson::gtest::keep_label("\001keelson instances 1: " #suite "." #name); \
    ::keelson::gtest::run_with<test, fixture>({__VA_ARGS__});                   \
  }

#define KEELSON_DEFINE_TEST_P(suite, name, parameters, ...)                                       \
  struct suite##_##name : suite {                                                                 \
    void TestBody() override {}                                                                   \
    void simulate KEELSON_WITH_CONTEXT parameters;                                                \
  };                                                                                              \
  struct suite##_##name##_Test : ::keelson::gtest::SuiteOf<suite>,                                \
                                 ::testing::WithParamInterface<suite::ParamType> {                \
    KEELSON_RUN_INSTANCE(suite, name, suite##_##name, suite, __VA_ARGS__)                         \
  };                                                                                              \
  [[maybe_unused]] static const bool suite##_##name##_is_added =                                  \
      ::keelson::gtest::add_for_each_value<suite, suite##_##name##_Test>(#suite, #name, __FILE__, \
                                                                         __LINE__);               \
  void suite##_##name::simulate KEELSON_WITH_CONTEXT parameters

#define KEELSON_DEFINE_TYPED_TEST(suite, name, parameters, ...)                                    \
  template <typename TypeParam>                                                                    \
  struct suite##_##name : suite<TypeParam> {                                                       \
    using TestFixture = suite<TypeParam>;                                                          \
    void TestBody() override {}                                                                    \
    void simulate KEELSON_WITH_CONTEXT parameters;                                                 \
  };                                                                                               \
  template <typename TypeParam>                                                                    \
  struct suite##_##name##_Test : ::keelson::gtest::SuiteOf<suite<TypeParam>> {                     \
    KEELSON_RUN_INSTANCE(suite, name, suite##_##name<TypeParam>, suite<TypeParam>, __VA_ARGS__)    \
  };                                                                                               \
  [[maybe_unused]] static const bool suite##_##name##_is_added =                                   \
      ::keelson::gtest::add_for_each_type<suite, suite##_##name##_Test, GTEST_TYPE_PARAMS_(suite), \
                                          GTEST_NAME_GENERATOR_(suite)>(#suite, #name, __FILE__,   \
                                                                        __LINE__);                 \
  template <typename TypeParam>                                                                    \
  void suite##_##name<TypeParam>::simulate KEELSON_WITH_CONTEXT parameters
// NOLINTEND(bugprone-macro-parentheses)

namespace keelson::gtest {

// GoogleTest has no way to release the lock under which it reports a result, or to note a result
// without printing it. Only an explicit instantiation may name those private members.
namespace {  // NOLINT(google-build-namespaces, cert-dcl59-cpp)
struct Private {
  friend void release_lock_of_results(Private);
  friend void add_result(Private, ::testing::TestResult& all, const ::testing::TestPartResult& one);
};
template <auto kLock, auto kAdd>
struct Exposed {
  friend void release_lock_of_results(Private) {
    std::construct_at(&(::testing::UnitTest::GetInstance()->*kLock));
  }
  friend void add_result(Private, ::testing::TestResult& all,
                         const ::testing::TestPartResult& one) {
    (all.*kAdd)(one);
  }
};
template struct Exposed<&::testing::UnitTest::mutex_, &::testing::TestResult::AddTestPartResult>;
}  // namespace

class ScopedTrace {
 public:
  template <typename Message>
  ScopedTrace(const char* file, int line, const Message& message) {
    const std::string text = (::testing::Message() << message).GetString();
    if (FiberTrace::is_needed()) {
      of_fiber_.emplace(file, line, text);
    } else {
      of_thread_.emplace(file, line, text);
    }
  }

 private:
  std::optional<FiberTrace> of_fiber_;
  std::optional<::testing::ScopedTrace> of_thread_;
};

// Hands the results of EXPECT and ASSERT to the run, in place of GoogleTest.
class AssertionRelay : public ::testing::ScopedFakeTestPartResultReporter {
 public:
  AssertionRelay() : ScopedFakeTestPartResultReporter(INTERCEPT_ALL_THREADS, nullptr) {}

  void ReportTestPartResult(const ::testing::TestPartResult& result) override {
    if (result.passed()) return;
    reporting_thread_ = sim::real_thread_id();
    if (!is_in_dead_process()) show_to_fixture(result);
    if (result.skipped()) skip_run(result.message());
    fail_run(result.file_name(), result.line_number(),
             FiberTrace::added_to(result.message()).c_str());
    reporting_thread_ = {};
  }

  // A run that ends within a report never returns to it, but its fixture may report more.
  void abandon_report() {
    if (reporting_thread_ != sim::real_thread_id()) return;
    reporting_thread_ = {};
    release_lock_of_results(Private());
  }

  // HasFailure() and its siblings then see the result, within this run.
  void show_to_fixture(const ::testing::TestPartResult& result) {
    if (test_ != nullptr)
      add_result(Private(), const_cast<::testing::TestResult&>(*test_->result()), result);
  }

 private:
  const ::testing::TestInfo* const test_ = ::testing::UnitTest::GetInstance()->current_test_info();
  pid_t reporting_thread_ = {};
};

// The test of GoogleTest that is under way.
class PresentTest final : public TestFramework {
 public:
  void relay_assertions() override {
    if (!relay_) relay_.emplace();
  }

  void prepare_tear_down(bool has_failed) override {
    if (!relay_) return;
    relay_->abandon_report();
    if (!has_failed || ::testing::Test::HasFailure()) return;
    relay_->show_to_fixture(
        {::testing::TestPartResult::kFatalFailure, "", -1, "the run has failed"});
  }

  std::vector<std::string> failures_of_tear_down(RunFixture& fixture) override {
    using Reporter = ::testing::ScopedFakeTestPartResultReporter;
    std::vector<std::string> failures;
    ::testing::TestPartResultArray results;
    try {
      const Reporter reporter(Reporter::INTERCEPT_ALL_THREADS, &results);
      fixture.tear_down();
    } catch (const std::exception& error) {
      failures.push_back(std::string("TearDown() has thrown: ") + error.what());
    }
    for (int i = 0; i < results.size(); ++i) {
      const ::testing::TestPartResult& each = results.GetTestPartResult(i);
      if (each.failed() && !is_of_unmet_expectation(each.message()))
        failures.push_back(::testing::PrintToString(each));
    }
    return failures;
  }

  bool has_ended() const override { return info_.result()->Failed() || info_.result()->Skipped(); }

  void report(const TestVerdict& verdict) override {
    if (verdict.ending == Ending::skipped) GTEST_SKIP() << verdict.text;
    if (verdict.ending != Ending::failed) return;
    const bool is_of_test = !verdict.blames_keelson;
    ADD_FAILURE_AT(is_of_test ? info_.file() : "Keelson", is_of_test ? info_.line() : -1)
        << verdict.text;
  }

  NamedTexts properties() const override {
    NamedTexts all;
    for (int i = 0; i < info_.result()->test_property_count(); ++i) {
      const ::testing::TestProperty& each = info_.result()->GetTestProperty(i);
      all.emplace(each.key(), each.value());
    }
    return all;
  }

  void record_property(const std::string& name, const std::string& text) override {
    ::testing::Test::RecordProperty(name, text);
  }

 private:
  const ::testing::TestInfo& info_ = *::testing::UnitTest::GetInstance()->current_test_info();
  std::optional<AssertionRelay> relay_;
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

// A fixture may make these steps protected, so they are reached through a subclass.
template <typename Fixture>
struct StepsOfSuite : Fixture {
  // GoogleTest still takes the names from before its release 1.10, unless it is built without them.
  static void set_up_suite() {
    Fixture::SetUpTestSuite();
    if constexpr (requires { Fixture::SetUpTestCase(); }) Fixture::SetUpTestCase();
  }
  static void tear_down_suite() {
    Fixture::TearDownTestSuite();
    if constexpr (requires { Fixture::TearDownTestCase(); }) Fixture::TearDownTestCase();
  }
};

// GoogleTest builds this in place of the fixture, and so runs only what the whole suite shares.
template <typename Fixture>
struct SuiteOf : ::testing::Test {
  // NOLINTBEGIN(readability-identifier-naming)
  static void SetUpTestSuite() { StepsOfSuite<Fixture>::set_up_suite(); }
  static void TearDownTestSuite() { StepsOfSuite<Fixture>::tear_down_suite(); }
  // NOLINTEND(readability-identifier-naming)
};

// These two register `Runner` as TEST_P and TYPED_TEST would register a subclass of the fixture.
template <typename Fixture, typename Runner>
bool add_for_each_value(const char* suite, const char* name, const char* file, int line) {
  ::testing::UnitTest::GetInstance()
      ->parameterized_test_registry()
      .GetTestSuitePatternHolder<Fixture>(suite, {file, line})
      ->AddTestPattern(suite, name, new ::testing::internal::TestMetaFactory<Runner>(),
                       {file, line});
  return true;
}

template <template <typename> class Fixture, template <typename> class Runner, typename Types,
          typename Names>
bool add_for_each_type(const char* suite, const char* name, const char* file, int line) {
  namespace internal = ::testing::internal;
  return internal::TypeParameterizedTest<Fixture, internal::TemplateSel<Runner>, Types>::Register(
      "", {file, line}, suite, name, 0, internal::GenerateNames<Names, Types>());
}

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
    FixtureSteps::tear_down(*test_);
    const std::vector<void*> pointers = words_of(&*test_, sizeof(Test));
    test_.reset();
    verify_surviving_mocks(pointers);
  }
  void verify_mocks() override { verify_mocks_in(&*test_, sizeof(Test)); }

 private:
  std::optional<Test> test_{std::in_place};
};

// Completes `test` with what GoogleTest knows, runs its seeds, and reports the verdict.
inline void run_as_present_test(SimulatedTest test) {
  const ::testing::TestInfo& info = *::testing::UnitTest::GetInstance()->current_test_info();
  test.name = full_name(info.test_suite_name(), info.name());
  test.has_test = has_test;
  test.has_fixture_failed = ::testing::Test::HasFailure();
  test.framework = std::make_shared<PresentTest>();
  run_seeds(test);
}

template <typename Test, typename Fixture>
void run_with(TestSettings settings) {
  run_as_present_test({.name = {},
                       .body = {},
                       .make_fixture = FixtureOf<Test>::make,
                       .is_fixture_empty = std::is_same_v<Fixture, ::testing::Test>,
                       .settings = std::move(settings)});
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
