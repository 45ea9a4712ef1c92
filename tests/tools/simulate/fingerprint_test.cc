#include "scenarios/base/fingerprint.h"

#include <gtest/gtest.h>

#include <string>

#include "scenarios/base/stated_reason.h"

namespace keelson::scenarios {
namespace {

std::string fingerprint_of_output(const std::string& output) {
  return "command/exited" + reason_suffix(output);
}

std::string python_says(const std::string& place, const std::string& statement,
                        const std::string& error) {
  return "Traceback (most recent call last):\n  File " + place + "\n    " + statement + "\n" +
         error;
}

std::string go_says(const std::string& error, const std::string& call, const std::string& place) {
  return "panic: " + error + "\n\ngoroutine 1 [running]:\n" + call + "\n\t" + place;
}

TEST(FingerprintTest, AnEditKeepsTheNameOfABugAndAnotherBugHasItsOwn) {
  const struct {
    std::string bug, edited, other;
  } table[] = {
      {"db: a.c:5: f: Assertion `n == 7' failed.", "db: src/b.c:9: f: Assertion `n == 7' failed.",
       "db: a.c:5: f: Assertion `n == 8' failed."},
      {"F1 db.cc:41] /srv/a is cut at 7", "F2 db.cc:44] ./data/b.log is cut at 9",
       "F1 db.cc:41] /srv/a is lost at 7"},
      {"missing: [1, 2]", "missing: []", "extra: [1, 2]"},
      {"GET /users gave 500", "GET /users gave 503", "GET /orders gave 500"},
      {"panicked at src/a.rs:2:5:\nnone", "panicked at lib/a.rs:8:5:\nnone",
       "panicked at src/a.rs:3:17:\nnone"},
      {"Exception in thread \"a\" E\n\tat S.add(S.java:7)",
       "Exception in thread \"b\" E\n\tat S.add(S.java:9)",
       "Exception in thread \"a\" E\n\tat S.get(S.java:7)"},
      {python_says("\"/a/b.py\", line 3, in f", "assert n == 1", "AssertionError"),
       python_says("\"/c d/e.py\", line 5, in f", "assert n == 1", "AssertionError"),
       python_says("\"/a/b.py\", line 3, in f", "assert n == 2", "AssertionError")},
      {python_says("\"b.py\", line 3, in f", "assert n == 1, m", "AssertionError: lost 'a'"),
       python_says("\"b.py\", line 4, in f", "assert n == 2, m", "AssertionError: lost 'b'"),
       python_says("\"b.py\", line 3, in g", "assert n == 1, m", "AssertionError: lost 'a'")},
      {python_says("\"b.py\", line 3, in f", "users[k]", "KeyError: 'a'"),
       python_says("\"b.py\", line 4, in f", "users[k]", "KeyError: 5"),
       python_says("\"b.py\", line 3, in f", "orders[k]", "KeyError: 'a'")},
      {go_says("full", "a/shop.(*S).add1(0x1)", "/a/s.go:12 +0x1d"),
       go_says("full", "b/shop.(*S).add1(0x2)", "/b/s.go:14 +0x2d"),
       go_says("full", "a/shop.(*S).add2(0x1)", "/a/s.go:12 +0x1d")},
      {go_says("runtime error: [5]", "main.f()", "/a/s.go:12 +0x1d"),
       go_says("runtime error: [6]", "main.f()", "/a/s.go:14 +0x1d"),
       go_says("runtime error: [5]", "main.f()", "/a/s.go:13 +0x4f")}};
  for (const auto& [bug, edited, other] : table) {
    EXPECT_EQ(fingerprint_of_output(bug), fingerprint_of_output(edited));
    EXPECT_NE(fingerprint_of_output(bug), fingerprint_of_output(other));
  }
}

struct ComparedNames {
  const char* recorded;
  const char* present;
  Likeness likeness;
};

TEST(FingerprintTest, AStoredFailureIsRecognizedAtAnotherPlace) {
  using enum Likeness;
  const ComparedNames table[] = {
      {"program/SIGSEGV: db: f+0x10", "program/SIGSEGV: db: f+0x2c", moved},
      {"program/SIGSEGV: db: f+0x10", "program/SIGSEGV: db: g+0x10", different},
      {"command/at a.rs:*:5 none", "command/at a.rs:*:9 none", moved},
      {"CHECK/core/a.cc: n > 0", "CHECK/core/log/a.cc: n > 0", moved},
      {"command/test a/t.py::test_1", "command/test b/t.py::test_1", moved},
      {"command/test a/t.py::test_1", "command/test a/t.py::test_2", different},
      {"command/test TestA/small", "command/test TestB/small", different},
      {"ready/n1 after the storm", "ready/n3 after the storm", same},
      {"ready/n1 after the storm", "alive/n1 after the storm", different}};
  for (const auto& [recorded, present, likeness] : table) {
    EXPECT_EQ(likeness_of(recorded, present), likeness) << recorded << " and " << present;
  }
}

TEST(FingerprintTest, TheFingerprintsOfEarlierReleasesAreRecognized) {
  using enum Likeness;
  const ComparedNames table[] = {
      {"history/clients", "history/clients: lost element", same},
      {"history/c1", "history/c2: lost element", different},
      {"program/db: a.c:5 f: Assertion `n > failed.", "program/db: f: Assertion `n > 0' failed.",
       same},
      {"program/db: a.c:5 f: Assertion `m > failed.", "program/db: f: Assertion `n > 0' failed.",
       different},
      {"workload/w: KeyError: at b.py:3", "workload/w: KeyError: at f `d[k]`", same},
      {"never printed/empty: /srv/a is empty", "never printed/empty: is empty", same},
      {"program/SIGSEGV: db: db+0x1139", "program/SIGSEGV: db: f+0x10", same}};
  for (const auto& [recorded, present, likeness] : table) {
    EXPECT_EQ(likeness_to_former(recorded, present), likeness) << recorded << " and " << present;
  }
}

}  // namespace
}  // namespace keelson::scenarios
