// Tested by tests/scenarios/compose/test_containers.py.
#include "scenarios/programs/readers/compose/volumes.h"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/number.h"
#include "scenarios/programs/readers/compose/values.h"

namespace keelson::compose {

namespace {

using packaged::FileTree;

// A container's use of a volume.
struct Use {
  const Node* place;        // Errors name this place.
  std::string volume = {};  // Tells volumes apart. Empty: a tmpfs.
  bool is_read_only = false;
  bool copies_image = false;  // While the volume is empty, it takes what the image has there.
  FileTree::File tmpfs_root = {.mode = S_IFDIR | 01777};
};
using Uses = std::map<std::string, Use>;  // By target, so each comes after those above it.

struct Volume {
  FileTree content;
  std::size_t uses = 0;
  bool is_written = false;
};

bool lies_in(const std::string& path, const std::string& folder) {
  return (path + "/").starts_with(folder + "/");
}

// Returns the regular file in which the path would lie, if there is one.
std::optional<std::string> file_above(const FileTree& files, const std::string& path) {
  for (std::size_t slash = path.rfind('/'); slash > 0; slash = path.rfind('/', slash - 1)) {
    const FileTree::File* const file = files.find(path.substr(0, slash));
    if (file != nullptr && S_ISREG(file->mode)) return path.substr(0, slash);
  }
  return std::nullopt;
}

// The hard links in a copy lead to each other, and not to the original.
FileTree copy_of(FileTree files, const std::string& name) {
  for (const auto& [identity, paths] : files.hard_links()) {
    FileTree::File file = *files.find(paths.front());
    file.identity = hash64(name, identity) | 1;
    for (const std::string& path : paths) files.put(path, file);
  }
  return files;
}

// A number is decimal already, and a string is octal.
Result<std::uint32_t> as_mode(const Node& node) {
  const auto mode =
      parse_number<std::uint32_t>(node.text, node.kind == Node::Kind::number ? 10 : 8);
  if (!mode || *mode > 07777) return refusal(node, "must be a mode such as 0440");
  return *mode;
}

// "TARGET[:OPTION,...]"
Result<Use> use_of_tmpfs(const Node& tmpfs) {
  Use use{.place = &tmpfs};
  const Words parts = split_at(tmpfs.text, ':');
  for (const std::string& option : split_at(parts.size() > 1 ? parts[1] : "", ',')) {
    const Words sides = split_at(option, '=');
    const Node value = tmpfs.make_text(sides.back());
    use.is_read_only |= option == "ro";
    if (sides[0] == "uid" || sides[0] == "gid") {
      std::uint32_t& id = sides[0] == "uid" ? use.tmpfs_root.user : use.tmpfs_root.group;
      TRY(id, as_count(value));
    } else if (sides[0] == "mode") {
      TRY(const std::uint32_t bits, as_mode(value));
      use.tmpfs_root.mode = S_IFDIR | bits;
    }
  }
  return use;
}

class VolumePlanner {
 public:
  VolumePlanner(const Project& project, const Replicas& replicas)
      : project_(project), replicas_(replicas) {}

  // REQUIRES: `volumes_from` has no cycle.
  Result<Uses> uses_of(const Replica& replica) {
    const Node& service = replica.service;
    Uses uses;
    const auto add = [&](const std::string& target, const Use& use) -> Result<void> {
      const std::optional<std::string> path = replica.image.files.resolve(target);
      if (!path || *path == "/" || lies_in(*path, "/proc") || lies_in(*path, "/sys")) {
        return use.place->error(fmt::format("nothing can be mounted at '{}'", target));
      }
      uses.insert_or_assign(*path, use);
      return {};
    };
    for (const std::string& target : replica.image.config.volumes) {
      TRY(add(target, {&service, unnamed(replica, target), false, true}));
    }
    for (const Node& from : service["volumes_from"].items) {
      TRY(const Uses inherited, inherited_uses(from));
      for (const auto& [target, use] : inherited) TRY(add(target, use));
    }
    for (const Node& tmpfs : service["tmpfs"].items) {
      TRY(const Use use, use_of_tmpfs(tmpfs));
      TRY(add(split_at(tmpfs.text, ':')[0], use));
    }
    for (const Node& volume : service["volumes"].items) {
      TRY(const Use use, use_of_volume(replica, volume));
      TRY(add(volume["target"].text, use));
    }
    for (const char* const section : {"secrets", "configs"}) {
      for (const Node& file : service[section].items) {
        const std::string name = unnamed(replica, file["target"].text);
        TRY(volumes_[name].content, provided_file(file, section));
        TRY(add(file["target"].text, {&file, name, true}));
      }
    }
    return uses;
  }

