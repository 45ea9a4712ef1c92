// TestLister: lists the tests of one runner, and what each of them does. The runner names each test
// at its end, and that test gets all that has happened since the last one.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/suite_part.h"

namespace keelson::programs {

struct ListedTest {
  std::string name = {};
  std::string file = {};  // It is empty unless the runner can leave files out.
  std::uint64_t calls = 0;
  bool has_rivals = false;  // It uses threads, processes or requests.
  bool changes_files = false;
  bool reaches_change = false;
  scenarios::Foci foci = {};
  // The baseline has added this range of KnownPlaces::starts during the test.
  std::size_t first_start = 0;
  std::size_t end_of_starts = 0;

  bool is_active() const { return has_rivals || changes_files; }
};

struct TestList {
  std::string format = {};  // It is TestFormat::name.
  std::vector<ListedTest> tests = {};
  std::uint64_t calls_of_start = 0;
  std::uint64_t calls = 0;
  bool is_usable = false;    // It has all tests, and tells their work apart.
  bool is_of_files = false;  // Each entry stands for all tests of a file.
};

// Returns the one of `formats` whose tests can be listed, or an empty text.
std::string format_to_list(const std::set<std::string_view>& formats);

struct ListingRule;

class TestLister {
 public:
  // Returns the listers of a format, or those of all formats if it is empty. Without
  // `counts_threads`, no fault can strike those.
  static std::vector<TestLister> all_of(std::string_view format, bool counts_threads);

  // Returns true if another test begins.
  bool on_output(int descriptor, std::string_view bytes);
  void on_call(int thread, bool is_of_tool, bool has_sent_request, std::size_t starts_so_far);
  void on_change(const std::string& path);
  void on_changed_line(std::uint64_t focus) { test_.foci.insert(focus); }
  // Returns false once it is certain that the test has goroutines of its own.
  bool count_goroutines(int more);
  TestList finish();

 private:
  TestLister(const ListingRule& rule, bool counts_threads);
  void read_line(std::string_view line);
  void end_start();
  void end_test(std::string name);
  void begin_test();

  const ListingRule* rule_;
  bool counts_threads_;
  TestList list_;
  std::array<std::string, 2> partial_lines_;
  std::uint64_t begun_ = 0;  // It is 0 while the runner starts.

  // These belong to the test that is under way.
  ListedTest test_;
  int thread_ = 0;
  bool has_threads_ = false;
  int goroutines_ = 0;  // Those of the tests themselves do not count.
};

}  // namespace keelson::programs
