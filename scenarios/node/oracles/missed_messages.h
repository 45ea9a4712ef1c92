// Finds an empty receive that has overlooked a message. AWS allows that, but Keelson's queues do
// not.
//
// A message was there for certain if its send had been answered, and a later receive got it for the
// first time. In a FIFO queue, the earlier messages of its group must have been deleted too. A
// receive of unknown outcome may take a message and put it back at any time, so the check ends
// there.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/base/checker/messages/message_history.h"

namespace keelson::scenarios {

struct Misses {
  std::uint64_t checked = 0;  // It counts the empty receives that were judged.
  std::string first;          // It is empty if none of them has missed a message.
};

Misses find_misses(const checker::MessageHistory& history, const std::string& queue);

}  // namespace keelson::scenarios
