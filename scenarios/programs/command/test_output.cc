// Tested by tests/scenarios/command/test_output_test.cc.
#include "scenarios/programs/command/test_output.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <deque>
#include <map>
#include <pugixml.hpp>
#include <sstream>
#include <utility>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/printed_text.h"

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
    {"@% tests passed, @ tests failed out of {@}", counts},
    {"@% tests passed out of {@}", counts}, {"No tests were found!!!", none_ran}}},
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
    {"✖ {*} (%ms) # EXPECTED FAILURE*", fails_below, kInSection},
    {"✖ {*} (%ms) # EXPECTED FAILURE*", fails_later}, {"*✔ {*} (%ms)*", has_passed},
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
    {"not ok @ - {*} # EXPECTED FAILURE*", fails_below},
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

// Some frameworks give the reason first, and others last.
template <std::size_t kLinesAtEachEnd>
class EndsOfOutput {
 public:
  void add(std::string_view line) {
    if (without_margins(line).empty()) return;
    (first_.size() < kLinesAtEachEnd ? first_ : last_).push_back(fmt::format("{}\n", line));
    if (last_.size() <= kLinesAtEachEnd) return;
    last_.pop_front();
    ++left_out_;
  }

  std::string text() const {
    return fmt::format("{}{}{}", fmt::join(first_, ""),
                       left_out_ == 0 ? "" : fmt::format("[{} more lines]\n", left_out_),
                       fmt::join(last_, ""));
  }

 private:
  std::deque<std::string> first_;
  std::deque<std::string> last_;
  std::size_t left_out_ = 0;
};

struct OutputExcerpt {
  EndsOfOutput<10> shown;
  EndsOfOutput<200> searched;

  void add(std::string_view line) {
    shown.add(line);
    searched.add(line);
  }
  std::string text() const { return shown.text(); }
};

