// KeylessGuard: stands before a service of a node that has no access keys, where every caller is
// root. It refuses pages of other sites (core/http/browsers.h), and it refuses everybody if the
// cluster requires keys (key_requirement.h).
#pragma once

#include "core/http/browsers.h"
#include "core/node/key_requirement.h"
#include "core/s3/s3_adapter.h"
#include "core/transport/refusal_log.h"

namespace keelson {

class KeylessGuard : public api::HttpHandler {
 public:
  // The references outlive this object. `buckets` is the service if that is S3, and otherwise null.
  // REQUIRES: the configuration is valid.
  KeylessGuard(Env& env, const NodeConfig& config, const KeyRequirement& keys,
               api::HttpHandler& service, api::S3Adapter* buckets = nullptr);

  // Returns the handler for a listener: this guard, or the service itself if the node has keys.
  api::HttpHandler& front() { return keys_.use() == raft::KeyUse::checks ? service_ : *this; }

  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override;
  bool streams_body(const api::HttpRequest& head) const override {
    return service_.streams_body(head);
  }
  std::size_t body_limit(const api::HttpRequest& head) const override {
    return service_.body_limit(head);
  }
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override {
    return service_.refusal(head, status, message);
  }

 private:
  bool admits(const api::HttpRequest& request, const api::RequestSource& source, Deadline deadline);
  api::HttpResponse refuse_page(const api::HttpRequest& request, api::RequestSource source,
                                Deadline deadline);

  const api::TrustedPages pages_;
  const KeyRequirement& keys_;
  api::HttpHandler& service_;
  api::S3Adapter* const buckets_;
  raft::RefusalLog refusals_;
};

}  // namespace keelson
