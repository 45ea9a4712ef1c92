// Tested by tests/real/operations/operator_test.py.
#include "tools/ctl/operator.h"
#include "core/raft/lag.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

namespace keelson::ctl {

namespace json = boost::json;

namespace {

constexpr Duration kPause = std::chrono::milliseconds(200);
// A learner that lacks no more entries than this has caught up: what is missing is on its way.
constexpr std::uint64_t kLagMax = 16;

std::string none_as_dash(const std::string& text) { return text.empty() ? "-" : text; }

bool has_role(const GroupView& group, const std::string& node, const std::string& role) {
  const MemberView* const member = group.find(node);
  return member != nullptr && member->role == role;
}

bool has_caught_up(const GroupView& group, const MemberView& member) {
  return member.match_index > 0 && member.match_index + kLagMax >= group.last_log_index;
}

// What the change is for is so already, and nothing is under way.
bool is_so(const GroupView& group, const ChangeOptions& change) {
  if (group.is_joint) return false;
  if (change.verb == "learners") {
    const MemberView* const member = group.find(change.node);
    return member != nullptr && (change.address.empty() || member->address == change.address);
  }
  if (change.verb == "promote") return has_role(group, change.node, "voter");
  if (change.verb == "demote") return has_role(group, change.node, "learner");
  if (change.verb == "remove") return group.find(change.node) == nullptr;
  return group.find(change.voter) == nullptr && has_role(group, change.node, "voter");
}

// Only a node that has caught up is given a vote. Returns what is missing; empty: nothing.
std::string what_it_waits_for(const GroupView& group, const ChangeOptions& change) {
  if (change.forced || (change.verb != "promote" && change.verb != "replace")) return {};
  const MemberView* const member = group.find(change.node);
  if (member == nullptr || has_caught_up(group, *member)) return {};
  if (member->match_index == 0) {
    return fmt::format("{} has not connected yet, or waits for its snapshot: is it running, with "
                       "--peers that name the others?", change.node);
  }
  return fmt::format("{} is {} entries behind", change.node,
                     raft::entries_behind(member->match_index, group.last_log_index));
}

std::string body_of(const ChangeOptions& change, std::uint64_t index) {
  json::object body{{"configuration_index", index}};
  if (change.verb == "replace") {
    body["voter"] = change.voter;
    body["learner"] = change.node;
  } else {
    body["node"] = change.node;
  }
  if (!change.address.empty()) body["address"] = change.address;
  if (change.forced) body["forced"] = true;
  return json::serialize(body);
}

}  // namespace

int Operator::status() {
  const auto answer = client_.get("cluster");
  if (!answer || answer->status != 200) return explain("status", answer);
  if (options_.json) {
    fmt::print("{}\n", answer->body);
    return kDone;
  }
  const auto cluster = parse_cluster(answer->body);
  if (!cluster) return explain("status", cluster.error());
  fmt::print("cluster {}, as {} (version {}) sees it\n", cluster->cluster_id, cluster->node_id,
             cluster->version);
  std::vector<std::vector<std::string>> rows{
      {"GROUP", "LEADER", "TERM", "COMMIT", "APPLIED", "CONFIGURATION", "MEMBERS"}};
  for (const GroupView& group : cluster->groups) {
    std::string members;
    for (const MemberView& member : group.members) {
      members += members.empty() ? "" : " ";
      members += member.role == "voter" ? member.id : fmt::format("{}({})", member.id, member.role);
    }
    rows.push_back({group.id, none_as_dash(group.leader), std::to_string(group.term),
                    std::to_string(group.commit_index), std::to_string(group.applied_index),
                    fmt::format("{}{}", group.configuration_index, group.is_joint ? " joint" : ""),
                    members});
  }
  fmt::print("{}", table(rows));
  return kDone;
}

int Operator::overview(bool waits) {
  std::string body, why;  // Of the last answer; the next may be cut off by the end of the wait.
  // A node that has just restarted has no peers yet, and would advise a recovery.
  const Instant quiet_until = scheduler_.clock().now() + std::chrono::seconds(3);
  while (true) {
    const auto answer = ask_leader("overview");
    const auto view = answer ? parse_overview(answer->body) : answer.error();
    const bool may_come = !view && view.error().code == ErrorCode::unavailable && waits;
    if (!view && (!may_come || (!has_time() && body.empty()))) {
      return explain("overview", view.error());
    }
    if (view) {
      body = answer->body;
      why = view->is_well && waits ? who_lags() : "";
      if (!view->is_well) why = view->reasons.empty() ? "not well" : view->reasons.front();
    }
    if (!waits || (view && why.empty()) || !has_time()) return tell_overview(body, why);
    if (scheduler_.clock().now() >= quiet_until) progress(view ? why : view.error().message);
    pause();
  }
}

int Operator::tell_overview(const std::string& body, const std::string& why_not) const {
  const OverviewView view = *parse_overview(body);
  const int code = why_not.empty() ? kDone : kFailed;
  if (options_.json) {
    fmt::print("{}\n", body);
    return code;
  }
  if (view.is_well) fmt::print("{}\n", why_not.empty() ? "all is well" : why_not);
  for (const std::string& reason : view.reasons) fmt::print("{}\n", reason);
  if (!view.recovered_to.empty()) {
    fmt::print("The cluster has recovered from its images by itself, to the point {}.\n",
               view.recovered_to);
  }
  for (const std::string& id : view.diverged) {
    if (std::ranges::count(view.nodes, id, &OverviewView::Node::id) > 0) continue;
    fmt::print("{} is no member, and is refused: it is from before a restore. Empty it.\n", id);
  }
  std::vector<std::vector<std::string>> rows{{"NODE", "VERSION", "FREE ON DISK", ""}};
  for (const OverviewView::Node& node : view.nodes) {
    rows.push_back({node.id, none_as_dash(node.version),
                    node.disk_free ? fmt::format("{} MB", *node.disk_free / 1'000'000) : "-",
                    node.is_draining ? "drains" : ""});
    if (node.rolled_back_at.empty() || node.is_draining) continue;
    rows.back().back() = "disk rolled back, noticed " + node.rolled_back_at;
  }
  fmt::print("{}", table(rows));
  return code;
}

// Under load a member always lacks the entries that are on their way. It has them a moment later.
bool Operator::keeps_up(const std::string& group, const GroupView& view, const MemberView& member) {
  if (has_caught_up(view, member)) return true;
  pause();
  const auto later = group_of_leader(group);
  const MemberView* const again = later ? later->find(member.id) : nullptr;
  return again != nullptr && has_caught_up(view, *again);
}

std::string Operator::who_lags() {
  const auto groups = groups_meant();
  if (!groups) return groups.error().message;
  for (const std::string& id : *groups) {
    const auto group = group_of_leader(id);
    if (!group) return group.error().message;
    for (const MemberView& member : group->members) {
      if (member.id == group->leader || keeps_up(id, *group, member)) continue;
      if (member.match_index == 0) {
        return fmt::format("{}: {} has not connected yet, or waits for its snapshot", id,
                           member.id);
      }
      return fmt::format("{}: {} is {} entries behind", id, member.id,
                         raft::entries_behind(member.match_index, group->last_log_index));
    }
  }
  return {};
}

int Operator::members() {
  json::array all;
  const int code = for_each_group([&](const std::string& id) -> int {
    const auto answer = client_.get("cluster/groups/" + id);
    if (!answer || answer->status != 200) return explain(id, answer);
    const auto group = parse_group(answer->body);
    if (!group) return explain(id, group.error());
    if (options_.json) {
      all.push_back(json::parse(answer->body));
      return kDone;
    }
    fmt::print("{}: leader {}, term {}, configuration {}{}\n", group->id,
               none_as_dash(group->leader), group->term, group->configuration_index,
               group->is_joint ? ", a change is under way" : "");
    std::vector<std::vector<std::string>> rows{
        {"", "NODE", "ROLE", "BEHIND", "ADDRESS", "DIRECTORY"}};
    for (const MemberView& member : group->members) {
      const std::uint64_t match =
          member.id == group->leader ? group->last_log_index : member.match_index;
      rows.push_back({"", member.id, member.role,
                      match == 0 ? "?" : std::to_string(group->last_log_index - match),
                      none_as_dash(member.address), member.incarnation});
    }
    fmt::print("{}", table(rows));
    return kDone;
  });
  if (options_.json && code == kDone) fmt::print("{}\n", json::serialize(all));
  return code;
}

int Operator::change(const ChangeOptions& change) {
  bool was_member = change.verb != "remove";
  const int code = for_each_group([&](const std::string& group) {
    const int changed = change_group(group, change, was_member);
    return changed == kDone && change.waits ? wait_until_caught_up(group, change.node) : changed;
  });
  // An order that is given again finds its work done: scripts repeat what ended with code 3 or 4.
  if (code == kDone && !was_member) {
    fmt::print(stderr, "keelsonctl: remove: {} belongs to no group: nothing to do\n",
               change.node);
  }
  return code;
}

int Operator::tell_changed(const std::string& group, std::uint64_t configuration_index) {
  const json::object told{{"group_id", group}, {"configuration_index", configuration_index}};
  return report(json::serialize(told),
                fmt::format("{}: done, configuration {}", group, configuration_index));
}

int Operator::report(const std::string& as_json, const std::string& as_text) const {
  fmt::print("{}\n", options_.json ? as_json : as_text);
  return kDone;
}

// Asks until it is done, refused, or there is no time. Asking again does no harm: a configuration
// is changed only from the one that was seen, so what has happened already is seen the next time.
// `was_member` becomes true if the change found its node among the members.
int Operator::change_group(const std::string& group, const ChangeOptions& change,
                           bool& was_member) {
  const std::string what = fmt::format("{} {}", group, change.verb);
  bool may_have_happened = false;
  std::string why;
  while (true) {
    const auto view = group_of_leader(group);
    was_member = was_member || (view && view->find(change.node) != nullptr);
    if (view && is_so(*view, change)) return tell_changed(group, view->configuration_index);
    if (!view) note_cause(view.error().message, why);
    if (!view && view.error().code == ErrorCode::invalid_argument) {
      return explain(what, view.error());
    }
    std::string awaited = view ? what_it_waits_for(*view, change) : "";
    if (!awaited.empty() && keeps_up(group, *view, *view->find(change.node))) awaited.clear();
    if (!awaited.empty()) why = awaited;
    if (view && awaited.empty()) {
      const std::uint64_t index = change.expected_index.value_or(view->configuration_index);
      const auto answer = client_.post(fmt::format("cluster/groups/{}/{}", group, change.verb),
                                       body_of(change, index));
      // A node that was asked to leave cannot show any more what has become of the group.
      if (answer && answer->status == 200) {
        return tell_changed(group, number_field(answer->body, "configuration_index"));
      }
      const bool lost_race = answer && text_field(answer->body, "error") == "configuration_changed";
      if (lost_race && change.expected_index) return explain(what, answer);
      if (answer && answer->status != 503 && !lost_race) return explain(what, answer);
      may_have_happened =
          may_have_happened ||
          (answer ? is_unknown(*answer) : answer.error().code != ErrorCode::unavailable);
      note_cause(answer ? text_field(answer->body, "message") : answer.error().message, why);
    }
    if (!has_time()) {
      fmt::print(stderr, "keelsonctl: {}: timed out after {} s: {}; look at `keelsonctl members`\n",
                 what, options_.timeout_seconds, why);
      return may_have_happened ? kUnknown : kUnreachable;
    }
    progress(fmt::format("{}: waits: {}", what, why));
    pause();
  }
}

int Operator::wait_until_caught_up(const std::string& group, const std::string& node) {
  while (true) {
    const auto view = group_of_leader(group);
    const MemberView* const member = view ? view->find(node) : nullptr;
    if (view && member == nullptr) {
      fmt::print(stderr, "keelsonctl: {}: {} is no longer a member\n", group, node);
      return kFailed;
    }
    if (member != nullptr && keeps_up(group, *view, *member)) {
      if (!options_.json) fmt::print("{}: {} has caught up\n", group, node);
      return kDone;
    }
    if (!has_time()) {
      fmt::print(stderr, "keelsonctl: {}: {} has not caught up within {} s; is it running, with "
                 "--peers that name the others?\n", group, node, options_.timeout_seconds);
      return kUnreachable;
    }
    if (member != nullptr) {
      progress(
          member->match_index == 0
              ? fmt::format("{}: {} has not connected yet, or waits for its snapshot", group, node)
              : fmt::format("{}: {} is {} entries behind", group, node,
                            raft::entries_behind(member->match_index, view->last_log_index)));
    }
    pause();
  }
}

int Operator::transfer(const std::string& target) {
  return for_each_group([&](const std::string& group) { return transfer_group(group, target); });
}

int Operator::transfer_group(const std::string& group, const std::string& target) {
  const auto view = group_of_leader(group);
  if (!view) return explain(group, view.error());
  if (!target.empty() && view->leader == target) {
    fmt::print("{}: {} leads already\n", group, target);
    return kDone;
  }
  json::object body;
  if (!target.empty()) body["target"] = target;
  const auto answer =
      client_.post(fmt::format("cluster/groups/{}/transfer", group), json::serialize(body));
  if (!answer || answer->status != 200) return explain(group + " transfer", answer);
  return report(answer->body,
                fmt::format("{}: {} leads", group, text_field(answer->body, "leader_id")));
}

int Operator::confirm_date(const std::string& time) {
  const auto answer = client_.post("date", json::serialize(json::object{{"date", time}}));
  if (!answer || answer->status != 200) return explain("confirm-date", answer);
  return report(answer->body, "The date is confirmed, and expiry goes on.");
}

int Operator::snapshot() {
  return for_each_group([&](const std::string& group) -> int {
    const auto answer = client_.post(fmt::format("cluster/groups/{}/snapshot", group), "{}");
    if (!answer || answer->status != 200) return explain(group + " snapshot", answer);
    if (options_.json) {
      fmt::print("{}\n", answer->body);
    } else {
      const json::object cut = json::parse(answer->body).as_object();
      fmt::print("{}: the log of {} begins after {}\n", group, text_field(answer->body, "node_id"),
                 cut.at("snapshot_index").to_number<std::uint64_t>());
    }
    return kDone;
  });
}

int Operator::drain(bool waits, bool forced) {
  const auto answer = client_.post("cluster/drain", forced ? R"({"forced":true})" : "{}");
  if (!answer || answer->status != 202) return explain("drain", answer);
  const std::string node = text_field(answer->body, "node_id");
  begin_to_wait();
  while (waits && client_.is_listening()) {
    if (!has_time()) {
      fmt::print(stderr, "keelsonctl: {} still answers after {} s\n", node,
                 options_.timeout_seconds);
      return kUnknown;
    }
    progress(node + " drains");
    pause();
  }
  return report(answer->body, fmt::format("{}: {}", node, waits ? "has ended" : "drains"));
}

Result<std::vector<std::string>> Operator::groups_meant() {
  if (!options_.groups.empty()) return options_.groups;
  TRY(const AdminAnswer answer, client_.get("cluster"));
  if (answer.status != 200) {
    return Error{ErrorCode::invalid_argument, text_field(answer.body, "message")};
  }
  TRY(const ClusterView cluster, parse_cluster(answer.body));
  std::vector<std::string> groups;
  for (const GroupView& group : cluster.groups) groups.push_back(group.id);
  return groups;
}

Result<GroupView> Operator::group_of_leader(const std::string& group) {
  TRY(const AdminAnswer answer, ask_leader("cluster/groups/" + group));
  return parse_group(answer.body);
}

Result<AdminAnswer> Operator::ask_leader(const std::string& endpoint) {
  TRY(AdminAnswer answer, client_.get(endpoint));
  if (answer.status == 200) return answer;
  const std::string message = text_field(answer.body, "message");
  const std::string code = text_field(answer.body, "error");
  return Error{answer.status == 503 ? ErrorCode::unavailable : ErrorCode::invalid_argument,
               message.empty() ? code : message};
}

template <typename Act>
int Operator::for_each_group(const Act& act) {
  const auto groups = groups_meant();
  if (!groups) return explain("cluster", groups.error());
  for (const std::string& group : *groups) {
    begin_to_wait();
    if (const int code = act(group); code != kDone) return code;
  }
  return kDone;
}

bool Operator::is_unknown(const AdminAnswer& answer) {
  return text_field(answer.body, "outcome") == "unknown";
}

int Operator::explain(const std::string& what, const Result<AdminAnswer>& answer) {
  if (!answer) return explain(what, answer.error());
  const std::string message = text_field(answer->body, "message");
  const std::string code = text_field(answer->body, "error");
  std::string hint;
  if (answer->status == 401) hint = "; give --token-file";
  if (code == "unknown_group") hint = "; `keelsonctl status` lists the groups";
  if (code == "majority_needed") hint = "; --force stops it anyway";
  if (code == "shard_map_changed") hint = "; look at `keelsonctl shards` and decide again";
  if (code == "configuration_changed") hint = "; look at `keelsonctl members` and decide again";
  fmt::print(stderr, "keelsonctl: {}: {}{}\n", what, message.empty() ? code : message, hint);
  if (answer->status != 503) return kFailed;
  return is_unknown(*answer) ? kUnknown : kUnreachable;
}

int Operator::explain(const std::string& what, const Error& error) {
  fmt::print(stderr, "keelsonctl: {}: {}\n", what, error.message);
  switch (error.code) {
    case ErrorCode::unavailable: return kUnreachable;
    case ErrorCode::timed_out:
    case ErrorCode::connection_lost: return kUnknown;
    default: return kFailed;
  }
}

void Operator::begin_to_wait() {
  give_up_at_ = scheduler_.clock().now() + std::chrono::seconds(options_.timeout_seconds);
  client_.give_up_at(give_up_at_);
}

// When the time is over, requests fail because of that: what was wrong before is the cause.
void Operator::note_cause(const std::string& seen, std::string& cause) const {
  if (cause.empty() || has_time()) cause = seen;
}

bool Operator::has_time() const { return scheduler_.clock().now() < give_up_at_; }

void Operator::pause() { scheduler_.sleep_for(kPause); }

// Each once.
void Operator::progress(const std::string& text) {
  if (text == last_progress_) return;
  last_progress_ = text;
  fmt::print(stderr, "{}\n", text);
}

}  // namespace keelson::ctl
