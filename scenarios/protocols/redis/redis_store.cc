// Tested by tests/scenarios/programs/stores_test.py.
#include "core/base/check.h"
#include "scenarios/protocols/base/store.h"
#include "scenarios/protocols/redis/redis.h"
#include "scenarios/protocols/redis/redis_client.h"

namespace keelson::programs {

namespace {

using checker::Kind;

class RedisStore : public TypedStore {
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

}  // namespace keelson::programs
