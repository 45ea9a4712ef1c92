// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/programs/command/suite/test_list.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/programs/command/test_output.h"

namespace keelson::programs {

struct ListingRule {
  std::string_view format;
  std::array<std::string_view, 4> ends;  // The patterns are those of LineRule.
  std::string_view start = {};           // The tests follow this line, or else the first output.
  bool is_late = false;                  // The runner names its tests long after their end.
  bool names_files = false;
};

namespace {

// A runner comes before those that it may start.
// clang-format off
constexpr ListingRule kListingRules[] = {
    {"ctest", {"@/@ Test~#@: {*} .%~Passed*", "@/@ Test~#@: {*} .%Failed*"}},
    {"pytest", {"{%.py::%} <- *", "{%.py::*} PASSED*", "{%.py::*} FAILED*"}, "*collected @ item*"},
    {"unittest", {"{% (%.%)} ... *", "{% (%.%)}"}},
    {"Go", {"--- PASS: {%} (*", "--- FAIL: {%} (*"}},
    {"cargo", {"test {%} *... ok", "test {%} *... FAILED"}},
    {"GoogleTest", {"*[       OK ] {%} (@ ms)", "[       OK ] {%}", "[  FAILED  ] {%.%} (@ ms)"}},
    {"Mocha", {"✔ {*} (@ms)", "✔ {*}"}},
    {"Jest", {"✓ {*} (@ ms)", "✓ {*}"}, "", true},
    {"Vitest", {"✓ {* > *} @ms", "✓ {* > *}"}, "", true},
    {"node --test", {"✔ {*} (%ms)"}, "", true},
    {"TAP", {"ok @ - {*}"}, "", true},
    {"Jest", {"PASS *{%} (@*)", "PASS *{%}", "FAIL *{%} (@*)", "FAIL *{%}"}, "", true, true},
    {"Vitest", {"✓ *{%}~(@ test*)*", "❯ *{%}~(@ test*)*", "✓ {%} > *"}, "", true, true}};
// clang-format on

}  // namespace

std::string format_to_list(const std::set<std::string_view>& formats) {
  for (const ListingRule& rule : kListingRules) {
    if (formats.contains(rule.format)) return std::string(rule.format);
  }
  return "";
}

std::vector<TestLister> TestLister::all_of(std::string_view format, bool counts_threads) {
  std::vector<TestLister> all;
  for (const ListingRule& rule : kListingRules) {
    if (format.empty() || rule.format == format) all.push_back({rule, counts_threads});
  }
  return all;
}

TestLister::TestLister(const ListingRule& rule, bool counts_threads)
    : rule_(&rule),
      counts_threads_(counts_threads),
      list_{.format = std::string(rule.format), .is_of_files = rule.names_files} {}

bool TestLister::on_output(int descriptor, std::string_view bytes) {
  constexpr std::size_t kMaxLineBytes = 1000;
  const std::uint64_t before = begun_;
  if (rule_->start.empty()) end_start();
  std::string& line = partial_lines_.at(descriptor - 1);
  for (const char each : bytes) {
    if (each == '\n') {
      read_line(without_margins(scenarios::printable_text(std::exchange(line, ""))));
    } else if (line.size() < kMaxLineBytes) {
      line += each;
    }
  }
  return begun_ != before;
}

void TestLister::read_line(std::string_view line) {
  if (line.empty()) return;
  if (match_line(rule_->start, line)) end_start();
  for (const std::string_view pattern : rule_->ends) {
    if (const auto name = match_line(pattern, line)) return end_test(std::string(*name));
  }
}

void TestLister::on_call(int thread, bool is_of_tool, bool has_sent_request,
                         std::size_t starts_so_far) {
  test_.end_of_starts = starts_so_far;
  ++test_.calls;
  ++list_.calls;
  test_.has_rivals |= has_sent_request;
  if (is_of_tool) return;
  has_threads_ |= thread_ != 0 && thread_ != thread;
  thread_ = thread;
}

// Runners keep their own logs and caches.
void TestLister::on_change(const std::string& path) {
  test_.changes_files |= !path.contains("/__pycache__") && !path.contains("/.pytest_cache") &&
                         !path.contains("/Testing/Temporary/");
}

bool TestLister::count_goroutines(int more) {
  if (rule_->format != "Go" || goroutines_ > 1) return false;
  goroutines_ = std::max(0, goroutines_ + more);
  return true;
}

void TestLister::end_start() {
  if (begun_ > 0) return;
  list_.calls_of_start = list_.calls;
  begin_test();
}

// The subtests of Go and the parameters of pytest stay together.
void TestLister::end_test(std::string name) {
  const bool is_go = rule_->format == "Go";
  const bool is_pytest = rule_->format == "pytest";
  if (is_go || is_pytest) name = name.substr(0, name.find(is_go ? '/' : '['));
  if (rule_->names_files && std::ranges::count(list_.tests, name, &ListedTest::name) > 0) return;
  if (list_.tests.empty() || list_.tests.back().name != name)
    list_.tests.push_back(
        {.name = name,
         .file = is_pytest || rule_->names_files ? name.substr(0, name.find("::")) : "",
         .first_start = test_.first_start});
  ListedTest& sum = list_.tests.back();
  sum.calls += test_.calls;
  sum.has_rivals |=
      test_.has_rivals || (counts_threads_ && (is_go ? goroutines_ > 0 : has_threads_));
  sum.changes_files |= test_.changes_files;
  sum.end_of_starts = test_.end_of_starts;
  sum.reaches_change |= !test_.foci.empty();
  sum.foci.merge(test_.foci);
  begin_test();
}

void TestLister::begin_test() {
  ++begun_;
  test_ = {.first_start = test_.end_of_starts, .end_of_starts = test_.end_of_starts};
  thread_ = goroutines_ = 0;
  has_threads_ = false;
}

TestList TestLister::finish() {
  if (!rule_->is_late) return list_;
  list_.calls_of_start = list_.calls / 4;
  for (ListedTest& test : list_.tests) {
    test.calls = (list_.calls - list_.calls_of_start) / list_.tests.size();
    test.has_rivals = true;
    test.reaches_change = false;
    test.foci.clear();
    test.first_start = test.end_of_starts = 0;
  }
  return list_;
}

}  // namespace keelson::programs
