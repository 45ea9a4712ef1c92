// What the lines of each test framework mean. test_output.h applies this table.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace keelson::programs {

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

const std::vector<TestFormat>& test_formats();

// pytest -v, cargo and unittest -v leave such a line open while the test runs.
inline constexpr std::string_view kLinesOfRunningTests[][2] = {
    {"pytest", "{%.py::%}"}, {"cargo", "test {%} ..."}, {"unittest", "{% (%)} ..."}};

// Returns the part between the braces, which may be empty, if the line matches.
std::optional<std::string_view> match_line(std::string_view pattern, std::string_view line);

}  // namespace keelson::programs