namespace {

constexpr std::size_t kMaxTestLineBytes = 1000;
constexpr std::size_t kMaxPrintedXmlBytes = std::size_t{16} << 20;
constexpr std::size_t kMaxFailedTests = 1000;

// One test is "Cart.adds" here and "cart.py::Cart::adds" there.
std::string letters_of(std::string name) {
  constexpr std::string_view kJestsArrow = "›";
  for (std::size_t at = 0; (at = name.find(kJestsArrow)) != name.npos;)
    name.erase(at, kJestsArrow.size());
  std::erase_if(name, [](unsigned char each) { return each < 0x80 && std::isalnum(each) == 0; });
  return name;
}

// Node also makes a case of a suite without tests. Only its comments have the true count.
bool has_no_test_of_node(pugi::xml_node root, const std::set<std::string>& filtered_files) {
  const pugi::xml_node passes = root.select_node("comment()[starts-with(., ' pass ')]").node();
  const auto digits = match_line("~pass {@}~", passes.value());
  if (!digits || !root.select_node(".//failure").node().empty()) return false;
  std::uint64_t files = 0;
  for (const pugi::xml_node test : root.children("testcase"))
    files += filtered_files.count(letters_of(test.attribute("name").value()));
  return parse_number<std::uint64_t>(*digits) == files;
}

// Node gives every test the class "test".
std::string group_of_junit_case(pugi::xml_node test) {
  std::string group = test.attribute("classname").value();
  if (!group.empty() && group != "test") return group;
  std::string suites;
  for (auto suite = test.parent(); suite.name() == std::string("testsuite");
       suite = suite.parent()) {
    suites =
        fmt::format("{}{}{}", suite.attribute("name").value(), suites.empty() ? "" : ".", suites);
  }
  return suites.empty() ? group : suites;
}

void read_junit_case(pugi::xml_node test, TestResults& results) {
  const std::string_view status = test.attribute("status").value();
  const bool is_disabled = status == "notrun" || status == "disabled" || status == "skipped";
  if (is_disabled || !test.child("skipped").empty()) return;
  ++results.count;
  const std::string own = test.attribute("name").value();
  const auto name_in = [&](const std::string& group) {
    std::string name = scenarios::printable_text(own.starts_with(group) ? own : group + "." + own);
    std::ranges::replace(name, '\n', ' ');
    return name;
  };
  const std::string name = name_in(group_of_junit_case(test));
  // Gradle and gotestsum list a test once for each try.
  const auto earlier = std::ranges::find(results.failed, name, &TestResults::Test::name);
  if (earlier != results.failed.end()) {
    earlier->was_retried = true;
    return;
  }
  pugi::xml_node failure;
  for (const char* const tag :
       {"failure", "error", "flakyFailure", "flakyError", "rerunFailure", "rerunError"}) {
    if (failure.empty()) failure = test.child(tag);
  }
  if (failure.empty() || results.failed.size() >= kMaxFailedTests) return;
  std::istringstream lines(fmt::format("{}\n{}\n{}\n{}", failure.attribute("message").value(),
                                       failure.text().get(), test.child_value("system-out"),
                                       test.child_value("system-err")));
  OutputExcerpt output;
  for (std::string line; std::getline(lines, line);) output.add(line.substr(0, kMaxTestLineBytes));
  results.failed.push_back(
      {.name = name,
       .output = output.text(),
       .short_name = name_in(test.attribute("classname").value()),
       .was_retried = test.child("failure").empty() && test.child("error").empty(),
       .long_output = output.searched.text()});
}

bool is_count(LineMeaning meaning) {
  using enum LineMeaning;
  return meaning == counts || meaning == counts_skipped || meaning == counts_retries ||
         meaning == counts_left_out;
}

std::optional<TestResults::Test> test_of_open_line(const std::string& line) {
  for (const auto& [format, pattern] : kLinesOfRunningTests) {
    if (const auto name = match_line(pattern, without_margins(line))) {
      const std::string printable = scenarios::printable_text(*name);
      return TestResults::Test{printable, "", printable, format};
    }
  }
  return std::nullopt;
}

// A test may be printed and also be in a file, or be read by two formats.
void add_new_tests(const std::vector<TestResults::Test>& more,
                   std::vector<TestResults::Test>& all) {
  std::vector<std::string> known(all.size());
  std::ranges::transform(all, known.begin(), letters_of, &TestResults::Test::name);
  for (const TestResults::Test& test : more) {
    const std::string end = letters_of(test.short_name.substr(test.short_name.rfind('.') + 1));
    const auto same =
        std::ranges::find_if(known, [&](const auto& name) { return name.ends_with(end); });
    if (same == known.end()) {
      all.push_back(test);
    } else {
      all[same - known.begin()].was_retried |= test.was_retried;
    }
  }
}

}  // namespace

// Reads the lines as those of one format.
class TestOutput::Reader {
 public:
  Reader(const TestFormat& format, const std::string& folder, std::string package)
      : format_(&format), prefix_(folder + "/"), file_(std::move(package)) {}

  // `text` is the line without its margins.
  void read(std::string_view line, std::string_view text, bool is_waiting) {
    is_waiting_ = is_waiting;
    indent_ = line.find_first_not_of(" \t");
    if (!heading_.empty()) return extend_heading(text);
    bool has_matched = false;
    for (const LineRule& rule : format_->rules) {
      if (has_matched && !is_count(rule.meaning)) continue;
      if (rule.needs_section && !is_in_section_) continue;
      const std::optional<std::string_view> marked = match_line(rule.pattern, text);
      if (!marked) continue;
      is_in_section_ |= rule.meaning == LineMeaning::panics;
      if (rule.meaning == LineMeaning::is_output || rule.meaning == LineMeaning::panics) break;
      apply(rule.meaning, std::string(*marked), text, has_matched);
      has_matched = true;
    }
    if (!has_matched && current_ != nullptr) current_->add(line);
  }