  void count(const Replica& replica, const Uses& uses) {
    for (const auto& [target, use] : uses) {
      if (use.volume.empty()) continue;
      Volume& volume = volumes_[use.volume];
      ++volume.uses;
      volume.is_written |= !use.is_read_only;
      const std::optional<FileTree> own = replica.image.files.subtree(target);
      if (use.copies_image && own && S_ISDIR(own->root().mode) && volume.content.list("").empty()) {
        volume.content = copy_of(*own, use.volume);
      }
    }
  }

  // REQUIRES: the uses of all containers have been counted.
  Result<void> mount(Replica& replica, const Uses& uses) const {
    packaged::Container& container = replica.container;
    container.files = replica.image.files;
    container.is_read_only = replica.service["read_only"].text == "true";
    Words in_memory = {"/dev", "/run"};
    for (const auto& [target, use] : uses) {
      const Volume* const volume = use.volume.empty() ? nullptr : &volumes_.at(use.volume);
      const FileTree content = volume != nullptr ? volume->content : FileTree(use.tmpfs_root);
      const bool is_folder = S_ISDIR(content.root().mode);
      const auto is_above = [&path = target](const std::string& folder) {
        return lies_in(path, folder);
      };
      const bool is_covered = std::ranges::any_of(in_memory, is_above);
      if (const auto file = file_above(container.files, target); file && !is_covered) {
        return use.place->error(
            fmt::format("nothing can be mounted at '{}': '{}' is a file", target, *file));
      }
      const FileTree::File* const below = is_covered ? nullptr : container.files.find(target);
      if (below != nullptr && !S_ISLNK(below->mode) && S_ISDIR(below->mode) != is_folder) {
        return use.place->error(fmt::format("'{}' is a {} in the container, but its source is {}",
                                            target, is_folder ? "file" : "folder",
                                            is_folder ? "a folder, or is missing" : "a file"));
      }
      if (volume != nullptr && volume->uses == 1 && volume->is_written && is_folder &&
          !is_covered) {
        container.files.graft(target, content);
        replica.host.program.mount_points.push_back(target);
        container.writable_paths.push_back(target);
        continue;
      }
      in_memory.push_back(target);
      container.mounts.push_back({.path = target,
                                  .shared_name = use.volume,
                                  .content = content,
                                  .is_read_only = use.is_read_only});
    }
    return {};
  }

  BindSources take_bind_sources() { return std::move(sources_); }

 private:
  static std::string unnamed(const Replica& replica, const std::string& target) {
    return fmt::format("unnamed {} {}", replica.host.name, target);
  }

  Result<Uses> inherited_uses(const Node& from) {
    const Words parts = split_at(from.text, ':');
    const auto is_named = [&](const Replica& other) { return other.service.key == parts[0]; };
    const auto other = std::ranges::find_if(replicas_, is_named);
    if (other == replicas_.end()) return refusal(from, "is supported only for a service that runs");
    TRY(Uses uses, uses_of(*other));
    std::erase_if(uses, [](const auto& each) {
      const Use& use = each.second;
      return use.volume.empty() || use.place->key == "secrets" || use.place->key == "configs";
    });
    for (auto& [target, use] : uses) use.is_read_only |= parts.back() == "ro";
    return uses;
  }

