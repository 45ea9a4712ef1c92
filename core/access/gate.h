// Access control for the services whose signature covers the whole request: DynamoDB, SQS and SNS.
// An adapter asks its Gate who sent a request, then checks each action and resource.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/access/callers.h"

namespace keelson::access {

// The sender of one request.
struct Requester {
  // Outlives this object. Null when the node or its console acts.
  const api::HttpRequest* request = nullptr;
  Identity who = Identity::root();
  std::string access_key = {};  // Empty if no signature was checked.
  std::int64_t now_ms = 0;      // When the request was identified.

  static Requester anonymous(const api::HttpRequest& request, std::int64_t now_ms) {
    return {&request, Identity(), {}, now_ms};
  }

  // Decides on one action ("sqs:SendMessage") and one ARN. `policy` is that of the queue or topic,
  // if it has one. `facts` are those that only this action has.
  Decision may(std::string_view action, std::string_view resource, const Policy* policy = nullptr,
               Facts facts = {}) const;
};

class Gate {
 public:
  // Without `credentials` every caller is root. The arguments outlive this object.
  Gate(const api::Credentials* credentials, const Clock& clock, kv::Store& store,
       std::string service);

  // Verifies the signature, for any region. An unsigned request fails with AuthError::missing.
  // Suspends unless the caller is root. REQUIRES: the body has been read.
  std::variant<Requester, api::AuthFailure> identify(const api::HttpRequest& request,
                                                     Deadline deadline);

 private:
  const Clock& clock_;
  std::optional<Callers> callers_;
};

}  // namespace keelson::access
