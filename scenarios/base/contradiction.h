// Operations that cannot all be true. A promise that fails names them in the run's trace, where
// `keelson-sim show` finds them:
//
//   contradiction: clients asked n1 from 2.2991s to 2.300s: n1 acknowledged `x = 17`
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sim/true_time.h"

namespace keelson::scenarios {

struct RunContext;

struct ContradictingOperation {
  std::string client;  // The name of its machine.
  std::string server;  // The name of the machine that answered. Empty if that is not known.
  sim::TrueTime called;
  sim::TrueTime returned;
  std::string label;  // A clause with a subject: "n1 acknowledged `x = 17`".

  bool operator==(const ContradictingOperation&) const = default;
};

using Contradiction = std::vector<ContradictingOperation>;

// Fails the run as RunContext::fail() does. If that is its failure, the trace gets the operations.
void fail_with_contradiction(RunContext& context, std::string_view promise, std::string_view kind,
                             std::string message, const Contradiction& operations);

// Returns its line in the trace.
std::string sentence_of(const ContradictingOperation& operation);

// Returns "n1 acknowledged `x = 17` at 2.300 s; at 2.500 s a read from n1 found nothing".
std::string say_in_order(Contradiction operations);

// Returns "2.300 s".
std::string say_rounded(sim::TrueTime time);

// Returns "n1" for "n1:6379".
std::string host_of(std::string_view address);

}  // namespace keelson::scenarios
