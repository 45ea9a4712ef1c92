// Reads the replies of etcd's JSON gateway. Protobuf's mapping to JSON allows several spellings:
// names in snake case or camel case, numbers with or without quotes, and defaults left out or not.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/checker/revision_rules.h"
#include "scenarios/protocols/base/trouble.h"

namespace keelson::programs {

// The fields that the workloads need from any reply.
struct EtcdReply {
  Trouble trouble = {};       // Empty if the request succeeded.
  std::int64_t revision = 0;  // This is the store's revision.
  // These are the keys that get() found, or the changes that a watch delivers.
  std::vector<checker::Change> changes = {};
  bool has_deleted = false;
  std::int64_t lease = 0;
  std::int64_t ttl_seconds = 0;
  // A watch was cancelled, because the revisions before this one are compacted.
  std::int64_t compact_revision = 0;
  bool is_leader = false;  // A status says that its sender leads.
};

// Returns the size of the first message of a stream, or 0 if it is not complete. If the text is not
// JSON, the message is all of it.
std::size_t etcd_message_size(std::string_view stream);

// Reads the first message of `text`.
EtcdReply parse_etcd_reply(const std::string& server, std::string_view text);

}  // namespace keelson::programs
