// The text protocol of MariaDB and MySQL. A packet is its length in three bytes, a sequence number
// and its content. Numbers are little-endian.
// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include <algorithm>
#include <array>

#include "scenarios/programs/protocols/sql/sql_client.h"

namespace keelson::programs {

namespace {

constexpr char kMysqlOk = '\x00';
constexpr char kMysqlMore = '\x01';  // The method of the login has more to say.
constexpr char kMysqlEnd = '\xfe';   // During the login it asks for another method instead.
constexpr char kMysqlError = '\xff';

std::string to_little_endian(std::size_t value, std::size_t size) {
  std::string bytes;
  for (; bytes.size() < size; value >>= 8) bytes += static_cast<char>(value & 0xff);
  return bytes;
}

std::size_t from_little_endian(std::string_view bytes) {
  std::size_t value = 0;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    value = value << 8 | static_cast<unsigned char>(*byte);
  }
  return value;
}

std::string mysql_packet(char sequence, const std::string& content) {
  return to_little_endian(content.size(), 3) + sequence + content;
}

// Returns the content of the packets that have arrived completely.
std::vector<std::string_view> mysql_packets(std::string_view reply) {
  std::vector<std::string_view> packets;
  while (reply.size() >= 4) {
    const std::size_t size = from_little_endian(reply.substr(0, 3));
    if (reply.size() < 4 + size) break;
    packets.push_back(reply.substr(4, size));
    reply.remove_prefix(4 + size);
  }
  return packets;
}

bool is_end_packet(std::string_view packet) {
  return packet.starts_with(kMysqlEnd) && packet.size() < 9;
}

// A result is its number of columns, their definitions, an end, its rows and another end.
bool is_whole_result(const std::string& reply) {
  const std::vector<std::string_view> packets = mysql_packets(reply);
  return !packets.empty() &&
         (packets.front().starts_with(kMysqlOk) || packets.back().starts_with(kMysqlError) ||
          std::count_if(packets.begin(), packets.end(), is_end_packet) == 2);
}

// A length below 251 takes one byte, and 251 is NULL. 252, 253 and 254 announce a length of two,
// three or eight bytes.
std::optional<std::string> first_column(std::string_view row) {
  const std::size_t first = from_little_endian(row.substr(0, 1));
  const std::size_t more = first == 254 ? 8 : first > 251 ? first - 250 : 0;
  if (row.size() <= more || first == 251) return std::nullopt;
  const std::size_t size = more == 0 ? first : from_little_endian(row.substr(1, more));
  return std::string(row.substr(1 + more, size));
}

SqlReply mysql_exchange(Wire& wire, const std::string& request, const Wire::IsWhole& is_whole,
                        Deadline deadline) {
  SqlReply reply{.trouble = wire.exchange(request, is_whole, deadline)};
  const std::vector<std::string_view> packets = mysql_packets(wire.reply());
  if (packets.empty() || !packets.back().starts_with(kMysqlError)) return reply;
  // An error has a code of two bytes, usually "#" with five letters, and its message.
  std::string_view error = packets.back().substr(1);
  const std::size_t code = from_little_endian(error.substr(0, 2));
  error.remove_prefix(std::min<std::size_t>(error.size(), error.find('#', 2) == 2 ? 8 : 2));
  constexpr std::size_t kDeadlock = 1213;
  // The option read_only, a read-only transaction, and a read-only storage engine.
  constexpr std::array<std::size_t, 3> kReadOnly{1290, 1792, 1836};
  return {.trouble = unexpected_reply(wire.server(), error),
          .is_rolled_back = code == kDeadlock,
          .is_read_only = std::ranges::count(kReadOnly, code) > 0};
}

SqlReply mysql_query(Wire& wire, const std::string& statement, Deadline deadline) {
  constexpr char kQuery = '\x03';
  SqlReply reply =
      mysql_exchange(wire, mysql_packet(0, kQuery + statement), is_whole_result, deadline);
  const std::vector<std::string_view> packets = mysql_packets(wire.reply());
  const auto columns_end = std::find_if(packets.begin(), packets.end(), is_end_packet);
  if (reply.trouble.empty() && packets.end() - columns_end > 2) {
    reply.value = first_column(columns_end[1]);
  }
  return reply;
}

// MySQL 8 says "fast authentication succeeded" in a packet of its own, before the OK.
bool is_whole_login_step(const std::string& reply) {
  const std::vector<std::string_view> packets = mysql_packets(reply);
  return !packets.empty() && packets.back() != "\x01\x03";
}

SqlReply mysql_use_database(Wire& wire, const std::string& name, Deadline deadline) {
  // A replica refuses to create it even if it exists, and so may a user's permissions.
  const std::string database = "`" + name + "`";
  SqlReply reply = mysql_query(wire, "USE " + database, deadline);
  if (reply.trouble.empty() || !wire.is_connected()) return reply;
  reply = mysql_query(wire, "CREATE DATABASE IF NOT EXISTS " + database, deadline);
  return reply.trouble.empty() ? mysql_query(wire, "USE " + database, deadline) : reply;
}

SqlReply mysql_log_in(Wire& wire, const StoreRequests& requests, Deadline deadline) {
  SqlReply reply = mysql_exchange(wire, "", is_whole_login_step, deadline);
  if (!reply.trouble.empty()) return reply;
  // Long passwords, protocol 4.1, transactions, secure connection, and pluggable authentication.
  constexpr std::size_t kCapabilities = 0x1 | 0x200 | 0x2000 | 0x8000 | 0x80000;
  constexpr std::size_t kPacketMax = 0xffffff;
  constexpr char kUtf8 = 33;
  constexpr std::size_t kReserved = 23;
  // After the user's name comes the length of the password.
  const std::string hello = to_little_endian(kCapabilities, 4) + to_little_endian(kPacketMax, 4) +
                            kUtf8 + std::string(kReserved, '\0') + requests.user + '\0' + '\0' +
                            "mysql_native_password" + '\0';
  reply = mysql_exchange(wire, mysql_packet(1, hello), is_whole_login_step, deadline);
  if (reply.trouble.empty() && mysql_packets(wire.reply()).back().starts_with(kMysqlEnd)) {
    reply = mysql_exchange(wire, mysql_packet(3, ""), is_whole_login_step, deadline);
  }
  if (!reply.trouble.empty()) return reply;
  if (mysql_packets(wire.reply()).back().starts_with(kMysqlMore)) {
    return {.trouble = wire.server() + " asks for a password, which is not supported"};
  }
  return mysql_use_database(wire, requests.database, deadline);
}

}  // namespace

const SqlDialect& mysql_dialect() {
  static constexpr SqlDialect kDialect{
      .log_in = mysql_log_in,
      .query = mysql_query,
      .create = "CREATE TABLE IF NOT EXISTS {table} (`key` varchar(190) PRIMARY KEY, value text)",
      .select = "SELECT value FROM {table} WHERE `key` = '{key}'",
      .upsert =
          "INSERT INTO {table} VALUES ('{key}', '{value}') "
          "ON DUPLICATE KEY UPDATE value = '{value}'",
      .append =
          "INSERT INTO {table} VALUES ('{key}', '{value}') "
          "ON DUPLICATE KEY UPDATE value = CONCAT(value, ',{value}')",
      .remove = "DELETE FROM {table} WHERE `key` = '{key}'",
      .set_isolation = "SET SESSION TRANSACTION ISOLATION LEVEL {level}"};
  return kDialect;
}

}  // namespace keelson::programs
