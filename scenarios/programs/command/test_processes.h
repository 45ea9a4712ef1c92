// TestProcesses: follows the processes that a test runner starts. It tells them which tests to
// skip, and learns from the kernel how they end. A runner's output may call a crash a plain
// failure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/base/failure.h"
#include "scenarios/programs/command/tested_command.h"
#include "scenarios/programs/run/processes.h"
#include "sim/kernel/places.h"

namespace keelson::programs {

// A signal has ended a process.
struct Death {
  std::string how = {};   // "queue_test ended by SIGSEGV at work+0x1f".
  std::string kind = {};  // It is that of kind_of(), or empty if the process was killed.
  scenarios::FailureFacts facts = {};
  int signal = 0;
  std::string test = {};  // It is empty if the process has run several.
};

class TestProcesses final : public packaged::PlaceWatcher {
 public:
  // The arguments outlive this object, which serves one try of the command.
  TestProcesses(const TestedCommand& test, const sim::SimDisk& disk,
                const CommandProcesses& processes)
      : test_(test), disk_(disk), processes_(processes) {}

  void on_crash(int process, const Death& death) { crashes_[process] = death; }
  void on_end(int process, int parent, int wait_status);
  const std::vector<Death>& deaths() const { return deaths_; }

  void before_exec(const packaged::WatchedThread& thread,
                   std::vector<std::string>& arguments) override;
  bool watches_output_of(int process) const override;
  void on_output_of(int process, std::string_view bytes) override;
  std::uint64_t round_for(const packaged::WatchedThread& /*thread*/) override { return 0; }
  bool watches_file(const std::string& /*path*/) const override { return false; }
  packaged::Offsets places_in(const packaged::MappedCode& /*code*/,
                              const packaged::Offsets& /*running*/) override {
    return {};
  }
  Next on_visit(packaged::Visit& /*visit*/) override { return Next::remove; }

 private:
  const TestedCommand& test_;
  const sim::SimDisk& disk_;
  const CommandProcesses& processes_;
  // These four are by process.
  std::map<int, std::string> tests_;
  std::map<int, std::string> printed_;  // ctest has printed this since it last started a test.
  std::map<int, Death> crashes_;
  std::map<int, Death> dead_children_;
  std::vector<Death> deaths_;
};

}  // namespace keelson::programs
