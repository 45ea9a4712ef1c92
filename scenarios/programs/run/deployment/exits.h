// Reads the last words of a program that exits with an error. Most languages crash that way, and
// not by a signal. But some correct programs exit when they lose a peer or their disk fails. This
// file also tells one crash from another.
#pragma once

#include <deque>
#include <string>
#include <utility>

#include "core/base/bytes.h"
#include "scenarios/base/failure.h"
#include "scenarios/base/scenario.h"
#include "scenarios/base/verdict/finding.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "sim/kernel/process_crash.h"

namespace keelson::programs {

// Keeps what a program has printed in the last two seconds. An older traceback did not end it.
class LastWords {
 public:
  void add(BytesView output, sim::TrueTime now);
  std::string text(sim::TrueTime now) const;

 private:
  std::deque<std::pair<sim::TrueTime, std::string>> pieces_;
  std::size_t bytes_ = 0;
};

struct ErrorExit {
  const Service& service;
  std::string name;  // As full_name() has it.
  int code = 0;
  std::string last_words;
  std::string last_lines;      // For the message of a failure.
  bool follows_fault = false;  // A fault has struck somewhere in the system.
  scenarios::FailureFacts facts = {};
  scenarios::Signs signs = {};  // They say what else has happened to the service.
  std::string last_error = {};  // See say_last_error().
};

// Takes posix::Exit::disk_error or the like, and returns a line for a message, or an empty text.
std::string say_last_error(const std::string& error);

// Works like reason_suffix(), but has both lines if a program names its error and then says bye.
std::string cause_suffix(std::string_view last_words);

// True if the output ends with an error of a connection, and has no failed assertion or panic.
bool ends_with_network_error(std::string_view output);

// Returns what the words say, and the exit code as a shell has it.
scenarios::Signs signs_in(std::string_view last_words, int exit_code = 0);

// Records the exit. If it is excused for a restart, it adds a warning.
void report_exit(scenarios::RunContext& context, const ErrorExit& exit, const System& system = {});

// Tells one crash from another.

// Returns what the program said about the crash, such as a failed assertion, or an empty string.
std::string reason_for(const packaged::ProcessCrash& crash, const Printed& printed);

// Returns the kind of the failure. It has the signal, the program, and the instruction or `reason`.
std::string kind_of(const packaged::ProcessCrash& crash, const std::string& reason);

// Sets the program, the signal, the stack and the place. Call it while the crash is reported.
void add_facts_of(const packaged::ProcessCrash& crash, scenarios::FailureFacts& facts);

}  // namespace keelson::programs
