// Tested by tests/scenarios/aws/test_scenario_files.py and tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/programs/readers/compose/emulators.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/aws_faults/fault.h"
#include "core/base/number.h"
#include "scenarios/programs/description/aws_settings.h"
#include "scenarios/programs/readers/compose/project.h"
#include "scenarios/programs/readers/compose/values.h"
#include "scenarios/programs/readers/compose/volumes.h"

namespace keelson::compose {

namespace {

// A part of the image's name, and the port on which that emulator listens by default.
constexpr std::pair<std::string_view, std::uint16_t> kEmulators[] = {
    {"localstack", 4566}, {"minio", 9000}, {"dynamodb-local", 8000}, {"elasticmq", 9324}};

Result<void> add_emulator_ports(const Node& name, const Node& service, programs::AwsSettings& aws) {
  const std::string& image = service["image"].text;
  const auto* const emulator = std::ranges::find_if(
      kEmulators, [&](const auto& each) { return image.contains(each.first); });
  if (emulator == std::end(kEmulators)) {
    return refusal(name, fmt::format("has '{}', whose image is not LocalStack, MinIO, DynamoDB "
                                     "Local or ElasticMQ",
                                     name.text));
  }
  aws.ports.insert(emulator->second);
  for (const char* const key : {"ports", "expose"}) {
    for (const Node& entry : service[key].items) {
      const std::string& text = entry.is_map() ? entry["target"].text : entry.text;
      const std::string target = split_at(text.substr(text.rfind(':') + 1) + "/", '/').front();
      const std::uint16_t port = parse_number<std::uint16_t>(target).value_or(0);
      if (port != 0) aws.ports.insert(port);
      const Words parts = split_at(entry.text, ':');
      const auto published = parse_number<std::uint16_t>(
          parts.size() > 1 ? parts[parts.size() - 2] : entry["published"].text);
      if (published && *published != 0) aws.published_ports.insert(*published);
    }
  }
  return {};
}

void add_emulator_names(const Node& service, programs::AwsSettings& aws) {
  Words names = {service.key, service["container_name"].text, service["hostname"].text};
  for (const Node& network : service["networks"].items) {
    for (const Node& alias : network["aliases"].items) names.push_back(alias.text);
  }
  for (const std::string& name : names) {
    if (!name.empty() && std::ranges::count(aws.aliases, name) == 0) aws.aliases.push_back(name);
  }
}

void drop_references(const std::string& name, Node& service, programs::AwsSettings& aws) {
  if (Node* const dependencies = service.find("depends_on")) dependencies->erase(name);
  for (const Node& link : service["links"].items) {
    const Words parts = split_at(link.text, ':');
    if (parts.size() > 1 && parts[0] == name) aws.aliases.push_back(parts[1]);
  }
}

using MountedFiles = std::map<std::string, std::string>;

// They run in this order. The last folder is that of LocalStack before version 2.
constexpr const char* kScriptFolders[] = {
    "/etc/localstack/init/boot.d/", "/etc/localstack/init/start.d/",
    "/etc/localstack/init/ready.d/", "/docker-entrypoint-initaws.d/"};
// LocalStack's own state and Docker's socket are of no use to a script.
constexpr const char* kUnusedFolders[] = {"/var/lib/localstack/", "/tmp/localstack/", "/var/run/",
                                          "/run/"};
constexpr std::uint64_t kMaxMountedFileBytes = std::uint64_t{256} << 20;

struct EmulatorMount {
  const Node& place;
  std::string target;  // It ends in a slash, even for a file.
  std::string source;  // Empty: it has `content` instead.
  std::string content = {};
};

std::vector<EmulatorMount> mounts_of_emulator(const Project& project, const Node& service) {
  const auto target_of = [](const Node& use) {
    return (images::Path("/") / use["target"].text / "").lexically_normal().string();
  };
  std::vector<EmulatorMount> mounts;
  for (const Node& volume : service["volumes"].items) {
    const std::string target = target_of(volume);
    const auto has_it = [&](const char* folder) { return target.starts_with(folder); };
    if (volume["type"].text != "bind" || std::ranges::any_of(kUnusedFolders, has_it)) continue;
    mounts.push_back({volume, target, volume["source"].text});
  }
  for (const Node& use : service["configs"].items) {
    const Node& declared = project.document["configs"][use["source"].text];
    mounts.push_back({use, target_of(use), declared["file"].text, declared["content"].text});
  }
  return mounts;
}

bool may_have_scripts(const EmulatorMount& mount) {
  return std::ranges::any_of(kScriptFolders, [&](std::string_view folder) {
    return folder.starts_with(mount.target) || mount.target.starts_with(folder);
  });
}

Result<void> add_mounted_files(const packaged::FileTree& tree, const std::string& path,
                               MountedFiles& files) {
  const packaged::FileTree::File& root = tree.root();
  if (S_ISREG(root.mode) && root.stored.empty()) files[path] = root.text;
  if (S_ISREG(root.mode) && !root.stored.empty()) {
    TRY(files[path], images::read_file(root.stored, kMaxMountedFileBytes));
  }
  for (const auto& [name, type] : tree.list("/")) {
    const auto below = tree.subtree("/" + name);
    if (below && name != ".git")
      TRY(add_mounted_files(*below, fmt::format("{}/{}", path, name), files));
  }
  return {};
}

Result<void> add_mount(const EmulatorMount& mount, MountedFiles& files) {
  const std::string path = mount.target.substr(0, mount.target.size() - 1);
  if (mount.source.empty()) {
    files[path] = mount.content;
    return {};
  }
  TRY(const packaged::FileTree tree, read_bind_source(mount.source));
  return add_mounted_files(tree, path, files);
}

// The scripts of a folder run by name, before those of its subfolders.
std::vector<std::string> scripts_among(const MountedFiles& files) {
  std::vector<std::string> all;
  for (const char* const folder : kScriptFolders) {
    std::vector<std::string> scripts;
    for (const auto& [path, content] : files) {
      if (path.starts_with(folder) && (path.ends_with(".sh") || path.ends_with(".py")))
        scripts.push_back(path);
    }
    std::ranges::stable_sort(
        scripts, {}, [](const std::string& path) { return images::Path(path).parent_path(); });
    all.insert(all.end(), scripts.begin(), scripts.end());
  }
  return all;
}

// Finds the initialization scripts that a Compose file mounts into LocalStack.
// Adds the scripts of the service, with its files and variables. Errors: invalid_argument.
Result<void> add_localstack_scripts(const Project& project, const Node& service,
                                    programs::AwsSettings::Initialization& initialization) {
  const std::vector<EmulatorMount> mounts = mounts_of_emulator(project, service);
  if (std::ranges::none_of(mounts, may_have_scripts)) return {};
  for (const EmulatorMount& mount : mounts) {
    const Result<void> added = add_mount(mount, initialization.files);
    if (!added)
      return mount.place.error(
          fmt::format("cannot mount {}: {}", mount.source, added.error().message));
  }
  initialization.scripts = scripts_among(initialization.files);
  for (const Node& variable : service["environment"].items) {
    if (!variable.is_null()) initialization.environment[variable.key] = variable.text;
  }
  // The scripts use the programs of this computer, which may be installed in the user's home.
  for (const char* const name : {"PATH", "HOME"}) {
    const std::string value = value_or_empty(project.variables, name);
    if (!value.empty()) initialization.environment[name] = value;
  }
  return {};
}

}  // namespace

Result<std::optional<programs::AwsSettings>> replace_emulators(const Node& names,
                                                               Project& project) {
  using Settings = std::optional<programs::AwsSettings>;
  Node* const services = project.document.find("services");
  if (!names.is_list() || names.items.empty() || services == nullptr) return Settings();
  programs::AwsSettings aws{.faults = aws_faults::all_fault_names()};
  for (const Node& name : names.items) {
    const Node* const service = services->find(name.text);
    if (service == nullptr) {
      return refusal(name, fmt::format("has '{}', which is not a service", name.text));
    }
    TRY(add_emulator_ports(name, *service, aws));
    TRY(add_localstack_scripts(project, *service, aws.initialization));
    add_emulator_names(*service, aws);
    services->erase(name.text);
    for (Node& other : services->items) drop_references(name.text, other, aws);
  }
  return Settings(std::move(aws));
}

}  // namespace keelson::compose
