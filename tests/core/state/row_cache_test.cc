#include "core/state/row_cache.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::kv {
namespace {

TEST(RowCacheTest, ItKnowsARowUntilItIsForgotten) {
  RowCache cache(1 << 20);
  EXPECT_FALSE(cache.find(1, "a"));
  cache.remember(1, "a", {.version = 7, .value = "seven"});
  cache.remember(1, "absent", {});
  cache.remember(1, "empty", {.version = 8, .value = ""});
  cache.remember(1, "unread", {.version = 9});

  EXPECT_EQ(cache.find(1, "a").value().version, 7U);
  EXPECT_EQ(cache.find(1, "a").value().value, "seven");
  EXPECT_EQ(cache.find(1, "absent").value().version, std::nullopt);
  EXPECT_EQ(cache.find(1, "empty").value().value, "");
  EXPECT_EQ(cache.find(1, "unread").value().value, std::nullopt);
  EXPECT_FALSE(cache.find(2, "a"));

  for (const char* const key : {"a", "absent", "empty", "unread", "unknown"}) {
    cache.forget(1, key);
    EXPECT_FALSE(cache.find(1, key));
  }
  EXPECT_EQ(cache.bytes(), 0U);
}

TEST(RowCacheTest, OfALargeValueOnlyTheVersionIsKept) {
  RowCache cache(1 << 20);
  const Bytes largest(RowCache::kValueBytesMax, 'x');
  cache.remember(1, "a", {.version = 1, .value = largest});
  EXPECT_EQ(cache.find(1, "a").value().value, largest);
  cache.remember(1, "a", {.version = 2, .value = largest + "x"});
  EXPECT_EQ(cache.find(1, "a").value().version, 2U);
  EXPECT_EQ(cache.find(1, "a").value().value, std::nullopt);
}

TEST(RowCacheTest, ItStaysWithinItsLimit) {
  constexpr std::size_t kLimit = 2000;
  RowCache cache(kLimit);
  for (std::size_t size = 0; size < 1000; ++size) {
    const std::string key = std::to_string(size);
    cache.remember(1, key, {.version = 1, .value = Bytes(size, 'x')});
    ASSERT_TRUE(cache.find(1, key));
    ASSERT_LE(cache.bytes(), kLimit);
  }
  cache.remember(1, "999", {.version = 2, .value = Bytes(kLimit, 'x')});
  EXPECT_FALSE(cache.find(1, "999")) << "the old row must not outlive a new one that does not fit";
}

}  // namespace
}  // namespace keelson::kv
