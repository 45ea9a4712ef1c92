// Upstream: the node behind the layer. It must run without credentials, because the layer changes
// requests and cannot sign them again.
#pragma once

#include <boost/json/fwd.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "core/aws_faults/call.h"
#include "core/runtime/network.h"

namespace keelson::aws_faults {

// Every method suspends until the node has answered. If it cannot be reached, the reply is a 503.
class Upstream {
 public:
  // The references outlive this object. Each address serves all services of one cluster. Requests
  // go to one of them until it cannot be reached, or gives no good reply.
  Upstream(const Clock& clock, Network& network, std::vector<Address> addresses)
      : clock_(clock), network_(network), addresses_(std::move(addresses)) {}

  // The reply has its whole body. For HEAD it has a source instead, which knows the length.
  api::HttpResponse send(const api::HttpRequest& request) const;
  // Calls an operation of the service of `call` in the JSON protocol, in the same region.
  // REQUIRES: that service is DynamoDB or SQS.
  api::HttpResponse ask(const Call& call, std::string_view operation,
                        const boost::json::object& document) const;

 private:
  const Clock& clock_;
  Network& network_;
  const std::vector<Address> addresses_;
  mutable std::size_t preferred_ = 0;
};

// Removes the headers whose names begin with one of these texts, which are in lower case.
void remove_headers(api::HttpRequest& request, std::initializer_list<std::string_view> beginnings);

// Returns a query or a form.
std::string encode_parameters(const std::vector<api::QueryParameter>& parameters);

}  // namespace keelson::aws_faults
