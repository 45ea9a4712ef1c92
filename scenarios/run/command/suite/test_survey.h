// TestSurvey: lists a command's tests, and what each of them does. It watches a run without faults
// in which the runner names each test at its end, and gives that test all since the last one.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "scenarios/run/deployment/threads/place_scope.h"
#include "scenarios/stage/suite_part.h"

namespace keelson::programs {

struct ListedTest {
  std::string name = {};
  std::string file = {};  // It is empty unless the runner can leave files out.
  std::uint64_t calls = 0;
  bool is_active = false;  // It uses threads, processes, files or requests.
  bool reaches_change = false;
};

struct TestList {
  std::vector<ListedTest> tests = {};
  std::uint64_t calls_of_start = 0;
  std::uint64_t calls = 0;
  bool is_usable = false;  // The run has come to its last test.
};

struct SurveyOrder {
  std::string format;  // It is TestFormat::name.
  scenarios::ChangedLines changes = {};
};

// Returns the one of `formats` whose tests can be listed, or an empty text.
std::string format_to_list(const std::set<std::string_view>& formats);

struct ListingRule;

class TestSurvey final : public ScopedWatcher {
 public:
  // The references outlive this object. Without `counts_threads`, no fault can strike those.
  TestSurvey(const SurveyOrder& order, const PlaceScope::Test& is_subject, bool counts_threads,
             TestList& list);

  void on_output(int descriptor, std::string_view bytes);
  void on_call(int thread, bool is_of_tool, std::uint64_t requests_so_far);
  void on_change(const std::string& path);
  void finish();

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& thread) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;
  packaged::AgentOrder take_order() override;

 private:
  void read_line(std::string_view line);
  void end_start();
  void end_test(std::string name);
  void begin_test();

  const SurveyOrder& order_;
  const ListingRule& rule_;
  const bool counts_threads_;
  TestList& list_;
  std::array<std::string, 2> partial_lines_;
  std::uint64_t round_ = 1;  // It is 1 while the runner starts, and grows with each test.
  std::uint64_t round_of_agent_ = 0;
  std::uint64_t requests_ = 0;

  // These belong to the test that is under way.
  ListedTest test_;
  std::set<int> threads_;
  int goroutines_ = 0;  // Those of the tests themselves do not count.
};

}  // namespace keelson::programs
