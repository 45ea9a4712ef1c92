// RegionNodes: the nodes behind the fault layer. Each is a cluster of its own.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"

namespace keelson::raft {
class RaftObserver;
}

namespace keelson::scenarios {

class RegionNodes {
 public:
  struct Options {
    std::vector<std::string> s3_domains;
    std::size_t s3_part_bytes_min;
    raft::RaftObserver* observer;  // It watches the first node, and may be null.
  };

  // `env` outlives this object.
  RegionNodes(Env& env, Options options)
      : env_(env), options_(std::move(options)), fibers_(env.scheduler) {}

  // Starts the region's node unless it runs, and suspends until it serves. The first node's region
  // is the empty text. A node that cannot start ends the process.
  Address address_of(const std::string& region);

 private:
  struct Started {
    explicit Started(Scheduler& scheduler) : serves(scheduler) {}

    Address address;
    Event serves;
  };

  void run_node(const std::string& region, std::size_t number);

  Env& env_;
  const Options options_;
  std::map<std::string, Started> nodes_;
  TaskGroup fibers_;
};

}  // namespace keelson::scenarios
