// The admin API of core/recovery, at /admin/api/v1/recovery. The node that is asked does the work.
//
//   GET   {answered:[node], silent:[node], without_leader:[group], transactions:[id],
//          lost:[{id, has_keys, loses, voters:[node], replica: null | {node, term, index,
//                 is_damaged, unreadable_entries, unreadable_state?: null | {rows, ranges}},
//                 founder, new_voters:[node], need_snapshots:[node],
//                 greatest_loss: null | {rows, ranges}, is_being_measured, plan}],
//          rooms:[{node, needed_bytes, free_bytes, restarts}], obstacle: null | text,
//          snapshots:[{group, node, received_bytes}], those that are on their way,
//          ways:[{action: "start_nodes" | "recover" | "restore", loses}], not ranked,
//          affected: see below, or null if no group is lost,
//          repair: {state: "none" | "due" | "done" | "unknown", waits_for_acceptance,
//                   findings:[{kind, name, what, item, text, is_loss}]}}
//   POST  {repair: true} asks for a repair pass, needs the role "full", and answers 204
//   POST  {discard: id} does the same, and gives up a table or queue that has lost its record
//   POST  {accept_lost_values: true} needs the role "full", and answers {accepted:[name]}
//   POST  {accept_data_loss:[group], lost?:[machine], plan?:[plan]} needs the role "full", and
//         answers {recovered:[{id, node, index}], transactions:[id]}. The index is 0 for an empty
//         group. With `plan`, it loses no more than those plans have shown.
//
// core/recovery/plan.h explains the fields and the values of `loses`; a restore loses
// "since_backup". `greatest_loss` is null if damage may cost any row.
// A damaged state has `unreadable_state`, which is null if no row is known to be readable.
// `transactions` are the unfinished ones that involve a lost or recovered group. 409 means that
// nothing is lost, and that a repetition is of no use. After 503, send the request again.
#pragma once

#include <boost/json/fwd.hpp>
#include <set>

#include "admin/requests/answers.h"
#include "core/recovery/recovery.h"

namespace keelson::recovery {
class Recovery;
}

namespace keelson::admin {

api::HttpResponse serve_recovery(recovery::Recovery& recovery, const api::HttpRequest& request,
                                 const Caller& caller, Deadline deadline);

// Names the buckets, tables and queues that have keys in some groups. It reads the catalogues from
// the states and logs of the best replicas, so it works when a catalogue's own group is down.
// Returns {buckets, tables, queues, catalogues, unknown, unsearched}, each a list of names.
// `catalogues` says which of the lists "buckets", "tables", "queues", "topics" and "users" these
// groups hold themselves. `unknown` names the lists that have no replica. A bucket is also affected
// if a copy in it shares bytes in these groups; `unsearched` names the buckets for which there was
// no time to find that out. Errors: unavailable.
Result<boost::json::object> affected_by(const std::set<GroupId>& groups,
                                        recovery::Recovery& recovery,
                                        const recovery::Survey& survey, const kv::ShardMap& map,
                                        Deadline deadline);

}  // namespace keelson::admin
