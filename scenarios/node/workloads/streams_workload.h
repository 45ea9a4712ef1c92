// Clients that change a few items and read the streams of their tables. They put, update and
// delete, alone, in batches and in transactions, and let items expire. Readers change nodes, stop,
// and resume from every kind of iterator. One table keeps its stream; the other's is switched off
// and on. In some runs the nodes' clocks leap by hours, so that iterators expire and records are
// trimmed.
//
// scenarios/node/oracles/stream_checks.h judges the answers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/node/oracles/stream_checks.h"
#include "scenarios/node/workloads/dynamodb_workload.h"

namespace keelson::scenarios {

class StreamsWorkload : public DynamoDbWorkload {
 public:
  // The references and the machines of the nodes outlive this object. Without nodes no clock leaps.
  // Otherwise those of all clients leap with theirs.
  StreamsWorkload(sim::World& world, Report& report, const ItemLog& log,
                  std::vector<sim::Machine*> nodes);

  void check() override;

 private:
  struct Shard {
    std::string table;
    std::string arn;
    std::string id;
    std::uint32_t partition = 0;
    std::vector<StreamReading> readings = {};
    bool is_drained = false;  // The last look has read all of it.
  };
  // A client's place in a shard.
  struct Cursor {
    std::size_t reading = 0;
    std::string iterator;  // Empty while the reader is stopped.
    std::string last_number;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  void write(Client& client, std::size_t item);
  void transact(Client& client, std::size_t item);
  void send_write(Client& client, std::string_view operation, const std::string& body);
  void switch_stream(Client& client);

  bool discover_shards(Client& client);
  std::size_t newest_shard_of(std::size_t item) const;
  void follow(Client& client, std::size_t shard);
  // These return false if no node answered.
  bool open(Client& client, std::size_t shard, Cursor& cursor, const std::string& type);
  bool read(Client& client, std::size_t shard, Cursor& cursor, std::size_t limit);
  std::optional<StreamAnswer> ask_streams(Client& client, std::string_view operation,
                                          const std::string& body);

  const ItemLog& log_;
  const std::vector<sim::Machine*> nodes_;
  const bool clocks_leap_;
  std::vector<Shard> shards_;
  std::map<std::pair<std::uint32_t, std::size_t>, Cursor> cursors_;  // By client and shard.
};

}  // namespace keelson::scenarios
