#include "scenarios/node/storms/parts/log_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/command.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"

namespace keelson::scenarios {

LogWatch::LogWatch(RunContext& context, const NodeConfig& config) : context_(context) {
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

void LogWatch::on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                        std::uint64_t digest) {
  if (sealed_.contains(group) && index < raft::first_index_of(raft::Epoch(1))) return;
  if (digests_.try_emplace({group, index}, digest).first->second == digest) return;
  context_.fail("agreement", "replicas differ",
                fmt::format("{} has another state of {} than its peers at index {}", machine.name(),
                            to_string(group), index.value));
}

}  // namespace keelson::scenarios
