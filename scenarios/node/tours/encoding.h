// Turns a tour's request into signed HTTP, without the node's own code for signatures.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/node/tours/tour.h"
#include "scenarios/protocols/http/http_client.h"

namespace keelson::scenarios::tours {

struct Sender {
  std::string host;
  S3Keys keys;
  std::string admin_token;
  std::int64_t wall_ms = 0;
};

HttpRequest encode(Request request, const Sender& sender);
int port_of(Service service);

}  // namespace keelson::scenarios::tours
