// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/run/command/suite/test_survey.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "scenarios/run/command/test_formats.h"
#include "scenarios/stage/printed_text.h"
#include "sim/kernel/code/code_file.h"

namespace keelson::programs {

struct ListingRule {
  std::string_view format;
  std::array<std::string_view, 3> ends;  // The patterns are those of LineRule.
  std::string_view start = {};           // The tests follow this line, or else the first output.
  bool is_late = false;                  // The runner names its tests long after their end.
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
    {"TAP", {"ok @ - {*}"}, "", true}};
// clang-format on

constexpr std::string_view kStartOfGoroutine = "runtime.newproc";
constexpr std::string_view kStartOfGoTest = "testing.tRunner";

}  // namespace

std::string format_to_list(const std::set<std::string_view>& formats) {
  for (const ListingRule& rule : kListingRules) {
    if (formats.contains(rule.format)) return std::string(rule.format);
  }
  return "";
}

TestSurvey::TestSurvey(const SurveyOrder& order, const PlaceScope::Test& is_subject,
                       bool counts_threads, TestList& list)
    : ScopedWatcher({is_subject, is_subject}),
      order_(order),
      rule_(*std::ranges::find(kListingRules, order.format, &ListingRule::format)),
      counts_threads_(counts_threads),
      list_(list) {}

void TestSurvey::on_output(int descriptor, std::string_view bytes) {
  constexpr std::size_t kMaxLineBytes = 1000;
  if (rule_.start.empty()) end_start();
  std::string& line = partial_lines_.at(descriptor - 1);
  for (const char each : bytes) {
    if (each == '\n') {
      read_line(without_margins(scenarios::printable_text(std::exchange(line, ""))));
    } else if (line.size() < kMaxLineBytes) {
      line += each;
    }
  }
}

void TestSurvey::read_line(std::string_view line) {
  if (line.empty()) return;
  if (match_line(rule_.start, line)) end_start();
  for (const std::string_view pattern : rule_.ends) {
    if (const auto name = match_line(pattern, line)) return end_test(std::string(*name));
  }
}

void TestSurvey::on_call(int thread, bool is_of_tool, std::uint64_t requests_so_far) {
  ++test_.calls;
  ++list_.calls;
  if (!is_of_tool) threads_.insert(thread);
  test_.is_active |= std::exchange(requests_, requests_so_far) != requests_so_far;
}

// Runners keep their own logs and caches.
void TestSurvey::on_change(const std::string& path) {
  test_.is_active |= path.find("/__pycache__") == path.npos &&
                     path.find("/.pytest_cache") == path.npos &&
                     path.find("/Testing/Temporary/") == path.npos;
}

void TestSurvey::end_start() {
  if (round_ > 1) return;
  list_.calls_of_start = list_.calls;
  begin_test();
}

// The subtests of Go and the parameters of pytest stay together.
void TestSurvey::end_test(std::string name) {
  const bool is_go = rule_.format == "Go";
  const bool is_pytest = rule_.format == "pytest";
  if (is_go || is_pytest) name = name.substr(0, name.find(is_go ? '/' : '['));
  if (list_.tests.empty() || list_.tests.back().name != name)
    list_.tests.push_back({name, is_pytest ? name.substr(0, name.find("::")) : ""});
  ListedTest& sum = list_.tests.back();
  const bool has_threads = is_go ? goroutines_ > 0 : threads_.size() > 1;
  sum.calls += test_.calls;
  sum.is_active |= test_.is_active || (counts_threads_ && has_threads);
  sum.reaches_change |= test_.reaches_change;
  begin_test();
}

void TestSurvey::begin_test() {
  ++round_;
  test_ = {};
  threads_.clear();
  goroutines_ = 0;
}

void TestSurvey::finish() {
  if (!rule_.is_late) return;
  list_.calls_of_start = list_.calls / 4;
  for (ListedTest& test : list_.tests) {
    test = {.name = test.name,
            .calls = (list_.calls - list_.calls_of_start) / list_.tests.size(),
            .is_active = true};
  }
}

std::uint64_t TestSurvey::round_for(const packaged::WatchedThread& thread) {
  const bool has_places = rule_.format == "Go" || !order_.changes.empty();
  return has_places && scope_.is_subject(thread) ? round_ : 0;
}

bool TestSurvey::watches_file(const std::string& path) const {
  return packaged::author_of_binary(path) == packaged::Author::user;
}

packaged::Offsets TestSurvey::places_in(const packaged::MappedCode& code,
                                        const packaged::Offsets& /*running*/) {
  std::set<std::uint64_t> offsets;
  for (const auto& [file, lines] : order_.changes) {
    for (const int line : lines) {
      for (const std::uint64_t each : code.file->offsets_of(file, line)) offsets.insert(each);
    }
  }
  for (const packaged::CodeFunction& function : code.file->functions()) {
    if (function.symbol == kStartOfGoroutine || function.symbol == kStartOfGoTest)
      offsets.insert(function.begin);
  }
  return {offsets.begin(), offsets.end()};
}

TestSurvey::Next TestSurvey::on_visit(packaged::Visit& visit) {
  const std::string_view function = visit.code.file->function_at(visit.offset)->symbol;
  if (function != kStartOfGoroutine && function != kStartOfGoTest) {
    test_.reaches_change = true;
    return Next::remove;
  }
  if (goroutines_ > 1) return Next::remove;
  goroutines_ = std::max(0, goroutines_ + (function == kStartOfGoroutine ? 1 : -1));
  return Next::keep;
}

bool TestSurvey::wants_agent(const packaged::WatchedThread& thread) {
  return !order_.changes.empty() && ScopedWatcher::wants_agent(thread);
}

std::optional<Duration> TestSurvey::on_agent(const packaged::WatchedThread& /*thread*/,
                                             const packaged::AgentPlace& place) {
  for (const auto& [file, lines] : order_.changes) {
    test_.reaches_change |=
        lines.contains(place.line.number) && packaged::is_same_source(place.line.file, file);
  }
  return std::nullopt;
}

packaged::AgentOrder TestSurvey::take_order() {
  return std::exchange(round_of_agent_, round_) == round_ ? packaged::AgentOrder::none
                                                          : packaged::AgentOrder::start_anew;
}

}  // namespace keelson::programs
