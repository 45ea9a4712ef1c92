// RedisClient: sends commands to the redis server that is responsible for them. It follows the
// redirections of a cluster, or asks Sentinel for the primary.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {

struct RedisReply {
  checker::Outcome outcome = checker::Outcome::fail;
  Trouble trouble = {};  // Empty if the outcome is ok.
  // A string or a number is one value, and nil is none. Nested arrays are flattened.
  std::vector<std::string> values = {};
};

class RedisClient {
 public:
  // `env` and `requests` outlive this object. `server` is one of the servers of `requests`.
  RedisClient(Env& env, const StoreRequests& requests, std::string server)
      : env_(env), requests_(requests), server_(std::move(server)) {}

  // These suspend. The second word of a command is its key.
  RedisReply read(const std::vector<std::string>& command, Deadline deadline);
  // A write succeeds only when as many replicas have it as `requests` says.
  RedisReply write(const std::vector<std::string>& command, Deadline deadline);

  // Returns what is wrong with the values that a replica has returned, or an empty text.
  using CheckReplica = std::function<std::string(const std::string& replica,
                                                 const std::vector<std::string>& values)>;
  // Sends a read to each replica of the server that answered last. Returns the first trouble.
  Trouble read_replicas(const std::vector<std::string>& command, const CheckReplica& check,
                        Deadline deadline);

  // Works as a LeaderProbe (store.h) for this client's own server.
  std::optional<std::string> ask_for_leader(Deadline deadline);

  // The next command asks Sentinel again.
  void forget_primary() { primary_.clear(); }
  // Where a command for this key goes first.
  const std::string& server_for(const std::string& key) const;
  // Where the last command went in the end.
  const std::string& last_server() const { return last_server_; }

 private:
  RedisReply route(const std::vector<std::string>& command, Deadline deadline);
  // Returns why there is no primary, or an empty text.
  Trouble find_primary(Deadline deadline);
  // The values of the reply are the replicas' addresses.
  RedisReply find_replicas(Deadline deadline);
  RedisReply send(const std::string& server, const std::vector<std::string>& command,
                  Deadline deadline);
  // Returns the address that the simulated network knows, for a host as redis names it.
  std::string address_of(const std::string& host, const std::string& port) const;

  Env& env_;
  const StoreRequests& requests_;
  std::string server_;                        // With Sentinel: the sentinel to ask next.
  std::string primary_;                       // Empty if Sentinel is not used, or must be asked.
  std::map<std::string, std::string> moved_;  // The server by key.
  std::map<std::string, Wire> wires_;         // By server.
  std::string last_server_;
  std::string last_error_;  // The error reply to the last command, without its "-".
};

}  // namespace keelson::programs
