// Says in plain words what a store did with an operation, and explains the commonest violation of
// linearizability: a read that misses a change which was acknowledged before the read began.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "scenarios/base/checker/linearizability/history.h"

namespace keelson::programs {

using ServerOf = std::function<std::string(const checker::Operation&)>;

struct StaleRead {
  const checker::Operation* missed = nullptr;
  const checker::Operation* read = nullptr;
};

// Returns the first such read of `key`. The result points into `history`.
std::optional<StaleRead> find_stale_read(const checker::History& history, const std::string& key);

// Returns "n1 acknowledged `x = 17` at 2.300 s; at 2.500 s a read from n2 found nothing" for the
// first such read of `key`, or an empty string if there is none.
// REQUIRES: the operations are unconditional, and have their times.
std::string describe_stale_read(const checker::History& history, const std::string& key,
                                const ServerOf& server_of);

// Says in plain words what a store did with an operation.
// Returns a clause such as "n1 acknowledged `x = 17`" or "a read from n2 found nothing".
// REQUIRES: the operation is unconditional.
std::string label_of(const checker::Operation& operation, const std::string& server);

}  // namespace keelson::programs
