// keelsonctl backup and restore: files, and the directories of a new cluster.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/raft/types.h"
#include "tools/ctl/admin_client.h"

namespace keelson::ctl {

struct BackupOptions {
  std::string out;          // "-" is standard output.
  bool is_partial = false;  // Leaves out groups that have no majority.
  bool json = false;
};

// Takes a backup of the node that `client` asks, checks it while it is written, makes it durable,
// and gives it its name only then. Asks again for a while when the node does not answer, or finds
// no leader. Returns the exit code.
int take_backup(Scheduler& scheduler, AdminClient& client, const BackupOptions& options);

// What is in the file, after checking all of it. Returns the exit code.
int show_backup(const std::string& from, bool json);

// Shows what the directory of a node has; with a name for it, makes a cluster of its own of it
// (admin/backup/go_on_alone.h). Runs a loop of its own. Returns the exit code.
int go_on_alone(NodeId node, const std::string& directory, const std::string& cluster_id);

struct RestoreOptions {
  std::string from;  // "-" is standard input.
  std::string cluster_id;
  std::map<NodeId, std::string> directories;  // Of the new nodes.
  // With these two, the cluster has placement, and the directories may be only some of its own.
  std::set<NodeId> machines;
  std::optional<std::size_t> replicas;
  bool json = false;
};

// Makes the directories of a new cluster: all of them, or none when anything is wrong with the file
// or with a directory. Runs a loop of its own. Returns the exit code.
int restore_backup(const RestoreOptions& options);

}  // namespace keelson::ctl
