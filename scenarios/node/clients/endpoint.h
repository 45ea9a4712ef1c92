// Endpoint: one service of one node, as the clients of this run must address it (ClientAccess).
#pragma once

#include <cstddef>

#include "scenarios/protocols/http/http_client.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct Endpoint {
  sim::World& world;
  std::size_t node;  // Counts from 1.
  int port;          // The service's own port, even if clients use the shared one.

  Address address() const;
  // Returns the request with a signature, if clients have keys.
  HttpRequest signed_request(HttpRequest request) const;
};

}  // namespace keelson::scenarios
