// One S3 client of a storm: requests of any kind, each to the node that answered last, with what
// came of them in the terms of a history.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/base/report.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::scenarios {

// What came of a request.
struct S3Told {
  Outcome outcome = Outcome::unknown;
  int status = 0;          // 0: nobody answered.
  std::string error = {};  // <Code>.
  HttpResponse response = {};
  bool failed_late = false;  // The error came after a status of 200, as that of a long copy may.

  // Returns "" if the answer has no such header.
  std::string header(std::string_view name) const {
    const std::string* const value = response.header(name);
    return value == nullptr ? std::string() : *value;
  }
  bool is_refusal(int wanted, std::string_view code) const {
    return status == wanted && error == code;
  }
};

struct S3Session {
  Env& env;
  sim::Machine& machine;
  std::size_t node = 1;
  std::map<std::size_t, std::unique_ptr<HttpClient>> connections = {};
  std::string failure = {};

  // Names the last request that got no answer or a 5xx, and says what it got.
  const std::string& last_failure() const { return failure; }
};

// What all sessions of a workload have in common.
struct S3Asking {
  sim::World& world;
  Report& report;
  std::size_t nodes;
  Duration patience;
  bool are_requests_valid = false;  // Only a fault or another client may make one fail.
};

// Suspends. After a bad answer the session goes on at the next node.
S3Told ask_s3(const S3Asking& asking, S3Session& session, const HttpRequest& request,
              const Manners& manners = {});

// These two return an ETag without its quotes.
std::string bare_etag(BytesView body);
std::string unquoted_etag(std::string_view etag);

HttpRequest set_versioning(const std::string& bucket, std::string_view status = "Enabled");

}  // namespace keelson::scenarios
