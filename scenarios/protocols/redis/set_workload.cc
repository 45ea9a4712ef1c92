// Adds elements to a set of redis during the storm, and reads the set after it, at each replica.
// A read that lacks something is repeated, so it suits replication that is not linearizable.
// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include <fmt/format.h>

#include <boost/json.hpp>
#include <deque>
#include <set>
#include <span>

#include "scenarios/protocols/base/recorded_history.h"
#include "scenarios/protocols/redis/redis.h"
#include "scenarios/protocols/redis/redis_client.h"

namespace keelson::programs {

namespace {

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
  class SetSession : public TypedSession {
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

std::unique_ptr<GeneratedWorkload> make_set_workload(const GeneratedWorkload::Setting& setting) {
  return std::make_unique<SetWorkload>(setting);
}

}  // namespace keelson::programs
