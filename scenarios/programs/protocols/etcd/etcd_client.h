// EtcdClient and EtcdWatch: the JSON gateway of etcd 3.4 and later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/revision_rules.h"
#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/base/wire.h"
#include "scenarios/programs/protocols/http/http_client.h"

namespace keelson::programs {

// Reads the replies of etcd's JSON gateway. Protobuf's mapping to JSON allows several spellings:
// names in snake case or camel case, numbers with or without quotes, and defaults left out or not.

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

// Each request suspends, and appears in the run's trace.
class EtcdClient {
 public:
  // `env` outlives this object.
  EtcdClient(const GeneratedWorkload::Setting& setting, Env& env, const std::string& server)
      : setting_(setting),
        env_(env),
        http_(env.network, env.scheduler, server, scenarios::HttpClient::Replies::any_valid) {}

  EtcdReply get(const std::string& key);
  EtcdReply put(const std::string& key, const std::string& value, std::int64_t lease = 0);
  EtcdReply remove(const std::string& key);
  EtcdReply compact(std::int64_t revision);
  EtcdReply grant(std::int64_t ttl_seconds);
  EtcdReply keep_alive(std::int64_t lease);
  EtcdReply revoke(std::int64_t lease);

 private:
  EtcdReply call(const std::string& what, const std::string& target, const std::string& body);

  const GeneratedWorkload::Setting setting_;
  Env& env_;
  scenarios::HttpClient http_;
};

// A watch of all keys with one prefix.
class EtcdWatch {
 public:
  // `env` outlives this object.
  EtcdWatch(Env& env, const std::string& server) : wire_(env, server) {}

  bool is_open() const { return wire_.is_connected(); }
  void close() { wire_.close(); }
  const std::string& server() const { return wire_.server(); }

  // These suspend until the next message, and close the watch after trouble or a cancellation.
  EtcdReply open(const std::string& prefix, std::int64_t from_revision, Deadline deadline);
  // REQUIRES: is_open().
  EtcdReply receive(Deadline deadline) { return exchange("", deadline); }

 private:
  EtcdReply exchange(const std::string& request, Deadline deadline);

  Wire wire_;
  // The response never ends. Its body has one message on each line.
  std::unique_ptr<scenarios::HttpResponseParser> response_;
  std::size_t taken_ = 0;  // Bytes of the body.
};

}  // namespace keelson::programs
