// RegionMap: says which node has the tables, queues and topics of a region.
//
// The first node has all buckets. It also has the first region to get a table, and the first to get
// a queue or a topic. So a program that keeps to one region needs one node, whichever region it is.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "core/aws_faults/call.h"

namespace keelson::aws_faults {

class RegionMap {
 public:
  // `usual` stands for the region of a request that names none.
  explicit RegionMap(std::string usual) : usual_(std::move(usual)) {}

  // Returns the call's region if that needs a node of its own, and otherwise an empty text.
  std::string place(const Call& call);
  // True if the call makes a topic or a bucket send to a queue or topic of another node.
  bool links_two_nodes(const Call& call) const;

 private:
  const std::string usual_;
  std::string first_with_tables_;
  std::string first_with_queues_;
  std::set<std::string> others_with_queues_;
};

}  // namespace keelson::aws_faults
