// Tested by tests/sim/kernel/files_test.cc and
// tests/scenarios/programs/test_provided_files.py.
#include "sim/kernel/files/provided_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

namespace {

constexpr std::ptrdiff_t kMaxProvidedDepth = 200;

// Says which files give way to a directory. The first two mean only those of the root folder.
enum class Replace { dangling_links, root_files, anything };

Outcome walk_as_kernel(Mounts& mounts, const std::string& path, LastLink last, Place& place) {
  const Credentials root;
  return walk({root, mounts.root()}, mounts.root(), path, last, place);
}

std::string parent_path(const std::string& path) {
  const std::size_t slash = path.rfind('/', path.find_last_not_of('/'));
  return slash == 0 || slash == std::string::npos ? "/" : path.substr(0, slash);
}

// Returns null unless the path leads to a directory.
LinkPtr find_directory(Mounts& mounts, const std::string& path) {
  Place place;
  const bool exists = walk_as_kernel(mounts, path, LastLink::follow, place) == 0 && place.link;
  return exists && place.link->inode->is_directory() ? place.link : nullptr;
}

bool is_from_root_folder(const Link& link) {
  return !link.inode->attributes().origin.empty();
}

void remove_tree(const LinkPtr& link) {
  while (!link->children.empty()) remove_tree(LinkPtr(link->children.begin()->second));
  remove_name(link, true);
}

// Removes whatever has the name of the place, so that the name can be given anew.
Outcome free_name(Mounts& mounts, Place& place) {
  if (!place.has_name()) return -EINVAL;
  if (place.directory->inode->volume.kind.capacity == 0) return -EPERM;
  if (place.directory->is_read_only()) return -EROFS;
  if (!place.link) return 0;
  const auto is_below = [&](const MountPoint& point) {
    return point.covered->is_at_or_below(*place.link);
  };
  const auto has_partition = [&](const Partition& each) {
    return each.top->is_at_or_below(*place.link);
  };
  if (place.link->is_mount_point() || std::ranges::any_of(mounts.partitions(), has_partition) ||
      std::ranges::any_of(mounts.context().mount_points, is_below)) {
    return -EBUSY;
  }
  remove_tree(std::exchange(place.link, nullptr));
  return 0;
}

// Finds the place for a directory whose parent exists, and removes what is in its way. A dangling
// link stays if its target can be that place.
Outcome make_room_for_directory(Mounts& mounts, const std::string& path, Replace replace,
                                Place& place) {
  const Outcome followed = walk_as_kernel(mounts, path, LastLink::follow, place);
  if (followed == 0 && !place.link && check_new_name({}, place, true) == 0) return 0;
  const bool is_dangling = followed < 0 || !place.link;
  Outcome outcome = walk_as_kernel(mounts, path, LastLink::create, place);
  if (outcome < 0) return outcome;
  if (place.link && replace != Replace::anything) {
    const bool is_link = place.link->inode->type() == S_IFLNK;
    const bool gives_way = replace == Replace::root_files || (is_link && is_dangling);
    if (!gives_way || !is_from_root_folder(*place.link)) return -ENOTDIR;
  }
  outcome = free_name(mounts, place);
  return outcome < 0 ? outcome : check_new_name({}, place, true);
}

Outcome find_or_make_directory(Mounts& mounts, const std::string& path, Replace replace,
                               LinkPtr& directory) {
  if (std::ranges::count(path, '/') > kMaxProvidedDepth) return -ENAMETOOLONG;
  directory = find_directory(mounts, path);
  if (directory) return 0;
  Outcome outcome = find_or_make_directory(mounts, parent_path(path), replace, directory);
  if (outcome < 0) return outcome;
  directory = find_directory(mounts, path);  // The path may end with "." or "..".
  if (directory) return 0;
  Place place;
  outcome = make_room_for_directory(mounts, path, replace, place);
  if (outcome < 0) return outcome;
  add_name(place, place.directory->inode->volume.make_inode(provided_directory()), true);
  directory = place.link;
  return 0;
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
Outcome put_file(Mounts& mounts, Place& place, BytesView content, const std::uint32_t* mode) {
  if (const Outcome freed = free_name(mounts, place); freed < 0) return freed;
  open_to_everybody(*place.directory);
  sim::FileAttributes attributes = provided_file(content);
  if (mode != nullptr) {
    attributes.mode = S_IFREG | *mode;
    attributes.exempt = sim::FileAttributes::Exempt::nobody;
  }
  const InodePtr inode = place.directory->inode->volume.make_inode(std::move(attributes));
  add_name(place, inode, true);
  inode->data->fill_durably(content);
  return 0;
}

// For an entry of Program::files, returns the directory that it is, or else the one that holds it.
std::string directory_of_entry(const std::string& path) {
  return path.ends_with('/') ? path : parent_path(path);
}

Outcome put_entry(Mounts& mounts, const Program& program, const std::string& path, LinkPtr& link) {
  Outcome outcome =
      find_or_make_directory(mounts, directory_of_entry(path), Replace::anything, link);
  if (outcome < 0 || path.ends_with('/')) return outcome;
  Place place;
  outcome = walk_as_kernel(mounts, path, LastLink::create, place);
  if (outcome < 0) return outcome;
  const auto mode = program.modes.find(path);
  outcome = put_file(mounts, place, program.files.at(path),
                     mode != program.modes.end() ? &mode->second : nullptr);
  link = place.link;
  return outcome;
}

// The deepest directory that exists tells on which volume a directory is, or would be.
bool is_on_disk(Mounts& mounts, const std::string& directory) {
  for (std::string path = directory;; path = parent_path(path)) {
    Place place;
    if (walk_as_kernel(mounts, path, LastLink::follow, place) < 0) continue;
    const Inode& deepest = *(place.link ? place.link : place.directory)->inode;
    if (deepest.is_directory()) return deepest.volume.disk() != nullptr;
  }
}

Error cannot_create(const std::string& path, std::string_view cause, Outcome error = -EINVAL) {
  return {code_of_setup_error(error), fmt::format("{} cannot be created: {}", path, cause)};
}

std::string cause_of(Outcome error) {
  if (error == -EPERM) return "only the kernel creates files there";
  if (error == -EBUSY) return "a file system is mounted there or below";
  return std::strerror(static_cast<int>(-error));
}

// Symbolic links of the root folder can make two entries meet, although their paths differ.
Result<void> check_none_is_replaced(Mounts& mounts, const Program& program,
                                    const std::map<std::string, LinkPtr>& written) {
  std::map<LinkPtr, BytesView> contents;
  for (const auto& [path, link] : written) contents[link] = program.files.at(path);
  for (const auto& [path, link] : written) {
    Place place;
    const bool exists = walk_as_kernel(mounts, path, LastLink::follow, place) == 0;
    const auto found = exists ? contents.find(place.link) : contents.end();
    if (found == contents.end() || found->second != program.files.at(path) ||
        found->first->inode->type() != link->inode->type()) {
      return cannot_create(path, "another of the files replaces it");
    }
  }
  return {};
}

// The program creates its data directory. The root folder must not keep it from that.
Outcome clear_way_to(Mounts& mounts, const std::string& directory) {
  std::string path = directory;
  while (!find_directory(mounts, parent_path(path))) path = parent_path(path);
  if (find_directory(mounts, path)) return 0;
  Place place;
  const Outcome outcome = walk_as_kernel(mounts, path, LastLink::create, place);
  if (outcome < 0 || !place.link || !is_from_root_folder(*place.link)) return outcome;
  return free_name(mounts, place);
}

}  // namespace

Result<void> provide_files(Mounts& mounts, const Program& program) {
  for (const std::string& path : program.data_directories) {
    const Outcome outcome = clear_way_to(mounts, path);
    if (outcome < 0) return cannot_create(path, cause_of(outcome), outcome);
  }
  bool& is_configured = mounts.root()->inode->attributes().is_configured;
  std::map<std::string, LinkPtr> written;
  for (const auto& [path, content] : program.files) {
    if (is_configured && is_on_disk(mounts, directory_of_entry(path))) continue;
    const Outcome outcome = put_entry(mounts, program, path, written[path]);
    if (outcome < 0) return cannot_create(path, cause_of(outcome), outcome);
  }
  TRY(check_none_is_replaced(mounts, program, written));
  is_configured |= !program.files.empty();
  return {};
}

Outcome provide_directory(Mounts& mounts, const std::string& path, LinkPtr& directory) {
  // Docker refuses a working directory that is a file of the image.
  const bool is_container = mounts.context().folder.has_exact_permissions();
  LinkPtr found;
  const Outcome outcome = find_or_make_directory(
      mounts, path, is_container ? Replace::dangling_links : Replace::root_files, found);
  if (outcome < 0) return outcome;
  open_to_everybody(*found);
  directory = std::move(found);
  return 0;
}

Result<LinkPtr> provide_mount_point(Mounts& mounts, const std::string& path, bool is_directory) {
  LinkPtr directory;
  Place place;
  Outcome outcome = find_or_make_directory(mounts, is_directory ? path : parent_path(path),
                                           Replace::dangling_links, directory);
  if (outcome == 0) outcome = walk_as_kernel(mounts, path, LastLink::follow, place);
  if (outcome == 0 && !place.link) outcome = put_file(mounts, place, "", nullptr);
  if (outcome == 0 && place.directory->inode->generated) outcome = -EPERM;
  if (outcome == 0 && !place.link->parent) outcome = -EBUSY;
  if (outcome == 0 && place.link->inode->is_directory() != is_directory) outcome = -EISDIR;
  if (outcome == 0) return place.link;
  return Error{code_of_setup_error(outcome),
               fmt::format("nothing can be mounted at {}: {}", path, cause_of(outcome))};
}

ErrorCode code_of_setup_error(Outcome error) {
  return error == -EIO ? ErrorCode::io_error : ErrorCode::invalid_argument;
}

}  // namespace keelson::packaged
