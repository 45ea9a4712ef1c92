// How a scenario's script acts as the operator. Both calls run the world until they have an
// outcome.
#pragma once

#include <functional>

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/protocols/http/http_client.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

inline constexpr const char* kOperatorToken = "token-of-the-operator-who-recovers";

using NodeWork = std::function<bool(Node&, Deadline)>;

// Repeats the work in the process of node `number` until it returns true. With 0 any node may do
// it. Returns false if the run has failed: after 20 s it fails with the message `what`.
// REQUIRES: the node is not paused meanwhile.
bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work);

// Sends a request from the idle machine `client` to a node's admin listener. Unless it has a token
// of its own, it gets kOperatorToken.
// `meanwhile` runs while the request is on its way. Without an answer the status is 0.
HttpResponse ask_admin(RunContext& context, sim::Machine& client, std::size_t number,
                       HttpRequest request, const std::function<void()>& meanwhile = {});

}  // namespace keelson::scenarios
