// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/system/compose/localstack_scripts.h"

#include <fmt/format.h>
#include <algorithm>

#include "scenarios/system/compose/bind_source.h"

namespace keelson::compose {

namespace {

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

}  // namespace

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

}  // namespace keelson::compose
