// Tested by tests/scenarios/command/test_output_test.cc.
#include "scenarios/run/command/test_formats.h"

#include <algorithm>

namespace keelson::programs {

namespace {

class LineMatch {
 public:
  // '*' and '%' take as little as they can.
  bool matches(std::string_view pattern, std::string_view line) {
    for (; !pattern.empty(); pattern.remove_prefix(1)) {
      const char next = pattern.front();
      if (next == '*' || next == '%') return matches_later(pattern.substr(1), line, next == '%');
      if (next == '{' || next == '}') {
        (next == '{' ? begin_ : end_) = line.data();
        continue;
      }
      std::size_t length = line.starts_with(next) ? 1 : 0;
      if (next == '@' || next == '~') {
        length = std::min(line.find_first_not_of(next == '@' ? "0123456789" : " \t"), line.size());
      }
      if (length == 0) return false;
      line.remove_prefix(length);
    }
    return line.empty();
  }

  std::string_view marked() const { return {begin_, end_}; }

 private:
  bool matches_later(std::string_view pattern, std::string_view line, bool is_word) {
    const std::size_t most = std::min(is_word ? line.find_first_of(" \t") : line.npos, line.size());
    for (std::size_t skipped = is_word ? 1 : 0; skipped <= most && --tries_left_ > 0; ++skipped) {
      if (matches(pattern, line.substr(skipped))) return true;
    }
    return false;
  }

