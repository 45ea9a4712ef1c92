// Enumerates short logs. A replica loses any set of rows after any entry, and may then meet one
// damaged entry. Its doubts are compared with a healthy replica, and with their forecast.
#include <gtest/gtest.h>

#include <array>

#include "core/kv/command_summary.h"
#include "core/kv/group_machine.h"
#include "core/recovery/doubts.h"
#include "scenarios/node/oracles/map_rows.h"

namespace keelson::recovery::short_logs_test {

constexpr std::size_t kLength = 4;

// This group decides the first transaction, and another group the second.
Bytes own_id() {
  return Bytes(16, 'o');
}
Bytes foreign_id() {
  return Bytes(16, 'f');
}

const std::array<Bytes, 5>& all_rows() {
  static const std::array<Bytes, 5> rows{"key x", "key y", Bytes(kv::kPreparedRows) + own_id(),
                                         Bytes(kv::kPreparedRows) + foreign_id(),
                                         Bytes(kv::kRecordRows) + own_id()};
  return rows;
}

class MemoryReplica {
 public:
  Bytes apply(kv::StampedCommand stamped) {
    Marks marks;
    kv::GroupMachine machine(rows_, memory_, marks);
    CHECK(machine.take_stamp(stamped));
    auto* const batch = std::get_if<kv::Batch>(&stamped.command);
    if (batch == nullptr) return encode(*machine.apply(stamped.stamp, stamped.command));
    kv::BatchResult& result = results_[batch->token];
    if (!result.outcome) result = *machine.apply(stamped.stamp, *batch);
    return encode(result);
  }
  void lose(const Bytes& key) {
    rows_.remove(key);
    memory_.locks = kv::GroupMemory::load(rows_)->locks;
  }
  std::uint64_t version_of(const Bytes& key) const {
    return rows_.map().contains(key) ? rows_.map().at(key).version : 0;
  }
  std::vector<kv::Row> prepared() {
    return *rows_.scan(kv::kPreparedRows, kv::end_of(kv::kPreparedRows), SIZE_MAX);
  }

 private:
  kv::MapRows rows_;
  kv::GroupMemory memory_;
  std::map<Bytes, kv::BatchResult> results_;  // By token.
};

// A log with the healthy replica after each of its entries.
struct History {
  std::vector<kv::StampedCommand> log;
  std::vector<MemoryReplica> truths;
  std::string name;

