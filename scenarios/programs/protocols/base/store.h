// Store: performs reads and writes in the protocol of a server, for clients that need no request of
// their own.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/programs/description/system.h"
#include "sim/true_time.h"

namespace keelson::programs {

// Trouble: why a request did not succeed. It is empty if the request did.
// The string is a sentence for people, and programs read the fields. A copy into a string loses the
// fields.
struct Trouble : std::string {
  Trouble() = default;
  Trouble(const char* sentence) : std::string(sentence) {}
  Trouble(std::string sentence, std::string said = {})
      : std::string(std::move(sentence)), reply(std::move(said)) {}

  // Returns this trouble with `words` in front of its sentence. An empty one stays empty.
  Trouble prefixed(std::string_view words) const {
    Trouble longer = *this;
    if (!empty()) longer.insert(0, words);
    return longer;
  }

  // The server's refusal, or the last line of a command. Fingerprints have its words, so this is a
  // stored format: "'-ERR no space'", or "with status 500: no space".
  std::string reply;
  bool may_be_lag = false;  // A replica may only be late, so it gets more time than a request.
};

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
  virtual Trouble attempt(checker::Operation& operation, Deadline deadline) = 0;

  // Repeats a read that has just succeeded at the replicas that attempt() does not ask. Suspends.
  // Returns why one has no or another result; empty: none has. A replica may lag, so the caller
  // tries again, and keeps these reads out of the history.
  virtual Trouble attempt_at_replicas(const checker::Operation& /*read*/, Deadline /*deadline*/) {
    return {};
  }

  // Returns the server that attempt() asked last. Empty if it always asks the one it was made for.
  virtual std::string last_server() const { return ""; }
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

// Returns a sentence if the replica has another value than `read` returned, or else an empty text.
std::string difference_at(const std::string& replica, const checker::Operation& read,
                          const std::optional<std::string>& value);

// The outcome of an operation whose request was sent, and not answered well.
inline checker::Outcome unanswered(const checker::Operation& operation) {
  return operation.kind == checker::Kind::read ? checker::Outcome::fail : checker::Outcome::unknown;
}

// StorePlan: decides what the sessions of a store must ask besides their random requests.
//
// Random requests overwrite a few hot keys all the time, which hides the loss of old data. So a
// cold key is written once, and read at each server after the storm. Then the sessions write again.
class StorePlan {
 public:
  // `client` outlives this object.
  StorePlan(const Client& client, sim::TrueTime now);

  // False if the client only reads.
  bool writes() const;
  // Returns a key for a write that is not drawn. A register has only one; others get a new one.
  std::string fresh_key();

  // Returns a key if the next cold write is due.
  std::optional<std::string> take_cold_key(sim::TrueTime now);
  void note_cold_write(std::string key) { cold_keys_.push_back(std::move(key)); }
  // Returns the nth of the cold keys that this session reads. The sessions of a server share them.
  std::optional<std::string> cold_key(std::size_t session, std::size_t nth) const;

  // Call these when a write was acknowledged before the storm, and after it.
  void note_first_write(std::size_t session) { first_writers_.insert(session % servers_); }
  void note_final_write(std::size_t session) { final_writers_.insert(session % servers_); }
  // If every server took writes before the storm, each must do so again. Otherwise only a leader
  // does, which can now be any of them.
  bool needs_final_write(std::size_t session) const;

  // Call it when a session begins a write, and without a time when that has ended.
  void note_writing(std::size_t session, std::optional<sim::TrueTime> since);
  // True if all other sessions of its server are stuck in writes. A server that cannot write may
  // still answer reads, wrongly, so this session must stay free for them.
  bool must_read(std::size_t session, sim::TrueTime now) const;

 private:
  const Client& client_;
  const std::size_t servers_;  // Those that have a session.
  const sim::TrueTime began_;
  sim::TrueTime next_cold_write_;
  std::size_t fresh_keys_ = 0;
  std::vector<std::string> cold_keys_;
  std::set<std::size_t> first_writers_;  // These two have the positions of servers.
  std::set<std::size_t> final_writers_;
  std::vector<std::optional<sim::TrueTime>> writing_since_;  // By session.
};

}  // namespace keelson::programs
