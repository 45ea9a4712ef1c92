// HangReport: says where each thread of a machine stands, and what it waits for.
#pragma once

#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "sim/kernel/hangs.h"
#include "sim/machine.h"

namespace keelson::programs {

// Reads the stacks that Go, Java and Python print of themselves.

struct RuntimeStacks {
  // The threads that run only the runtime's own code are left out.
  std::vector<packaged::ThreadState> threads;
  std::vector<std::string> circle;  // The threads of a deadlock that the runtime has found.
  std::vector<std::string> tests;   // Go's tests that are under way.
};

RuntimeStacks read_runtime_stacks(packaged::Runtime runtime, const std::string& dump);

struct ExplainedHang {
  std::string lines = {};               // Each begins with a line end.
  std::vector<std::string> tests = {};  // The stacks show that these are under way.
  bool has_suspect = false;             // A thread waits for a lock, or to hand something over.
  // The suspects stand in these functions of the user. Without a suspect, all threads count.
  std::set<std::string> functions = {};
};

class HangReport {
 public:
  // Looks at the threads now. A process that does not matter gets one line. The machine outlives
  // this object.
  using Matters = std::function<bool(const packaged::ProcessState&)>;
  HangReport(const sim::Machine& machine, const Matters& matters);

  bool has_circle() const { return !circle_.empty(); }

  // Asks Go, Java and Python for their own stacks, which spoils those processes. If it returns
  // true, let the machine run for kTimeToAnswer.
  bool ask_runtimes() const;
  static constexpr Duration kTimeToAnswer = std::chrono::milliseconds(500);

  ExplainedHang explain() const;

 private:
  const sim::Machine& machine_;
  std::vector<packaged::ProcessState> processes_;
  std::vector<packaged::ProcessState> bystanders_;
  std::vector<std::string> circle_;
};

// Takes the dump of packaged::keep_stacks_of_panics(), which may be empty.
ExplainedHang explain_panic(const std::string& dump);

// Keeps the user's frames, and the one call with which they leave the user's code.
std::vector<packaged::SourceLine> telling_frames(std::vector<packaged::SourceLine> stack);
// Returns "deposit at bank.c:14".
std::string frame_as_text(const packaged::SourceLine& frame);

}  // namespace keelson::programs
