// Tested by the scenario `streams` and its planted bugs.
#include "scenarios/node/oracles/item_log.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/item_record.h"
#include "core/kv/group_machine.h"
#include "scenarios/node/oracles/map_rows.h"

namespace keelson::scenarios {

// One group's state. It notes the keys that commands write.
class ItemLog::Replica : public kv::MapRows {
 public:
  void put(BytesView key, kv::VersionedValue value) override {
    written.emplace_back(key);
    MapRows::put(key, std::move(value));
  }
  void remove(BytesView key) override {
    written.emplace_back(key);
    MapRows::remove(key);
  }

  void apply(kv::StampedCommand& stamped) {
    written.clear();
    if (!machine_.take_stamp(stamped)) return;
    auto* const batch = std::get_if<kv::Batch>(&stamped.command);
    if (batch == nullptr) {
      CHECK(machine_.apply(stamped.stamp, stamped.command).has_value());
    } else if (batch->token.empty() || !tokens_.contains(batch->token)) {
      if (machine_.apply(stamped.stamp, *batch)->outcome) tokens_.insert(batch->token);
    }
  }

  raft::LogIndex applied;
  std::vector<Bytes> written;  // By the last command.

 private:
  Marks marks_;
  kv::GroupMemory memory_;
  kv::GroupMachine machine_{*this, memory_, marks_};
  std::set<Bytes> tokens_;
};

ItemLog::ItemLog() = default;
ItemLog::~ItemLog() = default;

void ItemLog::on_applied(GroupId group, const raft::Entry& entry) {
  std::unique_ptr<Replica>& replica = replicas_[group];
  if (!replica) replica = std::make_unique<Replica>();
  if (entry.index <= replica->applied) return;
  replica->applied = entry.index;
  if (entry.kind != raft::EntryKind::command) return;
  auto stamped = kv::decode_command(entry.data);
  if (!stamped) return;
  replica->apply(*stamped);
  time_ = std::max(time_, stamped->stamp.at);
  Commit commit{stamped->stamp.at.value, ++moment_};
  if (replica->written.empty()) return;
  if (const auto* const decide = std::get_if<kv::Decide>(&stamped->command)) {
    decided_.emplace(decide->transaction, moment_);
  } else if (const auto* const finish = std::get_if<kv::Finish>(&stamped->command)) {
    if (finish->committed_at == kv::Timestamp()) return;
    // The decision may be in a log that a recovery has begun.
    decided_.emplace(finish->transaction, moment_);
    commit = {finish->committed_at.value, decided_.at(finish->transaction)};
  } else if (!std::holds_alternative<kv::Batch>(stamped->command)) {
    return;  // A move writes and removes rows, but changes no item.
  }
  for (const Bytes& key : replica->written) {
    if (!kv::is_user_key(key)) continue;
    const auto row = replica->map().find(key);
    on_write(key, row == replica->map().end() ? nullptr : &row->second.value, commit);
  }
}

void ItemLog::on_write(const Bytes& key, const Bytes* value, Commit commit) {
  namespace dynamodb = api::dynamodb;
  if (value != nullptr && dynamodb::table_records().contains(key)) {
    tables_.push_back(*dynamodb::Table::decode(*value, commit.version));
  }
  if (dynamodb::parse_table_key(key).item.empty()) return;
  std::vector<ItemChange>& changes = changes_[key];
  ItemChange change{commit.version, commit.moment, {}, {}};
  if (!changes.empty()) change.before = changes.back().after;
  if (value != nullptr) change.after = *dynamodb::decode_item(*value);
  if (change.before != change.after) changes.push_back(std::move(change));
}

TrueShard ItemLog::shard(const std::string& table, std::int64_t created_ms,
                         std::uint32_t partition) const {
  const auto opened = std::find_if(tables_.begin(), tables_.end(), [&](const auto& state) {
    return state.name == table && state.stream && state.stream->created_ms == created_ms;
  });
  if (opened == tables_.end()) return {};
  const auto closed = std::find_if(opened, tables_.end(), [&](const auto& state) {
    return state.name == table && !state.has_stream();
  });
  TrueShard shard{.key = opened->key, .view = std::string(name_of(opened->stream->view))};
  if (closed != tables_.end()) shard.closed = closed->version;
  const kv::KeyRange items = api::dynamodb::RowSpace{*opened}.rows(partition);
  for (const auto& [key, changes] : changes_) {
    if (!items.contains(key)) continue;
    for (const ItemChange& change : changes) {
      const bool was_open = change.version > opened->version && change.version < shard.closed;
      if (was_open) shard.changes.push_back(change);
    }
  }
  return shard;
}

}  // namespace keelson::scenarios
