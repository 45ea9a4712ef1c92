// Compares what readers got from one shard of a stream with the changes in the Raft logs:
//
//   * Every record is a committed change, with its version, event name and images.
//   * Numbers grow, and a change has the same number and id for all readers.
//   * A reader skips no change. A page that is not full has all changes committed before its call.
//   * LATEST begins after all changes committed before its call.
//   * Records and streams go only after 24 hours of the log's time, and a reader that misses a
//     record is told.
//
// A recovery applies entries that no oracle sees, so the logs tell only the changes before it. Each
// later record must begin with the image with which the last one of its item has ended.
//
// The workload follows two conventions. An item's attribute "action" is the position of the action
// that wrote it in its transaction. Only expiry removes items that have the attribute "ends".
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/dynamodb/store/table.h"
#include "core/kv/hlc.h"
#include "core/raft/types.h"

namespace keelson::scenarios {

// ItemLog: every change of a DynamoDB item, and the times when each table had a stream, taken from
// the Raft logs. It replays the committed entries on maps of its own, and looks only at the rows of
// items and tables. It knows nothing of the rows of streams, so it can judge what they deliver.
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
  bool may_iterators_expire = true;
  bool is_complete = true;  // Otherwise it ends at a recovery, and may have been closed since.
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
  bool has_recovered_ = false;
  kv::Timestamp time_;
  kv::Timestamp ceiling_;  // A node's time may come this far before any entry shows it.
};

struct StreamAnswer {
  std::uint64_t called = 0;  // ItemLog::moment() before the call.
  std::uint64_t returned = 0;
  kv::Timestamp time = {};  // ItemLog::time() after the call.
  std::size_t limit = 0;
  std::string error = {};
  std::string body = {};
};

// One GetShardIterator, and the GetRecords calls that followed it.
struct StreamReading {
  std::string type;    // ShardIteratorType
  std::string number;  // SequenceNumber, or empty.
  StreamAnswer opening = {};
  std::vector<StreamAnswer> pages = {};
};

struct StreamViolation {
  std::string kind;
  std::string message;
};

Result<void, StreamViolation> check_shard(const TrueShard& shard,
                                          const std::vector<StreamReading>& readings);

}  // namespace keelson::scenarios
