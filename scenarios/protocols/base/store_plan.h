// StorePlan: decides what the sessions of a store must ask besides their random requests.
//
// Random requests overwrite a few hot keys all the time, which hides the loss of old data. So a
// cold key is written once, and read at each server after the storm. Then the sessions write again.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/system/system.h"
#include "sim/true_time.h"

namespace keelson::programs {

class StorePlan {
 public:
  // `client` outlives this object.
  StorePlan(const Client& client, sim::TrueTime now);

  // False if the client only reads.
  bool writes() const;
  // Returns a key for a write that is not drawn. A register has only one; others get a new one.
  std::string fresh_key();

  // Returns a key if the next cold write is due.
  std::optional<std::string> take_cold_key(sim::TrueTime now);
  void note_cold_write(std::string key) { cold_keys_.push_back(std::move(key)); }
  // Returns the nth of the cold keys that this session reads. The sessions of a server share them.
  std::optional<std::string> cold_key(std::size_t session, std::size_t nth) const;

  // Call these when a write was acknowledged before the storm, and after it.
  void note_first_write(std::size_t session) { first_writers_.insert(session % servers_); }
  void note_final_write(std::size_t session) { final_writers_.insert(session % servers_); }
  // If every server took writes before the storm, each must do so again. Otherwise only a leader
  // does, which can now be any of them.
  bool needs_final_write(std::size_t session) const;

  // Call it when a session begins a write, and without a time when that has ended.
  void note_writing(std::size_t session, std::optional<sim::TrueTime> since);
  // True if all other sessions of its server are stuck in writes. A server that cannot write may
  // still answer reads, wrongly, so this session must stay free for them.
  bool must_read(std::size_t session, sim::TrueTime now) const;

 private:
  const Client& client_;
  const std::size_t servers_;  // Those that have a session.
  const sim::TrueTime began_;
  sim::TrueTime next_cold_write_;
  std::size_t fresh_keys_ = 0;
  std::vector<std::string> cold_keys_;
  std::set<std::size_t> first_writers_;  // These two have the positions of servers.
  std::set<std::size_t> final_writers_;
  std::vector<std::optional<sim::TrueTime>> writing_since_;  // By session.
};

}  // namespace keelson::programs
