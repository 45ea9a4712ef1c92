// These let an episode follow a row on every replica.
#pragma once

#include <vector>

#include "scenarios/node/storms/built_in_script.h"

namespace keelson::scenarios {

struct RowPlace {
  GroupId group;
  std::vector<NodeId> voters;
  bool operator==(const RowPlace&) const = default;
};

// Ends the faults and the moves, and waits until the row stays where it is.
RowPlace settle_row(BuiltInScript& s, const Bytes& key);
// Waits until each voter has the value on its disk. Otherwise the run fails with that message.
void await_row(BuiltInScript& s, const RowPlace& place, const Bytes& key, const Bytes& value,
               const char* otherwise);

}  // namespace keelson::scenarios
