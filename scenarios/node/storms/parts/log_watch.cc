#include "scenarios/node/storms/parts/log_watch.h"

#include <algorithm>

#include "core/kv/command.h"
#include "core/raft/messages.h"

namespace keelson::scenarios {

LogWatch::LogWatch(const NodeConfig& config) {
  for (GroupId group(0); group.value < config.group_count; group = group.next()) {
    for (const auto& [id, address] : config.peers) groups_[group].members[id] = {};
  }
}

void LogWatch::on_applied(const sim::Machine&, GroupId group, const raft::Entry& entry) {
  if (entry.index <= seen_[group]) return;
  seen_[group] = entry.index;
  if (raft::is_configuration(entry.kind)) {
    const auto configuration = raft::decode_configuration(entry.data);
    CHECK(configuration.has_value());
    groups_[group] = *configuration;
  }
  if (entry.kind != raft::EntryKind::command) return;
  const auto stamped = kv::decode_command(entry.data);
  if (!stamped) return;
  latest_stamp_ = std::max(latest_stamp_, stamped->stamp.at);
  const auto* const change = std::get_if<kv::ChangeShards>(&stamped->command);
  if (change != nullptr && change->version == shards_.version())
    (void)shards_.apply(change->change);
}

}  // namespace keelson::scenarios
