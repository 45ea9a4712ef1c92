// HttpStore: a store that makes one HTTP request of each operation. By itself it speaks plain GET,
// PUT and DELETE. It follows redirects, and leaves a follower that refuses for the next server.
#pragma once

#include <map>
#include <string>

#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/http/http_client.h"

namespace keelson::programs {

class HttpStore : public Store {
 public:
  HttpStore(Env& env, const StoreRequests& requests, const std::string& server)
      : env_(env), requests_(requests), own_(server), next_(server) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override;
  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override;
  std::string last_server() const override { return last_; }

 protected:
  virtual scenarios::HttpRequest request_of(const checker::Operation& operation) const;
  // Takes what was read. Returns false if the response says that the operation failed.
  virtual bool take(const scenarios::HttpResponse& response, checker::Operation& operation) const;

 private:
  scenarios::HttpClient& client_of(const std::string& server);
  scenarios::CallResult call_with_redirects(scenarios::HttpRequest request, Deadline deadline);

  Env& env_;
  const StoreRequests& requests_;
  const std::string own_;
  std::string next_;  // The next request goes to this server first.
  std::string last_;
  std::map<std::string, scenarios::HttpClient> clients_;
};

}  // namespace keelson::programs