  TestResults results(const std::set<std::string>& filtered_files) const {
    TestResults found = results_;
    if (passed_ > 0 && !has_counts_) found.count = passed_ + failed_.size();
    found.count -= std::min(found.count, skipped_);
    const auto is_file = [&](const std::string& name) { return filtered_files.contains(name); };
    if (std::cmp_equal(std::ranges::count_if(outermost_passes_, is_file), found.count))
      found.count = 0;
    found.is_count_known |= has_uncounted_tests_ && has_only_skipped();
    if (found.count > 0 || has_uncounted_tests_ || has_passes_ || !failed_.empty())
      found.formats.insert(format_->name);
    for (const Failed& each : failed_) {
      // Go also reports the test around a subtest.
      const std::string below = each.name + "/";
      const auto is_part = [&](const Failed& other) { return other.name.starts_with(below); };
      (std::ranges::any_of(failed_, is_part) ? found.parents : found.failed)
          .push_back({each.name, each.output.text(), each.short_name, format_->name,
                      each.was_retried, each.was_waiting, each.output.searched.text()});
    }
    for (const auto& [name, output] : running_) {
      found.unfinished.push_back({joined(file_, name), output.text(), name, format_->name});
    }
    return found;
  }
  void add_running(std::vector<TestResults::Test>& all) const {
    for (const auto& [name, output] : running_) all.push_back({name, "", name, format_->name});
  }
  bool has_uncounted_tests() const { return has_uncounted_tests_ && !has_only_skipped(); }

 private:
  struct Failed {
    std::string name;
    std::string short_name;
    OutputExcerpt output = {};
    bool was_waiting = false;
    bool has_full_name = false;
    bool was_retried = false;
  };

  bool has_only_skipped() const { return skipped_ > 0 && !has_passes_ && failed_.empty(); }

  void apply(LineMeaning meaning, const std::string& marked, std::string_view line,
             bool is_second) {
    using enum LineMeaning;
    if (meaning == file_of_last) {
      if (current_ == nullptr) return;
      current_->add(line);
      return put_in_file(failed_.back(), marked);
    }
    const bool was_in_test = std::exchange(current_, nullptr) != nullptr;
    if (meaning == was_a_suite && was_in_test && failed_.size() > 1) failed_.pop_back();
    if (meaning == counts && !is_second) is_in_section_ = false;
    groups_.erase(groups_.lower_bound(indent_), groups_.end());
    apply_to_test(meaning, marked, line);
    apply_to_structure(meaning, marked);
    apply_to_counts(meaning, marked, line);
  }

  void apply_to_test(LineMeaning meaning, const std::string& name, std::string_view line) {
    using enum LineMeaning;
    if (meaning == begins && find_failed(whole_name(name)) == nullptr) current_ = &running_[name];
    if (meaning == details && running_.contains(name)) current_ = &running_[name];
    if (meaning == stops || meaning == passes || meaning == is_skipped) running_.erase(name);
    if (meaning == has_failed || meaning == was_retried) (void)fail(name);
    if (meaning == fails_below) current_ = fail(name);
    if (meaning == fails_later) names_with_groups_.emplace(name, whole_name(name));
    if (meaning == has_passed || meaning == one_passed) note_pass(name, line);
    if (meaning == heading) extend_heading(name);
    if (meaning == full_name) give_full_name(name, line);
    if (meaning == passes || meaning == one_passed || meaning == was_retried) {
      for (Failed& each : failed_) each.was_retried |= each.short_name == name;
    }
  }

  // A suite's line follows those of its tests, which are indented. A line may also begin with
  // what a file has printed without a line end, and its indent then means nothing.
  void note_pass(const std::string& name, std::string_view line) {
    const bool is_indented = indent_ > 0 && (line.starts_with("✔") || line.starts_with("ok"));
    const bool was_inside = std::exchange(is_inside_suite_, is_indented);
    if (!was_inside && !is_inside_suite_) outermost_passes_.push_back(letters_of(name));
  }

  void apply_to_structure(LineMeaning meaning, const std::string& name) {
    using enum LineMeaning;
    if (meaning == opens_section || meaning == opens_file) is_in_section_ = true;
    if (meaning == closes_section || meaning == closes_file) is_in_section_ = false;
    if (meaning == opens_group) groups_[indent_] = relative(name);
    if (meaning == opens_file) file_ = relative(name);
    if (meaning != closes_file) return;
    for (Failed& each : failed_) put_in_file(each, name);
    for (const auto& [test, output] : std::exchange(running_, {})) {
      results_.unfinished.push_back({joined(name, test), output.text(), test, format_->name});
    }
  }

