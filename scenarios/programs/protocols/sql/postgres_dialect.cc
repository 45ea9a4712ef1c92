// The simple query protocol of PostgreSQL: a message is a letter, its length in four bytes, which
// count themselves, and its content.
// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include <algorithm>

#include "scenarios/programs/protocols/sql/sql_client.h"

namespace keelson::programs {

namespace {

constexpr std::uint32_t kVersion3 = 3 << 16;

std::string to_four_bytes(std::size_t value) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(value >> shift & 0xff);
  return bytes;
}

std::size_t from_four_bytes(std::string_view bytes) {
  std::size_t value = 0;
  for (const char byte : bytes.substr(0, 4)) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

// The content of the first message with this letter; nothing: there is none yet.
std::optional<std::string_view> find_message(std::string_view reply, char letter) {
  while (reply.size() >= 5) {
    const std::size_t size = 1 + from_four_bytes(reply.substr(1));
    if (size < 5 || reply.size() < size) return std::nullopt;
    if (reply[0] == letter) return reply.substr(5, size - 5);
    reply.remove_prefix(size);
  }
  return std::nullopt;
}

// A request for authentication begins with its method, and 0 means that none is needed.
bool asks_for_password(std::string_view reply) {
  const auto request = find_message(reply, 'R');
  return request && from_four_bytes(*request) != 0;
}

// The fields of an error are a letter and a text each.
std::string_view error_field(std::string_view fields, char letter) {
  while (!fields.empty()) {
    const std::size_t end = std::min(fields.find('\0'), fields.size());
    if (fields.front() == letter) return fields.substr(1, end - 1);
    fields.remove_prefix(std::min(end + 1, fields.size()));
  }
  return "";
}

SqlReply postgres_exchange(Wire& wire, const std::string& request, Deadline deadline) {
  const auto is_whole = [](const std::string& reply) {
    return find_message(reply, 'Z') || asks_for_password(reply);
  };
  SqlReply reply{.trouble = wire.exchange(request, is_whole, deadline)};
  // The server may send a notice or a new setting at any time, and a part of it may be here.
  if (const auto ready = find_message(wire.reply(), 'Z'); ready && reply.trouble.empty()) {
    wire.end_reply_at(static_cast<std::size_t>(ready->data() - wire.reply().data()) +
                      ready->size());
  }
  if (const auto error = find_message(wire.reply(), 'E')) {
    const std::string_view state = error_field(*error, 'C');
    reply.trouble = unexpected_reply(wire.server(), error_field(*error, 'M'));
    reply.is_rolled_back = state == "40001" || state == "40P01";
    reply.is_read_only = state == "25006";
  } else if (asks_for_password(wire.reply())) {
    reply.trouble = wire.server() + " asks for a password, which is not supported; use 'trust'";
  } else if (const auto row = find_message(wire.reply(), 'D'); row && row->size() >= 6) {
    // A row has the number of its columns, and for each its length and its text.
    constexpr std::size_t kNull = 0xffffffff;
    const std::size_t size = from_four_bytes(row->substr(2));
    if (size != kNull) reply.value = row->substr(6, size);
  }
  return reply;
}

SqlReply postgres_log_in(Wire& wire, const StoreRequests& requests, Deadline deadline) {
  std::string hello = to_four_bytes(kVersion3);
  for (const char* word :
       {"user", requests.user.c_str(), "database", requests.database.c_str(), ""}) {
    hello.append(word).push_back('\0');
  }
  return postgres_exchange(wire, to_four_bytes(hello.size() + 4) + hello, deadline);
}

SqlReply postgres_query(Wire& wire, const std::string& statement, Deadline deadline) {
  return postgres_exchange(wire, "Q" + to_four_bytes(statement.size() + 5) + statement + '\0',
                           deadline);
}

}  // namespace

const SqlDialect& postgres_dialect() {
  static constexpr SqlDialect kDialect{
      .log_in = postgres_log_in,
      .query = postgres_query,
      .create = "CREATE TABLE IF NOT EXISTS {table} (key text PRIMARY KEY, value text)",
      .select = "SELECT value FROM {table} WHERE key = '{key}'",
      .upsert =
          "INSERT INTO {table} VALUES ('{key}', '{value}') "
          "ON CONFLICT (key) DO UPDATE SET value = excluded.value",
      .append =
          "INSERT INTO {table} VALUES ('{key}', '{value}') "
          "ON CONFLICT (key) DO UPDATE SET value = {table}.value || ',{value}'",
      .remove = "DELETE FROM {table} WHERE key = '{key}'",
      .set_isolation = "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {level}"};
  return kDialect;
}

}  // namespace keelson::programs
