// Tested by tests/admin/event_stream_test.cc.
#include "admin/operations/event_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/answers.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr Duration kLook = std::chrono::milliseconds(250);
// The server gives up a source that has nothing to say by its deadline.
constexpr Duration kMargin = std::chrono::milliseconds(500);

Bytes event_text(std::string_view name, const json::object& data) {
  return fmt::format("event: {}\ndata: {}\n\n", name, json::serialize(data));
}

}  // namespace

EventStream::EventStream(const Clock& clock, Scheduler& scheduler, const ClusterView& view,
                         MayRead may_read)
    : clock_(clock),
      scheduler_(scheduler),
      view_(view),
      may_read_(std::move(may_read)),
      end_(clock.now() + kLife),
      known_(view.status()),
      was_green_(is_green()) {}

bool EventStream::is_green() const {
  const ClusterStatus status = view_.status();
  return !status.groups.empty() && status.groups.front().is_leader &&
         !status.groups.front().is_transferring && !view_.node_status().is_draining;
}

Bytes EventStream::changes() {
  ClusterStatus now = view_.status();
  Bytes text;
  for (std::size_t i = 0; i < now.groups.size() && i < known_.groups.size(); ++i) {
    const GroupStatus& group = now.groups[i];
    const std::string id = to_string(group.group_id);
    if (group.leader_id != known_.groups[i].leader_id) {
      text += event_text(
          "leader", {{"group_id", id},
                     {"leader_id",
                      group.leader_id ? json::value(to_string(*group.leader_id)) : json::value()}});
    }
    if (group.configuration_index != known_.groups[i].configuration_index) {
      text += event_text("membership", {{"group_id", id},
                                        {"configuration_index", group.configuration_index.value}});
    }
  }
  known_ = std::move(now);
  if (const bool green = is_green(); green != was_green_) {
    text += event_text("probe", {{"is_green", green}});
    was_green_ = green;
  }
  return text;
}

Result<Bytes> EventStream::next(Deadline deadline) {
  // The first piece at once, so that a browser knows the stream to be open.
  if (!has_begun_) {
    has_begun_ = true;
    return Bytes("retry: 1000\n\n");
  }
  const Instant beat = std::min(clock_.now() + kBeat, deadline.at - kMargin);
  while (true) {
    if (may_read_ && !may_read_(Deadline::in(clock_, kLook / 2))) return Bytes();
    if (Bytes text = changes(); !text.empty()) return text;
    if (clock_.now() >= end_ || view_.node_status().is_draining) return Bytes();
    if (clock_.now() >= beat) return Bytes(": beat\n\n");
    scheduler_.sleep_for(kLook);
  }
}

api::HttpResponse serve_events(const Clock& clock, Scheduler& scheduler, const ClusterView& view,
                               EventStream::MayRead may_read) {
  api::HttpResponse response = answer_of_type("text/event-stream; charset=utf-8");
  response.source = std::make_unique<EventStream>(clock, scheduler, view, std::move(may_read));
  return response;
}

}  // namespace keelson::admin
