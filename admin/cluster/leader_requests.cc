// Tested by tests/admin/data_forwarding_test.cc and the scenario "admin".
#include "admin/cluster/leader_requests.h"

#include <fmt/format.h>

#include <algorithm>

#include "admin/requests/answers.h"

namespace keelson::admin {

namespace {

// Such a refusal is about this attempt, and says nothing of an earlier one.
bool is_about_sending(int status) {
  return status == 401 || status == 403 || status >= 500;
}

// A node that was removed from a group is not told any more who leads it.
std::string no_leader(const ClusterStatus& status, GroupId group) {
  const auto is_member = [&](const GroupStatus& each) {
    return each.group_id == group &&
           std::any_of(each.members.begin(), each.members.end(),
                       [&](const MemberStatus& member) { return member.id == status.node_id; });
  };
  return std::any_of(status.groups.begin(), status.groups.end(), is_member)
             ? fmt::format("{} has no leader; nothing was changed", to_string(group))
             : fmt::format("{} does not belong to {}: ask another node", to_string(status.node_id),
                           to_string(group));
}

}  // namespace

api::HttpResponse LeaderRequests::ask(GroupId group, kv::Effect effect, const Ways& ways,
                                      Deadline deadline) {
  const NodeId self = view_.status().node_id;
  std::optional<api::HttpResponse> answer;
  const auto attempt = [&](std::optional<NodeId> leader) -> std::optional<ErrorCode> {
    if (!leader) return ErrorCode::unavailable;
    if (*leader == self) {
      answer = ways.here();
      if (!answer) return ErrorCode::not_leader;
    } else {
      auto reply = ways.there(*leader);
      if (!reply) return reply.error().code;
      answer = *std::move(reply);
    }
    if (is_about_sending(answer->status)) return ErrorCode::invalid_argument;
    return std::nullopt;
  };
  const auto refused = kv::ask_leader(control_.leaders(), group, effect, attempt, deadline);
  if (refused == ErrorCode::timed_out) {
    return leader_unavailable("a leader was asked, and has not answered", true);
  }
  if (!answer) return leader_unavailable(no_leader(view_.status(), group), false);
  return *std::move(answer);
}

std::optional<api::HttpResponse> LeaderRequests::serve(
    const Forwarded& forwarded,
    const std::function<std::optional<api::HttpResponse>(const Caller& caller)>& here,
    Deadline deadline) {
  const api::HttpRequest& request = forwarded.request;
  auto caller = authenticator_.recognise(forwarded.authorization, !is_read(request), deadline);
  if (!caller) return std::move(caller).error();
  caller->request_id = forwarded.id;
  caller->forwarded_from = to_string(forwarded.from);
  const Instant begun = clock_.now();
  std::optional<api::HttpResponse> answer;
  if (auto allowed = expect_allowed(request, *caller); !allowed) {
    answer = std::move(allowed).error();
  } else {
    answer = here(*caller);
  }
  if (answer && !is_read(request)) audit_.add(request, *caller, answer->status, begun);
  return answer;
}

}  // namespace keelson::admin
