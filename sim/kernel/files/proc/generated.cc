// Tested by tests/sim/kernel/both/proc_checks.py.
#include "sim/kernel/files/proc/generated.h"

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/volume.h"

namespace keelson::packaged {

namespace {

InodePtr generated_inode(Volume& volume, sim::FileAttributes attributes, Generated content) {
  attributes.accessed = attributes.modified = attributes.changed = volume.context.now();
  auto inode = std::make_shared<Inode>(volume, std::move(attributes));
  inode->links = inode->is_directory() ? 2 : 1;
  inode->generated = std::make_unique<Generated>(std::move(content));
  CHECK(inode->is_directory() ? inode->generated->child != nullptr
                              : inode->generated->text != nullptr);
  return inode;
}

Generated fixed_content(const FixedFile& file, const Volume& volume) {
  return {.text = [&file](const Thread& reader) -> std::optional<std::string> {
            if (const auto& container = reader.process.job.program.container) {
              const auto given = container->sysctls.find(std::string(file.path));
              if (given != container->sysctls.end()) return given->second + "\n";
            }
            return file.compute != nullptr ? file.compute(reader.kernel) : std::string(file.text);
          },
          .write =
              [&file, &volume](Thread& writer, BytesView) {
                const std::string what =
                    "changing " + std::string(file.path) + " in " + std::string(volume.kind.path);
                return writer.kernel.unsupported(what, -EROFS);
              }};
}

}  // namespace

InodePtr generated_entry(const Inode& directory, std::string_view name, mode_t mode,
                         Generated content) {
  const sim::FileAttributes& above = directory.attributes();
  const std::uint64_t number = 2 + hash64(name, above.number) % RootFolder::kFirstNumber;
  return generated_inode(directory.volume,
                         {.number = number, .mode = mode, .user = above.user, .group = above.group},
                         std::move(content));
}

InodePtr generated_root(Volume& volume, Generated content) {
  return generated_inode(volume, {.number = 1, .mode = S_IFDIR | 0555}, std::move(content));
}

Generated directory_of(std::map<std::string, Generated> entries) {
  Generated directory;
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries) names.push_back(name);
  directory.names = [names] { return names; };
  directory.child = [entries = std::move(entries)](const Inode& above,
                                                   std::string_view name) -> InodePtr {
    const auto found = entries.find(std::string(name));
    if (found == entries.end()) return nullptr;
    return generated_entry(above, name, found->second.child ? S_IFDIR | 0555 : S_IFREG | 0444,
                           found->second);
  };
  return directory;
}

Generated with_directory(Generated directory, const std::string& path, Generated added) {
  const std::string first = path.substr(0, path.find('/'));
  directory.names = [before = directory.names, first] {
    std::vector<std::string> names = before();
    const auto place = std::ranges::lower_bound(names, first);
    if (place == names.end() || *place != first) names.insert(place, first);
    return names;
  };
  directory.child = [before = directory.child, path, first, added = std::move(added)](
                        const Inode& above, std::string_view name) {
    InodePtr inode = before(above, name);
    if (name != first) return inode;
    if (first == path) return generated_entry(above, name, S_IFDIR | 0555, added);
    const Generated below = inode ? *inode->generated : directory_of({});
    return generated_entry(above, name, S_IFDIR | 0555,
                           with_directory(below, path.substr(first.size() + 1), added));
  };
  return directory;
}

Generated fixed_directory(std::span<const FixedFile> table, mode_t mode, std::string prefix) {
  Generated directory;
  directory.names = [table, prefix] {
    std::set<std::string> names;
    for (const FixedFile& file : table) {
      if (!file.path.starts_with(prefix)) continue;
      const std::string_view rest = file.path.substr(prefix.size());
      names.emplace(rest.substr(0, rest.find('/')));
    }
    return std::vector(names.begin(), names.end());
  };
  directory.child = [table, mode, prefix](const Inode& above, std::string_view name) -> InodePtr {
    const std::string path = prefix + std::string(name);
    for (const FixedFile& file : table) {
      if (!file.path.starts_with(path)) continue;
      if (file.path == path) {
        return generated_entry(above, name, S_IFREG | mode, fixed_content(file, above.volume));
      }
      if (file.path[path.size()] == '/') {
        return generated_entry(above, name, S_IFDIR | 0555,
                               fixed_directory(table, mode, path + "/"));
      }
    }
    return nullptr;
  };
  return directory;
}

}  // namespace keelson::packaged
