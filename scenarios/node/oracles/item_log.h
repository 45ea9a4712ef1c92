// ItemLog: every change of a DynamoDB item, and the times when each table had a stream, taken from
// the Raft logs. It replays the committed entries on maps of its own, and looks only at the rows of
// items and tables. It knows nothing of the rows of streams, so it can judge what they deliver.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/dynamodb/store/table.h"
#include "core/kv/hlc.h"
#include "core/raft/types.h"

namespace keelson::scenarios {

struct ItemChange {
  std::uint64_t version = 0;
  std::uint64_t moment = 0;    // ItemLog::moment() when the batch or transaction was committed.
  api::dynamodb::Item before;  // An empty item does not exist.
  api::dynamodb::Item after;
};

// Everything that one shard of a stream must deliver.
struct TrueShard {
  api::dynamodb::KeySchema key = {};
  std::string view = {};
  std::uint64_t closed = UINT64_MAX;  // The version at which the stream was disabled.
  std::vector<ItemChange> changes = {};
};

class ItemLog {
 public:
  ItemLog();
  ~ItemLog();

  // Takes an entry that any node has applied. Each group's entries first come in their order.
  void on_applied(GroupId group, const raft::Entry& entry);

  // Returns the number of commands that are committed so far.
  std::uint64_t moment() const { return moment_; }
  // Returns the greatest timestamp in any log.
  kv::Timestamp time() const { return time_; }
  // `created_ms` names the stream. The result is empty if the table never had that stream.
  TrueShard shard(const std::string& table, std::int64_t created_ms, std::uint32_t partition) const;

 private:
  class Replica;
  struct Commit {
    std::uint64_t version;
    std::uint64_t moment;
  };

  void on_write(const Bytes& key, const Bytes* value, Commit commit);

  std::map<GroupId, std::unique_ptr<Replica>> replicas_;
  std::map<Bytes, std::uint64_t> decided_;            // The moment of each transaction's commit.
  std::vector<api::dynamodb::Table> tables_;          // Every state of every table, in order.
  std::map<Bytes, std::vector<ItemChange>> changes_;  // By the item's key in the store.
  std::uint64_t moment_ = 0;
  kv::Timestamp time_;
};

}  // namespace keelson::scenarios
