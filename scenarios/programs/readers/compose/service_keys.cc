// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/service_keys.h"

#include <fmt/format.h>

#include "scenarios/programs/readers/compose/values.h"

namespace keelson::compose {

namespace {

constexpr std::string_view kKeysWithEffect =
    "build cap_add cap_drop command configs container_name cpu_period cpu_quota cpus cpuset "
    "depends_on deploy dns dns_opt dns_search domainname entrypoint env_file environment expose "
    "extends extra_hosts group_add healthcheck hostname image init links mem_limit networks "
    "pids_limit ports post_start pre_stop privileged profiles pull_policy read_only restart scale "
    "secrets security_opt stdin_open stop_grace_period stop_signal sysctls tmpfs tty ulimits user "
    "volumes volumes_from working_dir";

// These concern the engine or the world outside, or how containers share a computer.
constexpr std::string_view kKeysWithoutEffect =
    "annotations attach blkio_config cgroup cgroup_parent cpu_count cpu_percent cpu_rt_period "
    "cpu_rt_runtime cpu_shares develop device_cgroup_rules isolation label_file labels logging "
    "mac_address mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj "
    "platform runtime shm_size storage_opt userns_mode";

constexpr std::string_view kRefusedKeys =
    "credential_spec devices external_links gpus models pre_start provider "
    "use_api_socket";

// Only their values that keep a container to itself are supported.
constexpr std::string_view kNamespaceKeys = "ipc network_mode pid uts";

bool is_unset(const Node& node) {
  return node.items.empty() && (node.text.empty() || node.text == "false");
}

Result<void> check_namespaces(const Node& service) {
  for (const std::string& key : split_at(kNamespaceKeys, ' ')) {
    const std::string& value = service[key].text;
    if (value.empty() || value == "bridge" || value == "default" || value == "private" ||
        value == "shareable" || value == "none") {
      continue;
    }
    return service[key].error(
        fmt::format("'{}: {}' is not supported: each service is a machine of its own", key, value));
  }
  return {};
}

Result<void> check_volume(const Node& volume) {
  const std::string& type = volume["type"].text;
  if (type != "bind" && type != "volume" && type != "tmpfs") {
    return volume["type"].error(fmt::format("'type: {}' is not supported in 'volumes'", type));
  }
  const Node& subpath = volume["volume"]["subpath"];
  if (!is_unset(subpath)) return refusal(subpath, "is not supported");
  return {};
}

}  // namespace

std::string service_keys() {
  return fmt::format("{} {} {} {}", kKeysWithEffect, kKeysWithoutEffect, kRefusedKeys,
                     kNamespaceKeys);
}

Result<void> check_supported(const Node& service) {
  for (const std::string& key : split_at(kRefusedKeys, ' ')) {
    if (!is_unset(service[key])) return refusal(service[key], "is not supported");
  }
  const Node& devices = service["deploy"]["resources"]["reservations"]["devices"];
  if (!is_unset(devices)) return refusal(devices, "is not supported");
  TRY(check_namespaces(service));
  for (const Node& network : service["networks"].items) {
    for (const char* const key : {"ipv6_address", "link_local_ips"}) {
      if (is_unset(network[key])) continue;
      return refusal(network[key],
                     "is not supported: a container has one IPv4 address on each network");
    }
  }
  for (const Node& volume : service["volumes"].items) TRY(check_volume(volume));
  return {};
}

}  // namespace keelson::compose
