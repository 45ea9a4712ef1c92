// The store and the workload of sets of the protocol "redis".
// Tested by tests/scenarios/programs/stores_test.py and
// tests/scenarios/programs/test_generated_workloads.py.
#include "scenarios/programs/protocols/redis/redis.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <deque>
#include <set>
#include <span>

#include "core/base/check.h"
#include "scenarios/programs/protocols/base/recorded_history.h"
#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/redis/redis_client.h"

namespace keelson::programs {

namespace {

using checker::Kind;

class RedisStore : public Store {
 public:
  RedisStore(Env& env, const StoreRequests& requests, const std::string& server)
      : client_(env, requests, server) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    const RedisReply reply = send(operation, deadline);
    operation.outcome = reply.outcome;
    const bool returns_value = operation.kind == Kind::read || operation.kind == Kind::dequeue;
    if (returns_value && reply.trouble.empty() && !reply.values.empty()) {
      operation.value = reply.values[0];
    }
    return reply.trouble;
  }

  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override {
    const auto check = [&](const std::string& replica, const std::vector<std::string>& values) {
      return difference_at(replica, read, values.empty() ? std::nullopt : std::optional(values[0]));
    };
    if (read.kind == Kind::read) return client_.read_replicas({"GET", read.key}, check, deadline);
    return client_.read_replicas({"LINDEX", read.key, "0"}, check, deadline);
  }

  std::string last_server() const override { return client_.last_server(); }

 private:
  RedisReply send(const checker::Operation& operation, Deadline deadline) {
    const std::string& key = operation.key;
    const std::string value = operation.value.value_or("");
    switch (operation.kind) {
      case Kind::read:
        return client_.read({"GET", key}, deadline);
      case Kind::write:
        return client_.write({"SET", key, value}, deadline);
      case Kind::remove:
        return client_.write({"DEL", key}, deadline);
      case Kind::enqueue:
        return client_.write({"RPUSH", key, value}, deadline);
      case Kind::dequeue:
        return client_.write({"LPOP", key}, deadline);
    }
    check_failed("known kind of operation", __FILE__, __LINE__);
  }

  RedisClient client_;
};

// Returns a sentence if `values` lack one of `due`, or else an empty text.
std::string what_lacks(const std::string& server, const std::vector<std::string>& values,
                       std::span<const std::int64_t> due) {
  const std::set<std::string_view> present(values.begin(), values.end());
  for (const std::int64_t element : due) {
    if (present.contains(std::to_string(element))) continue;
    return fmt::format("{} lacks the acknowledged element {}", server, element);
  }
  return "";
}

class SetWorkload : public GeneratedWorkload {
 public:
  explicit SetWorkload(const Setting& setting)
      : setting_(setting), history_(setting, {.model = "set"}) {}

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    return std::make_unique<SetSession>(*this, env, session);
  }
  void begin_last_look() override { is_last_look_ = true; }
  void check() override {
    if (is_last_look_) history_.check(true);
  }

 private:
  class SetSession : public Session {
   public:
    SetSession(SetWorkload& workload, Env& env, std::size_t number)
        : workload_(workload),
          env_(env),
          number_(number),
          key_(workload.setting_.client.host.name),
          client_(env, workload.setting_.client.store, workload.setting_.server(number)) {
      const StoreRequests& requests = workload.setting_.client.store;
      const std::vector<std::string> servers = servers_of_session(requests, number);
      for (const std::string& server : std::span(servers).subspan(1))
        others_.emplace_back(env, requests, server);
    }

    Trouble attempt() override { return workload_.is_last_look_ ? read() : add(); }

    FinalStep finish() override {
      if (has_added_again_) return {.trouble = read()};
      const Trouble trouble = add();
      has_added_again_ = trouble.empty();
      return {.trouble = trouble.prefixed("no write succeeds: "), .is_last = false};
    }

   private:
    Trouble add() {
      const std::int64_t element = ++workload_.elements_;
      const auto call =
          workload_.history_.invoke(number_, client_.server_for(key_), "add", element);
      const RedisReply reply = client_.write({"SADD", key_, std::to_string(element)},
                                             Deadline::in(env_.clock, kPatience));
      workload_.history_.complete(call, reply.outcome, element, reply.trouble);
      if (reply.outcome == checker::Outcome::ok) {
        workload_.acknowledged_.push_back(element);
        workload_.history_.note_write(call);
      }
      return reply.trouble;
    }

    Trouble read() {
      // A deposed primary would answer with an old set.
      client_.forget_primary();
      const std::vector<std::int64_t> due = workload_.acknowledged_;
      const auto call = workload_.history_.invoke(number_, client_.server_for(key_), "read", {});
      const RedisReply reply =
          client_.read({"SMEMBERS", key_}, Deadline::in(env_.clock, kPatience));
      boost::json::array elements;
      for (const std::string& value : reply.values) elements.push_back(element_of(value));
      workload_.history_.complete(call, reply.outcome, elements, reply.trouble);
      if (!reply.trouble.empty()) return reply.trouble;
      Trouble trouble = what_lacks(client_.server_for(key_), reply.values, due);
      if (trouble.empty()) trouble = read_replicas(due);
      for (RedisClient& other : others_) {
        if (!trouble.empty()) break;
        const RedisReply more = other.read({"SMEMBERS", key_}, Deadline::in(env_.clock, kPatience));
        trouble = more.trouble;
        if (trouble.empty()) trouble = what_lacks(other.server_for(key_), more.values, due);
        other.forget_primary();
      }
      return as_lag(trouble);
    }

    Trouble read_replicas(std::span<const std::int64_t> due) {
      const auto check = [&](const std::string& replica, const std::vector<std::string>& values) {
        return what_lacks(replica, values, due);
      };
      return client_.read_replicas({"SMEMBERS", key_}, check, Deadline::in(env_.clock, kPatience));
    }

    SetWorkload& workload_;
    Env& env_;
    const std::size_t number_;
    const std::string key_;
    RedisClient client_;
    std::deque<RedisClient> others_;  // For the servers that have no session.
    bool has_added_again_ = false;
  };

  const Setting setting_;
  RecordedHistory history_;
  std::int64_t elements_ = 0;
  std::vector<std::int64_t> acknowledged_;
  bool is_last_look_ = false;
};

}  // namespace

std::unique_ptr<Store> make_redis(Env& env, const StoreRequests& requests,
                                  const std::string& server) {
  return std::make_unique<RedisStore>(env, requests, server);
}

LeaderProbe make_redis_leader_probe(Env& env, const StoreRequests& requests,
                                    const std::string& server) {
  return [client = std::make_shared<RedisClient>(env, requests, server)](Deadline deadline) {
    return client->ask_for_leader(deadline);
  };
}

// Adds elements to a set of redis during the storm, and reads the set after it, at each replica.
// A read that lacks something is repeated, so it suits replication that is not linearizable.

std::unique_ptr<GeneratedWorkload> make_set_workload(const GeneratedWorkload::Setting& setting) {
  return std::make_unique<SetWorkload>(setting);
}

}  // namespace keelson::programs
