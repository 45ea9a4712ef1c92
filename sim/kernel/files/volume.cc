// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/volume.h"

#include <sys/statvfs.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_data.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

bool is_directory_from(const LinkPtr& link, const std::string& origin) {
  return link && link->inode->is_directory() && link->inode->attributes().origin == origin;
}

// A directory that a program has renamed is among the links in memory.
LinkPtr find_moved_directory(const LinkPtr& top, const std::string& origin) {
  if (is_directory_from(top, origin)) return top;
  for (const auto& [name, child] : top->children) {
    if (LinkPtr found = find_moved_directory(child, origin)) return found;
  }
  return nullptr;
}

// Returns the entry that has this path in the root folder, wherever its directory is now.
LinkPtr find_original(const LinkPtr& top, const std::string& path) {
  if (path == "/" || is_directory_from(top, path)) return top;
  const std::size_t slash = path.rfind('/');
  const std::string above = slash == 0 ? "/" : path.substr(0, slash);
  LinkPtr directory = find_original(top, above);
  if (!is_directory_from(directory, above)) directory = find_moved_directory(top, above);
  return directory ? Volume::lookup(directory, path.substr(slash + 1)) : nullptr;
}

}  // namespace

VolumeContext& VolumeContext::machine() {
  if (own_kernel != nullptr) return *this;
  CHECK(!users.empty());
  for (VolumeContext* const user : users) {
    sim::Machine& candidate = user->own_kernel->machine;
    if (candidate.world().running() == &candidate) return *user;
  }
  return *users.front();  // A machine has lost power, and its files are being closed.
}

void VolumeContext::wake_users() {
  if (own_kernel != nullptr) own_kernel->changed();
  for (VolumeContext* const user : users) {
    user->own_kernel->changed();
    user->own_kernel->machine.touch();
  }
}

sim::FileTime VolumeContext::now() {
  const timespec time = as_timespec(kernel().clocks.now_by(CLOCK_REALTIME));
  return {.seconds = time.tv_sec, .nanoseconds = time.tv_nsec};
}

std::string path_on_disk(const Link& link) {
  return link.path().substr(1);
}

LinkPtr Volume::lookup(const LinkPtr& directory, std::string_view name) {
  constexpr std::size_t kMaxKnownMissing = 4096;
  Inode& inode = *directory->inode;
  CHECK(inode.is_directory());
  if (const auto known = directory->children.find(name); known != directory->children.end()) {
    return known->second;
  }
  const auto link_to = [&](InodePtr child) {
    return std::make_shared<Link>(Link{std::move(child), directory, std::string(name)});
  };
  if (inode.generated) {
    InodePtr child = inode.generated->child(inode, name);
    return child ? link_to(std::move(child)) : nullptr;
  }
  const sim::FileAttributes& attributes = inode.attributes();
  if (attributes.origin.empty() || directory->is_removed || attributes.taken_over.contains(name) ||
      directory->known_missing.contains(name)) {
    return nullptr;
  }
  auto original = inode.volume.context.folder.find(RootFolder::join(attributes.origin, name));
  if (!original) {
    if (directory->known_missing.size() >= kMaxKnownMissing) directory->known_missing.clear();
    directory->known_missing.emplace(name);
    return nullptr;
  }
  LinkPtr link = link_to(inode.volume.inode_of_name(*std::move(original)));
  link->inode->device = inode.device;
  if (link->inode->is_directory()) ++inode.links;
  return directory->children[link->name] = link;
}

std::vector<DirectoryEntry> Volume::list(const LinkPtr& directory) {
  const Inode& inode = *directory->inode;
  const sim::FileAttributes& attributes = inode.attributes();
  std::vector<DirectoryEntry> entries;
  const auto add = [&](const std::string& name, const Inode& child) {
    entries.push_back({name, child.attributes().number, child.type()});
  };
  if (inode.generated) {
    for (const std::string& name : inode.generated->names()) {
      if (const InodePtr child = inode.generated->child(inode, name)) add(name, *child);
    }
    return entries;
  }
  // The root folder decides which of its own files are listed, whether or not they were looked up.
  for (const auto& [name, link] : directory->children) {
    const bool is_untouched =
        !link->inode->attributes().origin.empty() && !attributes.origin.empty() &&
        !link->is_mount_point() && !attributes.taken_over.contains(name) &&
        link->inode->attributes().origin == RootFolder::join(attributes.origin, name);
    if (!is_untouched) add(name, *link->inode);
  }
  if (attributes.origin.empty()) return entries;
  for (const auto& [name, type] : inode.volume.context.folder.list(attributes.origin)) {
    if (attributes.taken_over.contains(name)) continue;
    const std::string path = RootFolder::join(attributes.origin, name);
    const auto* const names = inode.volume.context.folder.hard_links_of(path);
    entries.push_back(
        {name, RootFolder::number_of(names != nullptr ? names->front() : path), type});
  }
  std::ranges::stable_sort(entries, {}, &DirectoryEntry::name);
  const auto is_same = [](const auto& one, const auto& other) { return one.name == other.name; };
  entries.erase(std::unique(entries.begin(), entries.end(), is_same), entries.end());
  return entries;
}

