#include "core/s3/objects/locks.h"

#include <gtest/gtest.h>

#include "core/http/date.h"
#include "core/kv/spread.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

using std::chrono::hours;

class S3LocksTest : public S3Fixture {
 protected:
  S3LocksTest() {
    follow_clock();
    EXPECT_EQ(ask("PUT", "/locked", {{"x-amz-bucket-object-lock-enabled", "true"}}).status, 200);
  }

  // The log's time is that of the clock.
  void follow_clock() { store_.version = kv::timestamp_of(clock_.wall_ms()).value; }
  void pass(Duration span) {
    clock_.advance_to(clock_.now() + span);
    const std::int64_t ms = std::chrono::duration_cast<std::chrono::milliseconds>(span).count();
    wall_ms_ += ms;
    store_.version = kv::timestamp_of(wall_ms_).value;
  }
  std::string in(Duration span) const {
    return iso_date(wall_ms_ + std::chrono::duration_cast<std::chrono::milliseconds>(span).count());
  }
  HttpResponse put_locked(const std::string& mode, const std::string& until) {
    return ask("PUT", "/locked/key",
               {{"x-amz-object-lock-mode", mode},
                {"x-amz-object-lock-retain-until-date", until},
                {"Content-MD5", base64_encode(md5("content"))}},
               "content");
  }
  std::string remove(const std::string& id, bool bypasses = false) {
    HttpHeaders headers;
    if (bypasses) headers.add("x-amz-bypass-governance-retention", "true");
    return error_of(ask("DELETE", "/locked/key?versionId=" + id, std::move(headers)));
  }
  std::string retain(const std::string& mode, const std::string& until, bool bypasses = false) {
    HttpHeaders headers;
    if (bypasses) headers.add("x-amz-bypass-governance-retention", "true");
    const std::string inner =
        mode.empty() ? ""
                     : "<Mode>" + mode + "</Mode><RetainUntilDate>" + until + "</RetainUntilDate>";
    return error_of(ask("PUT", "/locked/key?retention", std::move(headers),
                        "<Retention>" + inner + "</Retention>"));
  }
  std::string set_default(const std::string& bucket, const std::string& rule) {
    return error_of(ask("PUT", bucket + "?object-lock", {},
                        "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>" +
                            rule + "</ObjectLockConfiguration>"));
  }
  static std::string retention(const std::string& mode, const std::string& span) {
    return "<Rule><DefaultRetention><Mode>" + mode + "</Mode>" + span +
           "</DefaultRetention></Rule>";
  }

  std::int64_t wall_ms_ = clock_.wall_ms();
};

TEST_F(S3LocksTest, NobodyRemovesALockedVersionBeforeItsDate) {
  const std::string id(put_locked("COMPLIANCE", in(hours(48))).headers.get("x-amz-version-id"));
  ASSERT_NE(id, "");
  const HttpResponse got = ask("HEAD", "/locked/key");
  EXPECT_EQ(got.headers.get("x-amz-object-lock-mode"), "COMPLIANCE");
  EXPECT_EQ(got.headers.get("x-amz-object-lock-retain-until-date"), in(hours(48)));
  EXPECT_EQ(remove(id), "403 AccessDenied");
  EXPECT_EQ(remove(id, /*bypasses=*/true), "403 AccessDenied");
  // It guards one version.
  EXPECT_EQ(ask("PUT", "/locked/key", {}, "new").status, 200);
  const std::string marker(ask("DELETE", "/locked/key").headers.get("x-amz-version-id"));
  EXPECT_EQ(remove(marker), "204 ");
  pass(hours(47));
  EXPECT_EQ(remove(id), "403 AccessDenied");
  pass(hours(2));
  EXPECT_EQ(remove(id), "204 ");
}

