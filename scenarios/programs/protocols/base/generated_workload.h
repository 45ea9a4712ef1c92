// GeneratedWorkload: what a client with a `protocol` does. Its sessions draw their requests, and it
// checks all their replies together.
#pragma once

#include <memory>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/base/store.h"
#include "sim/machine.h"

namespace keelson::programs {

class GeneratedWorkload {
 public:
  // A session has its own connection, and lives on its own fiber.
  class Session {
   public:
    virtual ~Session() = default;
    // Performs the next request. Suspends. Returns why it did not succeed, or an empty text.
    virtual Trouble attempt() = 0;
    // Called again and again when attempt() has succeeded in all sessions after the storm, so a
    // write can no longer hide a loss. It shows that the system takes writes again. Suspends.
    virtual FinalStep finish() { return {}; }
  };

  // The references outlive the workload.
  struct Setting {
    scenarios::RunContext& context;
    sim::Machine& machine;  // The client's.
    const Client& client;
    OnWrite on_write = {};  // It may be empty.

    // "clients.1" for session 0.
    std::string session_name(std::size_t session) const;
    // The session's choices, with a new item begun.
    sim::ChoiceStream& next_choices(std::size_t session) const;
    // Sessions take turns among the servers.
    const std::string& server(std::size_t session) const;
    // Notes in the trace that a request to `server` begins. Returns the number for trace_return().
    std::uint64_t trace_request(const std::string& what, const std::string& server) const;
  };

  virtual ~GeneratedWorkload() = default;

  // `env` outlives the session. Sessions are numbered from 0.
  virtual std::unique_ptr<Session> open(Env& env, std::size_t session) = 0;
  // The storm is over. From now on the sessions look for what was lost.
  virtual void begin_last_look() = 0;
  // Fails the run if the replies so far cannot all be true.
  virtual void check() = 0;

  // These two suspend, use connections of their own, and give up when `goes_on` returns false.
  // Only the models kv and register have them.

  // Reads the session's share of all keys once more.
  virtual void read_all(Env& /*env*/, std::size_t /*session*/,
                        const std::function<bool()>& /*goes_on*/) {}
  // Writes without a pause, to keys that are no part of the history.
  virtual void write_burst(Env& /*env*/, const std::string& /*server*/,
                           const std::function<bool()>& /*goes_on*/) {}
};

// Reads and writes of keys, or a queue, through the stores that `make_store` makes. They must be
// linearizable.
std::unique_ptr<GeneratedWorkload> make_store_workload(const GeneratedWorkload::Setting& setting,
                                                       MakeStore make_store);

}  // namespace keelson::programs
