// The oracle of the promise: a stale leader never answers 200 on a leader probe.
//
// It trusts no node. That a node led a term is taken from the first AppendEntries of that term for
// the default group that it was seen to put on the wire (scenarios/node/oracles/wire_tap.h); when a
// probe began and ended, and what it was answered, from the client's machine; all in true time. A
// node becomes leader somewhat before its first AppendEntries, so the oracle may be late to see a
// leader but never sees one that was not.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/types.h"
#include "scenarios/base/report.h"
#include "scenarios/base/test_events.h"
#include "sim/machine.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// One probe call as the client's machine saw it. Status 0: no answer.
struct ProbeObservation {
  NodeId node;
  std::string listener;  // "s3", "admin": for people.
  std::string target;    // "/healthz/leader".
  sim::TrueTime start;   // Before the connection was opened or reused.
  sim::TrueTime end;     // When the status had been received.
  int status = 0;
  // The number of the process that was asked, if that may be a sibling of `node`.
  std::optional<NodeId> process = {};
};

// Only a stale 200 breaks the claim. A rightful leader must refuse some probes too, and a 200 then
// breaks the second promise.
inline constexpr const char* kProbeClaim = "probe claim";
inline constexpr const char* kProbeRefusal = "probe refusal";

struct Wrong200 {
  const char* oracle = nullptr;
  const char* kind = nullptr;  // Has no nodes and times, for the fingerprint.
  std::string message;
};

// One node's leading of one term.
struct Reign {
  NodeId node;
  raft::Term term;
  sim::TrueTime since;  // Its first AppendEntries.
};

class ProbeClaim {
 public:
  // `node` was seen leading `term` of the default group. Cheap when it was seen before.
  // REQUIRES: `now` does not go back between calls.
  void leads(NodeId node, raft::Term term, sim::TrueTime now);

  // The process with this number has received the order to stop: it may answer no probe that starts
  // later with 200, until it has started again.
  void told_to_stop(NodeId node, sim::TrueTime now) { told_to_stop_.try_emplace(node, now); }
  // Call this with the signal. A paused or slow process receives it only with its next turn, and
  // may first answer the probes that have waited for that turn. REQUIRES: `process` runs.
  void signalled_to_stop(NodeId node, sim::Machine& process);
  void started_again(NodeId node) { told_to_stop_.erase(node); }

  // `node` was asked to hand its leadership over, and has not yet said how that ended: no probe
  // that starts meanwhile may be answered 200 before it has. One at a time of each node counts.
  void handing_over(NodeId node, sim::TrueTime now) { handing_over_.try_emplace(node, now); }
  void handed_over(NodeId node) { handing_over_.erase(node); }

  // The operator has told a recovery that this machine is lost. If it runs after all, its old
  // majority may lead until it hears of the new epoch (core/recovery/recovery.h).
  void given_up(NodeId machine) { given_up_.insert(machine); }
  // True if that is why `newer` does not make a leader of `term` on this machine stale.
  bool outlives(NodeId machine, raft::Term term, const Reign& newer) const;

  // Says of a term whether an entry of it is durable on a majority, without which its leader does
  // not know what is committed. Once this is set, a 200 without such an entry is wrong.
  void demand_own_entry(std::function<bool(raft::Term)> is_established) {
    is_established_ = std::move(is_established);
  }

  // A 200 breaks the claim if the node never led by the probe's end, or if another node had led a
  // higher term since before its start. A refusal was due if the node had been told to stop, was
  // handing its leadership over, or had not committed an entry of a term that it led meanwhile.
  std::optional<Wrong200> examine(const ProbeObservation& probe);
  // Returns only the message of examine().
  std::optional<std::string> judge(const ProbeObservation& probe);

  // Who was last seen to become leader with the highest term; the nemesis aims by it.
  std::optional<Reign> latest() const;
  const std::vector<Reign>& reigns() const { return reigns_; }
  std::uint64_t judged() const { return judged_; }
  std::uint64_t answered_200() const { return answered_200_; }
  // How many of the 200s came from a node while a newer leader appeared before the call ended: the
  // claim was put to the test. A gate in which that never happens proves little.
  std::uint64_t contested_200() const { return contested_200_; }

 private:
  std::optional<raft::Term> last_term_led(NodeId node, sim::TrueTime by) const;

  // These return the end of a sentence that begins with the answer.
  std::optional<std::string> why_stale(const ProbeObservation& probe);
  std::optional<Wrong200> missed_refusal(const ProbeObservation& probe) const;
  bool had_own_entry(const ProbeObservation& probe) const;

  std::vector<Reign> reigns_;  // By time of the first AppendEntries.
  std::map<NodeId, sim::TrueTime> told_to_stop_;
  std::map<NodeId, sim::TrueTime> handing_over_;
  std::set<NodeId> given_up_;
  std::function<bool(raft::Term)> is_established_;
  std::uint64_t judged_ = 0;
  std::uint64_t answered_200_ = 0;
  std::uint64_t contested_200_ = 0;
};

class Cluster;

// The names of the report's counts.
inline constexpr const char* kStaleProbes = kCountOfStaleProbes;
inline constexpr const char* kStaleProbesWith200 = "probes that a stale leader answered with 200";
inline constexpr const char* kStaleProbesWith503 = "probes that a stale leader answered with 503";
// These count the same probes again, by their situation.
inline constexpr const char* kStaleProbesInChange = "stale probes during a change of members";
inline constexpr const char* kStaleProbesInTransfer = "stale probes during a transfer";
inline constexpr const char* kStaleProbesWithSiblings = "stale probes at a machine with siblings";
inline constexpr const char* kStaleProbesAtSharedPort = "stale probes at the shared port";

// StaleProbes: counts the leader probes that put the claim to the test. Such a probe is sent after
// another node was elected, and is read by a node that still believes itself leader.
//
// Only the count asks the node what it believes. The verdict on each answer is ProbeClaim's.
class StaleProbes {
 public:
  StaleProbes(const Cluster& cluster, const ProbeClaim& claim, Report& report)
      : cluster_(cluster), claim_(claim), report_(report) {}

  // A client begins a leader probe. `call` is unique in the run.
  void on_start(std::uint64_t call, const sim::Machine& client, std::string_view method,
                const ProbeObservation& probe, int port = 0);
  void on_read(const sim::Machine& writer, BytesView bytes) {
    if (!under_way_.empty()) note_arrival(writer, bytes);
  }
  // Returns true if a stale leader has refused the probe.
  bool on_end(std::uint64_t call, const ProbeObservation& probe);

 private:
  struct Probe {
    const sim::Machine* client = nullptr;
    NodeId node;
    std::string beginning;  // The first bytes of its request.
    std::vector<const char*> situations;
    bool has_arrived = false;
  };

  bool is_stale_leader(NodeId node) const;
  std::vector<const char*> situations_of(NodeId node, int port) const;
  void note_arrival(const sim::Machine& writer, BytesView bytes);

  const Cluster& cluster_;
  const ProbeClaim& claim_;
  Report& report_;
  std::map<std::uint64_t, Probe> under_way_;  // Those that were sent to a stale leader.
};

}  // namespace keelson::scenarios
