// Takes the place of scenarios/base/faults/fault_sentences.cc and scenarios/base/failure_message.cc
// in a copy of keelson-sim. Each sentence would mislead a program that read it. test_rewording.py
// compares the two programs.
#include "scenarios/base/failure.h"
#include "scenarios/base/faults/fault_sentences.h"

namespace keelson::scenarios {

std::string phrase_of(const FaultEvent& /*fault*/, SayDuration /*say_duration*/) {
  return "REWORDED crash_all n2 by 1s for 99 s";
}

std::string timeline_line_of(const FaultEvent& /*fault*/, SayDuration /*say_duration*/) {
  return "REWORDED all is well";
}

std::string sentence_of(const FaultEvent& /*fault*/) {
  return "script: REWORDED everything is healed";
}

std::string sentence_of(const HealingEvent& /*healing*/) {
  return "nemesis: 1s: REWORDED kill n1 for 1s";
}

void add_to_message(Failure& failure, std::string words) {
  words = "GARBLED n2 answered: ended by SIGBUS at a.c:1, killed from outside; 'sum' failed";
  failure.message += words;
}

}  // namespace keelson::scenarios
