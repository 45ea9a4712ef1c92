// The oracles of values and messages that must survive everything but a declared loss.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/key_range.h"
#include "scenarios/base/history.h"
#include "scenarios/node/clients/time_span.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// RegisterHistory: checks that no read of one key returns a value that was overwritten before the
// read began, or never written. That is less than linearizability, but it can excuse the writes
// that an operator has given up in a recovery. The empty value means that the key is absent.
class RegisterHistory {
 public:
  // Says whether a write may be gone for a read that ends at `seen`.
  using MayUndo = std::function<bool(TimeSpan write, sim::TrueTime seen)>;

  // Returns the write's number. Its outcome is unknown until end_write(). A write without a value
  // may have written any.
  std::size_t begin_write(std::optional<std::string> value, sim::TrueTime now);
  void end_write(std::size_t write, Outcome outcome, sim::TrueTime now);
  void set_value(std::size_t write, std::string value) { writes_[write].value = std::move(value); }
  void note_read(std::string value, TimeSpan span) { reads_.push_back({std::move(value), span}); }

  // Describes the first wrong read, if any. A write that may be undone may also leave the key
  // absent. `may_undo` may be empty. With `has_torn_versions`, such a write may also take the
  // version before it along, which it was moving to another shard.
  std::optional<std::string> check(const MayUndo& may_undo, bool has_torn_versions = false) const;

 private:
  struct Write {
    std::optional<std::string> value;
    TimeSpan span;
    Outcome outcome = Outcome::unknown;
  };
  struct Read {
    std::string value;
    TimeSpan span;
  };

  std::vector<Write> writes_{{"", {{}, {}}, Outcome::ok}};
  std::vector<Read> reads_;
};

// DeliveryLedger: checks that each acknowledged send becomes exactly one message, each refused send
// none, and each send of unknown outcome at most one. A message may be received many times.
class DeliveryLedger {
 public:
  // REQUIRES: each send has its own name.
  void note_send(const std::string& name, Outcome outcome, TimeSpan span);
  void note_message(const std::string& name, const std::string& id) { messages_[name].insert(id); }
  // The sends so far for which this is true may become any number of messages.
  void excuse(const std::function<bool(TimeSpan)>& is_excused);

  // Describes a message that should not exist.
  std::optional<std::string> surplus() const;
  // Names an acknowledged send that has no message yet.
  std::optional<std::string> missing() const;

 private:
  struct Send {
    Outcome outcome;
    TimeSpan span;
    bool is_excused = false;
  };

  std::map<std::string, Send> sends_;
  std::map<std::string, std::set<std::string>> messages_;  // Has the ids, by the send's name.
};

// DataLoss: which writes an operator has given up by a recovery or a restore. All others must stay.
class DataLoss {
 public:
  enum class Phase { none, under_way, recovered, repaired };

  // Machines are lost now.
  void strike(sim::TrueTime now) {
    phase_ = Phase::under_way;
    struck_ = now;
  }
  // These keys may lose the writes that had not ended by `since`.
  void give_up(kv::KeyRange keys, sim::TrueTime since) {
    lost_.push_back({std::move(keys), since});
  }
  // A shard began at this key when a group was lost, so a batch may survive on one side alone.
  void note_cut(Bytes key) { cuts_.insert(std::move(key)); }
  // The cluster serves again, and must keep every write that begins from now on.
  void note_recovery(sim::TrueTime now) {
    phase_ = Phase::recovered;
    recovered_ = now;
  }
  void note_repair() { phase_ = Phase::repaired; }
  // The repair has told the operator that this object, or a version of it, is lost.
  void note_named(std::string bucket, std::string key) {
    named_.emplace(std::move(bucket), std::move(key));
  }

  Phase phase() const { return phase_; }

  // True if a read that ends at `seen` may miss a write that has rows among `keys`.
  bool may_undo(const kv::KeyRange& keys, TimeSpan write, sim::TrueTime seen) const {
    if (seen < struck_ || write.begin > recovered_) return false;
    return std::ranges::any_of(lost_, [&](const Lost& lost) {
      return write.end >= lost.since && lost.keys.intersects(keys);
    });
  }
  bool is_cut(const kv::KeyRange& keys) const {
    const auto cut = cuts_.upper_bound(keys.from);
    return cut != cuts_.end() && keys.contains(*cut);
  }
  bool was_named(const std::string& bucket, const std::string& key) const {
    return named_.contains({bucket, key});
  }
  RegisterHistory::MayUndo among(const kv::KeyRange& keys) const {
    return std::bind_front(&DataLoss::may_undo, this, keys);
  }

 private:
  struct Lost {
    kv::KeyRange keys;
    sim::TrueTime since;
  };

  Phase phase_ = Phase::none;
  sim::TrueTime struck_ = sim::TrueTime::end();
  sim::TrueTime recovered_ = sim::TrueTime::end();
  std::vector<Lost> lost_;
  std::set<Bytes> cuts_;
  std::set<std::pair<std::string, std::string>> named_;
};

}  // namespace keelson::scenarios
