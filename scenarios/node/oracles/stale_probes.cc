// Tested by tests/tools/test_gate_verdict.py.
#include "scenarios/node/oracles/stale_probes.h"

#include <algorithm>

#include "core/node/node.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/stage/words.h"

namespace keelson::scenarios {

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
