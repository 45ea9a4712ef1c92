// Asking all nodes, and the answer; overview_reasons.cc judges what they say.
// Tested by tests/admin/overview_test.cc and tests/admin/nodes/whole_nodes_test.cc.
#include "admin/operations/overview.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/date/dates.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr const char* kReport = "report";
constexpr const char* kPing = "ping";
constexpr Duration kPingTime = std::chrono::milliseconds(500);
// A healthy node may wait for a hanging one twice: to check a session, and for a ping.
constexpr Duration kReportTime = std::chrono::milliseconds(1200);
// How long an election may take before it is called one that fails.
constexpr Duration kElectionPatience = std::chrono::seconds(3);

std::int64_t in_ms(Duration span) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(span).count();
}

bool has_applied(const NodeReport& report, const GroupIndexes& indexes) {
  return std::all_of(report.groups.begin(), report.groups.end(), [&](const auto& entry) {
    const auto wanted = indexes.find(entry.first);
    return wanted == indexes.end() || entry.second.applied_index >= wanted->second;
  });
}

json::object reason_json(const Reason& reason, const std::string& since) {
  json::object object{{"code", reason.code}, {"text", reason.text}};
  if (reason.node) object["node"] = to_string(*reason.node);
  if (reason.group) object["group"] = to_string(*reason.group);
  object["since"] = since;
  return object;
}

std::string key_of(const Reason& reason) {
  return fmt::format("{} {} {}", reason.code, reason.node ? to_string(*reason.node) : "",
                     reason.group ? to_string(*reason.group) : "");
}

void describe_images(const NodeReports& reports, json::object& body) {
  std::optional<std::int64_t> resumed_ms;
  for (const auto& [node, report] : reports) {
    if (report) resumed_ms = std::max(resumed_ms, report->resumed_from_ms);
  }
  if (resumed_ms) body["recovered_to"] = api::iso_date(*resumed_ms);
  json::array diverged;
  for (const NodeId node : diverged_nodes(reports)) diverged.emplace_back(to_string(node));
  if (!diverged.empty()) body["diverged"] = std::move(diverged);
}

}  // namespace

Overview::Overview(const Clock& clock, const ClusterView& view, ClusterControl& control,
                   PeerQuestions& peers)
    : clock_(clock), view_(view), control_(control), peers_(peers), looked_at_(clock.now()) {
  for (const GroupStatus& group : view.status().groups) leader_seen_[group.group_id] = looked_at_;
  peers.on(kPing, AdminRole::read_only,
           [](const Caller&, std::string_view, Deadline) { return std::string("{}"); });
  peers.on(kReport, AdminRole::read_only,
           [this](const Caller& caller, std::string_view about, Deadline deadline) {
             return report_after(decode_indexes(about), caller, deadline).encode();
           });
}

NodeReport Overview::report(const Caller& caller, Deadline deadline) {
  const auto reached = peers_.ask(other_nodes(view_.status()), kPing, "", caller,
                                  std::min(deadline, Deadline::in(clock_, kPingTime)));
  const ClusterStatus status = view_.status();
  const NodeStatus node = view_.node_status();
  NodeReport report{.id = status.node_id,
                    .version = status.version,
                    .disk_free = node.disk_free,
                    .is_disk_low = node.is_disk_low,
                    .is_disk_full = node.is_disk_full,
                    .is_draining = node.is_draining,
                    .wall_ms = date::of_machine(clock_),
                    .disk_size = node.disk_size,
                    .certificate_ends = node.certificate_ends,
                    .listeners = node.listeners,
                    .planner_stalls = node.planner_stalls,
                    .job_stalls = node.job_stalls,
                    .damaged_values = node.damaged_values,
                    .state_damage = node.state_damage,
                    .disk_problems = node.disk_problems};
  for (const auto& [peer, cluster] : node.foreign_peers) {
    report.foreign_peers[peer] = to_string(cluster);
  }
  report.key_problem = node.key_problem;
  report.date_problem = node.date_problem;
  for (const auto& [peer, reply] : reached) {
    auto& ms = report.sees[peer];
    if (reply.is_there) ms = in_ms(reply.took);
  }
  for (const GroupStatus& group : status.groups) {
    if (group.is_elsewhere) continue;
    report.groups[group.group_id] = {.is_leader = group.is_leader,
                                     .commit_index = group.commit_index,
                                     .applied_index = group.applied_index,
                                     .voters = voters_of(group),
                                     .is_joint = group.is_joint,
                                     .snapshot_bytes = group.snapshot_bytes};
  }
  report.rolled_back_ms = node.rolled_back_ms;
  report.obstacle_to_resuming = node.obstacle_to_resuming;
  report.resumed_from_ms = node.resumed_from_ms;
  report.parted_peers = node.parted_peers;
  report.kept_groups = node.kept_groups;
  for (auto& [id, group] : report.groups) {
    group.awaits_admission = std::ranges::count(node.groups_before_rollback, id) > 0;
  }
  return report;
}

