#include "scenarios/examples/guests/linux/dqlite_client.h"

namespace keelson::linux_guests {

namespace {

// Types of messages, of which the two directions have lists of their own.
enum Request : std::uint8_t {
  kClient = 1,
  kOpen = 3,
  kExecuteSql = 8,
  kQuerySql = 9,
  kAdd = 12,
  kAssign = 13,
};
enum Answer : std::uint8_t {
  kFailure = 0,
  kWelcome = 2,
  kDatabase = 4,
  kResult = 6,
  kRows = 7,
  kEmpty = 8,
};

constexpr std::uint64_t kProtocol = 1;
constexpr std::uint64_t kVoter = 0;
constexpr std::size_t kWord = 8;
// SQLite's codes. After an I/O error it is open whether the statement took effect, as when a leader
// was deposed meanwhile; but not if the server did not lead when it was asked.
constexpr std::uint64_t kIoError = 10;
constexpr std::uint64_t kNotLeader = kIoError | 40 << 8;

void append_text(Bytes& out, std::string_view text) {
  out += text;
  out.append(kWord - out.size() % kWord, '\0');
}

std::uint64_t word_at(BytesView bytes, std::size_t at) {
  return at + kWord <= bytes.size() ? read_u64(bytes.substr(at)) : 0;
}

}  // namespace

Result<std::unique_ptr<DqliteClient>> DqliteClient::connect(Env& env, const Address& address,
                                                            Deadline deadline) {
  TRY(auto connection, env.network.connect(address, deadline));
  std::unique_ptr<DqliteClient> client(new DqliteClient(std::move(connection)));
  Bytes hello;
  append_u64(hello, kProtocol);
  TRY(client->connection_->write(hello, deadline));
  Bytes id;
  append_u64(id, 1);
  if (client->ask(kClient, id, kWelcome, deadline) == End::done) return client;
  return Error{ErrorCode::unavailable, "no welcome"};
}

Result<void> DqliteClient::read(std::size_t size, Bytes& into, Deadline deadline) {
  into.assign(size, '\0');
  for (std::size_t done = 0; done < size;) {
    TRY(const std::size_t more,
        connection_->read(std::span(into.data() + done, size - done), deadline));
    if (more == 0) return Error{ErrorCode::connection_lost, "the stream ended"};
    done += more;
  }
  return {};
}

DqliteClient::End DqliteClient::ask(std::uint8_t type, const Bytes& body, std::uint8_t wanted,
                                    Deadline deadline) {
  Bytes message;
  append_u32(message, static_cast<std::uint32_t>(body.size() / kWord));
  message += static_cast<char>(type);
  message.append(3, '\0');
  message += body;
  Bytes head;
  if (!connection_->write(message, deadline) || !read(kWord, head, deadline)) return End::unknown;
  if (!read(read_u32(head) * kWord, answer_, deadline)) return End::unknown;
  const auto told = static_cast<std::uint8_t>(head[4]);
  if (told == wanted) return End::done;
  if (told != kFailure || answer_.size() < kWord) return End::unknown;
  refusal_ = answer_.c_str() + kWord;
  const std::uint64_t code = word_at(answer_, 0);
  return code % 256 == kIoError && code != kNotLeader ? End::unknown : End::refused;
}

DqliteClient::End DqliteClient::add(std::uint64_t id, const std::string& address,
                                    Deadline deadline) {
  Bytes server;
  append_u64(server, id);
  append_text(server, address);
  const End added = ask(kAdd, server, kEmpty, deadline);
  if (added == End::unknown) return added;  // One that was added before is refused.
  Bytes role;
  append_u64(role, id);
  append_u64(role, kVoter);
  return ask(kAssign, role, kEmpty, deadline);
}

DqliteClient::End DqliteClient::open(const std::string& database, Deadline deadline) {
  Bytes body;
  append_text(body, database);
  append_u64(body, 0);
  append_text(body, "");
  const End end = ask(kOpen, body, kDatabase, deadline);
  if (end == End::done) database_ = word_at(answer_, 0) & UINT32_MAX;
  return end;
}

DqliteClient::End DqliteClient::execute(const std::string& sql, Deadline deadline) {
  Bytes body;
  append_u64(body, database_);
  append_text(body, sql);
  return ask(kExecuteSql, body, kResult, deadline);
}

std::optional<std::int64_t> DqliteClient::number_of(const std::string& sql, Deadline deadline) {
  Bytes body;
  append_u64(body, database_);
  append_text(body, sql);
  if (ask(kQuerySql, body, kRows, deadline) != End::done) return std::nullopt;
  // One column, its name, the types of the row's values, and the value.
  const std::size_t name_end = answer_.find('\0', kWord);
  if (word_at(answer_, 0) != 1 || name_end == Bytes::npos) return std::nullopt;
  const std::size_t row = (name_end / kWord + 1) * kWord;
  if (row + 2 * kWord > answer_.size()) return std::nullopt;
  return static_cast<std::int64_t>(word_at(answer_, row + kWord));
}

}  // namespace keelson::linux_guests
