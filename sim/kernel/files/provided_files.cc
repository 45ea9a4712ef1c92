// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/provided_files.h"

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/regular_file.h"

namespace keelson::packaged {

namespace {

constexpr std::ptrdiff_t kMaxProvidedDepth = 200;

Outcome walk_as_kernel(Mounts& mounts, const std::string& path, LastLink last, Place& place) {
  const Credentials root;
  return walk({root, mounts.root()}, mounts.root(), path, last, place);
}

std::string parent_path(const std::string& path) {
  const std::size_t slash = path.rfind('/', path.find_last_not_of('/'));
  return slash == 0 || slash == std::string::npos ? "/" : path.substr(0, slash);
}

Outcome find_or_make_directory(Mounts& mounts, const std::string& path, LinkPtr& directory) {
  if (std::ranges::count(path, '/') > kMaxProvidedDepth) return -ENAMETOOLONG;
  Place place;
  Outcome outcome = walk_as_kernel(mounts, path, LastLink::follow, place);
  if (outcome == -ENOENT && path != "/") {
    outcome = find_or_make_directory(mounts, parent_path(path), directory);
    if (outcome == 0) outcome = walk_as_kernel(mounts, path, LastLink::follow, place);
  }
  if (outcome == 0 && !place.link) outcome = check_new_name({}, place, true);
  if (outcome < 0) return outcome;
  if (!place.link) {
    add_name(place, place.directory->inode->volume.make_inode(provided_directory()), true);
  }
  directory = place.link;
  return directory->inode->is_directory() ? 0 : -ENOTDIR;
}

// Programs could always write next to their files, as whichever user.
void open_to_everybody(Link& directory) {
  Inode& inode = *directory.inode;
  if (inode.attributes().origin.empty() || !directory.parent) return;
  if (inode.volume.context.folder.has_exact_permissions()) return;
  inode.volume.take_over(directory);
  inode.attributes().exempt = sim::FileAttributes::Exempt::everybody;
}

// The file replaces a symbolic link of its name, and does not change what that leads to.
void provide_file(Place& place, BytesView content, const std::uint32_t* mode) {
  if (place.link && place.link->inode->is_directory()) return;
  if (place.directory->inode->generated) return;
  if (place.link) remove_name(std::exchange(place.link, nullptr), true);
  open_to_everybody(*place.directory);
  sim::FileAttributes attributes = provided_file(content);
  if (mode != nullptr) {
    attributes.mode = S_IFREG | *mode;
    attributes.exempt = sim::FileAttributes::Exempt::nobody;
  }
  const InodePtr inode = place.directory->inode->volume.make_inode(std::move(attributes));
  add_name(place, inode, true);
  inode->data->fill_durably(content);
}

}  // namespace

void provide_files(Mounts& mounts, const std::map<std::string, Bytes>& files,
                   const std::map<std::string, std::uint32_t>& modes) {
  bool& is_configured = mounts.root()->inode->attributes().is_configured;
  for (const auto& [path, content] : files) {
    // The deepest directory that exists tells on which volume the file is.
    Place place;
    std::string above = parent_path(path);
    while (walk_as_kernel(mounts, above, LastLink::follow, place) < 0 || !place.link) {
      above = parent_path(above);
    }
    if (is_configured && place.link->inode->volume.disk() != nullptr) continue;
    LinkPtr directory;
    if (find_or_make_directory(mounts, parent_path(path), directory) == 0 &&
        walk_as_kernel(mounts, path, LastLink::create, place) == 0 && place.has_name()) {
      const auto mode = modes.find(path);
      provide_file(place, content, mode != modes.end() ? &mode->second : nullptr);
    }
  }
  is_configured |= !files.empty();
}

Outcome provide_directory(Mounts& mounts, const std::string& path, LinkPtr& directory) {
  const Outcome outcome = find_or_make_directory(mounts, path, directory);
  if (outcome == 0) open_to_everybody(*directory);
  return outcome;
}

LinkPtr provide_mount_point(Mounts& mounts, const std::string& path, bool is_directory) {
  LinkPtr directory;
  Place place;
  if (find_or_make_directory(mounts, is_directory ? path : parent_path(path), directory) < 0 ||
      walk_as_kernel(mounts, path, LastLink::follow, place) < 0) {
    return nullptr;
  }
  if (!place.link) provide_file(place, "", nullptr);
  const bool fits = place.link && place.link->parent && !place.directory->inode->generated &&
                    place.link->inode->is_directory() == is_directory;
  return fits ? place.link : nullptr;
}

}  // namespace keelson::packaged
