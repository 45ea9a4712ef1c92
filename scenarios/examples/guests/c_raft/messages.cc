#include "scenarios/examples/guests/c_raft/messages.h"

#include <utility>
#include <vector>

namespace keelson::c_raft {

namespace {

void append_bytes(Bytes& out, BytesView bytes) {
  append_u64(out, bytes.size());
  out += bytes;
}

void append(Bytes& out, std::initializer_list<std::uint64_t> numbers) {
  for (const std::uint64_t number : numbers) append_u64(out, number);
}

void append(Bytes& out, const raft_append_entries& m) {
  append(out, {m.term, m.prev_log_index, m.prev_log_term, m.leader_commit, m.n_entries});
  for (unsigned i = 0; i < m.n_entries; ++i) {
    append(out, {m.entries[i].term, m.entries[i].type});
    append_bytes(out, view(m.entries[i].buf));
  }
}

void append(Bytes& out, const raft_install_snapshot& m) {
  append(out, {m.term, m.last_index, m.last_term, m.conf_index});
  append_configuration(out, m.conf);
  append_bytes(out, view(m.data));
}

// The library's structures have their numbers in this order.
template <typename Number, typename... Rest>
Result<void> read(Reader& in, Number& first, Rest&... rest) {
  TRY(const std::uint64_t value, in.number());
  first = static_cast<Number>(value);
  if constexpr (sizeof...(rest) > 0) TRY(read(in, rest...));
  return {};
}

Result<void> read(Reader& in, raft_append_entries& m) {
  TRY(read(in, m.term, m.prev_log_index, m.prev_log_term, m.leader_commit, m.n_entries));
  std::vector<StoredEntry> entries;
  for (unsigned i = 0; i < m.n_entries; ++i) {
    StoredEntry entry;
    TRY(read(in, entry.term, entry.type));
    TRY(entry.content, in.bytes());
    entries.push_back(std::move(entry));
  }
  m.entries = to_library(entries);
  return {};
}

Result<void> read(Reader& in, raft_install_snapshot& m) {
  TRY(read(in, m.term, m.last_index, m.last_term, m.conf_index));
  TRY(m.conf, in.configuration());
  TRY(const Bytes data, in.bytes());
  m.data = to_buffer(data);
  return {};
}

// Calls act(numbers...) for a message that consists of numbers alone, in this order on the wire.
template <typename Message, typename Act>
void with_numbers(Message& message, const Act& act) {
  if (message.type == RAFT_IO_APPEND_ENTRIES_RESULT) {
    auto& m = message.append_entries_result;
    act(m.term, m.rejected, m.last_log_index);
  } else if (message.type == RAFT_IO_REQUEST_VOTE) {
    auto& m = message.request_vote;
    act(m.term, m.candidate_id, m.last_log_index, m.last_log_term, m.disrupt_leader, m.pre_vote);
  } else if (message.type == RAFT_IO_REQUEST_VOTE_RESULT) {
    auto& m = message.request_vote_result;
    act(m.term, m.vote_granted, m.pre_vote);
  } else if (message.type == RAFT_IO_TIMEOUT_NOW) {
    auto& m = message.timeout_now;
    act(m.term, m.last_log_index, m.last_log_term);
  }
}

}  // namespace

void append_configuration(Bytes& out, const raft_configuration& configuration) {
  append_u64(out, configuration.n);
  for (unsigned i = 0; i < configuration.n; ++i) {
    const raft_server& server = configuration.servers[i];
    append(out, {server.id, static_cast<std::uint64_t>(server.role)});
    append_bytes(out, server.address);
  }
}

Bytes encode(const raft_message& message, raft_id sender, const std::string& address) {
  Bytes out;
  append(out, {message.type, sender});
  append_bytes(out, address);
  if (message.type == RAFT_IO_APPEND_ENTRIES) {
    append(out, message.append_entries);
  } else if (message.type == RAFT_IO_INSTALL_SNAPSHOT) {
    append(out, message.install_snapshot);
  } else {
    with_numbers(message, [&out](auto... numbers) {
      append(out, {static_cast<std::uint64_t>(numbers)...});
    });
  }
  return out;
}

Result<Received> decode(BytesView bytes) {
  Reader in(bytes);
  Received received;
  raft_message& message = received.message;
  TRY(read(in, message.type, message.server_id));
  TRY(received.address, in.bytes());
  if (message.type == RAFT_IO_APPEND_ENTRIES) {
    TRY(read(in, message.append_entries));
  } else if (message.type == RAFT_IO_INSTALL_SNAPSHOT) {
    TRY(read(in, message.install_snapshot));
  } else {
    Result<void> all = Error{ErrorCode::corrupt, "a message of an unknown kind"};
    with_numbers(message, [&](auto&... numbers) { all = read(in, numbers...); });
    TRY(all);
  }
  return received;
}

Result<std::uint64_t> Reader::number() {
  if (rest_.size() < 8) return Error{ErrorCode::corrupt, "cut short"};
  const std::uint64_t value = read_u64(rest_);
  rest_.remove_prefix(8);
  return value;
}

Result<Bytes> Reader::bytes() {
  TRY(const std::uint64_t size, number());
  if (rest_.size() < size) return Error{ErrorCode::corrupt, "cut short"};
  Bytes found(rest_.substr(0, size));
  rest_.remove_prefix(size);
  return found;
}

Result<raft_configuration> Reader::configuration() {
  raft_configuration configuration;
  raft_configuration_init(&configuration);
  TRY(const std::uint64_t servers, number());
  for (std::uint64_t i = 0; i < servers; ++i) {
    TRY(const std::uint64_t id, number());
    TRY(const std::uint64_t role, number());
    TRY(const Bytes address, bytes());
    CHECK(raft_configuration_add(&configuration, id, address.c_str(), static_cast<int>(role)) == 0);
  }
  return configuration;
}

}  // namespace keelson::c_raft
