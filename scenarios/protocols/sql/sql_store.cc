// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/protocols/base/store.h"
#include "scenarios/protocols/sql/sql.h"
#include "scenarios/protocols/sql/sql_client.h"

namespace keelson::programs {

namespace {

class SqlStore : public TypedStore {
 public:
  SqlStore(Env& env, const StoreRequests& requests, const std::string& server)
      : client_(env, requests, server, "pairs"),
        replica_(env, requests, server, "pairs", SqlClient::Use::read_only) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    operation.outcome = checker::Outcome::fail;
    if (Trouble trouble = client_.connect(deadline); !trouble.empty()) return trouble;
    const bool is_read = operation.kind == checker::Kind::read;
    const auto pattern = is_read                                  ? &SqlDialect::select
                         : operation.kind == checker::Kind::write ? &SqlDialect::upsert
                                                                  : &SqlDialect::remove;
    const SqlReply reply = client_.query(
        client_.statement(pattern, operation.key, operation.value.value_or("")), deadline);
    operation.outcome = reply.trouble.empty() ? checker::Outcome::ok : unanswered(operation);
    if (is_read && reply.trouble.empty()) operation.value = reply.value;
    return reply.trouble;
  }

  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override {
    if (client_.server() == replica_.server()) return "";
    const SqlReply reply = replica_.select(read.key, deadline);
    if (!reply.trouble.empty()) return reply.trouble;
    return difference_at(replica_.server(), read, reply.value);
  }

  std::string last_server() const override { return client_.server(); }

 private:
  SqlClient client_;
  SqlClient replica_;  // It stays with the first server, which client_ leaves if it is read-only.
};

}  // namespace

std::unique_ptr<Store> make_sql(Env& env, const StoreRequests& requests,
                                const std::string& server) {
  return std::make_unique<SqlStore>(env, requests, server);
}

LeaderProbe make_sql_leader_probe(Env& env, const StoreRequests& requests,
                                  const std::string& server) {
  const char* const is_standby = requests.protocol == "postgres" ? "SELECT pg_is_in_recovery()::int"
                                                                 : "SELECT @@global.read_only";
  const auto client =
      std::make_shared<SqlClient>(env, requests, server, "", SqlClient::Use::read_only);
  return [client, is_standby](Deadline deadline) -> std::optional<std::string> {
    if (!client->connect(deadline).empty()) return std::nullopt;
    const SqlReply reply = client->query(is_standby, deadline);
    if (!reply.trouble.empty()) return std::nullopt;
    return reply.value == "0" || reply.value == "OFF" ? client->server() : "";
  };
}

}  // namespace keelson::programs
