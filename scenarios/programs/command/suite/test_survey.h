// TestSurvey: learns from one run without faults how a command can be divided: its test programs,
// what it builds for them, its tests, and which of those reach changed lines.
//
// The changes only decide where it looks, so the run is the same for any of them.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "scenarios/base/suite_part.h"
#include "scenarios/programs/command/suite/test_programs.h"
#include "scenarios/programs/command/test_output.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"

namespace keelson::programs {

struct SurveyOrder {
  scenarios::ChangedLines changes = {};
  // If it is set, the command already makes the runner of this TestFormat name each test.
  std::string format = {};
  scenarios::BaselineStore* store = nullptr;  // Without it, no programs and files are noted.
  bool lists_tests = true;  // That adds arguments and breakpoints, which a test may notice.
};

struct Survey {
  scenarios::ChangedLines changes = {};  // They are those of its order.
  std::vector<TestList> lists = {};      // They come from the output of the command itself.
  TestPrograms programs = {};
  BuiltFiles caches = {};
  std::set<std::string> code_from_tests = {};  // The tests have written these files.
  bool has_mixed_file = false;                 // See BuildWatch.
  bool has_added_arguments = false;

  // The result is not usable if the output has no such list.
  TestList list_of(const std::string& format, bool of_files) const;
};

class TestSurvey final : public ScopedWatcher {
 public:
  // The references outlive this object. Without `counts_threads`, no fault can strike those.
  TestSurvey(const SurveyOrder& order, const packaged::Program& command, const sim::SimDisk& disk,
             const PlaceScope::Test& is_subject, bool counts_threads);

  void on_output(int descriptor, std::string_view bytes);
  void on_call(const packaged::Caller& caller, std::uint64_t requests_so_far,
               std::size_t starts_so_far);
  void on_change(const std::string& path) { changes_of_call_.push_back(path); }
  void on_execution(const packaged::Execution& execution);
  // Returns the tests that are under way in programs whose launcher holds their output back.
  std::vector<TestResults::Test> running_tests() const;
  std::function<void()> on_output_of_program;
  Survey finish();

  void before_exec(const packaged::WatchedThread& thread,
                   std::vector<std::string>& arguments) override;
  bool watches_output_of(int process) const override;
  void on_output_of(int process, std::string_view bytes) override;
  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& thread) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  // Returns the position of the test program from which the process descends.
  std::optional<std::size_t> program_of(const packaged::CallingProcess& process);
  std::span<TestLister> listers_of(const packaged::CallingProcess& process);
  TestList finished(TestLister& lister) const;

  const SurveyOrder& order_;
  const packaged::Program& command_;
  const sim::SimDisk& disk_;
  const bool counts_threads_;
  CommandProcesses processes_;
  std::optional<BuildWatch> build_;
  Survey survey_;
  std::vector<TestLister> of_command_;
  std::vector<TestLister> of_programs_;  // They are in the order of TestPrograms::all.
  std::deque<TestOutput> outputs_;       // So are these.
  std::map<int, std::optional<std::size_t>> programs_;  // These two are by process.
  std::map<int, std::size_t> added_arguments_;
  std::set<int> first_processes_;  // Each test program has one.
  std::vector<std::string> changes_of_call_;
  std::map<std::string, bool> written_by_tests_;  // It is true if a test program has written it.
  std::uint64_t round_ = 1;                       // It grows with each test.
  std::uint64_t requests_ = 0;
};

}  // namespace keelson::programs
