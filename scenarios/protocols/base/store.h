// Store: performs reads and writes in the protocol of a server, for clients that need no request of
// their own.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/checker/linearizability/history.h"
#include "scenarios/protocols/base/trouble.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

// The result of one step of a session after its final reads.
struct FinalStep {
  Trouble trouble = {};  // Why it must be repeated. Empty: it has succeeded.
  bool is_last = true;
};

// Is told that the machine `server` has just acknowledged a write, which was sent at `asked_at`.
using OnWrite = std::function<void(const std::string& server, sim::TrueTime asked_at)>;

class Store {
 public:
  virtual ~Store() = default;

  // Performs `operation`, and fills in its outcome and what was read. Suspends, until `deadline` at
  // most. Returns why it was not answered well; empty: it was.
  virtual std::string perform(checker::Operation& operation, Deadline deadline) = 0;

  // Repeats a read that has just succeeded at the replicas that perform() does not ask. Suspends.
  // Returns why one has no or another result; empty: none has. A replica may lag, so the caller
  // tries again, and keeps these reads out of the history.
  virtual std::string compare_replicas(const checker::Operation& /*read*/, Deadline /*deadline*/) {
    return "";
  }

  // Returns the server that perform() asked last. Empty if it always asks the one it was made for.
  virtual std::string last_server() const { return ""; }

  // Callers use these two, which add the fields of a Trouble to perform() and compare_replicas().
  virtual Trouble attempt(checker::Operation& operation, Deadline deadline) {
    return perform(operation, deadline);
  }
  virtual Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) {
    return compare_replicas(read, deadline);
  }
};

// A new store derives from this class. Store itself is released, and must go on taking sentences.
class TypedStore : public Store {
 public:
  Trouble attempt(checker::Operation& operation, Deadline deadline) override = 0;
  Trouble attempt_at_replicas(const checker::Operation& /*read*/, Deadline /*deadline*/) override {
    return {};
  }

  std::string perform(checker::Operation& operation, Deadline deadline) final {
    return attempt(operation, deadline);
  }
  std::string compare_replicas(const checker::Operation& read, Deadline deadline) final {
    return attempt_at_replicas(read, deadline);
  }
};

// Makes a session with `server`. `env` and `requests` outlive the store.
using MakeStore = std::unique_ptr<Store> (*)(Env& env, const StoreRequests& requests,
                                             const std::string& server);

// Asks one server who leads. Suspends. Returns the leader's address, an empty text if the server
// only knows that it does not lead, and nothing without an answer.
using LeaderProbe = std::function<std::optional<std::string>(Deadline deadline)>;
// The arguments outlive the probe.
using MakeLeaderProbe = LeaderProbe (*)(Env& env, const StoreRequests& requests,
                                        const std::string& server);

// Returns the server that follows `server` among those of `requests`; after the last, the first.
const std::string& next_server(const StoreRequests& requests, const std::string& server);

// Returns the servers that a session reads after the storm, its own first. Together the sessions
// read them all.
std::vector<std::string> servers_of_session(const StoreRequests& requests, std::size_t session);

// Marks the trouble of a read at a replica, which may only lag. An empty one stays empty.
Trouble as_lag(const Trouble& trouble);
// This is kept for programs that were written for 0.7.0. Read Trouble::may_be_lag instead.
bool is_lag(std::string_view trouble);

// Returns a sentence if the replica has another value than `read` returned, or else an empty text.
std::string difference_at(const std::string& replica, const checker::Operation& read,
                          const std::optional<std::string>& value);

// The outcome of an operation whose request was sent, and not answered well.
inline checker::Outcome unanswered(const checker::Operation& operation) {
  return operation.kind == checker::Kind::read ? checker::Outcome::fail : checker::Outcome::unknown;
}

}  // namespace keelson::programs
