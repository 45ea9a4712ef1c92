// Tested by tests/real/access/test_browsers.py and tests/real/access/test_required_keys.py.
#include "core/node/keyless_guard.h"

#include <fmt/format.h>

namespace keelson {

KeylessGuard::KeylessGuard(Env& env, const NodeConfig& config, const KeyRequirement& keys,
                           api::HttpHandler& service, api::S3Adapter* buckets)
    : pages_(*api::TrustedPages::parse(config.allowed_origins)),
      keys_(keys),
      service_(service),
      buckets_(buckets),
      refusals_(env.log, env.clock, "node") {}

api::HttpResponse KeylessGuard::handle(const api::HttpRequest& request, Deadline deadline) {
  // With 503 a client tries again, and its balancer may then choose a node that has the keys.
  if (keys_.use() == raft::KeyUse::lacks) return refusal(request, 503, keys_.problem());
  const api::RequestSource source = pages_.source_of(request);
  if (!admits(request, source, deadline)) return refuse_page(request, source, deadline);
  return service_.handle(request, deadline);
}

bool KeylessGuard::admits(const api::HttpRequest& request, const api::RequestSource& source,
                          Deadline deadline) {
  using Kind = api::RequestSource::Kind;
  if (source.kind == Kind::trusted) return true;
  if (source.kind == Kind::foreign_host || buckets_ == nullptr) return false;
  // A GET of SQS, SNS or STS can change something, but that of an object cannot.
  if (source.kind == Kind::foreign_link && buckets_->is_for_buckets(request)) return true;
  return buckets_->cors_allows(request, source.origin, deadline);
}

// A browser hides the refusal from the page, so its developer needs the log.
api::HttpResponse KeylessGuard::refuse_page(const api::HttpRequest& request,
                                            api::RequestSource source, Deadline deadline) {
  const auto with_host = api::TrustedPages::parse({source.origin});
  if (source.kind == api::RequestSource::Kind::foreign_host && with_host) {
    // Naming the host would not help if the page were refused next.
    const api::RequestSource page = with_host->source_of(request);
    if (!admits(request, page, deadline)) source = page;
  }
  const std::string flag = api::flag_to_allow(source.origin);
  const std::string why = fmt::format(
      "A browser's request from {} is refused: without --credentials, this node serves only "
      "programs and pages from loopback. To allow it, {}",
      flag.empty() ? "a hidden origin" : source.origin,
      flag.empty() ? "serve the page over HTTP and let it send its referrer, or start the node "
                     "with --credentials"
                   : "start the node with " + flag);
  refusals_.refused(why);
  return refusal(request, 403, why);
}

}  // namespace keelson
