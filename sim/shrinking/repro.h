// Repro: a run as a text file that a person can read, shorten by hand, and attach to a report.
//
//   file    = "keelson-repro 1" LF  { header | list }  LF  { choice LF }
//   header  = ( "scenario" | "location" | "folder" | "build" | "oracle" | "fingerprint" | "seed"
//             | "rules" | "shrunk" | "program" ) ":" SP value LF
//   list    = ( "input:" SP name SP digest
//             | ( "fault" | "landmark" | "variable" ) ":" SP value
//             | [ "played" SP ] ( "script" | "with" | "without" ) ":" SP value
//             | "rate:" SP name SP failed "/" runs
//             | "passes with:" SP choice
//             | "#+" SP ( "reaches" | "must reach" ) ":" SP mark ) LF
//   choice  = stream SP nth SP value
//
// A header may come once, and the line of a list many times. Their order does not matter, and only
// the scenario must be there. A stream's name may have spaces in it: the last two words of a choice
// are its numbers, decimal. Choices that are not listed are 0. Written sorted by stream and nth.
// Empty lines, blanks around a line, and lines that begin with "#" are skipped.
//
// Values and the names of streams may have any bytes, because paths and commands do. So read a file
// with bytes_after_signature(), and not as UTF-8.
//
// A mark is written like a comment, so that releases up to 0.11.0 still read the file. People add
// marks by hand, so a mark may also come among the choices.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "sim/choices.h"
#include "sim/shrinking/script.h"

namespace keelson::sim {

inline constexpr const char* kPresentRules = "3";
inline constexpr const char* kFullyShrunk = "fully";
inline constexpr const char* kPartlyShrunk = "partly";

// The marks of the situation that a stored run guards. A replay that misses one tests another.
struct GuardedMarks {
  std::vector<std::string> expected = {};  // "reaches": a miss is a warning.
  std::vector<std::string> required = {};  // "must reach": a miss makes the file stale.

  bool empty() const { return expected.empty() && required.empty(); }
  bool operator==(const GuardedMarks&) const = default;
};

struct Repro {
  std::string scenario = {};
  std::string build_id = {};
  std::string oracle = {};
  std::string fingerprint = {};
  std::uint64_t seed = 0;  // For information: the choices are what is replayed.
  std::map<std::string, std::vector<Choice>> choices = {};
  // The digests of the images and programs that the run used, by names that may have spaces.
  std::map<std::string, std::string> inputs = {};
  // The path from the folder of the .repro file to the scenario file, if there is one.
  std::string location = {};
  // The faults that struck, such as "crash n1". A replay without them no longer tests the bug.
  std::vector<std::string> faults = {};
  // The edition of the rules by which a scenario file was run. Files of 0.5.0 and before have none.
  std::string rules = {};
  // Some names in the folder of a tested command. They identify that folder in another checkout.
  std::vector<std::string> landmarks = {};
  std::string folder = {};  // The absolute path of that folder, if the command spells it out.
  Script played = {};       // It has replaced the scenario's storm in this run.
  Script script = {};       // It brings the failure back with other seeds.
  // The failure came this often in each kind of new run: "script", "neighbours" or "seeds".
  std::map<std::string, Rate> rates = {};
  // The nearest run that passes has these values in the place of those in `choices`.
  ChoicesByStream passes_with = {};
  // "fully", or "partly" if the budget ran out. Files of 0.6.0 and before do not say.
  std::string shrunk = {};
  // For a simulated test: the path from the folder of the .repro file to the test's program.
  std::string program = {};
  GuardedMarks marks = {};
  std::vector<std::string> variables = {};  // The run has taken these from its caller.

  bool operator==(const Repro&) const = default;
};

// REQUIRES: no header's value has a line end in it, and the choices of a stream are sorted by nth.
std::string to_text(const Repro& repro);

// Errors: invalid_argument, whose message names the line ("line 7: ...").
Result<Repro> parse_repro(std::string_view text);

}  // namespace keelson::sim
