// Failure: a broken promise. Its message is for people, and programs read the other fields.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/true_time.h"

namespace keelson::scenarios {

// Some lines that a program has printed.
struct Quote {
  std::string source;  // "n1/db" or "the test".
  std::vector<std::string> lines = {};
};

struct NeededFault {
  std::string name;          // It is the name in a scenario file, such as "sync_error".
  std::string machine = {};  // Empty: it strikes no single machine.

  auto operator<=>(const NeededFault&) const = default;
};

// A run lists all faults that have struck it. Further runs remove those that its failure does not
// need (scenarios/base/faults/needed_faults.h).
struct NeededFaults {
  enum class Proof : std::uint8_t {
    unknown,  // The scenario does not list its faults.
    struck,   // No further run was made.
    partial,  // The budget ran out, so some may be needless.
    needed,   // The run passes without any one of them. With no faults, it fails anyway.
  };
  Proof proof = Proof::unknown;
  std::vector<NeededFault> faults = {};  // A fault that strikes twice is there twice.
  std::uint64_t script_lines = 0;        // The lines of a script strike without a choice.
};

// A field is empty if it does not apply, or is not known.
struct FailureFacts {
  std::string test = {};
  std::vector<std::string> machines = {};  // They ran the program, or gave the wrong replies.
  std::string program = {};                // The path of its executable.
  std::string signal = {};                 // "SIGABRT".
  std::string place = {};   // "server.c:41", or an instruction if the program has no lines.
  std::string reason = {};  // The program's own words, such as a failed assertion.
  std::vector<std::string> stack = {};  // The innermost frame of a crash comes first.
  std::vector<Quote> output = {};
  NeededFaults needs = {};
  bool is_transient = false;  // This computer has disturbed the run, so another try may succeed.
  // Each names a failed assertion or an error of a test, in words that outlast most edits.
  std::vector<std::string> causes = {};

  // Replaces each text that may come from a program.
  void clean(const std::function<std::string(std::string_view)>& cleaned);
};

struct Failure {
  std::string oracle;   // The promise: "probe claim", "election safety".
  std::string message;  // One sentence in the domain's words. Details may follow on more lines.
  // It is equal for failures of one kind, without times, terms and nodes. This is a stored format.
  std::string fingerprint;
  sim::TrueTime at = {};  // When the oracle fired.
  FailureFacts facts = {};
};

// All words of a message pass through here. A test links a version that garbles them, and nothing
// else changes.
void add_to_message(Failure& failure, std::string words);

}  // namespace keelson::scenarios
