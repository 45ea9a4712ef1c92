// The workloads of transactions over several groups: what they share, a ring, and lists.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinator/transaction.h"
#include "core/kv/spread.h"
#include "scenarios/base/history.h"
#include "scenarios/base/report.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/oracles/transaction_history.h"
#include "scenarios/node/workloads/races.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

// TransactionWorkload: clients of transactions, and what they have in common: they take turns on
// whatever node they find, one transaction a turn, until they are stopped; and in the end somebody
// touches every key once more, which succeeds if nothing was left behind. What a transaction does,
// and who judges it, is the derived class's.
//
// Clients live in the processes of nodes (Cluster::spawn_client): one that ends with its process
// does not know what became of its transaction.
struct TransactionClients {
  std::size_t count = 4;
  sim::Duration interval = std::chrono::milliseconds(40);  // Half to one and a half of it.
  sim::Duration patience = std::chrono::milliseconds(1500);
};

class TransactionWorkload : public Workload {
 public:
  // Touches every key for the first time, then works until stop().
  void start() override;
  bool has_stopped() const override;
  // Touches every key once more, until that has succeeded: whatever was left behind in the storm, a
  // transaction over all the keys must get through.
  void settle() override;

 protected:
  // References outlive it. `name` begins the names of the clients' streams of choices.
  TransactionWorkload(sim::World& world, Cluster& cluster, const TransactionClients& clients,
                      std::string_view name, Report& report);

  // One transaction over every key; whether it was committed. The first makes them.
  virtual bool touch_all(Env& env, Node& node) = 0;
  // A client's turn.
  virtual void work(Env& env, Node& node, std::size_t client) = 0;
  // However it ended: it may have been killed at any wait.
  virtual void turn_has_ended(std::size_t client) = 0;

  Deadline deadline_in(Env& env) const { return Deadline::in(env.clock, patience_); }
  sim::Machine& host_of(const Node& node) {
    return cluster_.machine(cluster_.number_of(node.config().node_id));
  }
  sim::ChoiceStream& chance(std::size_t client) { return *turns_[client].chance; }

  sim::World& world_;
  Report& report_;
  Races races_;

 private:
  struct Turns {
    sim::ChoiceStream* chance = nullptr;
    const sim::Machine* busy_on = nullptr;  // Where the client works,
    std::uint64_t busy_in = 0;              // and in which life of that process.
  };

  bool is_busy(const Turns& turns) const;
  void tick(std::size_t client);
  void take_turn(Env& env, Node& node, std::size_t client);

  Cluster& cluster_;
  const sim::Duration interval_;
  const sim::Duration patience_;
  std::vector<Turns> turns_;  // By client.
};

// The Cycle workload of FoundationDB: keys that form one ring, each naming the next, permuted by
// transactions that read three links and write them anew. Any two that are not isolated break the
// ring. Here the keys are spread over groups, and every transaction that writes also counts itself
// in a key of its client, so that one that is lost, or done twice, shows as well.
struct CycleOptions {
  std::size_t keys = 9;
  TransactionClients clients = {};
};

class CycleWorkload : public TransactionWorkload {
 public:
  // References outlive it.
  CycleWorkload(sim::World& world, Cluster& cluster, const CycleOptions& options, Report& report);

  void check() override;

  static std::vector<Bytes> keys(const CycleOptions& options);

 private:
  // What one transaction has seen.
  struct Reading {
    std::vector<std::uint64_t> least;   // By client: what it had counted when this began.
    std::vector<std::uint64_t> counts;  // By client.
    std::vector<std::uint64_t> next;    // By key.
  };
  struct Client {
    bool is_writing = false;      // And does not know yet what comes of it.
    std::uint64_t committed = 0;  // That it knows of.
    std::uint64_t unknown = 0;    // It may yet hear of these.
  };

  bool touch_all(Env& env, Node& node) override;
  void work(Env& env, Node& node, std::size_t client) override;
  void turn_has_ended(std::size_t client) override;
  Outcome permute(Env& env, Node& node, std::size_t number);
  std::optional<Reading> read_all(kv::Transaction& transaction, Deadline deadline);
  void judge(const Reading& reading);
  Outcome look(Env& env, Node& node);
  std::optional<std::uint64_t> number_at(kv::Transaction& transaction, const Bytes& key,
                                         Deadline deadline);
  void judge_count(std::size_t client, std::uint64_t seen, std::uint64_t least);
  static Bytes link(std::uint64_t at) { return key("cycle/" + std::to_string(at)); }
  static Bytes counter(std::size_t client) { return key("count/" + std::to_string(client)); }
  static Bytes key(const std::string& name) { return kv::spread(name) + name; }

  const std::size_t keys_;
  std::vector<Client> clients_;
  std::uint64_t looked_ = 0;
  std::uint64_t aborted_ = 0;
};

// Transactions that read lists and append to lists, in keys of several groups. Whole lists come
// back, and no value is appended twice, so the reads tell who wrote what in which order: the
// history is judged by serializability.h, which names what is wrong. What a transaction reads it
// reads by key, or by a scan of all lists of one folder.
struct AppendOptions {
  std::size_t folders = 5;  // Each somewhere else among the keys, and so in whatever group.
  std::size_t lists_a_folder = 2;
  std::size_t steps_most = 4;
  TransactionClients clients = {};
};

class AppendWorkload : public TransactionWorkload {
 public:
  // References outlive it.
  AppendWorkload(sim::World& world, Cluster& cluster, const AppendOptions& options, Report& report);

  void check() override;

  static std::vector<Bytes> keys(const AppendOptions& options);

 private:
  using Values = std::vector<std::uint64_t>;
  struct Step {
    enum class Kind : std::uint8_t { read, append, scan };
    Kind kind = Kind::read;
    std::size_t folder = 0;
    std::size_t list = 0;  // Not of a scan.
    std::uint64_t value = 0;
  };

  bool touch_all(Env& env, Node& node) override;
  void work(Env& env, Node& node, std::size_t client) override;
  void turn_has_ended(std::size_t) override {}  // What never returned is unknown to the history.

  Step draw_step(std::size_t client, bool only_reads);
  bool perform(Env& env, Node& node, std::size_t client, const std::vector<Step>& steps);
  // What its reads returned; nothing if one failed.
  std::optional<std::vector<Values>> take_steps(kv::Transaction& transaction,
                                                const std::vector<Step>& steps, Deadline deadline);
  bool scan(kv::Transaction& transaction, std::size_t folder, std::vector<Values>& lists,
            Deadline deadline);
  static bool is_over_several_groups(Node& node, const std::vector<Step>& steps);
  std::vector<TransactionStep> as_told(const std::vector<Step>& steps) const;
  static std::string folder_name(std::size_t folder) {
    return "lists-" + std::to_string(folder) + "/";
  }
  static std::string list_name(std::size_t folder, std::size_t list) {
    return folder_name(folder) + std::to_string(list);
  }
  static Bytes key_of(std::size_t folder, std::size_t list) {
    return kv::spread(folder_name(folder)) + list_name(folder, list);
  }

  const AppendOptions options_;
  // Racing clients go on to new lists, so that rows appear in the ranges that others have read.
  const std::size_t lists_ = options_.lists_a_folder * (races_.are_on() ? 6 : 1);
  TransactionHistory history_;
  std::uint64_t next_value_ = 1;
  std::uint64_t over_several_groups_ = 0;  // Of those that append and were committed.
};

}  // namespace keelson::scenarios
