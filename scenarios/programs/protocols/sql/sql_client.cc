// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include "scenarios/programs/protocols/sql/sql_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

SqlClient::SqlClient(Env& env, const StoreRequests& requests, const std::string& server,
                     std::string table, Use use)
    : env_(env),
      requests_(requests),
      dialect_(requests.protocol == "postgres" ? postgres_dialect() : mysql_dialect()),
      table_(std::move(table)),
      use_(use),
      wire_(std::make_unique<Wire>(env, server)) {}

Trouble SqlClient::connect(Deadline deadline) {
  // After SIGTERM, PostgreSQL refuses new sessions and waits for the old ones to end. So a
  // connection has a limited lifetime, as in a pool.
  constexpr Duration kLifetime = std::chrono::seconds(3);
  if (wire_->is_connected() && env_.clock.now() < connected_at_ + kLifetime) return "";
  wire_->close();
  connected_at_ = env_.clock.now();
  Trouble trouble = wire_->connect(deadline);
  if (trouble.empty()) trouble = after(dialect_.log_in(*wire_, requests_, deadline)).trouble;
  if (use_ == Use::read_only) return trouble;
  if (trouble.empty()) trouble = query(statement(&SqlDialect::create, ""), deadline).trouble;
  if (trouble.empty() && !requests_.isolation.empty()) {
    std::string level = requests_.isolation;
    std::replace(level.begin(), level.end(), '-', ' ');
    const std::string setting =
        fmt::format(fmt::runtime(dialect_.set_isolation), fmt::arg("level", level));
    trouble = query(setting, deadline).trouble;
  }
  return trouble;
}

SqlReply SqlClient::query(const std::string& statement, Deadline deadline) {
  SqlReply reply = dialect_.query(*wire_, statement, deadline);
  // Conflicts are frequent, and a new connection is expensive.
  if (reply.is_rolled_back && wire_->is_connected() &&
      dialect_.query(*wire_, "ROLLBACK", deadline).trouble.empty()) {
    return reply;
  }
  return after(std::move(reply));
}

SqlReply SqlClient::select(const std::string& key, Deadline deadline) {
  if (Trouble trouble = connect(deadline); !trouble.empty()) return {.trouble = trouble};
  return query(statement(&SqlDialect::select, key), deadline);
}

SqlReply SqlClient::after(SqlReply reply) {
  if (!reply.trouble.empty()) wire_->close();
  if (reply.is_read_only && use_ == Use::read_write)
    wire_ = std::make_unique<Wire>(env_, next_server(requests_, server()));
  return reply;
}

std::string SqlClient::statement(const char* SqlDialect::*pattern, const std::string& key,
                                 const std::string& value) const {
  return fmt::format(fmt::runtime(dialect_.*pattern), fmt::arg("table", table_),
                     fmt::arg("key", key), fmt::arg("value", value));
}

}  // namespace keelson::programs
