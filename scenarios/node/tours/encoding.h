// Turns a tour's request into signed HTTP, without the node's own code for signatures.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/node/tours/tour.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/choices.h"

namespace keelson::scenarios::tours {

struct Sender {
  std::string host;
  S3Keys keys;
  std::string admin_token;
  std::int64_t wall_ms = 0;
};

HttpRequest encode(Request request, const Sender& sender);
int port_of(Service service);

// Derives a variant with one mistake from any request. It knows JSON, XML and words, but no API, so
// some variants are valid requests. A name that begins with kTourPrefix never becomes another's.
inline constexpr std::string_view kTourPrefix = "tour";

// Changes a parameter, a header or the body, before the request is signed.
void vary(Request& request, sim::ChoiceStream& chance);
// Changes what the encoding has added: a signature, or the framing of a form or of chunks.
void vary(HttpRequest& request, sim::ChoiceStream& chance);

}  // namespace keelson::scenarios::tours
