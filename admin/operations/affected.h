// Names the buckets, tables and queues that have keys in some groups. It reads the catalogues from
// the states and logs of the best replicas, so it works when a catalogue's own group is down.
#pragma once

#include <boost/json/fwd.hpp>
#include <set>

#include "core/recovery/recovery.h"

namespace keelson::admin {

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
