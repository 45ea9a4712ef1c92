#include "scenarios/programs/command/slowness.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::programs {
namespace {

std::string python_error(const std::string& error) {
  return "Traceback (most recent call last):\n  File \"a.py\", line 3, in get\n    read()\n" +
         error;
}

TEST(Slowness, TheRunnerOrTheLastErrorMustSpeakOfATimeLimit) {
  const std::string outputs[] = {
      "Error: Timeout of 2000ms exceeded.",
      python_error("TimeoutError: timed out\n"),
      python_error("botocore.exceptions.ReadTimeoutError: Read\nmake: *** [check] Error 1\n"),
      "E   TimeoutError\n\na.py:3: TimeoutError\n---- Captured stdout call ----\nsaving\n",
      "Exception in thread \"main\" java.net.SocketTimeoutException: Read\n\tat A.b(A.java:3)\n",
      "TimeoutError: no reply\n    at get (a.js:3:1) {\n  attempts: 3\n}\n\nNode.js v18.19.0\n",
      "    a_test.go:3: get: context deadline exceeded\n",
      "panic: context deadline exceeded\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3 +0x1d\n"};
  for (const std::string& each : outputs) EXPECT_TRUE(has_run_into_limit(each, false)) << each;
}

TEST(Slowness, PlainWordsCountOnlyDuringADelayedRequest) {
  for (const char* const each : {"curl: (28) Operation timed out after 2001 milliseconds",
                                 "a_test.go:3: timed out waiting for the upload", "# Timed out",
                                 "read tcp 10.0.0.1:80: i/o timeout"}) {
    EXPECT_TRUE(has_run_into_limit(each, true)) << each;
    EXPECT_FALSE(has_run_into_limit(each, false)) << each;
  }
}

TEST(Slowness, EndingDuringADelayIsNoEvidence) {
  const std::string outputs[] = {
      "",
      "the copy is too short",
      "the copy is too short after TimeoutError",
      "half a copy was saved when the read timed out",
      "TimeoutError: timed out\nthe copy is too short",
      python_error("TimeoutError: timed out\nthe copy is too short"),
      python_error("AssertionError: TimeoutError not raised"),
      "Assertion `size == 9' failed.\nclean-up: context deadline exceeded",
      "a.py:3: ValueError\n---- Captured log call ----\n" + python_error("TimeoutError")};
  for (const std::string& each : outputs) EXPECT_FALSE(has_run_into_limit(each, true)) << each;
}

}  // namespace
}  // namespace keelson::programs