InodePtr Volume::make_inode(sim::FileAttributes attributes) {
  attributes.number = next_number();
  attributes.accessed = attributes.modified = attributes.changed = attributes.born = context.now();
  const mode_t type = attributes.mode & S_IFMT;
  auto inode = std::make_shared<Inode>(*this, std::move(attributes), make_image(type));
  if (type == S_IFREG) inode->data = std::make_unique<FileData>(*inode);
  if (type == S_IFDIR) inode->links = 1;
  return inode;
}

InodePtr Volume::make_inode(RootFolder::File original) {
  auto inode = std::make_shared<Inode>(*this, std::move(original.attributes));
  if (inode->type() == S_IFREG) inode->data = std::make_unique<FileData>(*inode, original.size);
  if (inode->is_directory()) inode->links = 1;
  return inode;
}

InodePtr Volume::inode_of_name(RootFolder::File original) {
  const std::uint32_t names = original.attributes.most_links;
  std::weak_ptr<Inode>* const shared =
      names > 1 ? &hard_linked_[original.attributes.number] : nullptr;
  if (shared != nullptr && !shared->expired()) return shared->lock();
  InodePtr inode = make_inode(std::move(original));
  inode->links += names;
  if (shared != nullptr) *shared = inode;
  return inode;
}

void Volume::take_over(Link& link) {
  Inode& inode = *link.inode;
  const std::string& origin = inode.attributes().origin;
  if (origin.empty() || inode.is_on_disk() || link.is_mount_point()) return;
  if (hard_linked_.contains(inode.attributes().number)) return take_over_hard_links(link);
  take_over(*link.parent);
  const std::string& above = link.parent->inode->attributes().origin;
  if (!above.empty() && origin == RootFolder::join(above, link.name)) take_over_name(link);
}

// REQUIRES: the directory has been taken over.
void Volume::take_over_name(Link& link) {
  link.parent->inode->attributes().taken_over.insert(link.name);
  if (disk() == nullptr) return;
  if (!link.inode->is_on_disk()) link.inode->move_to(make_image(link.inode->type()));
  store_names(*link.parent, {{link.name, link.inode}}, true);
}

// All names are taken over at once, so that they still lead to one file after a restart.
void Volume::take_over_hard_links(Link& link) {
  LinkPtr top = link.parent;
  while (!top->is_mount_point()) top = top->parent;
  const auto* const paths = context.folder.hard_links_of(link.inode->attributes().origin);
  CHECK(paths != nullptr);
  take_over(*link.parent);
  take_over_name(link);
  link.inode->links = 1;  // Names on other volumes are no longer this file's.
  for (const std::string& path : *paths) {
    const LinkPtr name = find_original(top, path);
    if (!name || name.get() == &link || name->inode != link.inode) continue;
    take_over(*name->parent);
    take_over_name(*name);
    ++link.inode->links;
  }
  hard_linked_.erase(link.inode->attributes().number);
}

std::uint64_t Volume::free_bytes() const {
  const std::uint64_t free = kind.capacity - std::min(allocated_bytes, kind.capacity);
  return disk() != nullptr ? std::min(free, disk()->free_bytes()) : free;
}

std::uint64_t Volume::room_for(const Link& file, sim::ByteRange range) {
  // Only holes need space, and Linux takes it page by page.
  const sim::ByteRange pages = sim::whole_pages(range);
  std::uint64_t end = pages.begin + free_bytes() / kPageBytes * kPageBytes;
  if (end >= range.end) return range.size();
  for (const sim::ByteRange part : file.inode->data->allocated().within(pages)) {
    if (part.begin > end) break;
    end += part.size();
  }
  if (end >= range.end) return range.size();
  if (disk() != nullptr) disk()->note_no_space(path_on_disk(file));
  return end > range.begin ? end - range.begin : 0;
}

void Volume::fill(struct statfs& about) const {
  constexpr std::uint64_t kBytesPerInode = 16'384;
  constexpr long kFlagsAreValid = 0x20;
  about = {};
  about.f_type = kind.magic;
  about.f_bsize = about.f_frsize = kPageBytes;
  about.f_blocks = kind.capacity / kPageBytes;
  about.f_bfree = about.f_bavail = free_bytes() / kPageBytes;
  about.f_files = kind.capacity / kBytesPerInode;
  about.f_ffree = about.f_files - std::min(last_number_, about.f_files / 2);
  about.f_namelen = kMaxNameBytes;
  about.f_flags = kFlagsAreValid | ST_RELATIME;
}

void Volume::store_names(Link&, const NameChanges&, bool) {}

void Volume::store_move(Link&, const NameChanges&, Link&, const NameChanges&) {}

Outcome Volume::wait_for(sim::DiskOperation, const Link&) {
  return 0;
}

Outcome Volume::sync(const Link&) {
  return 0;
}

Outcome Volume::sync_all() {
  return 0;
}

sim::Entry Volume::make_image(mode_t) {
  return {};
}

}  // namespace keelson::packaged