  void apply_to_counts(LineMeaning meaning, const std::string& digits, std::string_view line) {
    using enum LineMeaning;
    std::uint32_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (meaning == counts) results_.count += number;
    if (meaning == counts_skipped) skipped_ += number;
    if (meaning == is_skipped) ++skipped_;
    if (meaning == one_passed) ++passed_;
    if (meaning == counts_left_out) results_.left_out += number;
    if (meaning == cached) results_.cached_line = line;
    if (meaning == counts_retries && failed_.empty()) {
      apply_to_test(was_retried, "(unnamed; run pytest with -v)", line);
    }
    results_.has_error_of_compiler |= meaning == does_not_compile;
    has_counts_ |= meaning == counts;
    has_passes_ |= meaning == passes;
    has_uncounted_tests_ |= meaning == some_passed;
    results_.is_count_known |= meaning == counts || meaning == cached || meaning == none_ran;
  }

  // A name must be the same in every checkout.
  std::string relative(std::string path) const {
    for (const std::string& start : {std::string("file://"), prefix_, std::string("./")}) {
      if (start != "/" && path.starts_with(start)) path.erase(0, start.size());
    }
    return path;
  }

  std::string joined(const std::string& outer, const std::string& inner) const {
    const std::string start = outer + std::string(format_->separator);
    return outer.empty() || outer == inner || inner.starts_with(start) ? inner : start + inner;
  }

  std::string whole_name(const std::string& short_name) const {
    std::string name = relative(short_name);
    for (auto group = groups_.rbegin(); group != groups_.rend(); ++group) {
      name = fmt::format("{}{}{}", group->second, format_->separator, name);
    }
    return joined(file_, name);
  }

  void put_in_file(Failed& test, const std::string& file) const {
    if (!std::exchange(test.has_full_name, true)) test.name = joined(relative(file), test.name);
  }

  Failed* find_failed(const std::string& name) {
    const auto found = std::ranges::find(failed_, name, &Failed::name);
    return found == failed_.end() ? nullptr : &*found;
  }

  // Returns the test's output, or null if there are too many failures.
  OutputExcerpt* fail(const std::string& short_name) {
    const auto begun = running_.extract(short_name);
    std::string name = whole_name(short_name);
    if (names_with_groups_.contains(short_name)) {
      name = joined(
          file_, names_with_groups_.extract(names_with_groups_.lower_bound(short_name)).mapped());
    }
    if (Failed* const known = find_failed(name)) return &known->output;
    if (short_name.empty() || failed_.size() >= kMaxFailedTests) return nullptr;
    failed_.push_back({name, short_name, begun ? begun.mapped() : OutputExcerpt(), is_waiting_});
    return &failed_.back().output;
  }

  void extend_heading(std::string_view text) {
    heading_ += fmt::format("{}{}", heading_.empty() ? "" : " ", text);
    if (!text.ends_with(':') && !text.empty()) return;
    if (!heading_.empty()) heading_.pop_back();
    current_ = fail(std::exchange(heading_, ""));
  }

  void give_full_name(const std::string& name, std::string_view line) {
    // pytest has named each retry of a test that failed in the end.
    std::erase_if(failed_,
                  [&](const Failed& each) { return each.name == name && each.was_retried; });
    const std::string letters = letters_of(name);
    const auto shorter = std::ranges::find_if(failed_, [&](const Failed& each) {
      return !each.has_full_name && letters.ends_with(letters_of(each.name));
    });
    if (shorter != failed_.end()) {
      shorter->name = shorter->short_name = name;
    } else if (OutputExcerpt* const output = fail(name)) {
      output->add(line);
    }
    if (Failed* const test = find_failed(name)) test->has_full_name = true;
  }

  const TestFormat* format_;
  std::string prefix_;   // The command's folder, with a slash.
  TestResults results_;  // It lacks the failed and the running tests.
  std::string file_;
  std::map<std::size_t, std::string> groups_;                  // By their indent.
  std::multimap<std::string, std::string> names_with_groups_;  // By short name.
  std::size_t indent_ = 0;  // These two belong to the present line.
  bool is_waiting_ = false;
  std::deque<Failed> failed_;
  std::map<std::string, OutputExcerpt> running_;
  OutputExcerpt* current_ = nullptr;           // It gets the lines that no rule matches.
  std::string heading_;                        // The beginning of a name that has several lines.
  std::vector<std::string> outermost_passes_;  // Some may be files.
  bool is_inside_suite_ = false;
  std::uint64_t passed_ = 0;
  std::uint64_t skipped_ = 0;
  bool has_counts_ = false;
  bool has_passes_ = false;
  bool is_in_section_ = false;
  bool has_uncounted_tests_ = false;
};