TEST_F(S3LocksTest, RetentionIsOnlyMadeLongerWithoutABypass) {
  put_locked("GOVERNANCE", in(hours(48)));
  EXPECT_EQ(retain("GOVERNANCE", in(hours(72))), "200 ");
  EXPECT_EQ(retain("GOVERNANCE", in(hours(24))), "403 AccessDenied");
  EXPECT_EQ(retain("", ""), "403 AccessDenied");
  EXPECT_EQ(retain("COMPLIANCE", in(hours(72))), "403 AccessDenied");
  EXPECT_EQ(retain("GOVERNANCE", in(hours(24)), true), "200 ");
  EXPECT_EQ(retain("COMPLIANCE", in(hours(24)), true), "200 ");
  EXPECT_EQ(retain("GOVERNANCE", in(hours(24)), true), "403 AccessDenied");
  EXPECT_EQ(retain("COMPLIANCE", in(hours(12)), true), "403 AccessDenied");
  EXPECT_EQ(retain("COMPLIANCE", in(hours(36))), "200 ");
  EXPECT_EQ(xml_of(ask("GET", "/locked/key?retention")).get("RetainUntilDate"), in(hours(36)));
  pass(hours(37));
  EXPECT_EQ(retain("", ""), "200 ") << "its date has passed";
  EXPECT_EQ(error_of(ask("GET", "/locked/key?retention")), "404 NoSuchObjectLockConfiguration");
}

TEST_F(S3LocksTest, AHoldHasNoEndAndNoBypass) {
  const std::string id(ask("PUT", "/locked/key", {}, "x").headers.get("x-amz-version-id"));
  EXPECT_EQ(error_of(ask("GET", "/locked/key?legal-hold")), "404 NoSuchObjectLockConfiguration");
  const auto hold = [&](const std::string& status) {
    return error_of(ask("PUT", "/locked/key?legal-hold&versionId=" + id, {},
                        "<LegalHold><Status>" + status + "</Status></LegalHold>"));
  };
  EXPECT_EQ(hold("ON"), "200 ");
  EXPECT_EQ(ask("GET", "/locked/key").headers.get("x-amz-object-lock-legal-hold"), "ON");
  pass(hours(24 * 365 * 50));
  EXPECT_EQ(remove(id, true), "403 AccessDenied");
  EXPECT_EQ(hold("perhaps"), "400 MalformedXML");
  EXPECT_EQ(hold("OFF"), "200 ");
  EXPECT_EQ(remove(id), "204 ");
}

TEST_F(S3LocksTest, TheDefaultBecomesADateOfTheVersion) {
  EXPECT_EQ(set_default("/locked", retention("GOVERNANCE", "<Days>2</Days>")), "200 ");
  const std::string id(ask("PUT", "/locked/key", {}, "x").headers.get("x-amz-version-id"));
  EXPECT_EQ(set_default("/locked", retention("COMPLIANCE", "<Years>1</Years>")), "200 ");
  const HttpResponse got = ask("HEAD", "/locked/key");
  EXPECT_EQ(got.headers.get("x-amz-object-lock-mode"), "GOVERNANCE");
  EXPECT_EQ(got.headers.get("x-amz-object-lock-retain-until-date"), in(hours(48)));
  EXPECT_EQ(xml_of(ask("GET", "/locked?object-lock"))
                .find("Rule")
                ->find("DefaultRetention")
                ->get("Years"),
            "1");
  EXPECT_EQ(remove(id), "403 AccessDenied");
  EXPECT_EQ(remove(id, true), "204 ");
  const std::string marker(ask("DELETE", "/locked/key").headers.get("x-amz-version-id"));
  EXPECT_EQ(remove(marker), "204 ") << "a delete marker is never locked";
  EXPECT_EQ(set_default("/locked", ""), "200 ") << "no default, still locks";
  EXPECT_EQ(xml_of(ask("GET", "/locked?object-lock")).get("ObjectLockEnabled"), "Enabled");
}