// Whoever has not looked for a while cannot know an election from a group that is lost.
void Overview::wait_for_elections(Deadline deadline) {
  const bool has_watched = clock_.now() < looked_at_ + kElection;
  looked_at_ = clock_.now();
  if (has_watched) return;
  deadline = std::min(deadline, Deadline::in(clock_, kElectionPatience));
  const auto is_led = [](const GroupStatus& group) { return group.leader_id.has_value(); };
  while (clock_.now() < deadline.at) {
    const ClusterStatus status = view_.status();
    const auto lost = std::find_if_not(status.groups.begin(), status.groups.end(), is_led);
    if (lost == status.groups.end()) return;
    control_.wait_for_leader_change(lost->group_id, deadline);
  }
}

NodeReport Overview::report_after(const GroupIndexes& indexes, const Caller& caller,
                                  Deadline deadline) {
  const Deadline patience = std::min(deadline, Deadline::in(clock_, kCatchUp));
  const ClusterStatus status = view_.status();
  for (const GroupStatus& group : status.groups) {
    if (group.is_elsewhere) continue;
    const auto wanted = indexes.find(group.group_id);
    if (wanted == indexes.end() || group.applied_index >= wanted->second) continue;
    (void)control_.wait_until_applied(group.group_id, wanted->second, patience);
  }
  return report(caller, deadline);
}

void Overview::ask(const std::vector<NodeId>& nodes, const std::string& about, const Caller& caller,
                   Deadline deadline, NodeReports& reports) {
  const std::int64_t asked_ms = date::of_machine(clock_);
  for (const auto& [node, reply] : peers_.ask(nodes, kReport, about, caller, deadline)) {
    auto& known = reports[node];
    if (!reply.is_there) continue;
    known = reply.body ? NodeReport::decode(*reply.body) : std::nullopt;
    // A node that is starting knows no questions: it is there, and that is all there is to say.
    if (!known) known = NodeReport{.id = node, .wall_ms = asked_ms};
    // The node read its clock between the question and its own reply, however late others were.
    const std::int64_t ahead = known->wall_ms - (asked_ms + in_ms(reply.took));
    clock_errors_[node] = std::clamp<std::int64_t>(0, ahead, known->wall_ms - asked_ms);
  }
}

// This node's pings get their own time: a hanging node has used up that of the questions.
NodeReports Overview::ask_all(const Caller& caller, Deadline deadline) {
  NodeReports reports;
  clock_errors_.clear();
  const ClusterStatus before = view_.status();
  ask(nodes_to_ask(view_), "", caller, std::min(deadline, Deadline::in(clock_, kReportTime)),
      reports);
  // This node reports last. The others cannot have applied what it commits while it waits.
  caught_up_to_ = latest_commits(reports);
  for (const GroupStatus& group : before.groups) {
    if (group.is_elsewhere) continue;
    caught_up_to_[group.group_id] = std::max(caught_up_to_[group.group_id], group.commit_index);
  }
  NodeReport own = report(caller, deadline);
  const NodeId self = own.id;
  reports[self] = std::move(own);
  return reports;
}