  const char* begin_ = nullptr;
  const char* end_ = nullptr;
  int tries_left_ = 20'000;  // Several wildcards could take very long on a repetitive line.
};

constexpr bool kInSection = true;

namespace table {

using enum LineMeaning;

// clang-format off
const std::vector<TestFormat> kTestFormats = {
  {"pytest", {
    {"=% FAILURES =%", opens_section}, {"=% ERRORS =%", opens_section},
    {"=% short test summary info =%", opens_section},
    {"_ _ _ *", is_output}, {"!% stopping after *", separates}, {"!% Interrupted: *", separates},
    {"_% ERROR at % of {*} _%", fails_below, kInSection},
    {"_% ERROR collecting {*} _%", fails_below, kInSection},
    {"_% {*} _%", fails_below, kInSection}, {"_ {*} _", fails_below, kInSection},
    {"FAILED {%::%[*]} - *", full_name, kInSection}, {"FAILED {%::%} - *", full_name, kInSection},
    {"FAILED {%::*}", full_name, kInSection},
    {"ERROR {%::%[*]} - *", full_name, kInSection}, {"ERROR {%::%} - *", full_name, kInSection},
    {"ERROR {%::*}", full_name, kInSection},
    {"{%::*} RERUN*", was_retried}, {"*RERUN {%::*}", was_retried},
    {"=% *{@} passed* in @.@s*", counts}, {"=% {@} failed* in @.@s*", counts},
    {"{@} passed* in @.@s*", counts}, {"{@} failed* in @.@s*", counts},
    {"@ failed, {@} passed* in @.@s*", counts},
    {"*@ passed*, {@} rerun* in @.@s*", counts_retries},
    {"=% * in @.@s*=", none_ran}, {"no tests ran in *", none_ran}, {"@ skipped* in @.@s", none_ran},
    {"=% * =%", closes_section}, {"*{@} deselected* in @.@s*", counts_left_out}}},
  {"unittest", {
    {"======================================================================", opens_section},
    {"FAIL: {% (%)}*", fails_below, kInSection}, {"ERROR: {% (%)}*", fails_below, kInSection},
    {"Ran {@} test* in @.@s", counts},
    {"OK (skipped={@}*)", counts_skipped}, {"FAILED (*skipped={@}*)", counts_skipped}}},
  {"Go", {
    {"=== RUN~{%}", begins}, {"=== CONT~{%}", begins}, {"=== NAME~{%}", details},
    {"=== PAUSE~{%}", stops}, {"--- SKIP: {%} (*", is_skipped}, {"--- PASS: {%} (*", passes},
    {"--- FAIL: {%} (*", fails_below},
    // Only a recovered panic belongs to the test above. Otherwise the stacks name the test.
    {"panic: * [recovered*", panics}, {"panic: *", is_output, kInSection},
    {"panic: *", opens_section}, {"fatal error: *", opens_section},
    {"%.Test%.func*", is_output}, {"%.TestMain(*", is_output},
    {"%.{Test%}(0x*", begins, kInSection},
    {"ok~%~*[no tests to run]", none_ran}, {"?~%~[no test files]", none_ran},
    {"testing: warning: no tests to run", opens_section},
    {"PASS", none_ran, kInSection}, {"ok~%~@.@s*", closes_section, kInSection},
    {"ok~%~(cached)*", cached}, {"ok~%~@.@s*", some_passed},
    {"FAIL", closes_section}, {"FAIL~{%}~@.@s", closes_file}}, "."},
  {"cargo", {
    {"test result: % {@} passed; *", counts}, {"test result: % @ passed; {@} failed; *", counts},
    {"test {*} - should panic ... FAILED", has_failed}, {"test {*} ... FAILED", has_failed},
    {"test {*} ... ok", passes}, {"test {*} has been running for over *", begins},
    {"---- {*} stdout ----", fails_below, kInSection},
    {"failures:", opens_section}, {"successes:", closes_section},
    {"Running *deps/{%}-%", opens_file}, {"Doc-tests {%}", opens_file}}, "::"},
  {"nextest", {{"FLAKY @/@ [*] % {%}", was_retried}}},
  {"GoogleTest", {
    {"[ RUN      ] {%}", begins}, {"*[       OK ] {%} (@ ms)", passes},
    {"[       OK ] {%}", passes}, {"[  SKIPPED ] {%} (@ ms)", is_skipped},
    {"[  FAILED  ] {%.%}, where *", has_failed}, {"[  FAILED  ] {%.%} (@ ms)", has_failed},
    {"[  FAILED  ] {%.%}", has_failed}, {"[==========] {@} test* ran.*", counts}}},
  {"ctest", {
    {"Start~@: {*}", begins},
    {"@/@ Test~#@: {*} .%~Passed*", passes}, {"@/@ Test~#@: {*} .%Skipped*", is_skipped},
    {"Test~#@: {*} .%~Passed*", passes}, {"Test~#@: {*} .% *", fails_below},  // With --repeat.
    {"@/@ Test~#@: {*} .%Not Run (Disabled)*", stops}, {"@/@ Test~#@: {*} .% *", fails_below},
    {"@% tests passed, @ tests failed out of {@}", counts}, {"No tests were found!!!", none_ran}}},
  {"Automake", {
    {"PASS: %", one_passed}, {"FAIL: {%}", has_failed}, {"XPASS: {%}", has_failed},
    {"# TOTAL: 0", none_ran}}},
  {"Jest", {
    {"FAIL {*} (@* s*)", opens_file}, {"FAIL {*}", opens_file},
    {"PASS %*", closes_section}, {"● Console", separates},
    {"● {*}", fails_below, kInSection}, {"Test Suites: *", closes_section},
    {"Tests:~*{@} passed, @ total", counts}, {"Tests:~{@} failed, *", counts},
    {"Tests:~* total", none_ran}, {"No tests found*", none_ran}}, " › "},
  {"Vitest", {
    {"⎯% Failed % @ ⎯%", opens_section}, {"FAIL~{*}", fails_below, kInSection}, {"⎯*", separates},
    {"✓ {*} @ms (retry x@)*", was_retried}, {"✓ {*} (retry x@)*", was_retried},
    {"Tests~*{@} passed*(@)", counts}, {"Tests~{@} failed*(@)", counts},
    {"Tests~@ skipped (@)", none_ran}, {"No test files found*", none_ran}}},
  {"Mocha", {
    {"{@} passing (%)", counts}, {"@ failing", opens_section}, {"{@} failing", counts},
    {"@) {*}", heading, kInSection}}},
  {"node --test", {
    {"✖ failing tests:", opens_section}, {"✖ {*} (%ms)", fails_below, kInSection},
    {"▶ {*} (%ms)", separates}, {"▶ {*}", opens_group}, {"✖ {*} (%ms)", fails_later},
    {"test at {*}:@:@", opens_file, kInSection}, {"ℹ pass {@}", counts}, {"ℹ fail {@}", counts}}},
  {"RSpec", {
    {"Failures:", opens_section}, {"@) {*}", fails_below, kInSection},
    {"Finished in *", closes_section}, {"{@} example%~@ failure*", counts},
    {"@ example%~@ failure*, {@} pending*", counts_skipped}}},
  {"minitest", {
    {"@) Failure:", opens_section}, {"@) Error:", opens_section}, {"@) Skipped:", closes_section},
    {"Failure:", opens_section}, {"Error:", opens_section},
    {"{*#test_*} [*]:", fails_below, kInSection}, {"{*#test_*}:", fails_below, kInSection},
    {"{@} runs, @ assertions, *", counts}, {"@ runs, *, {@} skips", counts_skipped}}},
  {"TAP", {
    {"not ok *# TODO*", separates}, {"not ok *# todo*", separates},
    {"ok *# SKIP*", none_ran}, {"ok *# skip*", none_ran}, {"1..0*", none_ran},
    {"not ok @ - {*} # time=*", fails_below}, {"not ok @ - {*}", fails_below},
    {"not ok @ {*}", fails_below}, {"not ok - {*}", fails_below}, {"not ok {*}", fails_below},
    {"ok @", one_passed}, {"ok @ - {*}", one_passed}, {"ok @ {*}", one_passed},
    {"ok - {*}", one_passed}, {"# pass~{@}", counts}, {"# fail~{@}", counts},
    {"# cancelled {@}", counts}, {"# Subtest: {*}", opens_group},
    {"location: '{*}:@:@'", file_of_last},
    {"failureType: 'subtestsFailed'", was_a_suite}, {"# Subtest*", separates},
    {"1..@", separates}, {"Bail out!*", separates}}},
  {"prove", {
    {"#~Failed test '{*}'", fails_below}, {"# Looks like *", separates},
    {"#~at {*} line @.", file_of_last},
    {"Files=@, Tests={@}, *", counts}}},
  {"build tools", {
    {"> Task *:test UP-TO-DATE", cached}, {"> Task *:test FROM-CACHE", cached},
    {"//%~(cached) PASSED*", cached}, {"%:test: cache hit*", cached},
    {"FAIL~%~[build failed]", does_not_compile}, {"FAIL~%~[setup failed]", does_not_compile},
    {"error: could not compile *", does_not_compile}, {"%:@:@: error: *", does_not_compile},
    {"%.java:@: error: *", does_not_compile},
    {"%:@: fatal error: *", does_not_compile}, {"collect2: error: *", does_not_compile},
    {"%: error: linker command failed*", does_not_compile}, {"%: error TS@: *", does_not_compile},
    {"%.go:@:@: *", does_not_compile}, {"*SyntaxError: *", does_not_compile},
    {"*IndentationError: *", does_not_compile},
    {"{//%}~FLAKY, failed in *", was_retried}}},
};
// clang-format on

}  // namespace table

}  // namespace

const std::vector<TestFormat>& test_formats() {
  return table::kTestFormats;
}

std::optional<std::string_view> match_line(std::string_view pattern, std::string_view line) {
  LineMatch match;
  if (!match.matches(pattern, line)) return std::nullopt;
  return match.marked();
}

}  // namespace keelson::programs