TEST_F(S3LocksTest, WhatABucketCannotHaveIsRefused) {
  const std::string rule = retention("GOVERNANCE", "<Days>1</Days>");
  EXPECT_EQ(error_of(ask("GET", "/bucket?object-lock")),
            "404 ObjectLockConfigurationNotFoundError");
  EXPECT_EQ(set_default("/bucket", rule), "409 InvalidBucketState");
  EXPECT_EQ(set_default("/locked", retention("GOVERNANCE", "<Days>0</Days>")),
            "400 InvalidRetentionPeriod");
  EXPECT_EQ(set_default("/locked", retention("GOVERNANCE", "<Years>101</Years>")),
            "400 InvalidRetentionPeriod");
  EXPECT_EQ(set_default("/locked", retention("GOVERNANCE", "<Days>1</Days><Years>1</Years>")),
            "400 MalformedXML");
  EXPECT_EQ(set_default("/locked", retention("governance", "<Days>1</Days>")), "400 MalformedXML");
  const HttpResponse suspended =
      ask("PUT", "/locked?versioning", {},
          "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>");
  EXPECT_EQ(error_of(suspended), "409 InvalidBucketState");
  EXPECT_NE(suspended.body.find("An Object Lock configuration is present on this bucket, so the "
                                "versioning state cannot be changed"),
            Bytes::npos);
  EXPECT_EQ(error_of(put_locked("GOVERNANCE", in(-hours(1)))), "400 InvalidArgument");
  EXPECT_EQ(error_of(put_locked("SOMETIMES", in(hours(1)))), "400 InvalidArgument");
  EXPECT_EQ(error_of(put_locked("GOVERNANCE", "tomorrow")), "400 InvalidArgument");
  EXPECT_EQ(error_of(ask("PUT", "/locked/key", {{"x-amz-object-lock-mode", "GOVERNANCE"}}, "x")),
            "400 InvalidArgument");
  EXPECT_EQ(error_of(ask("PUT", "/locked/key", {{"x-amz-object-lock-legal-hold", "ON"}}, "x")),
            "400 InvalidRequest")
      << "without a digest";
  EXPECT_EQ(error_of(put("x", {{"x-amz-object-lock-legal-hold", "ON"},
                               {"Content-MD5", base64_encode(md5("x"))}})),
            "400 InvalidRequest")
      << "the bucket has no locks";
  put("x");
  EXPECT_EQ(error_of(ask("GET", "/bucket/key?retention")), "400 InvalidRequest");
  EXPECT_EQ(error_of(ask("GET", "/bucket/key?legal-hold")), "400 InvalidRequest");
}

TEST_F(S3LocksTest, AClockThatIsAYearAheadEndsNoLock) {
  const std::string id(put_locked("COMPLIANCE", in(hours(48))).headers.get("x-amz-version-id"));
  store_.version = kv::timestamp_of(wall_ms_ + std::int64_t{365} * 86'400'000).value;
  EXPECT_EQ(remove(id), "403 AccessDenied");
}

TEST_F(S3LocksTest, ALockInThePastIsRefusedWhileTheLogsTimeIsHeldBack) {
  store_.version = kv::timestamp_of(wall_ms_).value;
  clock_.advance_to(clock_.now() + hours(48));
  EXPECT_EQ(error_of(put_locked("COMPLIANCE", in(hours(1)))), "400 InvalidArgument");
}

TEST_F(S3LocksTest, AnExpiredLockDoesNotFallBackToTheDefault) {
  set_default("/locked", retention("COMPLIANCE", "<Years>1</Years>"));
  const std::string id(put_locked("COMPLIANCE", in(hours(1))).headers.get("x-amz-version-id"));
  pass(hours(2));
  EXPECT_EQ(remove(id), "204 ");
}

TEST_F(S3LocksTest, TheDefaultIsNotCutShortAfterAnOutage) {
  set_default("/locked", retention("COMPLIANCE", "<Days>2</Days>"));
  const std::uint64_t log_before = store_.version;
  pass(hours(100));
  store_.version = log_before;
  ask("PUT", "/locked/key", {}, "x");
  EXPECT_EQ(xml_of(ask("GET", "/locked/key?retention")).get("RetainUntilDate"), in(hours(48)));
}

TEST_F(S3LocksTest, ALeapAfterADoubtEndsOnlyALockWithANamedDate) {
  set_default("/locked", retention("COMPLIANCE", "<Days>2</Days>"));
  const std::int64_t written_ms = wall_ms_;
  const std::string usual(ask("PUT", "/locked/key", {}, "x").headers.get("x-amz-version-id"));
  const std::string named(put_locked("COMPLIANCE", in(hours(50))).headers.get("x-amz-version-id"));
  pass(hours(100));
  store_.values[date::doubts_key()] = {
      date::encode({{written_ms, written_ms, written_ms, wall_ms_}}), 1};
  EXPECT_EQ(remove(named), "204 ");
  pass(hours(47));
  EXPECT_EQ(remove(usual), "403 AccessDenied");
  pass(hours(2));
  EXPECT_EQ(remove(usual), "204 ");
}

}  // namespace
}  // namespace keelson::api::s3
