// All that the nemesis says to people. No program reads these sentences: a test links other ones in
// their place, and nothing else changes.
#pragma once

#include <string>

#include "scenarios/base/faults/fault_event.h"

namespace keelson::scenarios {

using SayDuration = std::string (*)(Duration span);

// Returns "crash n1 for 12500us". Traces are exact, and pages pass a function that rounds.
std::string phrase_of(const FaultEvent& fault, SayDuration say_duration);

// Returns the line of a timeline: "nemesis: crash n1 for 12.5 ms".
std::string timeline_line_of(const FaultEvent& fault, SayDuration say_duration);

// These return the lines of a trace: "nemesis: 3.200s: crash n1 for 12500us".
std::string sentence_of(const FaultEvent& fault);
std::string sentence_of(const HealingEvent& healing);

}  // namespace keelson::scenarios
