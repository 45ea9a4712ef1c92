// The table of promises. A row says all that runs, scenario files, reports and the manual need to
// know about one promise. A scenario in C++ may also name promises that have no row.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// Fingerprints begin with these names, so none may change.
namespace promise {
inline constexpr const char* kProgram = "program";
inline constexpr const char* kAlive = "alive";
inline constexpr const char* kReady = "ready";
inline constexpr const char* kAnswerWithin = "answer within";
inline constexpr const char* kPrepare = "prepare";
inline constexpr const char* kSetup = "setup";
inline constexpr const char* kNeverPrinted = "never printed";
inline constexpr const char* kSanitizer = "sanitizer";
inline constexpr const char* kExpect = "expect";
inline constexpr const char* kMustGrow = "must grow";
inline constexpr const char* kOnlyOne = "only one";
inline constexpr const char* kOneLeader = "one leader";
inline constexpr const char* kLinearizable = "linearizable";
inline constexpr const char* kRevisions = "revisions";
inline constexpr const char* kLease = "lease";
inline constexpr const char* kHistory = "history";
inline constexpr const char* kWorkload = "workload";
inline constexpr const char* kInvariant = "invariant";
inline constexpr const char* kReplicasAgree = "replicas agree";
inline constexpr const char* kAssertion = "assertion";
inline constexpr const char* kTestCommand = "test command";
inline constexpr const char* kCommand = "command";
inline constexpr const char* kCheck = "check";
inline constexpr const char* kAssert = "assert";
inline constexpr const char* kCrash = "crash";
inline constexpr const char* kTripwire = "tripwire";
inline constexpr const char* kStuck = "stuck";
inline constexpr const char* kLiveness = "liveness";
inline constexpr const char* kLimits = "limits";
inline constexpr const char* kProcess = "process";
}  // namespace promise

struct PromiseRow {
  enum Trait : std::uint8_t {
    acceptable = 1 << 0,  // An [[accept]] may name it.
    // A run can go on after an accepted failure. A system that does not answer cannot be tested
    // further, and a broken history stays broken.
    run_goes_on = 1 << 1,
    names_replica = 1 << 2,  // Its fingerprint has a name whose digits do not matter.
    silence = 1 << 3,        // No answer came, so the cause is in the state of the services.
    wrong_history = 1 << 4,  // Any machine that has lost data can break it.
    found_by_user = 1 << 5,  // A program of the user's has found something wrong.
    of_process = 1 << 6,     // A server has given up or complained, whatever its data are.
  };

  std::string_view name;
  unsigned traits = 0;
  std::string_view broken_if = {};  // It is Markdown, for the manual's page on verdicts.
  std::string_view count = {};      // A run that has this count has checked the promise.
};

std::span<const PromiseRow> promise_table();
// True if the promise has a row with any of these traits.
bool promise_has(std::string_view name, unsigned traits);
// Returns the table of the manual.
std::string promise_reference();

}  // namespace keelson::scenarios
