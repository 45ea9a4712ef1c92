#include "core/s3/objects/listing.h"

#include <gtest/gtest.h>

#include "core/s3/store/versions.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3ListingVersionsTest : public S3Fixture {
 protected:
  void set_versioning(const std::string& status) {
    EXPECT_EQ(
        ask("PUT", "/bucket?versioning", {},
            "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>")
            .status,
        200);
  }
  void put_as(const std::string& key, const std::string& body) {
    EXPECT_EQ(ask("PUT", "/bucket/" + key, {}, body).status, 200);
  }
  // Sizes tell versions apart: "a:3* a:2 a:marker b/". The markers of the next page go into `next`.
  std::string page(const std::string& query, std::string& next) {
    const XmlElement root = xml_of(ask("GET", "/bucket?versions" + query));
    std::string text;
    for (const XmlElement& each : root.children) {
      const bool is_marker = each.name == "DeleteMarker";
      if (each.name == "CommonPrefixes") text += std::string(each.get("Prefix")) + " ";
      if (!is_marker && each.name != "Version") continue;
      text += std::string(each.get("Key")) + ":" +
              (is_marker ? "marker" : std::string(each.get("Size"))) +
              (each.get("IsLatest") == "true" ? "* " : " ");
    }
    next.clear();
    if (root.get("IsTruncated") == "true") {
      next = "&key-marker=" + percent_encode(root.get("NextKeyMarker")) +
             "&version-id-marker=" + std::string(root.get("NextVersionIdMarker"));
    }
    return text;
  }
  std::string pages(const std::string& query) {
    std::string all, next;
    int count = 0;
    do {
      all += page(query + next, next);
    } while (!next.empty() && ++count < 100);
    return all;
  }
  void fill() {
    put_as("a", "1");
    put_as("b/1", "1");
    put_as("c", "1");
    set_versioning("Enabled");
    put_as("a", "22");
    put_as("a", "333");
    put_as("b/2", "1");
    put_as("b/2", "22");
    ask("DELETE", "/bucket/b/1");
    put_as("d", "1");
  }
};

constexpr const char* kVersions = "a:3* a:2 a:1 b/1:marker* b/1:1 b/2:2* b/2:1 c:1* d:1* ";

TEST_F(S3ListingVersionsTest, PagesOfAnySizeHaveEachVersionOnce) {
  fill();
  for (const char* size : {"1", "2", "3", "4", "5", "9", "1000"}) {
    EXPECT_EQ(pages(std::string("&max-keys=") + size), kVersions) << size;
  }
  EXPECT_EQ(pages("&max-keys=1&delimiter=/"), "a:3* a:2 a:1 b/ c:1* d:1* ");
  EXPECT_EQ(pages("&max-keys=1&prefix=b/"), "b/1:marker* b/1:1 b/2:2* b/2:1 ");
}

TEST_F(S3ListingVersionsTest, ABucketThatNeverHadVersionsShowsItsObjectsOnPagesOfAnySize) {
  for (const char* key : {"a", "a!", "b/1", "b/2", "c"}) put_as(key, "1");
  for (const char* size : {"1", "2", "3", "4", "5", "6"}) {
    const std::string limit = std::string("&max-keys=") + size;
    EXPECT_EQ(pages(limit), "a:1* a!:1* b/1:1* b/2:1* c:1* ") << size;
    EXPECT_EQ(pages(limit + "&prefix=b/"), "b/1:1* b/2:1* ") << size;
  }
  EXPECT_EQ(pages("&max-keys=1&delimiter=/"), "a:1* a!:1* b/ c:1* ");
}

TEST_F(S3ListingVersionsTest, AnyTextIsADelimiter) {
  fill();
  for (const char* delimiter : {"1", "2", "%C3%BF", "a", "%F0%9F%98%80"}) {
    EXPECT_EQ(pages(std::string("&prefix=a&delimiter=") + delimiter), "a:3* a:2 a:1 ") << delimiter;
  }
}

TEST_F(S3ListingVersionsTest, APageGoesOnBehindAVersionThatIsGone) {
  fill();
  set_versioning("Suspended");
  put_as("a", "4444");  // The version "null", instead of the oldest.
  std::string next;
  EXPECT_EQ(page("&max-keys=1", next), "a:4* ");
  put_as("a", "55555");
  EXPECT_EQ(page("&max-keys=2" + next, next), "a:3 a:2 ");
  const std::string id = next.substr(next.rfind('=') + 1);
  EXPECT_EQ(ask("DELETE", "/bucket/a?versionId=" + id).status, 204);
  EXPECT_EQ(page("&max-keys=1" + next, next), "b/1:marker* ");
}

// An object that gets a place while a page is put together is on it once.
TEST_F(S3ListingVersionsTest, NothingIsMissedWhileAPageIsMade) {
  put_as("a", "1");
  set_versioning("Enabled");
  int calls = 0;
  store_.before_call = [&] {
    if (++calls != 2) return;  // The first call has scanned the objects.
    store_.before_call = {};
    ObjectRecord old = *ObjectRecord::decode(store_.values[object_record_key("bucket", "a")].value);
    store_.values[place_key("bucket", "a", 0)] = {old.head.encode(), 50};
    old.head.place = 1;
    old.head.write = Bytes(kIdBytes, 'w');
    store_.values[place_key("bucket", "a", 1)] = {old.head.encode(), 50};
  };
  std::string next;
  EXPECT_EQ(page("", next), "a:1* a:1 ");
}

TEST_F(S3ListingVersionsTest, MarkersAreChecked) {
  EXPECT_EQ(error_of(ask("GET", "/bucket?versions&version-id-marker=null")), "400 InvalidArgument");
  EXPECT_EQ(error_of(ask("GET", "/bucket?versions&key-marker=a&version-id-marker=x")),
            "400 InvalidArgument");
  EXPECT_EQ(error_of(ask("GET", "/nobody?versions")), "404 NoSuchBucket");
}

}  // namespace
}  // namespace keelson::api::s3
