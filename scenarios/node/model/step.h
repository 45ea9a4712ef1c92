// The steps of the model that tests/proof proves. tests/proof/model.py explains each of them.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios::model {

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

}  // namespace keelson::scenarios::model