TestOutput::TestOutput(const std::string& folder, const std::string& package) {
  for (const TestFormat& format : table::kTestFormats)
    readers_.emplace_back(format, folder, package);
}

TestOutput::~TestOutput() = default;

void TestOutput::add(int descriptor, std::string_view bytes) {
  const std::size_t xml = printed_xml_.empty() ? bytes.find("<testsuite") : 0;
  if (descriptor == 1 && xml != bytes.npos && printed_xml_.size() < kMaxPrintedXmlBytes) {
    printed_xml_ += bytes.substr(xml);
  }
  std::string& line = partial_lines_.at(descriptor - 1);
  while (true) {
    const std::size_t end = bytes.find('\n');
    line += bytes.substr(0, std::min(end, kMaxTestLineBytes - line.size()));
    if (end == bytes.npos) return;
    end_line(line);
    bytes.remove_prefix(end + 1);
  }
}

void TestOutput::end_line(std::string& line) {
  const std::string plain = scenarios::printable_text(line);
  const std::string_view text = without_margins(plain);
  for (Reader& reader : readers_) reader.read(plain, text, is_waiting_);
  line.clear();
}

void TestOutput::set_filtered_files(const std::set<std::string>& files) {
  for (const std::string& file : files) filtered_files_.insert(letters_of(file));
}

void TestOutput::add_file(std::string_view content) {
  pugi::xml_document document;
  // After an error, the document has all that came before it.
  (void)document.load_buffer(content.data(), content.size(),
                             pugi::parse_default | pugi::parse_comments);
  if (!std::string_view(document.document_element().name()).starts_with("testsuite")) return;
  of_junit_.is_count_known = true;
  if (has_no_test_of_node(document.document_element(), filtered_files_)) return;
  for (const auto& test : document.select_nodes("//testcase"))
    read_junit_case(test.node(), of_junit_);
}

std::vector<TestResults::Test> TestOutput::running() const {
  std::vector<TestResults::Test> all;
  for (const Reader& reader : readers_) reader.add_running(all);
  for (const std::string& line : partial_lines_) {
    if (const auto test = test_of_open_line(line)) all.push_back(*test);
  }
  return all;
}

TestResults TestOutput::finish() {
  TestResults all;
  for (std::string& line : partial_lines_) {
    if (const auto test = test_of_open_line(line)) all.unfinished.push_back({test->name});
    end_line(line);
  }
  add_file(printed_xml_);
  const auto add_results = [&](const TestResults& more) {
    add_new_tests(more.failed, all.failed);
    add_new_tests(more.unfinished, all.unfinished);
    add_new_tests(more.parents, all.parents);
    all.count = std::max(all.count, more.count);  // One framework may run another.
    all.is_count_known |= more.is_count_known || more.count > 0;
    all.formats.insert(more.formats.begin(), more.formats.end());
    all.has_error_of_compiler |= more.has_error_of_compiler;
    all.left_out += more.left_out;
    if (all.cached_line.empty()) all.cached_line = more.cached_line;
  };
  for (const Reader& reader : readers_) add_results(reader.results(filtered_files_));
  add_results(of_junit_);
  if (all.count < all.failed.size() ||
      std::ranges::any_of(readers_, &Reader::has_uncounted_tests)) {
    all.is_count_known = false;
  }
  return all;
}

std::optional<std::string_view> match_line(std::string_view pattern, std::string_view line) {
  LineMatch match;
  if (!match.matches(pattern, line)) return std::nullopt;
  return match.marked();
}

bool matches_a_line(std::string_view line, std::span<const std::string_view> patterns) {
  return std::ranges::any_of(patterns,
                             [&](auto each) { return match_line(each, line).has_value(); });
}

}  // namespace keelson::programs
