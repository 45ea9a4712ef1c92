// HeatApi: what is busy in the cluster, out of what every node has counted of its clients' requests
// (core/node/key_heat.h), under the names that people know.
//
//   GET keyviz/matrix    {minutes:[TIME], ranges:[{kind, name, reads:[N], writes:[N], bytes:[N]}],
//                        silent:[NODE]}: the busiest 50 ranges of keys of the last hour, a number
//                        a minute
//   GET keyviz/hotkeys   {keys:[{kind, name, key, count}], silent:[NODE]}: about how often the 100
//                        hottest objects and items were asked for in the last half hour to hour
//
// A kind is "bucket", "table" or "queue". A name is null when it was deleted. `silent` are nodes
// that gave no answer: what they were asked for is missing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "admin/cluster/cluster_view.h"
#include "admin/cluster/peer_questions.h"
#include "admin/operations/owner_names.h"
#include "core/node/key_heat.h"

namespace keelson::admin {

// What one node has counted, or all of them.
struct HeatSum {
  std::map<OwnerId, std::map<std::int64_t, Heat>> owners;  // By minute since 1970.
  std::map<Bytes, std::uint64_t> keys;

  // Of the hour up to that minute.
  void add_owners(const KeyHeat& heat, std::int64_t minute);
  void add_keys(const KeyHeat& heat);
  // As encode() wrote it. False: it is something else, and nothing was added.
  bool add(std::string_view text);
  std::string encode() const;
};

class HeatApi {
 public:
  // The references outlive this object. `heat` is what this node has counted; null: nothing.
  HeatApi(const Clock& clock, const KeyHeat* heat, const ClusterView& view, PeerQuestions& peers,
          kv::Store& store);

  api::HttpResponse matrix(const Caller& caller, Deadline deadline);
  // REQUIRES: the caller's role is full: keys may tell what nobody else should know.
  api::HttpResponse hot_keys(const Caller& caller, Deadline deadline);

 private:
  HeatSum own_owners() const;
  HeatSum own_keys() const;
  // Adds what the other nodes say; gives those that did not answer.
  std::vector<NodeId> add_others(const char* question, HeatSum& sum, const Caller& caller,
                                 Deadline deadline);

  const Clock& clock_;
  const KeyHeat* const heat_;
  const ClusterView& view_;
  PeerQuestions& peers_;
  OwnerNames names_;
};

}  // namespace keelson::admin
