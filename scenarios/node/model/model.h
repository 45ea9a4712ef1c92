// The model of tests/proof/model.py, in a form that is fast enough for every message of a storm.
// Its fields, steps and guards have the same names. Change both together:
// tests/proof/test_traces.py fails if they disagree.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "scenarios/node/model/step.h"

namespace keelson::scenarios::model {

class Model {
 public:
  enum class Role : std::uint8_t { follower, candidate, leader };
  struct ReplicaState {
    std::uint64_t node = 0;
    std::uint64_t term = 0;
    std::uint64_t vote = 0;
    Role role = Role::follower;
    bool wiped = false;
    std::uint64_t released = 0;
  };
  // What one replica has done in one term.
  struct Part {
    std::uint64_t voted = 0;
    std::uint64_t heard = 0;
    std::uint64_t echoed = 0;
    std::uint64_t counted = 0;
    bool owes = false;
  };
  struct TermState {
    Replica winner = 0;  // Is 0 until the term is won.
    Replicas electors;
    Voters elected_in;  // The configuration whose quorum they are.
    Voters members;
    std::vector<std::uint64_t> covers;  // By round less one.
    std::uint64_t confirmed = 0;
    std::vector<Part> parts;  // By replica.

    std::uint64_t round() const { return covers.size(); }
  };

  // A guard that does not hold. Both texts are null if all hold.
  struct Broken {
    const char* guard = nullptr;
    const char* reason = nullptr;

    explicit operator bool() const { return guard != nullptr; }
  };

  Model() = default;
  Model(const Model&) = delete;
  Model& operator=(const Model&) = delete;

  // Returns the step's first broken guard. REQUIRES: its replicas were added, in their order.
  Broken check(const Step& step);
  // REQUIRES: the step breaks no guard.
  void apply(const Step& step);

  const ReplicaState& replica(Replica n) const { return replicas_[n]; }
  const TermState& term(std::uint64_t t) { return state_of(t); }
  std::uint64_t probes() const { return probes_; }
  std::uint64_t closed() const { return closed_; }
  bool leads(Replica n, std::uint64_t t) const {
    return replicas_[n].role == Role::leader && replicas_[n].term == t;
  }
  // Returns the last probe that arrived before a round whose echo by n was counted.
  std::uint64_t covered_by(Replica n, std::uint64_t t);

 private:
  TermState& state_of(std::uint64_t t) {
    return last_used_ != nullptr && last_used_->first == t ? last_used_->second : look_up(t);
  }
  TermState& look_up(std::uint64_t t);
  Part& part_of(const Step& step) { return state_of(step.term).parts[step.replica]; }
  bool has_released(Replica n, std::uint64_t t) const;
  bool have_voted(const Replicas& replicas, std::uint64_t t, Replica candidate);

  Broken check_vote(const Step& step) const;
  Broken check_win(const Step& step);
  Broken check_successor(std::uint64_t t, const Voters& voters) const;
  Broken check_confirm(const Step& step);
  Broken check_answer(const Step& step);
  Broken check_close_by_votes(const Step& step);
  Broken check_close_by_all(const Step& step) const;
  void add_replica(const Step& step);
  void win(const Step& step);

  std::vector<ReplicaState> replicas_ = {ReplicaState{}};
  std::map<std::uint64_t, TermState> terms_;
  std::pair<const std::uint64_t, TermState>* last_used_ = nullptr;
  // The electors of each term that was the newest when it was won. They ended the terms before it.
  std::map<std::uint64_t, Replicas> enders_;
  std::uint64_t probes_ = 0;
  std::uint64_t newest_ = 0;
  std::uint64_t closed_ = 0;
};

}  // namespace keelson::scenarios::model