  Result<Use> use_of_volume(const Replica& replica, const Node& volume) {
    Use use{.place = &volume, .is_read_only = volume["read_only"].text == "true"};
    if (const Node& mode = volume["tmpfs"]["mode"]; !mode.is_null()) {
      TRY(const std::uint32_t bits, as_mode(mode));
      use.tmpfs_root.mode = S_IFDIR | bits;
    }
    if (volume["type"].text == "tmpfs") return use;
    const std::string& source = volume["source"].text;
    const Node& declared = project_.document["volumes"][source];
    const Node& options = declared["driver_opts"];
    const bool is_bind = volume["type"].text == "bind";
    if (is_bind || std::ranges::count(split_at(options["o"].text, ','), "bind") > 0) {
      const std::string path =
          is_bind ? source : (project_.folder / options["device"].text).lexically_normal().string();
      use.volume = "bind " + path;
      TRY(volumes_[use.volume].content, bind_source(volume, path));
      return use;
    }
    TRY(const bool is_not_copied, as_flag(volume["volume"]["nocopy"]));
    use.copies_image = !is_not_copied;
    use.volume = source.empty()
                     ? unnamed(replica, volume["target"].text)
                     : "named " + (declared["name"].is_scalar() ? declared["name"].text : source);
    return use;
  }

  Result<FileTree> bind_source(const Node& place, const std::string& path) {
    if (const auto known = sources_.find(path); known != sources_.end()) return known->second;
    const Result<FileTree> tree = read_bind_source(path);
    if (!tree) return place.error(fmt::format("cannot mount {}: {}", path, tree.error().message));
    return sources_[path] = *tree;
  }

  // A secret or a config.
  Result<FileTree> provided_file(const Node& use, const char* section) {
    const Node& declared = project_.document[section][use["source"].text];
    FileTree::File file{.mode = S_IFREG | 0444};
    if (const Node& path = declared["file"]; path.is_scalar()) {
      if (!images::is_file(path.text) && !images::is_folder(path.text) &&
          !is_standard_device(path.text)) {
        return refusal(path, "was not found: " + path.text);
      }
      return bind_source(path, path.text);  // Compose, too, ignores the owner and mode of these.
    }
    if (const Node& name = declared["environment"]; name.is_scalar()) {
      const auto value = project_.secret_values.find(fmt::format("{}/{}", section, declared.key));
      if (value == project_.secret_values.end()) {
        return refusal(name, fmt::format("names the variable {}, which is not set", name.text));
      }
      file.text = value->second;
    } else if (declared["content"].is_scalar()) {
      file.text = declared["content"].text;
    } else {
      return refusal(declared,
                     "needs 'file', 'content' or 'environment'; 'external' is not supported");
    }
    file.size = file.text.size();
    TRY(file.user, as_count(use["uid"]));
    TRY(file.group, as_count(use["gid"]));
    if (!use["mode"].is_null()) {
      TRY(const std::uint32_t mode, as_mode(use["mode"]));
      file.mode = S_IFREG | mode;
    }
    return FileTree(std::move(file));
  }

