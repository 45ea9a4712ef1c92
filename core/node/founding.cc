// Tested by tests/core/node/founding_test.cc.
#include "core/node/founding.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/storage/data_directory.h"

namespace keelson {

namespace {

constexpr Duration kAnswerTime = std::chrono::milliseconds(500);
constexpr Duration kAskAgainAfter = std::chrono::milliseconds(50);
constexpr Duration kAskSoonAfter = std::chrono::milliseconds(5);  // While all may just be starting.
// A cluster whose nodes are started together need not tell that they wait for each other.
constexpr Duration kTellAfter = std::chrono::seconds(2);
constexpr Duration kTellAgainAfter = std::chrono::seconds(5);

bool is_lowest(NodeId self, const std::vector<NodeId>& others) {
  return std::all_of(others.begin(), others.end(),
                     [self](NodeId other) { return self < other; });
}

std::vector<NodeId> with_callers(std::vector<NodeId> peers, const CallingMembers& callers) {
  for (const NodeId caller : callers.heard()) {
    if (std::ranges::find(peers, caller) == peers.end()) peers.push_back(caller);
  }
  return peers;
}

}  // namespace

Founding::Founding(Env& env, kv::PeerCaller& peers, NodeId self, Incarnation incarnation,
                   Founders founders)
    : env_(env), peers_(peers), self_(self), incarnation_(incarnation),
      founders_(std::move(founders)) {
  CHECK(incarnation_.value != 0);
}

Bytes Founding::answer() const {
  Bytes bytes = packed(incarnation_, static_cast<std::uint32_t>(founders_.size()));
  for (const auto& [id, incarnation] : founders_) append_packed(bytes, id, incarnation);
  return bytes;
}

std::optional<Founders> Founding::agree(const std::vector<NodeId>& others, bool may_convene,
                                        const CallingMembers& callers,
                                        const std::function<bool()>& is_requested) {
  CHECK(founders_.empty());
  informants_.clear();
  const bool is_first = is_lowest(self_, others);
  env_.log.event("founding", is_first && may_convene
                                 ? "a new data directory: asks whether there is a cluster"
                                 : "a new data directory: waits for a cluster");
  Instant tell_at = env_.clock.now() + kTellAfter;
  const Instant patient_until = env_.clock.now() + kPatience;
  const Instant listens_until = env_.clock.now() + callers.wait;
  while (!env_.stop_requested.is_set()) {
    const bool convenes = is_first && (may_convene || (is_requested && is_requested()));
    const std::vector<NodeId> asked = with_callers(others, callers);
    const Round round = ask_all(asked);
    const bool have_all_answered = round.present.size() + round.known.size() == asked.size();
    Founders found = choose(round, have_all_answered || env_.clock.now() >= patient_until);
    if (!found.empty()) return accept(std::move(found), round);
    if (convenes && round.present.size() == others.size() && env_.clock.now() >= listens_until) {
      Round again = ask_all(others);
      if (again.present == round.present && with_callers(others, callers) == others) {
        again.present.emplace(self_, incarnation_);
        env_.log.event("founding", fmt::format("starts a cluster of {}", again.present.size()));
        return std::move(again.present);
      }
    }
    if (env_.clock.now() >= tell_at) {
      SOMETIMES(env_.marks, "node: waited long for a cluster");
      env_.log.event("founding", waiting_for(asked, round, convenes));
      tell_at = env_.clock.now() + kTellAgainAfter;
    }
    const bool is_starting = env_.clock.now() < patient_until;
    (void)env_.stop_requested.wait(
        Deadline::in(env_.clock, is_starting ? kAskSoonAfter : kAskAgainAfter));
  }
  env_.log.event("founding", "was asked to stop before there was a cluster");
  return std::nullopt;
}

bool Founding::Round::is_of_two_clusters() const {
  return std::any_of(known.begin(), known.end(), [this](const auto& entry) {
    return entry.second != known.begin()->second;
  });
}

bool Founding::is_founder(const Founders& founders) const {
  const auto found = founders.find(self_);
  return found != founders.end() && found->second == incarnation_;
}

Founders Founding::choose(const Round& round, bool is_complete) const {
  for (const auto& [node, founders] : round.known) {
    if (is_founder(founders)) return founders;
  }
  if (round.known.empty() || !is_complete || round.is_of_two_clusters()) return {};
  return round.known.begin()->second;
}

Founders Founding::accept(Founders founders, const Round& round) {
  for (const auto& [node, its_founders] : round.known) {
    if (its_founders == founders) informants_.push_back(node);
  }
  if (is_founder(founders)) {
    env_.log.event("founding", "is one of the founders");
    return founders;
  }
  SOMETIMES(env_.marks, "node: came back without its disk");
  std::string text = "the cluster was bootstrapped without this directory: waits to be admitted";
  if (round.present.size() + 1 > round.known.size()) {
    // Either a majority has lost its disks, or this was to be a new cluster.
    text += fmt::format("; most peers have new directories, too. If they have lost their disks, "
                        "run `keelsonctl recover` on {0}. If the directory of {0} is left over "
                        "from another cluster, stop all nodes and empty their directories",
                        to_string(round.known.begin()->first));
  }
  env_.log.event("founding", text);
  return founders;
}

// For the operator, who may have forgotten to start a node or to bootstrap.
std::string Founding::waiting_for(const std::vector<NodeId>& others, const Round& round,
                                  bool may_convene) const {
  if (round.is_of_two_clusters()) {
    std::string which;
    for (const auto& [node, founders] : round.known) {
      which += fmt::format("{}{} is in {}", which.empty() ? "" : ", ", to_string(node),
                           to_string(storage::identity_of_cluster(founders)));
    }
    return "the peers are in different clusters of one name: " + which +
           "; waits until those with a directory of another cluster are gone";
  }
  std::string silent;
  NodeId lowest = self_;
  for (const NodeId other : others) {
    lowest = std::min(lowest, other);
    if (round.present.contains(other)) continue;
    silent += (silent.empty() ? "" : ", ") + to_string(other);
  }
  std::string text;
  if (lowest != self_) {
    text = fmt::format("waits for a cluster to join, or for {}, started with --bootstrap or asked "
                       "by `keelsonctl bootstrap`, to found one", to_string(lowest));
  } else if (may_convene) {
    text = "bootstraps the cluster when all peers have answered";
  } else {
    text = "waits for a cluster to join; to found a new one, run `keelsonctl bootstrap` here "
           "(or, for a test, start this node with --bootstrap)";
  }
  if (others.empty() && !may_convene) return text + "; no member has answered";
  return text + (silent.empty() ? "; all peers answer, none is in a cluster"
                                : "; no answer from " + silent);
}

std::optional<Founding::Answer> Founding::ask(NodeId peer) {
  const auto reply = peers_.call(peer, {}, Deadline::in(env_.clock, kAnswerTime));
  if (!reply) return std::nullopt;
  BytesView rest = *reply;
  Answer answer;
  std::uint32_t count = 0;
  if (!take_packed(rest, answer.incarnation, count)) return std::nullopt;
  if (rest.size() != std::uint64_t{count} * 16) return std::nullopt;
  std::pair<NodeId, Incarnation> founder;
  while (take_packed(rest, founder)) answer.founders.insert(founder);
  return answer;
}

Founding::Round Founding::ask_all(const std::vector<NodeId>& others) {
  Round round;
  for (const NodeId other : others) {
    if (env_.stop_requested.is_set()) break;
    auto answer = ask(other);
    if (!answer) continue;
    if (answer->founders.empty()) {
      round.present.emplace(other, answer->incarnation);
    } else {
      round.known.emplace(other, std::move(answer->founders));
    }
  }
  return round;
}

}  // namespace keelson
