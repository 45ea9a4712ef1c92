// Tested by the planted bugs D10 to D19 in tests/mutants.
#include "scenarios/node/oracles/stream_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>
#include <utility>

#include "core/base/number.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/dynamodb/values/item_record.h"
#include "core/kv/group_machine.h"
#include "core/kv/tokens.h"
#include "core/raft/epoch.h"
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
    } else if (!remembers(batch->token)) {
      const Bytes token = batch->token;
      if (machine_.apply(stamped.stamp, *batch)->outcome && !token.empty())
        tokens_[token] = tokens_taken_++;
    }
  }

  raft::LogIndex applied;
  std::vector<Bytes> written;  // By the last command.

 private:
  // A client's retry acts again once the ring has lost its token.
  bool remembers(const Bytes& token) const {
    const auto found = tokens_.find(token);
    return found != tokens_.end() && tokens_taken_ - found->second <= kv::kTokensRemembered();
  }

  Marks marks_;
  kv::GroupMemory memory_;
  kv::GroupMachine machine_{*this, memory_, marks_};
  std::map<Bytes, std::uint64_t> tokens_;  // Each has its number.
  std::uint64_t tokens_taken_ = 0;
};

ItemLog::ItemLog() = default;
ItemLog::~ItemLog() = default;

void ItemLog::on_applied(GroupId group, const raft::Entry& entry) {
  std::unique_ptr<Replica>& replica = replicas_[group];
  if (!replica) replica = std::make_unique<Replica>();
  if (entry.index <= replica->applied) return;
  replica->applied = entry.index;
  has_recovered_ |= raft::epoch_of(entry.term) != raft::Epoch();
  if (entry.kind != raft::EntryKind::command) return;
  auto stamped = kv::decode_command(entry.data);
  if (!stamped) return;
  if (!has_recovered_) replica->apply(*stamped);
  time_ = std::max(time_, stamped->stamp.at);
  if (const auto* const raise = std::get_if<kv::RaiseCeiling>(&stamped->command))
    ceiling_ = std::max(ceiling_, raise->at_least);
  Commit commit{stamped->stamp.at.value, ++moment_};
  if (has_recovered_ || replica->written.empty()) return;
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
  if (opened == tables_.end()) return {.is_complete = !has_recovered_};
  const auto closed = std::find_if(opened, tables_.end(), [&](const auto& state) {
    return state.name == table && !state.has_stream();
  });
  TrueShard shard{.key = opened->key, .view = std::string(name_of(opened->stream->view))};
  shard.is_complete = !has_recovered_;
  if (closed != tables_.end()) shard.closed = closed->version;
  // An iterator lasts 15 minutes. The other five allow for a leader that raises its ceiling alone.
  shard.may_iterators_expire =
      kv::Timestamp(opened->version) + std::chrono::minutes(10) < std::max(time_, ceiling_);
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

namespace {

using Checked = Result<void, StreamViolation>;

std::uint64_t version_in(const std::string& number) {
  return number.size() == 25 ? parse_number(number.substr(1, 20)).value_or(0) : 0;
}

bool is_a_day_old(std::uint64_t version, const StreamAnswer& answer) {
  return version < (answer.time - std::chrono::hours(24)).value;
}

class ShardJudge {
 public:
  explicit ShardJudge(const TrueShard& shard) : shard_(shard), seen_(shard.changes.size()) {}

  Checked check(const StreamReading& reading) {
    reading_ = &reading;
    delivered_.clear();
    images_.clear();
    first_version_ = UINT64_MAX;
    last_number_.clear();
    if (!reading.opening.error.empty()) return check_error(reading.opening);
    for (const StreamAnswer& page : reading.pages) {
      TRY(page.error.empty() ? check_page(page) : check_error(page));
    }
    return {};
  }

 private:
  struct Seen {
    std::string number;  // Empty until a reader gets the record.
    boost::json::value record;
  };

  Checked check_page(const StreamAnswer& page) {
    const boost::json::value answer = boost::json::parse(page.body);
    const boost::json::array& records = answer.at("Records").as_array();
    const bool is_end = !answer.as_object().contains("NextShardIterator");
    if (is_end && ((shard_.closed == UINT64_MAX && shard_.is_complete) || !records.empty())) {
      return StreamViolation{"end", "a shard ended while it was open, or with records"};
    }
    for (const boost::json::value& record : records) TRY(check_record(record));
    for (std::size_t i = 0; i < shard_.changes.size(); ++i) {
      const ItemChange& change = shard_.changes[i];
      if (delivered_.contains(i) || !is_after_start(i)) continue;
      const bool is_passed = is_end || change.version < version_in(last_number_);
      const bool is_late = records.size() < page.limit && change.moment <= page.called;
      if (!is_passed && !is_late) continue;
      return StreamViolation{
          is_passed ? "skipped" : "missing",
          fmt::format("a reader from {} {} did not get the change of {} with version {}",
                      reading_->type, reading_->number, boost::json::serialize(key_of(change)),
                      change.version)};
    }
    return {};
  }

  Checked check_record(const boost::json::value& record) {
    const auto wrong = [&](const char* kind) {
      return StreamViolation{kind, fmt::format("{}: {}", kind, boost::json::serialize(record))};
    };
    const std::string number(record.at_pointer("/dynamodb/SequenceNumber").as_string());
    const std::uint64_t version = version_in(number);
    const auto change =
        std::find_if(shard_.changes.begin(), shard_.changes.end(), [&](const auto& one) {
          return one.version == version && key_of(one) == record.at_pointer("/dynamodb/Keys");
        });
    const bool follows = follows_last_image(record.at("dynamodb").as_object());
    if (change == shard_.changes.end()) {
      if (shard_.is_complete) return wrong("a record without a change of its version");
      if (!follows) return wrong("a record does not follow the last one of its item");
      if (number <= std::exchange(last_number_, number)) return wrong("a number did not grow");
      return {};
    }
    const auto index = static_cast<std::size_t>(change - shard_.changes.begin());
    if (seen_[index].number.empty()) {
      if (!describes(record.as_object(), number, *change))
        return wrong("a record differs from its change");
      seen_[index] = {number, record};
    }
    if (seen_[index].record != record) return wrong("two readings of a change differ");
    if (number <= last_number_) return wrong("a number did not grow");
    if (is_before_start(index)) return wrong("a record from before the iterator");
    delivered_.insert(index);
    first_version_ = std::min(first_version_, version);
    last_number_ = number;
    return {};
  }

  bool follows_last_image(const boost::json::object& change) {
    if (shard_.is_complete || change.at("StreamViewType") != "NEW_AND_OLD_IMAGES") return true;
    const auto image = [&](const char* name) {
      return change.contains(name) ? change.at(name) : boost::json::value();
    };
    const auto last =
        images_.try_emplace(boost::json::serialize(change.at("Keys")), image("OldImage")).first;
    return std::exchange(last->second, image("NewImage")) == image("OldImage");
  }

  bool describes(const boost::json::object& record, const std::string& number,
                 const ItemChange& change) const {
    const auto has_image = [&](const char* member, const char* view,
                               const api::dynamodb::Item& item) {
      const auto* const image = record.at("dynamodb").as_object().if_contains(member);
      if (item.empty() || !shard_.view.contains(view)) return image == nullptr;
      return image != nullptr && *image == to_json(item);
    };
    const char* name = change.before.empty() ? "INSERT" : "MODIFY";
    if (change.after.empty()) name = "REMOVE";
    const bool is_expiry = change.after.empty() && change.before.contains("ends");
    const auto* const action = find(change.after, "action");
    return record.at("eventName") == name && record.contains("userIdentity") == is_expiry &&
           has_image("OldImage", "OLD", change.before) &&
           has_image("NewImage", "NEW", change.after) &&
           (action == nullptr || number.ends_with(action->octets()));
  }

  Checked check_error(const StreamAnswer& answer) const {
    if (answer.error == "ExpiredIteratorException" && shard_.may_iterators_expire) return {};
    if (answer.error == "ResourceNotFoundException" && is_a_day_old(shard_.closed, answer))
      return {};
    const bool is_gone =
        answer.error == "ResourceNotFoundException" || answer.error == "TrimmedDataAccessException";
    if (is_gone && !shard_.is_complete && shard_.may_iterators_expire) return {};
    const bool is_at_horizon = reading_->type == "TRIM_HORIZON" && reading_->pages.size() <= 1;
    if (answer.error == "TrimmedDataAccessException" && !is_at_horizon) {
      for (std::size_t i = 0; i < shard_.changes.size(); ++i) {
        const bool is_unread = !delivered_.contains(i) && !is_before_start(i);
        if (is_unread && is_a_day_old(shard_.changes[i].version, answer)) return {};
      }
    }
    return StreamViolation{answer.error, "a reader was refused without a reason: " + answer.body};
  }

  // A change may be neither surely before nor surely after the place where the reading began.
  bool is_before_start(std::size_t index) const {
    const ItemChange& change = shard_.changes[index];
    if (reading_->type == "LATEST") return change.moment <= reading_->opening.called;
    const std::string& number = seen_[index].number;
    if (number.empty()) return change.version < version_in(reading_->number);
    return reading_->type == "AT_SEQUENCE_NUMBER" ? number < reading_->number
                                                  : number <= reading_->number;
  }
  bool is_after_start(std::size_t index) const {
    const ItemChange& change = shard_.changes[index];
    if (change.version > first_version_) return true;
    if (reading_->type == "LATEST") return change.moment > reading_->opening.returned;
    if (reading_->type == "TRIM_HORIZON") return !is_a_day_old(change.version, reading_->pages[0]);
    if (seen_[index].number.empty()) return change.version > version_in(reading_->number);
    return !is_before_start(index);
  }

  boost::json::value key_of(const ItemChange& change) const {
    api::dynamodb::Item key = change.after.empty() ? change.before : change.after;
    std::erase_if(key, [&](const auto& attribute) { return !shard_.key.has(attribute.first); });
    return to_json(key);
  }

  const TrueShard& shard_;
  std::vector<Seen> seen_;  // By change.

  // The state of the reading that is being checked.
  const StreamReading* reading_ = nullptr;
  std::set<std::size_t> delivered_;
  std::map<std::string, boost::json::value> images_;  // Has the last image of each key.
  std::uint64_t first_version_ = 0;
  std::string last_number_;
};

}  // namespace

Result<void, StreamViolation> check_shard(const TrueShard& shard,
                                          const std::vector<StreamReading>& readings) {
  ShardJudge judge(shard);
  for (const StreamReading& reading : readings) TRY(judge.check(reading));
  return {};
}

}  // namespace keelson::scenarios
