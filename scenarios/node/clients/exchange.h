// send_request: the one way from a simulated client machine to a node's listener. It connects,
// signs, traces and classifies. The clients of each protocol add their retries, and read their own
// answers.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/world.h"

namespace keelson::scenarios {

// One service of one node.
struct Endpoint {
  enum class Access : std::uint8_t {
    usual,      // The request gets the port and the keys that the run's ClientAccess names.
    anonymous,  // It gets only that port.
    direct,     // It goes to `port` as it is.
  };

  sim::World& world;
  std::size_t node;  // Counts from 1.
  int port;          // The service's own port, even if clients use the shared one.
  Access access = Access::usual;
};

// This is the outcome of one request.
struct Exchange : CallResult {
  int status = 0;  // It is 0 without a whole answer.
  // Only a GET is taken for a read. Any other request may have an unknown outcome.
  Outcome outcome = Outcome::unknown;
  std::string violation = {};  // It is empty unless the answer is not HTTP.
};

struct Sending {
  Manners manners = {};
  // The connection is kept here for the next request to the same endpoint. Null closes it.
  std::unique_ptr<HttpClient>* connection = nullptr;
  // The trace calls the request this. Without words it is left out of the trace.
  std::string words = {};
  // Corrects the outcome by the rules of a protocol, and returns the answer's words for the trace.
  std::function<std::string(Exchange&)> read = {};
  // Otherwise no progress depends on the answer, so a refusal explains no failure.
  bool is_demanded = true;
};

// Suspends. `env` is that of the calling machine.
Exchange send_request(Env& env, const Endpoint& to, const HttpRequest& request, Deadline deadline,
                      const Sending& how = {});

// Random faults move a clock by minutes. Only the parts of wrong_clocks.cc move it further.
inline constexpr std::int64_t kFarOffMs = 3'600'000;

// True if the node has done nothing, because its date is not that of the signature.
bool is_refused_for_its_time(const HttpResponse& response, std::int64_t signed_ms);

// Sends a request to SNS. `form` begins with the action's name.
Exchange send_to_sns(Env& env, sim::World& world, std::size_t node, const std::string& form,
                     Deadline deadline);

}  // namespace keelson::scenarios
