// Marks, the steps of suites, and tests with parameters or types. test_marks.py, test_macros.py and
// test_instances.py check what they print.
#include <keelson/test.h>

#include <cstdio>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

KEELSON_PROPERTY(Marks, AreCounted, (bool is_odd), .must_reach = {"tagged", "in a machine"}) {
  RC_TAG("tagged", 7);
  RC_CLASSIFY(is_odd);
  RC_CLASSIFY(!is_odd, std::string("even"));
  context.report.reached("twice", 2);
  context.world.add_machine("n1").start([](Env& env) { SOMETIMES(env.marks, "in a machine"); });
  context.run_for(1ms);
}

KEELSON_TEST(Marks, AreMissed, .must_reach = {"met", "missed"}) {
  RC_TAG("met");
}

KEELSON_TEST(Marks, AreMany) {
  for (int tag = 0; tag < 100; ++tag) RC_TAG(tag);
}

class WithSuiteSteps : public testing::Test {
 protected:
  static void SetUpTestSuite() { std::puts("suite: up"); }
  static void TearDownTestSuite() { std::puts("suite: down"); }
};
KEELSON_TEST_F(WithSuiteSteps, Runs, .seeds = 2) {}

class WithOldSuiteSteps : public testing::Test {
 protected:
  static void SetUpTestCase() { std::puts("suite: up"); }
  static void TearDownTestCase() { std::puts("suite: down"); }
};
KEELSON_TEST_F(WithOldSuiteSteps, Runs, .seeds = 2) {}

struct Limit : testing::TestWithParam<int> {
  void SetUp() override { limit = GetParam(); }
  int limit = 0;
};

KEELSON_PROPERTY_P(Limit, IsKept, (), .seeds = 20) {
  RC_TAG(limit);
  EXPECT_LT(*rc::gen::inRange(0, 100), GetParam());
}

TEST_P(Limit, IsNoSimulation) {
  EXPECT_EQ(limit, GetParam());
}

INSTANTIATE_TEST_SUITE_P(Some, Limit, testing::Values(100, 10));

template <typename Number>
struct Sum : testing::Test {
  Number sum = 0;
};
using Numbers = testing::Types<std::uint32_t, std::uint8_t>;
TYPED_TEST_SUITE(Sum, Numbers, );

KEELSON_TYPED_PROPERTY(Sum, HasRoom, (std::uint8_t term), .seeds = 20) {
  this->sum = static_cast<TypeParam>(255 + term);
  EXPECT_GE(this->sum, 255U);
}

}  // namespace
}  // namespace keelson::scenarios
