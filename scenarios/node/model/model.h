// The model of tests/proof/model.py, in a form that is fast enough for every message of a storm.
// Its fields, steps and guards have the same names. Change both together:
// tests/proof/test_traces.py fails if they disagree.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios::model {

// The steps of the model that tests/proof proves. tests/proof/model.py explains each of them.

// One data directory of one node. The replicas of a group are numbered from 1.
using Replica = std::uint64_t;
using Replicas = std::vector<Replica>;  // It has no duplicates.

// The voters of a configuration. This arithmetic is independent of the node's, which it checks.
struct Voters {
  Replicas incoming = {};
  Replicas outgoing = {};  // Is empty unless the configuration is joint.

  bool is_quorum(const Replicas& replicas) const;
  // True if these replicas meet every quorum.
  bool is_blocked_by(const Replicas& replicas) const;
};

bool contains(const Replicas& replicas, Replica replica);

enum class Kind : std::uint8_t {
  add_replica,
  store_term,
  restart,
  wipe,
  vote,
  tell_vote,
  win,
  change_members,
  probe,
  send_round,
  hear,
  echo,
  count,
  confirm,
  answer,
  wait,
  read_under_lease,
  release,
  close_by_votes,
  close_by_all,
  force_election,
  suspect,
};
constexpr std::size_t kKinds = static_cast<std::size_t>(Kind::suspect) + 1;

// The paths that a run reports as reached, by Kind.
inline constexpr std::array<std::string_view, kKinds> kStepPaths = {"model: add_replica",
                                                                    "model: store_term",
                                                                    "model: restart",
                                                                    "model: wipe",
                                                                    "model: vote",
                                                                    "model: tell_vote",
                                                                    "model: win",
                                                                    "model: change_members",
                                                                    "model: probe",
                                                                    "model: send_round",
                                                                    "model: hear",
                                                                    "model: echo",
                                                                    "model: count",
                                                                    "model: confirm",
                                                                    "model: answer",
                                                                    "model: wait",
                                                                    "model: read_under_lease",
                                                                    "model: release",
                                                                    "model: close_by_votes",
                                                                    "model: close_by_all",
                                                                    "model: force_election",
                                                                    "model: suspect"};

std::string_view name_of(Kind kind);

// A step borrows its sets, because every heartbeat makes four steps.
struct Step {
  Kind kind = Kind::probe;
  Replica replica = 0;
  std::uint64_t node = 0;
  std::uint64_t term = 0;
  std::uint64_t round = 0;
  std::uint64_t probe = 0;
  const Replicas* quorum = nullptr;  // Is set if the kind has this parameter,
  const Voters* voters = nullptr;    // and so is this.
};

// Returns "win n=1 q=1,2 c=1,2,3", as tests/proof/runs.py reads it.
std::string describe(const Step& step);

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
