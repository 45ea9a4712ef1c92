// Tested by tests/core/access/callers_test.cc.
#include "core/access/gate.h"

#include <utility>

#include "core/access/condition_keys.h"
#include "core/date/dates.h"

namespace keelson::access {

Decision Requester::may(std::string_view action, std::string_view resource, const Policy* policy,
                        Facts facts) const {
  if (request == nullptr) return decide(who, action, resource, facts, {.policy = policy});
  LazyFacts lazy(*request, [&] {
    facts.merge(facts_of(*request, now_ms));
    return std::move(facts);
  });
  return decide(who, action, resource, lazy, {.policy = policy});
}

Gate::Gate(const api::Credentials* credentials, const Clock& clock, kv::Store& store,
           std::string service)
    : clock_(clock) {
  if (credentials == nullptr) return;
  callers_.emplace(*credentials, clock, store,
                   api::SigV4Verifier::Options{.region = "", .service = std::move(service)});
}

std::variant<Requester, api::AuthFailure> Gate::identify(const api::HttpRequest& request,
                                                         Deadline deadline) {
  if (!callers_) return Requester{.request = &request, .now_ms = date::to_show(clock_)};
  auto identified = callers_->identify(request, deadline);
  if (auto* const failure = std::get_if<api::AuthFailure>(&identified)) return std::move(*failure);
  auto& [authentication, who] = std::get<SignedRequest>(identified);
  return Requester{&request, std::move(who), std::move(authentication.access_key),
                   date::to_show(clock_)};
}

}  // namespace keelson::access
