// TrueStates: the rows that an undamaged replica of one group has after each entry, committed or
// not. It keeps every entry that any log has had, and applies them to rows in memory.
#pragma once

#include <map>
#include <set>

#include "core/kv/gaps.h"
#include "core/kv/group_memory.h"
#include "core/raft/log.h"
#include "scenarios/node/oracles/map_rows.h"

namespace keelson::scenarios {

struct TrueState {
  // A row has this value if a recovery could not decide it.
  static constexpr BytesView kUndecided = "undecided";

  // This is the last entry that may have written a key.
  struct Mention {
    raft::LogStart entry;
    bool is_blind = false;  // It took effect, and no other row had a say in that.
    std::size_t tokens_before = 0;
  };

  void apply(const raft::Entry& entry);
  const kv::VersionedValue* find(BytesView key) const;
  kv::Gaps gaps() const;
  // True if a read of the key must fail.
  bool is_lost(const Bytes& key) const;
  // A state keeps only its newest tokens. Without its token, a logged batch may be a repetition.
  bool has_token_of(const Mention& mention) const;

  kv::MapRows rows;
  kv::GroupMemory memory;
  std::set<Bytes> tokens;
  std::map<Bytes, Mention> mentions;
  std::map<Bytes, std::vector<kv::Mutation>> transactions;
};

class TrueStates {
 public:
  void learn(const raft::Log& log);
  // A recovery has begun an epoch with this state.
  void begin_epoch(const raft::LogStart& first, TrueState state);

  // True if the log that ends with `last` has `entry`, in the same epoch.
  bool leads_to(const raft::LogStart& entry, raft::LogStart last) const;
  // REQUIRES: all entries up to `last` were learned.
  const TrueState& at(const raft::LogStart& last);
  // Returns the state that the same log gives if these entries are blank.
  TrueState without(const std::set<raft::LogIndex>& blank, raft::LogStart last) const;

 private:
  struct Link {
    raft::Entry entry;
    raft::LogStart previous;
  };

  std::map<raft::LogStart, Link> links_;
  std::map<raft::LogStart, TrueState> states_{{{}, {}}};
};

}  // namespace keelson::scenarios
