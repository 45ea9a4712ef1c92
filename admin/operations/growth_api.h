// The admin API of automatic placement (core/placement), below /admin/api/v1/growth. Changes need
// the role "full". They answer 204, or 409 with the reason.
//
//   GET  ""              {on, repair_paused, balance_paused, replicas, lost_after_ms,
//                         groups_per_machine, split_bytes, split_load_us,
//                         machines:[{id, zone, rack, state: up|silent|lost, leaving, groups, leads,
//                                    bytes|null, free_bytes|null, percent_full|null}],
//                         groups:[{id, leader|null, voters, learners, bytes|null, pinned}],
//                         tasks:[{number, rule, state: open|done|cancelled, group, from|null,
//                                 to|null, source|null, text, begun_at, ended_at|null}],
//                         waits:[text]}
//   PUT  ""              {on?, repair_paused?, balance_paused?, replicas?, lost_after_ms?,
//                         groups_per_machine?, split_bytes?, split_load_us?}
//   PUT  /machines/{n}   {zone?, rack?, leaving?}
//   PUT  /groups/{g}     {pinned}
//   POST /undo           {task}
#pragma once

#include <string_view>

#include "admin/requests/answers.h"

namespace keelson::placement {
class Placement;
}

namespace keelson::admin {

// `rest` is the path behind "/admin/api/v1/growth": empty, or with its slash.
api::HttpResponse serve_growth(placement::Placement& placement, const api::HttpRequest& request,
                               const Caller& caller, std::string_view rest, Deadline deadline);

}  // namespace keelson::admin
