#include "core/aws/repair_pass.h"

#include "tests/core/aws/repair_fixture.h"

namespace keelson::api {
namespace {

class RepairPassTest : public AdapterFixture {
 protected:
  FakeStore store_;
  Recoveries recoveries_{store_, chance_};
};

TEST(StrayTest, DataIsRemovedOnlyIfItsDeletionIsCertain) {
  using Fate = Stray::Fate;
  const std::pair<Stray, Fate> cases[] = {
      {{.has_mark = false, .is_catalogue_in_doubt = true}, Fate::remove},
      {{.has_mark = true, .has_copy = true, .is_deleted = true, .is_catalogue_in_doubt = true},
       Fate::remove},
      {{.has_mark = true, .has_copy = true}, Fate::remove},
      {{.has_mark = true, .has_copy = true, .is_catalogue_in_doubt = true}, Fate::restore},
      {{.has_mark = true, .has_copy = true, .are_marks_in_doubt = false}, Fate::restore},
      {{.has_mark = true, .is_catalogue_in_doubt = true}, Fate::keep},
      {{.has_mark = true}, Fate::keep},
  };
  for (const auto& one : cases) EXPECT_EQ(one.first.fate(), one.second) << &one - cases;
}

TEST_F(RepairPassTest, FindsThePrefixesOfOneServiceInAllSpreads) {
  for (const char* const key : {"a/q/11x", "a/q/11y", "a/q/22", "a/s3/11", "bbplain", "zzq/33x"}) {
    store_.values[key] = {"", 1};
  }
  recoveries_.note_moment();
  recoveries_.lose({"a/q/11y", "c"}, 1);
  recoveries_.repair([](RepairPass& pass) -> Result<void> {
    TRY(const auto found, pass.prefixes_of("q/", [](BytesView) { return std::size_t{6}; }));
    EXPECT_EQ(found, (std::vector<Bytes>{"a/q/11", "a/q/22", "zzq/33"}));
    EXPECT_TRUE(pass.is_torn(beginning_with("a/q/11")));
    EXPECT_FALSE(pass.is_torn(beginning_with("a/s3/")));
    EXPECT_FALSE(pass.is_in_doubt(beginning_with("zz")));
    return {};
  });
}

TEST_F(RepairPassTest, RowsComeWithTheirWholeValues) {
  store_.values["key"] = {Bytes(100'000, 'x'), 1};
  std::size_t bytes = 0;
  recoveries_.repair([&](RepairPass& pass) {
    return pass.for_each_row(beginning_with("k"), [&](const kv::ScannedRow& row) {
      bytes += row.value.value.size();
      return Result<void>();
    });
  });
  EXPECT_EQ(bytes, 100'000u);
}

TEST_F(RepairPassTest, AConflictIsTriedAgainAndACorruptRowIsOnlyReported) {
  int calls = 0;
  const auto findings = recoveries_.repair([&](RepairPass& pass) {
    return pass.attempt("table", "abc", [&]() -> Result<void> {
      return ++calls < 3 ? changed_during_repair() : Error{ErrorCode::corrupt, "cut short"};
    });
  });
  EXPECT_EQ(calls, 3);
  EXPECT_EQ(findings, Recoveries::Findings{"unreadable abc cut short"});
}

}  // namespace
}  // namespace keelson::api
