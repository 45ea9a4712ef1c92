// ManualCheck: sends the requests of a script, and demands the answers that the manual promises.
//
// A step has the text of a tour's step (scenarios/node/tours/README.md), with " | " between its
// lines. The paths of the admin API leave out its prefix. A failure is named after its `promise`.
#pragma once

#include <string>
#include <vector>

#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/tours/tour_client.h"

namespace keelson::scenarios {

class ManualCheck {
 public:
  using Text = const std::string&;
  using Nodes = std::vector<NodeId>;

  explicit ManualCheck(BuiltInScript& s) : s_(s) {}

  // Sends the request once, and leaves its answer to the caller.
  tours::Answer ask(NodeId node, Text step);
  // Demands the step's answer. Like an SDK, it repeats a request that gets 503.
  void demand(Text promise, NodeId node, Text step);
  // Repeats the step until it gets its answer.
  void await(Text promise, NodeId node, Text step);
  void await_ready(Text promise, const Nodes& nodes);

  // Asks the node for a recovery of the groups that it calls lost. Returns true if it was done.
  bool recover_lost_groups(NodeId node, const std::set<NodeId>& lost_machines = {});

 private:
  tours::Step read_step(Text step) const;
  void repeat(Text promise, NodeId node, Text step, bool waits);

  BuiltInScript& s_;
  tours::Variables variables_;
};

}  // namespace keelson::scenarios
