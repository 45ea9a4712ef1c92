// Store: performs reads and writes in the protocol of a server, for clients that need no request of
// their own.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/checker/history.h"
#include "scenarios/programs/system.h"

namespace keelson::programs {

class Store {
 public:
  virtual ~Store() = default;

  // Performs `operation`, and fills in its outcome and what was read. Suspends, until `deadline` at
  // most. Returns why it was not answered well; empty: it was.
  virtual std::string perform(checker::Operation& operation, Deadline deadline) = 0;
};

// A protocol, and the models that its requests are enough for.
struct Protocol {
  std::string name;
  std::vector<std::string> models;
  std::unique_ptr<Store> (*make)(Env& env, const StoreRequests& requests,
                                 const std::string& server);
};

const std::vector<Protocol>& protocols();
// Null: there is no such protocol.
const Protocol* find_protocol(std::string_view name);

// Each file has one or two protocols. `env` and `requests` outlive the store.
std::unique_ptr<Store> make_redis(Env&, const StoreRequests&, const std::string& server);
std::unique_ptr<Store> make_sql(Env&, const StoreRequests&, const std::string& server);
std::unique_ptr<Store> make_etcd(Env&, const StoreRequests&, const std::string& server);
std::unique_ptr<Store> make_http(Env&, const StoreRequests&, const std::string& server);
std::unique_ptr<Store> make_s3(Env&, const StoreRequests&, const std::string& server);

// Returns the server that follows `server` among those of `requests`; after the last, the first.
const std::string& next_server(const StoreRequests& requests, const std::string& server);

// The outcome of an operation whose request was sent, and not answered well.
inline checker::Outcome unanswered(const checker::Operation& operation) {
  return operation.kind == checker::Kind::read ? checker::Outcome::fail : checker::Outcome::unknown;
}

}  // namespace keelson::programs
