// The admin API of core/recovery, at /admin/api/v1/recovery. The node that is asked does the work.
//
//   GET   {answered:[node], silent:[node], without_leader:[group], transactions:[id],
//          lost:[{id, has_keys, voters:[node], replica: {node, term, index} | null}],
//          affected: see admin/affected.h, or null if no group is lost}
//   POST  {accept_data_loss:[group], lost?:[machine]} needs the role "full", and answers
//         {recovered:[{id, node, index}], transactions:[id]}. The index is 0 for an empty group.
//
// `transactions` are the unfinished ones that involve a lost or recovered group. 409 means that
// nothing has changed. After 503, send the request again.
#pragma once

#include "admin/answers.h"

namespace keelson::recovery {
class Recovery;
}

namespace keelson::admin {

api::HttpResponse serve_recovery(recovery::Recovery& recovery, const api::HttpRequest& request,
                                 const Caller& caller, Deadline deadline);

}  // namespace keelson::admin
