// The longer scripts that the rows of catalogue.cc name, by the file that has them.
#pragma once

#include "scenarios/node/storms/script.h"

namespace keelson::scenarios::scripts {

// leaders.cc
void split_votes(ClusterScript& s);
void without_leader(ClusterScript& s);
// probe_bounds.cc
void probe_bounds(ClusterScript& s);
// disks.cc
void lost_disks(ClusterScript& s);
void lost_writes(ClusterScript& s);
void last_copy(ClusterScript& s);
// deleted_space.cc
void deleted_space(ClusterScript& s);
void full_disks(ClusterScript& s);
// two_clusters.cc
void foreign_directory(ClusterScript& s);
void bootstrap_again(ClusterScript& s);
// members.cc
void wandering_groups(ClusterScript& s);
void s3_upgrade(ClusterScript& s);
// lost_majority.cc
void lost_majority(ClusterScript& s);
// liveness.cc
void liveness(ClusterScript& s);
// calm_runs.cc
void calm_requests(ClusterScript& s);
void calm_tours(ClusterScript& s);
// planned_operations.cc
void planned_operations(ClusterScript& s);
// lost_settings.cc
void lost_settings(ClusterScript& s);
// restored_cluster.cc
void restored_cluster(ClusterScript& s);
// watched_cluster.cc
void watched_cluster(ClusterScript& s);

// growth.cc
struct GrowthStory {
  enum class Fate { stays, is_lost, leaves };
  enum class Groups { fixed, follow_machines, follow_load };

  std::size_t founders = 3;
  std::size_t joiners = 0;
  bool has_zones = false;
  Fate fate = Fate::stays;  // This happens to one founder.
  Groups groups = Groups::fixed;
  bool has_small_disk = false;  // The last joiner has room for one group.
  std::size_t cores = 1;
};

std::function<void(ClusterScript&)> growth(const GrowthStory& story);

}  // namespace keelson::scenarios::scripts
