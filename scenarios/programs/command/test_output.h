// TestOutput: learns from a command's output which tests ran, and which of them failed.
//
// A command may run several frameworks, so each format below reads all lines.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::programs {

struct TestResults {
  struct Test {
    std::string name;
    std::string output = {};       // Its first and its last lines.
    std::string short_name = {};   // It lacks the file and the groups that other lines gave.
    std::string_view format = {};  // As TestFormat::name.
    bool was_retried = false;
    bool was_waiting = false;      // See TestOutput::set_waiting().
    std::string long_output = {};  // It has far more lines than `output`, which is for people.
  };
  std::vector<Test> failed = {};
  std::vector<Test> unfinished = {};
  std::uint64_t count = 0;                  // How many ran, as far as the output says.
  bool is_count_known = false;              // If it is, 0 means that no test ran.
  std::string cached_line = {};             // A line that repeats an earlier result.
  std::set<std::string_view> formats = {};  // Tests have run in these.
  bool has_error_of_compiler = false;
  std::uint64_t left_out = 0;      // A filter has removed so many, as far as the output says.
  std::vector<Test> parents = {};  // Their subtests have failed, and perhaps nothing else.
};

class TestOutput {
 public:
  // The names of tests have paths that are relative to `folder`. They begin with `package`, which
  // is for a test program that runs without the launcher that would print it.
  explicit TestOutput(const std::string& folder = "", const std::string& package = "");
  ~TestOutput();
  TestOutput(const TestOutput&) = delete;
  TestOutput& operator=(const TestOutput&) = delete;

  // REQUIRES: the descriptor is 1 or 2.
  void add(int descriptor, std::string_view bytes);
  // Says whether the following output comes while a delayed request still lacks its reply.
  void set_waiting(bool is_waiting) { is_waiting_ = is_waiting; }
  // Node reports a file in which no test has run as a test that has passed. That is true of a plain
  // script, but not of these files, whose tests it has filtered. REQUIRES: add_file() comes later.
  void set_filtered_files(const std::set<std::string>& files);
  // Takes a file that the command has written. It is ignored unless it is JUnit XML.
  void add_file(std::string_view content);
  // Returns the tests that have begun and not ended. They have only a short name and a format.
  std::vector<TestResults::Test> running() const;
  TestResults finish();

 private:
  class Reader;
  void end_line(std::string& line);

  std::vector<Reader> readers_;
  std::array<std::string, 2> partial_lines_;
  std::string printed_xml_;
  TestResults of_junit_;
  std::set<std::string> filtered_files_;  // They have only their letters, as TAP escapes others.
  bool is_waiting_ = false;
};

// This table says what each test framework's lines mean. TestOutput applies it.

enum class LineMeaning : std::uint8_t {
  // These lines name a test.
  begins,  // Its output follows.
  stops,   // It is disabled, or waits for its turn.
  passes,
  is_skipped,   // The framework counts it all the same.
  was_retried,  // It has failed, and was then run again.
  has_failed,   // Its output came before, or comes elsewhere.
  fails_below,  // Its output follows.
  heading,      // The same, but the name goes on until a line ends with a colon.
  details,      // Its output follows, whether or not it has failed.
  full_name,    // It has failed, and was perhaps reported by the end of this name.
  one_passed,   // It has passed, and perhaps no other line counts it.
  fails_later,  // It has failed, and a later section repeats its name without its groups.
  // These name a part of the names of tests.
  opens_group,   // The lines that are indented further belong to it.
  opens_file,    // It is a file or a package, and its tests follow. It also opens a section.
  closes_file,   // Its tests came before. It also closes a section.
  file_of_last,  // The last failed test is in it.
  // These name nothing.
  counts_skipped,  // So many of the counted tests have not run.
  counts_retries,
  counts_left_out,  // A filter has removed so many.
  counts,           // So many more tests have run.
  some_passed,      // The number of tests is not known.
  none_ran,         // This part of the suite has no test that ran, unless another line counts some.
  cached,           // An earlier result is repeated.
  was_a_suite,      // The last failure only sums up others.
  does_not_compile,
  opens_section,
  panics,  // It opens a section, and is also output.
  closes_section,
  separates,  // The output of a test ends.
  is_output,  // It only looks like a line of a later rule.
  // This one names a test, a group or a file that has passed. Another line counts it.
  has_passed,
};

struct LineRule {
  // It covers the whole line, without colours and margins. '*' is any text, '%' is a text without
  // blanks, '@' is a number, and '~' is blanks. Braces mark the name or the count.
  std::string_view pattern;
  LineMeaning meaning;
  bool needs_section = false;
};

// Of the rules that match a line, the first applies. So do all further ones that count.
struct TestFormat {
  std::string_view name;
  std::vector<LineRule> rules;
  std::string_view separator = " > ";  // It joins the parts of a name.
};

// pytest -v, cargo and unittest -v leave such a line open while the test runs.
inline constexpr std::string_view kLinesOfRunningTests[][2] = {
    {"pytest", "{%.py::%}"}, {"cargo", "test {%} ..."}, {"unittest", "{% (%)} ..."}};

// Returns the part between the braces, which may be empty, if the line matches.
std::optional<std::string_view> match_line(std::string_view pattern, std::string_view line);

// Returns true if the line matches any of the patterns.
bool matches_a_line(std::string_view line, std::span<const std::string_view> patterns);

}  // namespace keelson::programs