  void append(const kv::Command& command) {
    const kv::Timestamp at((1ULL << 50) + 10 * log.size());
    log.push_back({{at, at}, command});
    truths.push_back(truths.empty() ? MemoryReplica() : truths.back());
    truths.back().apply(log.back());
  }
  // Returns the version with which the row first appeared, or 0.
  kv::Timestamp birth_of(const Bytes& row) const {
    for (const MemoryReplica& truth : truths) {
      if (truth.version_of(row) != 0) return kv::Timestamp(truth.version_of(row));
    }
    return {};
  }
  template <typename Command>
  const Command* last() const {
    const Command* found = nullptr;
    for (const auto& each : log) {
      if (const auto* const one = std::get_if<Command>(&each.command)) found = one;
    }
    return found;
  }
};

// Returns what coordinators could send next. They never end one transaction in two ways.
std::map<std::string, kv::Command> next_commands(const History& history) {
  const auto& [x, y, own_lock, foreign_lock, record] = all_rows();
  const Bytes token(16, static_cast<char>('a' + history.log.size()));
  const kv::Condition if_x{x, kv::Condition::Kind::exists};
  const kv::Timestamp begun = history.log.front().stamp.at;
  const Duration life = std::chrono::minutes(1);
  std::map<std::string, kv::Command> next{
      {"y=", kv::Batch{token, {}, {{y, "1"}}}},
      {"xy=", kv::Batch{token, {}, {{x, "2"}, {y, "2"}}}},
      {"-x", kv::Batch{token, {}, {{x, std::nullopt}}}},
      {"x?y=", kv::Batch{token, {if_x}, {{y, "3"}}}},
      {"again", *history.last<kv::Batch>()},
      {"own", kv::Prepare{own_id(), {}, {GroupId(0), GroupId(1)}, begun, life, {if_x}, {{y, "4"}}}},
      {"foreign", kv::Prepare{foreign_id(), GroupId(1), {}, begun, life, {}, {{x, "5"}}}},
      {"abort", kv::Decide{own_id(), kv::Decide::Kind::abort}}};
  if (const kv::Timestamp at = history.birth_of(own_lock); at.value != 0)
    next["commit"] = kv::Decide{own_id(), kv::Decide::Kind::commit, at};
  if (history.truths.back().version_of(record) != 0) next["forget"] = kv::Forget{own_id()};
  if (const auto* const earlier = history.last<kv::Finish>()) {
    next["finish again"] = *earlier;
  } else if (const kv::Timestamp at = history.birth_of(foreign_lock); at.value != 0) {
    next["finish"] = kv::Finish{foreign_id(), at.next()};
    next["undo"] = kv::Finish{foreign_id(), {}};
  }
  return next;
}

// The rows of the bits in `lost` are missing after the entry `saved`. `bad` is damaged if it is
// later.
void check_merge(const History& history, std::size_t saved, unsigned lost, std::size_t bad) {
  MemoryReplica replica = history.truths[saved];
  Doubts doubts;
  for (std::size_t bit = 0; bit < all_rows().size(); ++bit) {
    if ((lost >> bit & 1) == 0) continue;
    replica.lose(all_rows()[bit]);
    doubts.add(range_of_key(all_rows()[bit]));
  }
  for (std::size_t at = 0; at <= saved; ++at) doubts.note_applied(history.log[at].command);
  Doubts forecast = doubts;
  doubts.note_all_prepared(replica.prepared());
  for (std::size_t at = saved + 1; at < history.log.size(); ++at) {
    const kv::StampedCommand& entry = history.log[at];
    if (at == bad) {
      Bytes summary;
      kv::append_summary(summary, kv::encode_command(entry.command));
      for (Doubts* const each : {&doubts, &forecast})
        each->add_writes_of(kv::decode_command(summary)->command);
      doubts.note_all_prepared(replica.prepared());
    } else {
      doubts.follow(entry, replica.apply(entry));
      forecast.follow(entry, {});
    }
  }
  for (const Bytes& row : all_rows()) {
    const auto covers = [&](const Doubts& some) {
      return some.has_unknown_writes() || some.intersects(range_of_key(row));
    };
    const bool is_right = replica.version_of(row) == history.truths.back().version_of(row);
    EXPECT_TRUE(covers(doubts) ? covers(forecast) : is_right)
        << testing::PrintToString(row) << (covers(doubts) ? " is not forecast:" : " is wrong:")
        << history.name << "; saved " << saved << ", lost " << lost << ", bad " << bad;
  }
}

// Returns the number of merges.
std::size_t check_all_from(const History& history) {
  std::size_t merges = 0;
  for (std::size_t saved = 0; saved + 1 < history.log.size(); ++saved) {
    unsigned present = 0;
    for (std::size_t bit = 0; bit < all_rows().size(); ++bit)
      present |= history.truths[saved].version_of(all_rows()[bit]) != 0 ? 1U << bit : 0U;
    for (unsigned lost = 0; lost <= present; ++lost) {
      if ((lost & ~present) != 0) continue;
      for (std::size_t bad = saved; bad < history.log.size(); ++bad, ++merges)
        check_merge(history, saved, lost, bad);
    }
  }
  if (history.log.size() > kLength || testing::Test::HasFailure()) return merges;
  for (const auto& [name, command] : next_commands(history)) {
    History longer = history;
    longer.append(command);
    longer.name += " " + name;
    merges += check_all_from(longer);
  }
  return merges;
}

TEST(ShortLogsTest, EachRowIsRightOrInDoubtAndEachDoubtIsForecast) {
  History history;
  history.append(kv::Batch{Bytes(16, 'a'), {}, {{all_rows()[0], "0"}, {all_rows()[1], "0"}}});
  EXPECT_GT(check_all_from(history), 300'000U);
}

}  // namespace keelson::recovery::short_logs_test
