// Tested by tests/scenarios/compose/test_containers.py, tests/scenarios/compose/test_privileges.py
// and tests/scenarios/compose/test_resource_keys.py.
#include "scenarios/programs/readers/compose/translation.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "core/base/number.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/programs/description/dependencies.h"
#include "scenarios/programs/description/sizes.h"
#include "scenarios/programs/readers/compose/addresses.h"
#include "scenarios/programs/readers/compose/replica.h"
#include "scenarios/programs/readers/compose/service_keys.h"
#include "scenarios/programs/readers/compose/supervision.h"
#include "scenarios/programs/readers/compose/values.h"
#include "scenarios/programs/readers/compose/yaml.h"
#include "sim/kernel/resources.h"

namespace keelson::compose {

namespace {

using packaged::kMaxProcessors;
using packaged::Resources;

constexpr std::size_t kMaxContainers = 200;

std::string image_name_of(const Node& service, const Node& document) {
  const std::string& name = service["image"].text;
  return name.empty() ? document["name"].text + "-" + service.key : name;
}

// Returns the service that builds the image, which need not be the one that uses it. Null: none.
const Node* builder_of(const std::string& image, const Node& document) {
  for (const Node& service : document["services"].items) {
    if (!service["build"].is_null() && image_name_of(service, document) == image) return &service;
  }
  return nullptr;
}

std::string how_to_supply(const std::string& name, const Project& project) {
  const std::string file = images::Reference::parse(name).value_or(images::Reference{}).file_stem();
  const std::string archive = fmt::format("{}.tar", (project.folder / "images" / file).string());
  const Node* const builder = builder_of(name, project.document);
  if (builder == nullptr) {
    return fmt::format(
        "  docker pull {0}\nor, without a container engine:\n"
        "  mkdir -p {1} && skopeo copy docker://{0} oci-archive:{2}",
        name, (project.folder / "images").string(), archive);
  }
  return fmt::format(
      "  docker compose -f {} build {}\nand, to use it without a container engine:\n"
      "  mkdir -p {} && docker save -o {} {}",
      project.file, builder->key, (project.folder / "images").string(), archive, name);
}

// The error names every image that is missing, so that the user can get them all at once.
Result<std::map<std::string, images::Image>> find_images(const Project& project,
                                                         images::ImageStore& store) {
  std::map<std::string, images::Image> found;
  std::set<std::string> seen;
  std::string missing;
  for (const Node& service : project.document["services"].items) {
    const std::string name = image_name_of(service, project.document);
    if (!seen.insert(name).second) continue;
    const std::string& policy = service["pull_policy"].text;
    const bool may_pull = builder_of(name, project.document) == nullptr && policy != "never";
    Result<images::Image> image = store.find(name, may_pull);
    const Node& place = service["image"].is_null() ? service["build"] : service["image"];
    if (image) {
      found.emplace(name, *std::move(image));
    } else if (image.error().code != ErrorCode::not_found) {
      return place.error(fmt::format("cannot use the image '{}': {}", name, image.error().message));
    } else {
      const std::string what = fmt::format("the image '{}' was not found. Get it with:\n{}{}", name,
                                           how_to_supply(name, project), image.error().message);
      missing += (missing.empty() ? "" : "\n") + place.error(what).message;
    }
  }
  if (!missing.empty()) return images::invalid(missing);
  return found;
}

Result<std::uint32_t> replica_count(const Node& service) {
  const Node& given = service["scale"].is_null() ? service["deploy"]["replicas"] : service["scale"];
  if (given.is_null()) return 1;
  TRY(const std::uint32_t count, as_count(given));
  if (count > 1 && !service["container_name"].is_null()) {
    return refusal(given, "must be 1 for a service with a 'container_name'");
  }
  return count;
}

Result<void> check_service(const Node& service) {
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  if (service.key.empty() || service.key.find_first_not_of(kLetters) != std::string::npos) {
    return refusal(service,
                   "is not a valid name of a service: use letters, digits, '.', '_' and '-'");
  }
  TRY(check_keys(service["x-keelson"], "faults ready replica_group"));
  return check_supported(service);
}

Result<Replicas> make_replicas(const Project& project, images::ImageStore& store) {
  const Node& services = project.document["services"];
  for (const Node& service : services.items) TRY(check_service(service));
  TRY(const auto images_by_name, find_images(project, store));
  Replicas replicas;
  std::set<std::string> names;
  for (const Node& service : services.items) {
    TRY(const std::uint32_t count, replica_count(service));
    if (replicas.size() + count > kMaxContainers) {
      return service.error(fmt::format("a system may have at most {} containers", kMaxContainers));
    }
    const std::string image = image_name_of(service, project.document);
    for (std::uint32_t number = 1; number <= count; ++number) {
      const std::string name = count == 1 ? service.key : fmt::format("{}-{}", service.key, number);
      if (!names.insert(name).second)
        return service.error(fmt::format("two containers are called '{}'", name));
      replicas.push_back({service, number, image, images_by_name.at(image)});
      replicas.back().host.name = name;
    }
  }
  if (replicas.empty()) return refusal(services, "has no container to run");
  return replicas;
}

Result<Words> command_line_of(const Replica& replica) {
  const Node& entrypoint = replica.service["entrypoint"];
  const Node& command = replica.service["command"];
  Words words = entrypoint.is_null() ? replica.image.config.entrypoint : texts_of(entrypoint);
  if (words == Words{""}) words.clear();
  // The image's command is meant for the image's entrypoint.
  const bool uses_default = entrypoint.is_null() && command.is_null();
  const Words arguments = uses_default ? replica.image.config.command : texts_of(command);
  words.insert(words.end(), arguments.begin(), arguments.end());
  if (words.empty())
    return refusal(replica.service, "needs a 'command', because its image has none");
  return words;
}

Result<void> set_process(Replica& replica) {
  const Node& service = replica.service;
  const images::ImageConfig& config = replica.image.config;
  packaged::Program& program = replica.host.program;
  program.environment = config.environment;
  program.environment["HOSTNAME"] = replica.container.host_name;
  for (const Node& variable : service["environment"].items) {
    program.environment[variable.key] = variable.text;
    if (variable.is_null()) program.environment.erase(variable.key);
  }
  for (const std::string& user : {config.user, service["user"].text}) {
    if (!user.empty()) program.user = user;
  }
  for (const std::string& folder : {config.working_directory, service["working_dir"].text}) {
    if (!folder.empty()) program.working_directory = folder;
  }
  TRY(const Words words, command_line_of(replica));
  replica.host.services.push_back(
      {.name = "", .program = programs::command_on(replica.host, words)});
  return {};
}

std::vector<packaged::Hook> hooks_of(const Node& list) {
  std::vector<packaged::Hook> hooks;
  for (const Node& item : list.items) {
    hooks.push_back({.command = texts_of(item["command"]),
                     .user = item["user"].text,
                     .working_directory = item["working_dir"].text,
                     .is_privileged = item["privileged"].text == "true"});
    for (const Node& variable : item["environment"].items) {
      if (!variable.is_null()) hooks.back().environment[variable.key] = variable.text;
    }
  }
  return hooks;
}

Result<void> set_container_options(Replica& replica) {
  const Node& service = replica.service;
  packaged::Container& container = replica.container;
  container.extra_groups = texts_of(service["group_add"]);
  container.post_start = hooks_of(service["post_start"]);
  container.pre_stop = hooks_of(service["pre_stop"]);
  Node signal = service["stop_signal"];
  if (signal.is_null()) {
    signal = service.make_text(replica.image.config.stop_signal);
    signal.key = "stop_signal";
  }
  if (!signal.text.empty()) {
    TRY(container.stop_signal, as_signal(signal));
  }
  TRY(const bool has_terminal, as_flag(service["tty"]));
  TRY(const bool has_input, as_flag(service["stdin_open"]));
  container.keeps_input_open = has_terminal || has_input;
  if (const Node& faults = service["x-keelson"]["faults"]; !faults.is_null()) {
    TRY(replica.host.has_faults, as_flag(faults));
  }
  return {};
}

Result<void> check_start_order(const Replicas& replicas) {
  programs::System system;
  for (const Replica& replica : replicas) system.machines.push_back(replica.host);
  const std::optional<programs::DependencyError> error = programs::check_dependencies(system);
  if (!error) return {};
  const auto is_blamed = [&](const Replica& each) { return each.host.name == error->machine; };
  const Node& service = std::ranges::find_if(replicas, is_blamed)->service;
  return refusal(service["depends_on"], "makes a cycle: " + error->message);
}

programs::Host finished_host(const Replica& replica) {
  programs::Host host = replica.host;
  host.replica_group = replica.service["x-keelson"]["replica_group"].text;
  host.image_digest = replica.image.digest;
  programs::Service& service = host.services.front();
  host.program.container = std::make_shared<const packaged::Container>(replica.container);
  packaged::Container entered = replica.container;
  entered.role = replica.service["init"].text == "true" ? packaged::Role::entrypoint_under_init
                                                        : packaged::Role::entrypoint;
  service.program.container = std::make_shared<const packaged::Container>(std::move(entered));
  if (service.check) service.check->command.container = host.program.container;
  return host;
}

// In the order of their numbers.
constexpr std::string_view kCapabilityNames =
    "chown dac_override dac_read_search fowner fsetid kill setgid setuid setpcap linux_immutable "
    "net_bind_service net_broadcast net_admin net_raw ipc_lock ipc_owner sys_module sys_rawio "
    "sys_chroot sys_ptrace sys_pacct sys_admin sys_boot sys_nice sys_resource sys_time "
    "sys_tty_config mknod lease audit_write audit_control setfcap mac_override mac_admin syslog "
    "wake_alarm block_suspend audit_read perfmon bpf checkpoint_restore";

// Docker gives a container these 14.
constexpr std::uint64_t kDefaultCapabilities = 0xa80425fb;

struct CapabilityList {
  std::uint64_t named = 0;
  bool has_all = false;
};

Result<CapabilityList> as_capabilities(const Node& list) {
  const Words names = split_at(kCapabilityNames, ' ');
  CapabilityList found;
  for (const Node& item : list.items) {
    std::string name = in_lower_case(item.text);
    if (name.starts_with("cap_")) name.erase(0, 4);
    const auto known = std::ranges::find(names, name);
    if (name == "all") {
      found.has_all = true;
    } else if (known != names.end()) {
      found.named |= std::uint64_t{1} << (known - names.begin());
    } else {
      return refusal(item, fmt::format("has '{}', which is no capability", item.text));
    }
  }
  return found;
}

Result<void> set_sysctl(const Node& setting, packaged::Container& container) {
  std::string path = setting.key;
  std::ranges::replace(path, '.', '/');
  std::string value = setting.text;
  std::ranges::replace(value, ' ', '\t');
  Words numbers = split_at(value, '\t');
  std::erase(numbers, "");
  // The kernel reads those that have a default.
  if (const auto known = container.sysctls.find(path); known != container.sysctls.end()) {
    const auto is_number = [](const std::string& text) {
      return parse_number<std::uint32_t>(text).has_value();
    };
    if (numbers.size() != split_at(known->second, '\t').size() ||
        !std::ranges::all_of(numbers, is_number)) {
      return refusal(setting, fmt::format("must be like '{}'", known->second));
    }
  }
  container.sysctls[path] = value;
  return {};
}

// What the processes of a container may do: `cap_add`, `cap_drop`, `privileged`, `security_opt`
// and `sysctls`.
Result<void> set_privileges(Replica& replica) {
  const Node& service = replica.service;
  packaged::Container& container = replica.container;
  TRY(const CapabilityList added, as_capabilities(service["cap_add"]));
  TRY(const CapabilityList dropped, as_capabilities(service["cap_drop"]));
  const std::uint64_t base = added.has_all     ? UINT64_MAX
                             : dropped.has_all ? 0
                                               : kDefaultCapabilities;
  container.capabilities = (base & ~dropped.named) | (added.has_all ? 0 : added.named);
  if (service["privileged"].text == "true") container.capabilities = UINT64_MAX;
  for (const Node& option : service["security_opt"].items) {
    container.gains_no_privileges |=
        option.text.starts_with("no-new-privileges") && !option.text.ends_with("false");
  }
  for (const Node& setting : service["sysctls"].items) TRY(set_sysctl(setting, container));
  return {};
}

// Returns the key below deploy.resources.limits, or else the service's older key.
const Node& limit_of(const Node& service, std::string_view key, std::string_view older_key) {
  const Node& limit = service["deploy"]["resources"]["limits"][key];
  return limit.is_null() ? service[older_key] : limit;
}

// Docker takes 0 and -1 for no limit.
bool sets_limit(const Node& node) {
  return !node.is_null() && node.text != "-1" && programs::parse_size(node.text) != 0;
}

// Returns thousandths of a processor, or 0 for no limit.
Result<std::uint64_t> read_quota(const Node& service) {
  if (const Node& cpus = limit_of(service, "cpus", "cpus"); !cpus.is_null()) {
    const auto thousandths = programs::parse_thousandths(cpus.text);
    if (!thousandths) return refusal(cpus, "must be a number of processors such as 2 or 0.5");
    return *thousandths;
  }
  // A quota in any other form than microseconds has no effect.
  constexpr std::uint32_t kDefaultPeriod = 100'000;
  const std::uint64_t quota = parse_number<std::uint32_t>(service["cpu_quota"].text).value_or(0);
  const std::uint32_t period = parse_number<std::uint32_t>(service["cpu_period"].text).value_or(0);
  return quota * 1000 / (period != 0 ? period : kDefaultPeriod);
}

Result<void> read_cpuset(const Node& node, Resources& resources) {
  if (node.is_null() || (node.is_scalar() && node.text.empty())) return {};
  for (const std::string& range : split_at(node.text, ',')) {
    const Words ends = split_at(range, '-');
    const auto first = parse_number<std::uint32_t>(ends.front());
    const auto last = parse_number<std::uint32_t>(ends.back());
    if (ends.size() > 2 || !first || !last || *first > *last || *last >= kMaxProcessors) {
      return refusal(node, "must list processors below 1024, such as 0-3 or 0,2");
    }
    for (std::uint32_t each = *first; each <= *last; ++each) resources.cpuset.set(each);
    resources.processors = std::max(resources.processors, *last + 1);
  }
  return {};
}

// The machine gets the processors that it takes to use the quota and the set.
Result<void> read_processors(const Node& service, Resources& resources) {
  TRY(const std::uint64_t wanted, read_quota(service));
  if (wanted > 0) {
    const auto quota = std::min(wanted, std::uint64_t{kMaxProcessors} * 1000);
    resources.processor_quota = static_cast<std::uint32_t>(quota);
    resources.processors = (*resources.processor_quota + 999) / 1000;
  }
  return read_cpuset(service["cpuset"], resources);
}

Result<std::uint64_t> as_ulimit(const Node& node) {
  const auto number = node.text == "-1" ? UINT64_MAX : parse_number(node.text);
  if (!number) return refusal(node, "must be a whole number, or -1 for no limit");
  return *number;
}

Result<void> read_ulimits(const Node& ulimits, Resources& resources) {
  // They are in the order of their numbers, from RLIMIT_CPU on.
  constexpr std::string_view kNames =
      "cpu fsize data stack core rss nproc nofile memlock as locks sigpending msgqueue nice rtprio "
      "rttime";
  TRY(check_keys(ulimits, kNames));
  const Words names = split_at(kNames, ' ');
  for (const Node& node : ulimits.items) {
    if (node.key.starts_with("x-")) continue;
    if (node.is_map() && (node["soft"].is_null() || node["hard"].is_null())) {
      return refusal(node, "needs both 'soft' and 'hard'");
    }
    TRY(const std::uint64_t soft, as_ulimit(node.is_map() ? node["soft"] : node));
    TRY(std::uint64_t hard, as_ulimit(node.is_map() ? node["hard"] : node));
    if (soft > hard) return refusal(node, "has a soft limit above its hard limit");
    const auto resource = static_cast<int>(std::ranges::find(names, node.key) - names.begin());
    constexpr std::uint64_t kMaxFiles = 1 << 20;  // It is /proc/sys/fs/nr_open.
    if (resource == RLIMIT_NOFILE && soft < 3) {
      return refusal(node, "must allow the three standard streams");
    }
    if (resource == RLIMIT_NOFILE) hard = std::min(hard, kMaxFiles);
    resources.limits[resource] = {std::min(soft, hard), hard};
  }
  return {};
}

// The keys of a service that give its container processors, memory and limits.
Result<Resources> read_resources(const Node& service) {
  Resources resources;
  TRY(read_processors(service, resources));
  if (const Node& memory = limit_of(service, "memory", "mem_limit"); sets_limit(memory)) {
    resources.memory = programs::parse_size(memory.text);
    if (resources.memory.value_or(0) < programs::kLeastMemory) {
      return refusal(memory, "must be a size of at least 6m, such as 512m or 2g");
    }
  }
  if (const Node& threads = limit_of(service, "pids", "pids_limit"); sets_limit(threads)) {
    TRY(resources.max_threads, as_count(threads));
  }
  TRY(read_ulimits(service["ulimits"], resources));
  return resources;
}

}  // namespace

Result<Translation> translate(const Project& project, images::ImageStore& store) {
  TRY(Replicas replicas, make_replicas(project, store));
  TRY(assign_addresses(project.document, replicas));
  for (Replica& replica : replicas) {
    TRY(replica.host.program.resources, read_resources(replica.service));
    TRY(set_process(replica));
    TRY(set_container_options(replica));
    TRY(set_privileges(replica));
  }
  TRY(set_supervision(replicas));
  TRY(check_start_order(replicas));
  Translation translation;
  TRY(translation.bind_sources, mount_volumes(project, replicas));
  programs::System& system = translation.system;
  for (const Replica& replica : replicas) {
    system.machines.push_back(finished_host(replica));
    translation.image_digests[replica.image_name] = replica.image.digest;
  }
  system.antithesis.is_on = true;
  system.about =
      "Nothing crashes, and every service is up and healthy again after the fault phase.";
  // A correct program may answer these faults by abort(), or needs a replica to recover from them.
  // They would break the promises that hold without any settings, so a file has to ask for them.
  std::erase_if(system.faults, [](const std::string& fault) {
    return scenarios::fault_named(fault).has(scenarios::FaultRow::fails_disk);
  });
  allow_time_to_start(replicas, system);
  return translation;
}

}  // namespace keelson::compose
