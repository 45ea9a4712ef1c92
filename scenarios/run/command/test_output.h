// TestOutput: learns from a command's output which tests ran, and which of them failed.
//
// A command may run several frameworks, so each format of test_formats.h reads all lines.
#pragma once

#include <array>
#include <cstdint>
#include <set>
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
  bool is_waiting_ = false;
};

}  // namespace keelson::programs
