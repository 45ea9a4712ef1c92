// The admin API of core/recovery, at /admin/api/v1/recovery. The node that is asked does the work.
//
//   GET   {answered:[node], silent:[node], without_leader:[group], transactions:[id],
//          lost:[{id, has_keys, loses, voters:[node], replica: null | {node, term, index,
//                 is_damaged, unreadable_entries, unreadable_state?: null | {rows, ranges}}}],
//          ways:[{action, loses}], not ranked, with the names of core/recovery/advice.h,
//          affected: see admin/operations/affected.h, or null if no group is lost,
//          repair: {state: "none" | "due" | "done" | "unknown", waits_for_acceptance,
//                   findings:[{kind, name, what, item, text, is_loss}]}}
//   POST  {repair: true} asks for a repair pass, needs the role "full", and answers 204
//   POST  {discard: id} does the same, and gives up a table or queue that has lost its record
//   POST  {accept_lost_values: true} needs the role "full", and answers {accepted:[name]}
//   POST  {accept_data_loss:[group], lost?:[machine]} needs the role "full", and answers
//         {recovered:[{id, node, index}], transactions:[id]}. The index is 0 for an empty group.
//
// A damaged state has `unreadable_state`, which is null if no row is known to be readable.
// `transactions` are the unfinished ones that involve a lost or recovered group. 409 means that
// nothing has changed. After 503, send the request again.
#pragma once

#include "admin/requests/answers.h"

namespace keelson::recovery {
class Recovery;
}

namespace keelson::admin {

api::HttpResponse serve_recovery(recovery::Recovery& recovery, const api::HttpRequest& request,
                                 const Caller& caller, Deadline deadline);

}  // namespace keelson::admin
