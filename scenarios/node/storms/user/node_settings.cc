// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/node/storms/user/node_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kElectionSetting = "election-timeout-ms";
constexpr const char* kHeartbeatSetting = "heartbeat-ms";

template <auto Field>
void set_number(NodeConfig& config, std::uint64_t number) {
  config.*Field = number;
}

template <auto Field, typename Unit = std::chrono::milliseconds>
void set_time(NodeConfig& config, std::uint64_t count) {
  config.*Field = Unit(count);
}

// These two also fit the drawn settings that depend on theirs.
void set_election_timeout(NodeConfig& config, std::uint64_t ms) {
  const Duration timeout = std::chrono::milliseconds(ms);
  config.election_timeout = timeout;
  config.heartbeat_interval = timeout / 5;
  config.lease = std::min(config.lease, raft::lease_max(timeout));
  if (config.balance_interval > Duration::zero())
    config.balance_interval = std::max(config.balance_interval, timeout);
}

void set_segment_bytes(NodeConfig& config, std::uint64_t bytes) {
  config.wal_segment_bytes = bytes;
  config.wal_bytes_max = 4 * bytes;
  config.wal_preallocate_bytes = std::min(config.wal_preallocate_bytes, bytes);
}

struct SettingRow {
  std::string_view name;
  void (*set)(NodeConfig& config, std::uint64_t value);
  // Beyond these limits, a correct cluster would be too slow for the oracles.
  std::uint64_t least = 0;
  std::uint64_t most = std::uint64_t{1} << 32;
  bool depends_on_elections = false;
};

constexpr SettingRow kSettingRows[] = {
    {kGroupsSetting, set_number<&NodeConfig::group_count>, 1, 16},
    {kElectionSetting, set_election_timeout, 100, 5000},
    {kHeartbeatSetting, set_time<&NodeConfig::heartbeat_interval>, 5, 2500, true},
    {kLeaseSetting, set_time<&NodeConfig::lease>, 0, 4500, true},
    {"balance-interval-ms", set_time<&NodeConfig::balance_interval>, 0, 3'600'000, true},
    {"probe-timeout-ms", set_time<&NodeConfig::probe_timeout>},
    {"wal-segment-bytes", set_segment_bytes},
    {"log-bytes-max", set_number<&NodeConfig::log_bytes_max>},
    {"snapshot-chunk-bytes", set_number<&NodeConfig::snapshot_chunk_bytes>, 100},
    {"state-cache-bytes", set_number<&NodeConfig::state_cache_bytes>},
    {"scrub-interval-s", set_time<&NodeConfig::scrub_interval, std::chrono::seconds>, 0, 86'400}};

Result<const SettingRow*> find_setting(const std::string& name) {
  const std::string usual = usual_name_of_setting(name);
  std::vector<std::string> names;
  for (const SettingRow& row : kSettingRows) {
    if (row.name == usual) return &row;
    names.emplace_back(row.name);
  }
  return Error{ErrorCode::invalid_argument,
               fmt::format("the storm has no setting '{}'; {}", name, say_nearest(usual, names))};
}

// Short timeouts give a storm more elections. A slower heartbeat gets the one that the node ships.
std::uint64_t election_ms_beside(const NodeSettings& settings) {
  constexpr std::uint64_t kUsualMs = 250;
  const auto heartbeat = settings.find(kHeartbeatSetting);
  if (heartbeat == settings.end() || 2 * heartbeat->second <= kUsualMs) return kUsualMs;
  return std::max<std::uint64_t>(NodeConfig().election_timeout / std::chrono::milliseconds(1),
                                 2 * heartbeat->second);
}

}  // namespace

std::string usual_name_of_setting(std::string_view name) {
  std::string usual = to_lower(without_margins(name));
  std::ranges::replace(usual, '_', '-');
  return usual;
}

Result<NodeSettings> checked_settings(const NodeSettings& given) {
  NodeSettings settings;
  bool depends_on_elections = false;
  for (const auto& [name, value] : given) {
    TRY(const SettingRow* const row, find_setting(name));
    if (value < row->least || value > row->most)
      return wrong(row->name, fmt::format("must be {} to {} in a storm", row->least, row->most));
    settings[std::string(row->name)] = value;
    depends_on_elections = depends_on_elections || row->depends_on_elections;
  }
  if (depends_on_elections) settings.try_emplace(kElectionSetting, election_ms_beside(settings));
  NodeConfig config = scenario_config(1, 1);
  config.node_id = NodeId(1);
  apply_settings(settings, config);
  TRY(validate(config));
  return settings;
}

void apply_settings(const NodeSettings& settings, NodeConfig& config) {
  for (const SettingRow& row : kSettingRows) {
    const auto found = settings.find(std::string(row.name));
    if (found != settings.end()) row.set(config, found->second);
  }
}

}  // namespace keelson::scenarios
