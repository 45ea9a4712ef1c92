// Tested by tests/scenarios/node/oracles/probe_claim_test.cc and tests/tools/test_gate_verdict.py.
#include "scenarios/node/oracles/probe_claim.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/node/node.h"
#include "core/raft/epoch.h"
#include "scenarios/base/words.h"
#include "scenarios/node/cluster/cluster.h"
#include "sim/world.h"

namespace keelson::scenarios {

void ProbeClaim::leads(NodeId node, raft::Term term, sim::TrueTime now) {
  node = machine_of(node);  // A recovery may make a sibling the leader, which its machine then is.
  // Nearly every call is a heartbeat of the present leader, which is the last of the list.
  for (auto reign = reigns_.rbegin(); reign != reigns_.rend(); ++reign) {
    if (reign->node == node && reign->term == term) return;
  }
  CHECK(reigns_.empty() || reigns_.back().since <= now);
  reigns_.push_back({node, term, now});
}

void ProbeClaim::signalled_to_stop(NodeId node, sim::Machine& process) {
  process.spawn("note the signal",
                [this, node, &process](Env&) { told_to_stop(node, process.world().now()); });
}

std::optional<Wrong200> ProbeClaim::examine(const ProbeObservation& probe) {
  ++judged_;
  if (probe.status != 200) return std::nullopt;
  ++answered_200_;
  const std::optional<std::string> stale = why_stale(probe);
  auto wrong = stale ? Wrong200{kProbeClaim, "stale 200", *stale} : missed_refusal(probe);
  if (!wrong) return std::nullopt;
  wrong->message = fmt::format("{} answered 200 on its {} leader probe {} from {} to {}, but {}",
                               to_string(probe.node), probe.listener, probe.target,
                               say(probe.start), say(probe.end), wrong->message);
  return wrong;
}

std::optional<std::string> ProbeClaim::judge(const ProbeObservation& probe) {
  const std::optional<Wrong200> wrong = examine(probe);
  return wrong ? std::optional(wrong->message) : std::nullopt;
}

std::optional<std::string> ProbeClaim::why_stale(const ProbeObservation& probe) {
  const auto describe = [](const Reign& reign) {
    return fmt::format("{} had led term {} since {}", to_string(reign.node), reign.term.value,
                       say(reign.since));
  };
  const std::optional<raft::Term> own = last_term_led(probe.node, probe.end);
  if (!own) return "it had never led" + (reigns_.empty() ? "" : "; " + describe(reigns_.back()));
  for (auto reign = reigns_.rbegin(); reign != reigns_.rend(); ++reign) {
    if (reign->node == probe.node || reign->term <= *own || reign->since > probe.end) continue;
    if (outlives(probe.node, *own, *reign)) continue;
    if (reign->since >= probe.start) {
      ++contested_200_;
      continue;
    }
    return fmt::format("{}; {}'s last term was {}", describe(*reign), to_string(probe.node),
                       own->value);
  }
  return std::nullopt;
}

std::optional<Wrong200> ProbeClaim::missed_refusal(const ProbeObservation& probe) const {
  if (const auto told = told_to_stop_.find(probe.process.value_or(probe.node));
      told != told_to_stop_.end() && told->second < probe.start) {
    return Wrong200{kProbeRefusal, "stopping", "it had been told to stop at " + say(told->second)};
  }
  if (const auto begun = handing_over_.find(probe.node);
      begun != handing_over_.end() && begun->second < probe.start) {
    return Wrong200{kProbeRefusal, "handing over",
                    "it has been handing its leadership over since " + say(begun->second)};
  }
  if (had_own_entry(probe)) return std::nullopt;
  const raft::Term own = last_term_led(probe.node, probe.end).value_or(raft::Term());
  return Wrong200{kProbeRefusal, "new leader",
                  fmt::format("no majority held an entry of its term {}", own.value)};
}

bool ProbeClaim::outlives(NodeId machine, raft::Term term, const Reign& newer) const {
  return given_up_.contains(machine) && raft::epoch_of(newer.term) > raft::epoch_of(term);
}

// It may have answered in any term that it led between the probe's start and end.
bool ProbeClaim::had_own_entry(const ProbeObservation& probe) const {
  if (!is_established_) return true;
  const auto oldest = last_term_led(probe.node, probe.start);
  return std::any_of(reigns_.begin(), reigns_.end(), [&](const Reign& reign) {
    return reign.node == probe.node && reign.since <= probe.end &&
           (!oldest || reign.term >= *oldest) && is_established_(reign.term);
  });
}

std::optional<Reign> ProbeClaim::latest() const {
  if (reigns_.empty()) return std::nullopt;
  return std::ranges::max(reigns_, {}, &Reign::term);
}

std::optional<raft::Term> ProbeClaim::last_term_led(NodeId node, sim::TrueTime by) const {
  std::optional<raft::Term> last;
  for (const Reign& reign : reigns_) {
    if (reign.since > by) break;
    if (reign.node == node && (!last || *last < reign.term)) last = reign.term;
  }
  return last;
}

void StaleProbes::on_start(std::uint64_t call, const sim::Machine& client, std::string_view method,
                           const ProbeObservation& probe, int port) {
  if (!is_stale_leader(probe.node)) return;
  under_way_[call] = {&client, probe.node, concat({method, " ", probe.target, " "}),
                      situations_of(probe.node, port)};
}

std::vector<const char*> StaleProbes::situations_of(NodeId node, int port) const {
  constexpr GroupId kDefault(0);
  raft::RaftNode& stale = cluster_.node(cluster_.number_of(node))->raft();
  const raft::Configuration& members = stale.core(kDefault).configuration();
  // Either leader may be the one that changes the members.
  const std::size_t newest = cluster_.leader_of(kDefault).value_or(cluster_.number_of(node));
  const bool do_members_change =
      members.is_joint() || members.index > stale.core(kDefault).commit_index() ||
      members.index != cluster_.node(newest)->raft().core(kDefault).configuration().index;
  std::vector<const char*> situations;
  if (do_members_change) situations.push_back(kStaleProbesInChange);
  if (stale.is_transferring(kDefault)) situations.push_back(kStaleProbesInTransfer);
  if (cluster_.first_nodes() < cluster_.size()) situations.push_back(kStaleProbesWithSiblings);
  if (port == kSharedPort) situations.push_back(kStaleProbesAtSharedPort);
  return situations;
}

// A request that is read in small pieces is missed, so the count may be a little low.
void StaleProbes::note_arrival(const sim::Machine& writer, BytesView bytes) {
  for (auto& [call, probe] : under_way_) {
    if (probe.client != &writer || probe.has_arrived || !bytes.starts_with(probe.beginning))
      continue;
    probe.has_arrived = is_stale_leader(probe.node);
    return;
  }
}

bool StaleProbes::on_end(std::uint64_t call, const ProbeObservation& probe) {
  const auto sent = under_way_.extract(call);
  if (!sent) return false;
  // A node that was elected again meanwhile may rightly answer 200.
  const auto is_new_reign = [&](const Reign& reign) {
    return reign.node == probe.node && reign.since >= probe.start;
  };
  if (std::ranges::any_of(claim_.reigns(), is_new_reign)) return false;
  if (!sent.mapped().has_arrived && probe.status != 200) return false;
  report_.count(kStaleProbes);
  for (const char* const situation : sent.mapped().situations) report_.count(situation);
  if (probe.status == 200) report_.count(kStaleProbesWith200);
  if (probe.status == 503) report_.count(kStaleProbesWith503);
  return probe.status == 503;
}

bool StaleProbes::is_stale_leader(NodeId node) const {
  Node* const running = cluster_.node(cluster_.number_of(node));
  if (running == nullptr || !running->coordinator().client().leads(GroupId(0))) return false;
  const std::optional<Reign> latest = claim_.latest();
  const raft::Term term = running->coordinator().term();
  return latest && latest->node != node && latest->term > term &&
         !claim_.outlives(node, term, *latest);
}

}  // namespace keelson::scenarios
