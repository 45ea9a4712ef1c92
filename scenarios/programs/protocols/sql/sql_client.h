// SqlClient: a session with PostgreSQL, MariaDB or MySQL. It logs in without a password when it
// must, and moves on to the next server if its server is read-only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {

struct SqlReply {
  Trouble trouble = {};  // Empty if the statement succeeded.
  // The server has rolled the transaction back for a conflict or a deadlock.
  bool is_rolled_back = false;
  bool is_read_only = false;
  std::optional<std::string> value = {};  // The first column of the first row, unless NULL.
};

// A dialect holds what differs between the databases. Its functions suspend.
struct SqlDialect {
  // REQUIRES: the wire has just connected.
  SqlReply (*log_in)(Wire& wire, const StoreRequests& requests, Deadline deadline);
  SqlReply (*query)(Wire& wire, const std::string& statement, Deadline deadline);

  // Patterns for fmt. A table has a text `key` and a text `value`.
  const char* create;  // {table}
  const char* select;  // {table}, {key}
  const char* upsert;  // {table}, {key}, {value}
  const char* append;  // The same. It puts a comma before the value if the key exists.
  const char* remove;  // {table}, {key}
  // {level}: sets the isolation level of the session's transactions.
  const char* set_isolation;
};

const SqlDialect& postgres_dialect();
const SqlDialect& mysql_dialect();

class SqlClient {
 public:
  // A client that only reads creates no table, and so stays with a read-only server.
  enum class Use : std::uint8_t { read_write, read_only };

  // `env` and `requests` outlive this object. `server` is one of the servers of `requests`.
  SqlClient(Env& env, const StoreRequests& requests, const std::string& server, std::string table,
            Use use = Use::read_write);

  // These suspend. Any trouble ends an open transaction.
  // Connects and creates the table, unless there is a recent connection. Returns the trouble.
  Trouble connect(Deadline deadline);
  // REQUIRES: the last call had no trouble.
  SqlReply query(const std::string& statement, Deadline deadline);

  // Connects if it must, and reads the value of a key.
  SqlReply select(const std::string& key, Deadline deadline);

  std::string statement(const char* SqlDialect::*pattern, const std::string& key,
                        const std::string& value = {}) const;
  const std::string& server() const { return wire_->server(); }

 private:
  // Closes the connection or changes the server, as the reply requires. Returns the reply.
  SqlReply after(SqlReply reply);

  Env& env_;
  const StoreRequests& requests_;
  const SqlDialect& dialect_;
  const std::string table_;
  const Use use_;
  std::unique_ptr<Wire> wire_;
  Instant connected_at_;
};

}  // namespace keelson::programs
