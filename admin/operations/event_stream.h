// EventStream: GET /admin/api/v1/events, what changes in the cluster as server-sent events, so that
// a page that shows it needs not ask again and again.
//
//   event: leader       {group_id, leader_id or null}
//   event: membership   {group_id, configuration_index}
//   event: probe        {is_green}: whether this node leads the default group, and does not drain
//
// A comment comes every 15 s or more often, so that both sides learn that the other is gone. A
// stream ends after a minute, and at once when the node drains: a browser then comes back by
// itself. It also ends when its token or session is no longer valid.
#pragma once

#include <functional>

#include "admin/cluster/cluster_view.h"
#include "core/http/http.h"
#include "core/runtime/scheduler.h"

namespace keelson::admin {

class EventStream : public api::BodySource {
 public:
  static constexpr Duration kBeat = std::chrono::seconds(15);
  static constexpr Duration kLife = std::chrono::minutes(1);

  // Says whether the caller may still read. May suspend. An empty function always agrees.
  using MayRead = std::function<bool(Deadline)>;

  // The references outlive this object.
  EventStream(const Clock& clock, Scheduler& scheduler, const ClusterView& view,
              MayRead may_read = {});

  Result<Bytes> next(Deadline deadline) override;

 private:
  Bytes changes();
  bool is_green() const;

  const Clock& clock_;
  Scheduler& scheduler_;
  const ClusterView& view_;
  const MayRead may_read_;
  const Instant end_;
  bool has_begun_ = false;
  // As it was told last.
  ClusterStatus known_;
  bool was_green_ = false;
};

api::HttpResponse serve_events(const Clock& clock, Scheduler& scheduler, const ClusterView& view,
                               EventStream::MayRead may_read = {});

}  // namespace keelson::admin
