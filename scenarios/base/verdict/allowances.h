// These are the failures that a scenario file allows by name.
#pragma once

#include <string>

namespace keelson::programs {

// Processes may crash like this without failing the run.
struct AllowedCrash {
  std::string program = "*";  // A pattern for the name of the executable, or for its absolute path.
  std::string signal = {};    // "SIGABRT". Empty: any.
};

// A known failure. It is counted, and does not fail the run.
struct AcceptedFailure {
  std::string promise;  // As Failure::oracle.
  std::string text;     // The failure's message contains it.
  std::string reason;
  // The failure has each of these facts that is set. The end of a test's name is enough, and so is
  // the file name of a program.
  std::string test = {};
  std::string machine = {};
  std::string program = {};
  std::string signal = {};
  std::string place = {};
  std::string fingerprint = {};  // If it is set, it replaces the text and the facts.
};

// An entry of `--accept TEST` has this reason. Up to 0.7.0, `init` wrote the test as a `text` with
// this end.
inline constexpr const char* kReasonOfFlag = "--accept";
inline constexpr const char* kAfterNameOfTest = "' failed";

}  // namespace keelson::programs
