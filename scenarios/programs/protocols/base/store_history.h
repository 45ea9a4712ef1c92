// StoreHistory: what the sessions of one client ask of a store and what they are told, and whether
// that can be true: whether it is linearizable by the client's model.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "scenarios/base/checker/linearizability/check_history.h"
#include "scenarios/base/contradiction.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/protocols/base/store.h"
#include "sim/machine.h"

namespace keelson::programs {

class StoreHistory {
 public:
  // A session's way to one server.
  struct Link {
    std::string server;
    std::unique_ptr<Store> store;
  };

  // `machine` is the client's. The arguments outlive this object.
  StoreHistory(scenarios::RunContext& context, sim::Machine& machine, const Client& client);

  // Draws a request for the session and performs it. Suspends. Returns why it was not answered
  // well; empty: it was. Requests go to the first link, and the others are read after the storm.
  Trouble ask(std::span<const Link> links, std::size_t session, Env& env);
  // From now on each call of ask() reads all hot keys: what is missing was lost.
  void begin_last_look() { is_last_look_ = true; }
  // Reads the next cold key, or else writes a key and reads it back. Suspends.
  FinalStep finish(std::span<const Link> links, std::size_t session, Env& env);
  // Reads the hot keys and the session's cold keys, and retries while `goes_on`. Suspends.
  void read_all(Store& store, std::size_t session, Env& env, const std::function<bool()>& goes_on);
  void tell_writes_to(OnWrite on_write) { on_write_ = std::move(on_write); }
  // Fails the run if no order of the operations explains what the client was told so far.
  void check();

 private:
  struct Progress {
    bool was_answered = false;
    std::size_t cold_keys_read = 0;
    std::size_t refused_writes = 0;
    std::string final_key = {};   // It was written after the storm, and is to be read back.
    std::string outage_key = {};  // A request has failed, and this cold key is to be written next.
  };

  Trouble write_after_outage(Store& store, std::size_t session, Env& env);
  checker::Operation draw(std::size_t session);
  Trouble write(const std::string& name, Store& store, std::size_t session, Env& env);
  Trouble look_at(const std::string& name, std::span<const Link> links, std::size_t session,
                  Env& env);
  Trouble look_at_all(std::span<const Link> links, std::size_t session, Env& env);
  Trouble compare_replicas(std::span<const Link> links, const checker::Operation& read, Env& env);
  Trouble perform(checker::Operation& operation, Store& store, std::size_t session, Env& env);
  std::string key(std::size_t number) const;
  // Returns the fewest operations that contradict each other.
  scenarios::Contradiction smallest_part_of(const checker::HistoryResult& result) const;
  // These take an operation of the history, or a copy of one.
  scenarios::ContradictingOperation labelled(const checker::Operation& operation) const;
  const std::string& server_of(const checker::Operation& operation) const;

  scenarios::RunContext& context_;
  sim::Machine& machine_;
  const Client& client_;
  const checker::ModelKind model_;
  const std::size_t keys_;
  checker::History history_;
  std::vector<std::string> servers_;  // The machine that each operation went to in the end.
  std::size_t values_ = 0;            // Written so far: each is another.
  bool is_last_look_ = false;
  StorePlan plan_;
  std::vector<Progress> sessions_;
  OnWrite on_write_;
};

}  // namespace keelson::programs
