// What C-Raft's servers say to each other, as octets: the library leaves that to its user.
#pragma once

#include <string>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "scenarios/examples/guests/c_raft/library.h"

namespace keelson::c_raft {

inline BytesView view(const raft_buffer& buffer) {
  return {static_cast<const char*>(buffer.base), buffer.len};
}

// Returns a copy in the library's own memory.
inline raft_buffer to_buffer(BytesView bytes) {
  raft_buffer buffer{.base = raft_malloc(bytes.size()), .len = bytes.size()};
  bytes.copy(static_cast<char*>(buffer.base), bytes.size());
  return buffer;
}

// A configuration, for messages and for snapshots on a disk.
void append_configuration(Bytes& out, const raft_configuration& configuration);

// With the sender's id and address in front. What the message refers to is copied.
Bytes encode(const raft_message& message, raft_id sender, const std::string& address);

// A message as the library is given one. `address` is what message.server_address refers to. The
// rest is the library's own memory, of which it takes care. Errors: corrupt.
struct Received {
  raft_message message = {};
  std::string address;
};
Result<Received> decode(BytesView bytes);

// Entries in one block of memory, as the library wants those that it did not make itself.
struct StoredEntry {
  raft_term term = 0;
  unsigned short type = 0;
  Bytes content;
};
template <typename Entries>
raft_entry* to_library(const Entries& entries);

// The next parts of what is read. Errors: corrupt, when there is less.
class Reader {
 public:
  explicit Reader(BytesView bytes) : rest_(bytes) {}
  Result<std::uint64_t> number();
  Result<Bytes> bytes();
  // In the library's own memory.
  Result<raft_configuration> configuration();
  BytesView rest() const { return rest_; }

 private:
  BytesView rest_;
};

template <typename Entries>
raft_entry* to_library(const Entries& entries) {
  if (entries.empty()) return nullptr;
  std::size_t size = 0;
  const auto rounded = [](std::size_t content) { return (content + 7) / 8 * 8; };
  for (const StoredEntry& entry : entries) size += rounded(entry.content.size());
  auto* const batch = static_cast<char*>(raft_malloc(size + 8));
  auto* const all = static_cast<raft_entry*>(raft_calloc(entries.size(), sizeof(raft_entry)));
  std::size_t at = 0;
  std::size_t i = 0;
  for (const StoredEntry& entry : entries) {
    entry.content.copy(batch + at, entry.content.size());
    all[i++] = {.term = entry.term,
                .type = entry.type,
                .buf = {.base = batch + at, .len = entry.content.size()},
                .batch = batch};
    at += rounded(entry.content.size());
  }
  return all;
}

}  // namespace keelson::c_raft
