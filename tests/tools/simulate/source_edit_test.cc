#include "tools/simulate/gate/source_edit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/algorithm/string/replace.hpp>

namespace keelson::simulate {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;

constexpr const char* kTill = R"(class Till:
    def add(self, cents):
        before = self.cents
        self.cents = before + cents

    def total(self):
        total = self.cents
        return total

    def count(self):
        return self.calls
)";

constexpr const char* kTests = R"(class TillTest(TestCase):
    def test_two(self):
        till = Till()
        race(till.add)
        self.assertEqual(till.total(), 10)
        self.assertTrue(till.total() > 0)


class DrawerTest(TestCase):
    def test_sum(self):
        drawer = Drawer(3)
        drawer.open()
        it("opens at once", drawer)
        drawer.close()
)";

Sources shop() {
  return {{"till.py", kTill}, {"tests/test_till.py", kTests}};
}

using Replacements = std::vector<std::pair<std::string, std::string>>;

// It replaces in the paths too.
SourceEdit edit_of(const Replacements& replacements) {
  Sources present;
  for (const auto& file : shop()) {
    auto [path, text] = std::pair<std::string, std::string>(file);
    for (const auto& [old, replacement] : replacements) {
      boost::replace_all(path, old, replacement);
      boost::replace_all(text, old, replacement);
    }
    present[path] = text;
  }
  return {shop(), present};
}

TEST(SourceEditTest, ARenamedTestHasItsEarlierName) {
  const struct {
    Replacements edit;
    const char* now;
    const char* then;
  } rows[] = {
      {{{"test_two", "test_race"}},
       "test_race (TillTest.test_race)",
       "test_two (TillTest.test_two)"},
      {{{"test_two", "test_sum"}}, "TillTest.test_sum", "TillTest.test_two"},
      {{{"TillTest", "CashTest"}}, "CashTest::test_two", "TillTest::test_two"},
      {{{"test_till", "test_cash"}},
       "tests/test_cash.py::test_two",
       "tests/test_till.py::test_two"},
      {{{"tests/", "tests/unit/"}}, "tests.unit.test_till.TillTest", "tests.test_till.TillTest"},
      {{{"tests/", "tests/unit/"}}, "unit.test_till.TillTest", "test_till.TillTest"},
      {{{"opens at once", "is quick"}}, "drawer > is quick", "drawer > opens at once"},
      {{{"opens at once", "is quick"}}, "TestDrawer/is_quick", "TestDrawer/opens_at_once"},
      {{{"test_till", "test_cash"}, {"TillTest", "CashTest"}, {"test_two", "test_race"}},
       "test_cash.CashTest.test_race",
       "test_till.TillTest.test_two"}};
  for (const auto& row : rows) {
    const SourceEdit edit = edit_of(row.edit);
    EXPECT_THAT(edit.earlier_names(row.now), Contains(row.then));
    EXPECT_EQ(edit.earlier_names(row.now).front(), row.now);
    EXPECT_FALSE(edit.is_new_test(row.now)) << row.now;
  }
}

TEST(SourceEditTest, ATestOfGoFollowsThePathOfItsModule) {
  for (const char* const line :
       {"module a.org/till/v2\n", "// x\r\nmodule \"a.org/till/v2\"\r\n"}) {
    const SourceEdit edit({{"go.mod", "module a.org/till\n"}}, {{"go.mod", line}});
    EXPECT_THAT(edit.earlier_names("a.org/till/v2/sum.TestTwo"),
                Contains("a.org/till/sum.TestTwo"));
    EXPECT_THAT(edit.earlier_names("a.org/hall.TestTwo"), ElementsAre("a.org/hall.TestTwo"));
  }
}

TEST(SourceEditTest, OnlyARenameKeepsTheCauseOfAnEditedStatement) {
  EXPECT_THAT(edit_of({{"total(", "sum("}}).earlier_causes("`sum == till.sum()`"),
              Contains("`sum == till.total()`"));
  EXPECT_THAT(edit_of({{"assertEqual", "assertSame"}}).earlier_causes("`assertSame(a)`"),
              Contains("`assertEqual(a)`"));
  EXPECT_THAT(edit_of({{".total(", ".count("}}).earlier_causes("`till.count()`"),
              ElementsAre("`till.count()`"));
  EXPECT_THAT(edit_of({{"10", "11"}}).earlier_causes("`total(), 11`"),
              ElementsAre("`total(), 11`"));
}

TEST(SourceEditTest, ANameThatStaysIsOnlyAPossibleOne) {
  const SourceEdit edit = edit_of({{"race(till.add", "race(till.count"}});
  EXPECT_THAT(edit.possible_names("TestTill/count"), Contains("TestTill/add"));
  EXPECT_THAT(edit.earlier_names("TestTill/count"), ElementsAre("TestTill/count"));
}

TEST(SourceEditTest, ATestDoesNotInheritTheNameOfADeletedOne) {
  Sources earlier = shop();
  earlier["run.py"] = "run(test_two)\n";
  Sources present = shop();
  present["run.py"] = "run(test_sum)\n";
  boost::replace_all(present.at("tests/test_till.py"), "    def test_two(self):\n", "");
  const SourceEdit edit(earlier, present);
  EXPECT_THAT(edit.possible_names("test_sum"), Contains("test_two"));
  EXPECT_THAT(edit.earlier_names("test_sum"), ElementsAre("test_sum"));
}

TEST(SourceEditTest, ACopyOfATestIsNew) {
  const std::string copy =
      "    def test_three(self):\n        till = Till()\n        race(till.add)\n";
  const SourceEdit edit = edit_of({{"    def test_two", copy + "    def test_two"}});
  EXPECT_TRUE(edit.is_new_test("TillTest.test_three"));
  EXPECT_FALSE(edit.is_new_test("TillTest.test_two"));
  EXPECT_FALSE(edit.is_new_test("TillTest.test_two[made_at_run_time]"));
  EXPECT_FALSE(SourceEdit({}, shop()).is_new_test("TillTest.test_two"));
}

TEST(SourceEditTest, ALineIsFoundAgainUnlessItIsNew) {
  const struct {
    Replacements edit;
    scenarios::LineInFile now;
    int then;
  } rows[] = {{{{"Drawer", "Box"}}, {"/src/shop/till.py", 4}, 4},
              {{{"class Till:", "import os\n\nclass Till:"}}, {"./till.py", 6}, 4},
              {{{"before", "old"}}, {"till.py", 4}, 4},
              {{{"till.py", "cash.py"}}, {"/src/cash.py", 3}, 3},
              {{{"before + cents", "before\n        self.cents += cents"}}, {"till.py", 5}, 0},
              {{}, {"/usr/lib/threading.py", 4}, 0}};
  for (const auto& row : rows) {
    const auto pair = edit_of(row.edit).find_again(row.now);
    EXPECT_EQ(pair ? pair->then.number : 0, row.then) << row.now.file << ":" << row.now.number;
    EXPECT_TRUE(!pair || pair->then.file == "till.py");
  }
}

}  // namespace
}  // namespace keelson::simulate
