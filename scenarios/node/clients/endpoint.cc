// Tested by the parts keys and shared_port of the storm.
#include "scenarios/node/clients/endpoint.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/protocols/s3/signature.h"

namespace keelson::scenarios {

namespace {

// Our clients speak JSON to SQS, and send forms only to SNS.
const char* service_at(int port, const HttpRequest& request) {
  if (port != kSqsPort) return port == kS3Port ? "s3" : "dynamodb";
  const auto is_target = [](const HttpField& field) { return field.has_name("X-Amz-Target"); };
  return std::ranges::any_of(request.headers, is_target) ? "sqs" : "sns";
}

}  // namespace

Address Endpoint::address() const {
  return Cluster::address(node,
                          Cluster::client_access(world).uses_shared_port ? kSharedPort : port);
}

HttpRequest Endpoint::signed_request(HttpRequest request) const {
  const std::optional<S3Keys> keys = Cluster::client_access(world).keys;
  // A client that names the host has chosen its own caller.
  const auto is_host = [](const HttpField& field) { return field.has_name("Host"); };
  if (!keys || std::ranges::any_of(request.headers, is_host)) return request;
  request.headers.push_back({"Host", address()});
  // SDKs adopt the clock of a server that complains about theirs.
  add_signature(request, *keys, service_at(port, request),
                world.machine(fmt::format("n{}", node)).clock().wall_ms(),
                Cluster::signing_keys(world));
  return request;
}

}  // namespace keelson::scenarios
