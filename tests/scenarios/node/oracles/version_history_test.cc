#include "scenarios/node/oracles/version_history.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {
namespace {

class VersionHistoryTest : public testing::Test {
 protected:
  void put(const std::string& etag, const std::string& id) {
    history_.has_put(history_.put("a", etag), Outcome::ok, id);
  }
  static SeenVersion seen(const std::string& id, const std::string& etag, bool is_latest = false) {
    return {.key = "a", .id = id, .etag = etag, .is_latest = is_latest};
  }
  // What is wrong with these versions, if nobody writes meanwhile.
  std::string judge(const std::vector<SeenVersion>& versions) {
    return history_.listed(versions, history_.now(), /*is_quiet=*/true).value_or("");
  }

  VersionHistory history_;
};

TEST_F(VersionHistoryTest, AListingHasEachVersionThatLastsOnceAndInOrder) {
  put("one", "v1");
  put("two", "v2");
  EXPECT_EQ(judge({seen("v2", "two", true), seen("v1", "one")}), "");
  EXPECT_EQ(judge({seen("v2", "two", true)}), "a v1 is not listed");
  EXPECT_EQ(judge({seen("v1", "one", true), seen("v2", "two")}), "listed as older than v1: a v2");
  EXPECT_EQ(judge({seen("v2", "two", true), seen("v2", "two"), seen("v1", "one")}),
            "listed twice: a v2");
  EXPECT_EQ(judge({seen("v2", "two", true), seen("v1", "one", true)}), "two are latest: a v1");
  EXPECT_EQ(judge({seen("v2", "one", true), seen("v1", "one")}), "listed with another ETag: a v2");
  history_.removes("a", "v1");
  EXPECT_EQ(judge({seen("v2", "two", true), seen("v1", "one")}), "") << "it may still be there";
  history_.has_removed("a", "v1");
  EXPECT_EQ(judge({seen("v2", "two", true)}), "");
  EXPECT_EQ(judge({seen("v2", "two", true), seen("v1", "one")}), "removed, and listed: a v1");
}

TEST_F(VersionHistoryTest, AVersionThatIsPutDuringAListingMayFollowOnlyARemovedOne) {
  put("one", "v1");
  const VersionHistory::Moment since = history_.now();
  const std::size_t late = history_.put("a", "two");
  const std::vector<SeenVersion> pages{seen("v1", "one", true), seen("v2", "two")};
  VersionHistory without_removal = history_;
  without_removal.has_put(late, Outcome::ok, "v2");
  EXPECT_TRUE(without_removal.listed(pages, since, /*is_quiet=*/false));
  history_.removes("a", "v1");
  history_.has_put(late, Outcome::ok, "v2");
  EXPECT_FALSE(history_.listed(pages, since, /*is_quiet=*/false));
  EXPECT_TRUE(history_.listed(pages, history_.now(), /*is_quiet=*/false));
}

TEST_F(VersionHistoryTest, AVersionThatLastsCanBeRead) {
  put("one", "v1");
  EXPECT_FALSE(history_.read_version("a", "v1", "one", history_.now()));
  EXPECT_TRUE(history_.read_version("a", "v1", "two", history_.now()));
  EXPECT_TRUE(history_.read_version("a", "v1", std::nullopt, history_.now()));
  put("two", "v2");
  EXPECT_FALSE(history_.read_current("a", seen("v2", "two"), history_.now()));
  EXPECT_TRUE(history_.read_current("a", seen("v1", "one"), history_.now()));
  EXPECT_TRUE(history_.read_current("a", std::nullopt, history_.now()));
}

TEST_F(VersionHistoryTest, OnlyAWriteOfUnknownOutcomeExplainsAnUnknownVersion) {
  history_.has_put(history_.put("a", "refused"), Outcome::fail, "");
  history_.has_put(history_.put("a", "open"), Outcome::unknown, "");
  EXPECT_TRUE(history_.read_current("a", seen("v1", "refused"), history_.now()));
  EXPECT_FALSE(history_.read_current("a", seen("v1", "open"), history_.now()));
}

TEST_F(VersionHistoryTest, TheNullVersionStaysUntilItIsReplacedOrRemoved) {
  put("one", "");
  put("two", "");
  EXPECT_TRUE(history_.read_version("a", "null", "one", history_.now()));
  EXPECT_TRUE(history_.read_version("a", "null", std::nullopt, history_.now()));
  EXPECT_EQ(judge({}), "a null is not listed");
  history_.removes("a", "null");
  EXPECT_FALSE(history_.read_version("a", "null", std::nullopt, history_.now()));
}

TEST_F(VersionHistoryTest, TheNullVersionIsNotReplacedWhileVersionsAreOn) {
  put("before", "");
  const std::size_t in_flight = history_.put("a", "late");
  history_.is_enabled();
  EXPECT_FALSE(history_.read_version("a", "null", "before", history_.now()));
  history_.has_put(in_flight, Outcome::ok, "");
  EXPECT_TRUE(history_.read_version("a", "null", "late", history_.now()));
}

TEST_F(VersionHistoryTest, TheNullVersionIsReplacedWhileTheyAreSuspended) {
  put("before", "");
  history_.is_enabled();
  EXPECT_FALSE(history_.read_version("a", "null", "before", history_.now()));
  history_.suspends();
  put("after", "null");
  EXPECT_FALSE(history_.read_version("a", "null", "after", history_.now()));
}

TEST_F(VersionHistoryTest, AnUnansweredSuspensionTakesEffectLateButOnlyOnce) {
  put("before", "");
  history_.may_suspend_late();
  history_.is_enabled();
  EXPECT_FALSE(history_.read_version("a", "null", "before", history_.now()));
  put("own", "v1");
  EXPECT_TRUE(history_.was_enabled(history_.now()));
  put("late", "null");
  EXPECT_FALSE(history_.was_enabled(history_.now()));
  EXPECT_FALSE(history_.read_version("a", "null", "late", history_.now()));

  history_.is_enabled();
  EXPECT_FALSE(history_.read_version("a", "null", "late", history_.now()));
  put("again", "null");
  EXPECT_TRUE(history_.was_enabled(history_.now()));
  EXPECT_TRUE(history_.read_version("a", "null", "again", history_.now()));
}

}  // namespace
}  // namespace keelson::scenarios
