// Reads the answer to a tour's request, and compares it with the script.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/node/tours/tour.h"
#include "scenarios/node/tours/tour_text.h"
#include "scenarios/protocols/http/http_client.h"

namespace keelson::scenarios::tours {

struct Answer {
  enum class Kind : std::uint8_t {
    final,     // The request has succeeded, or was refused for its own sake.
    not_done,  // The cluster has failed, and surely changed nothing.
    unknown,   // All or a part of the request may have an effect, now or later.
  };
  Kind kind = Kind::unknown;
  int status = 0;
  std::string code = {};
  Bytes body = {};
  std::string text = {};  // Patterns search this: the headers in lower case, and then the body.
  std::string flaw = {};  // Says why no request may get such an answer. Empty if it is well-formed.

  std::string summary() const;
};

Answer read_answer(const Request& request, const CallResult& result);

// Returns the first demand that the answer does not meet, or "". Sets the patterns' variables.
std::string unmet_demand(const Expectation& expected, const Answer& answer, Variables& variables);

}  // namespace keelson::scenarios::tours
