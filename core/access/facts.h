// What policies can ask about any request, whatever its service.
#pragma once

#include <functional>
#include <utility>

#include "core/access/caller.h"
#include "core/http/http.h"

namespace keelson::access {

// Returns the client's IP address, without port and brackets.
std::string source_ip(const api::HttpRequest& request);

// Returns aws:CurrentTime and aws:EpochTime.
Facts facts_of_time(std::int64_t now_ms);

// Returns the facts about the connection, aws:Referer, aws:UserAgent and the region that the
// request is signed for.
Facts facts_of(const api::HttpRequest& request);

// Returns the facts of both the request and the time.
Facts facts_of(const api::HttpRequest& request, std::int64_t now_ms);

// LazyFacts computes the facts of a request when a condition first asks. Most policies have no
// condition, and most others ask only about the connection.
class LazyFacts {
 public:
  // `request` outlives this object. `make_all` returns all facts, including facts_of(request).
  LazyFacts(const api::HttpRequest& request, std::function<Facts()> make_all)
      : request_(request), make_all_(std::move(make_all)) {}

  // Returns facts that have this key if the request has it.
  const Facts& covering(std::string_view key);

 private:
  const api::HttpRequest& request_;
  std::function<Facts()> make_all_;  // It is empty once it was called.
  Facts facts_;
};

}  // namespace keelson::access