const Overview::Commits* Overview::earlier_commits() const {
  const Instant now = clock_.now();
  const Commits* found = nullptr;
  for (const Commits& then : commits_) {
    if (then.at + kLag <= now && now < then.at + 3 * kLag) found = &then;
  }
  return found;
}

// A moment's delay is no lag: nodes that are behind are asked again, and answer when they have
// applied what was committed at the first question.
void Overview::let_catch_up(NodeReports& reports, const Caller& caller, Deadline deadline) {
  std::vector<NodeId> behind;
  for (const auto& [node, report] : reports) {
    if (report && !has_applied(*report, caught_up_to_)) behind.push_back(node);
  }
  const NodeId self = view_.status().node_id;
  if (std::erase(behind, self) > 0) {
    reports[self] = report_after(caught_up_to_, caller, deadline);
  }
  if (behind.empty()) return;
  ask(behind, encode_indexes(caught_up_to_), caller,
      std::min(deadline, Deadline::in(clock_, kCatchUp + kReportTime)), reports);
}

void Overview::remember_commits(const NodeReports& reports) {
  const Instant now = clock_.now();
  std::erase_if(commits_, [&](const Commits& then) { return then.at + 3 * kLag <= now; });
  // One a second is enough, however many people look.
  if (!commits_.empty() && now < commits_.back().at + std::chrono::seconds(1)) return;
  commits_.push_back({.at = now, .indexes = latest_commits(reports)});
}

void Overview::remember(const std::vector<Reason>& reasons) {
  std::map<std::string, std::int64_t> since;
  for (const Reason& reason : reasons) {
    const std::string key = key_of(reason);
    const auto known = since_.find(key);
    since[key] = known == since_.end() ? date::of_machine(clock_) : known->second;
  }
  since_ = std::move(since);
}

std::string Overview::describe(const Caller& caller, Deadline deadline) {
  wait_for_elections(deadline);
  NodeReports reports = ask_all(caller, deadline);
  let_catch_up(reports, caller, deadline);
  const std::vector<Reason> reasons = judge(reports);
  remember(reasons);
  remember_commits(reports);
  json::array why;
  for (const Reason& reason : reasons) {
    why.push_back(reason_json(reason, api::iso_date(since_.at(key_of(reason)))));
  }
  json::array nodes;
  for (const auto& [node, report] : reports) {
    json::object seen_by;
    for (const auto& [other, said] : reports) {
      if (!said || other == node) continue;
      const auto ms = said->sees.find(node);
      seen_by[to_string(other)] =
          ms != said->sees.end() && ms->second ? json::value(*ms->second) : json::value();
    }
    json::object entry{{"id", to_string(node)}};
    entry["version"] =
        report && !report->version.empty() ? json::value(report->version) : json::value();
    entry["disk_free"] =
        report && report->disk_free ? json::value(*report->disk_free) : json::value();
    entry["disk_size"] =
        report && report->disk_size ? json::value(*report->disk_size) : json::value();
    entry["draining"] = report ? json::value(report->is_draining) : json::value();
    entry["seen_by"] = std::move(seen_by);
    if (report && report->rolled_back_ms) {
      entry["rolled_back_at"] = api::iso_date(*report->rolled_back_ms);
    }
    if (report && !report->listeners.empty()) listeners_[node] = report->listeners;
    if (const auto told = listeners_.find(node); told != listeners_.end()) {
      entry["listeners"] = json::value_from(told->second);
    }
    nodes.push_back(std::move(entry));
  }
  json::object body{
      {"well", reasons.empty()}, {"reasons", std::move(why)}, {"nodes", std::move(nodes)}};
  describe_images(reports, body);
  return json::serialize(body);
}

}  // namespace keelson::admin