  const Project& project_;
  const Replicas& replicas_;
  std::map<std::string, Volume> volumes_;
  BindSources sources_;
};

constexpr std::size_t kMaxBindFiles = 500'000;

// Returns the minor number of a device of major number 1, or 0.
unsigned standard_device(const images::Path& path) {
  constexpr std::pair<std::string_view, unsigned> kDevices[] = {{"/dev/null", 3},
                                                                {"/dev/zero", 5},
                                                                {"/dev/full", 7},
                                                                {"/dev/random", 8},
                                                                {"/dev/urandom", 9}};
  for (const auto& [name, number] : kDevices) {
    if (path == name) return number;
  }
  return 0;
}

bool is_usual_type(mode_t mode) {
  return S_ISREG(mode) || S_ISDIR(mode) || S_ISLNK(mode);
}

FileTree::File describe_real(const images::Path& path, const struct stat& about) {
  FileTree::File file{.mode = about.st_mode & S_IFMT, .is_open_to_all = true};
  file.mode |= (about.st_mode & S_IXUSR) != 0 ? 0755 : 0644;
  // Programs refuse keys and data that others may read.
  if ((about.st_mode & (S_IRWXG | S_IRWXO)) == 0) file.mode &= ~(S_IRWXG | S_IRWXO);
  if (S_ISREG(about.st_mode)) {
    file.size = static_cast<std::uint64_t>(about.st_size);
    file.stored = path;
  }
  std::error_code ignored;
  if (S_ISLNK(about.st_mode)) file.text = std::filesystem::read_symlink(path, ignored);
  return file;
}

Result<void> add_folder(const images::Path& real, const std::string& inside, FileTree& tree,
                        std::size_t& count) {
  TRY(const std::vector<std::string> names, images::list_folder(real));
  count += names.size();
  if (count > kMaxBindFiles) {
    return images::invalid(fmt::format("it has more than {} files", kMaxBindFiles));
  }
  for (const std::string& name : names) {
    struct stat about = {};
    if (lstat((real / name).c_str(), &about) != 0 || !is_usual_type(about.st_mode)) continue;
    const std::string path = fmt::format("{}/{}", inside, name);
    tree.put(path, describe_real(real / name, about));
    if (S_ISDIR(about.st_mode)) TRY(add_folder(real / name, path, tree, count));
  }
  return {};
}

void list_contents(const FileTree& tree, const std::string& path, std::string& listing) {
  const FileTree::File& file = *tree.find(path);
  if (!S_ISDIR(file.mode)) {
    const Result<std::string> content =
        file.stored.empty() ? file.text : images::digest_of_file(file.stored);
    listing += fmt::format("{} {:o} {}\n", path, file.mode, content ? *content : "unreadable");
  }
  for (const auto& [name, type] : tree.list(path)) {
    if (name == ".git" || name.ends_with(".repro")) continue;
    list_contents(tree, fmt::format("{}/{}", path, name), listing);
  }
}

}  // namespace

Result<BindSources> mount_volumes(const Project& project, Replicas& replicas) {
  VolumePlanner planner(project, replicas);
  std::vector<Uses> uses;
  for (const Replica& replica : replicas) {
    TRY(uses.emplace_back(), planner.uses_of(replica));
  }
  for (std::size_t i = 0; i < replicas.size(); ++i) planner.count(replicas[i], uses[i]);
  for (std::size_t i = 0; i < replicas.size(); ++i) TRY(planner.mount(replicas[i], uses[i]));
  return planner.take_bind_sources();
}

bool is_standard_device(const images::Path& path) {
  return standard_device(path) != 0;
}

Result<FileTree> read_bind_source(const images::Path& path) {
  if (is_standard_device(path)) {
    return FileTree({.mode = S_IFCHR | 0666, .device = makedev(1, standard_device(path))});
  }
  const std::string folder = path / "";
  FileTree empty(FileTree::File{.is_open_to_all = true});
  if (folder == "/dev/shm/") return empty;
  if (folder == "/" || folder.starts_with("/proc/") || folder.starts_with("/sys/") ||
      folder.starts_with("/dev/") || folder.ends_with(".sock/")) {
    return images::invalid("it is not supported: a container cannot reach this computer");
  }
  struct stat about = {};
  if (stat(path.c_str(), &about) != 0) {
    if (errno == ENOENT) return empty;
    return images::system_failure("read", path);
  }
  if (!is_usual_type(about.st_mode)) return images::invalid("it is neither a file nor a folder");
  FileTree tree(describe_real(path, about));
  std::size_t count = 0;
  if (S_ISDIR(about.st_mode)) TRY(add_folder(path, "", tree, count));
  return tree;
}

std::string digest_of_tree(const FileTree& tree) {
  std::string listing;
  list_contents(tree, "", listing);
  return images::digest_of_bytes(listing);
}

}  // namespace keelson::compose
