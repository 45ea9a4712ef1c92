// Tested by tests/sim/kernel/files_test.cc and tests/scenarios/compose/test_containers.py.
#include "sim/kernel/files/mounts.h"

#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cstring>
#include <set>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/channel_files.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/proc/proc.h"
#include "sim/kernel/files/provided_files.h"
#include "sim/kernel/files/special_files.h"
#include "sim/kernel/files/terminal.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kGibibyte = std::uint64_t{1} << 30;
constexpr std::uint64_t kFirstPartition = 0x801;

constexpr VolumeKind kDiskKind = {
    "/", "/dev/sda1", "ext4", EXT4_SUPER_MAGIC, kFirstPartition, 16 * kGibibyte};
constexpr VolumeKind kProcKind = {"/proc", "proc", "proc", PROC_SUPER_MAGIC, 20, 0};
constexpr VolumeKind kSysKind = {"/sys", "sysfs", "sysfs", SYSFS_MAGIC, 21, 0};
constexpr VolumeKind kCgroupKind = {"/sys/fs/cgroup",    "cgroup", "cgroup2",
                                    CGROUP2_SUPER_MAGIC, 25,       0};
constexpr VolumeKind kDevKind = {"/dev", "udev", "devtmpfs", TMPFS_MAGIC, 5, kGibibyte};
constexpr VolumeKind kShmKind = {"/dev/shm", "tmpfs", "tmpfs", TMPFS_MAGIC, 22, 2 * kGibibyte};
constexpr VolumeKind kPtsKind = {"/dev/pts", "devpts", "devpts", DEVPTS_SUPER_MAGIC, 24, 0};
constexpr VolumeKind kRunKind = {"/run", "tmpfs", "tmpfs", TMPFS_MAGIC, 23, kGibibyte};
constexpr VolumeKind kUnnamedKind = {"", "", "tmpfs", TMPFS_MAGIC, 1, 4 * kGibibyte};
constexpr VolumeKind kStandInKind = {"", "", "anon_inodefs", ANON_INODE_FS_MAGIC, 14, 0};

// A disk has 15 numbers for partitions, and Linux gives further ones another major number.
std::uint64_t device_of_partition(unsigned number) {
  constexpr unsigned kMaxMinor = 15, kExtendedMajor = 259;
  return number <= kMaxMinor ? makedev(major(kFirstPartition), number)
                             : makedev(kExtendedMajor, number - kMaxMinor - 1);
}

void move_to_device(const Link& link, std::uint64_t device) {
  link.inode->device = device;
  for (const auto& [name, child] : link.children) {
    if (!child->is_mount_point()) move_to_device(*child, device);
  }
}

// The tables of mounts have blanks between their fields.
std::string escaped(std::string_view path) {
  std::string text;
  for (const char letter : path) {
    const bool is_special = std::string_view(" \t\n\\").contains(letter);
    text += is_special ? fmt::format("\\{:03o}", int{letter}) : std::string(1, letter);
  }
  return text;
}

}  // namespace

Mounts::Mounts(Kernel& kernel, const Program& program)
    : context_{.own_kernel = &kernel, .folder = RootFolder(program, kernel.host_name)},
      disk_(context_, kDiskKind, kernel.machine.disk()),
      unnamed_(context_, kUnnamedKind),
      stand_ins_(context_, kStandInKind),
      root_(disk_.mount()),
      partitions_{{"sda1", root_}} {
  mount(root_, make_proc(add_volume(kProcKind)));
  const LinkPtr sys = mount(root_, make_sys(add_volume(kSysKind)));
  // A generated directory is made anew at each lookup, unless its parent keeps it.
  const LinkPtr file_systems = Volume::lookup(sys, "fs");
  sys->children["fs"] = file_systems;
  mount(file_systems, make_cgroup(add_volume(kCgroupKind)));
  mount_memory(root_, kRunKind);
  mount_devices();
}

Mounts::~Mounts() {
  context_.mount_points.clear();
  context_.writable_directories.clear();
  root_->dismantle();
  for (const auto& volume : mounted_) volume->remove_user(context_);
}

Result<void> Mounts::mount_volumes(const Program& program) {
  // A partition comes before those inside it.
  const std::set<std::string> paths(program.mount_points.begin(), program.mount_points.end());
  for (const std::string& path : paths) TRY(add_partition(path));
  if (!program.container) return {};
  constexpr std::uint64_t kFirstDevice = 64;
  std::vector<std::size_t> read_only;
  for (const Mount& wanted : program.container->mounts) {
    TRY(const LinkPtr covered,
        provide_mount_point(*this, wanted.path, S_ISDIR(wanted.content.root().mode)));
    const std::shared_ptr<MountedVolume> volume =
        wanted.shared_name.empty() || !program.shared_volumes
            ? std::make_shared<MountedVolume>(wanted.content, kFirstDevice + mounted_.size())
            : program.shared_volumes->find(wanted);
    volume->add_user(context_);
    mounted_.push_back(volume);
    if (wanted.is_read_only) read_only.push_back(context_.mount_points.size());
    context_.mount_points.push_back({covered, volume->root()});
  }
  // This comes last, because a read-only volume may have needed a mount point for another.
  for (const std::size_t index : read_only) context_.mount_points[index].is_read_only = true;
  return {};
}

Result<void> Mounts::add_partition(const std::string& path) {
  const auto refusal = [&](std::string_view cause, Outcome error = -EINVAL) {
    return Error{code_of_setup_error(error),
                 fmt::format("nothing can be mounted at {}: {}", path, cause)};
  };
  LinkPtr top;
  if (const Outcome outcome = provide_directory(*this, path, top); outcome < 0) {
    return refusal(std::strerror(static_cast<int>(-outcome)), outcome);
  }
  if (top->inode->volume.disk() == nullptr) return refusal("it is not on the disk");
  if (top->begins_device()) return {};  // Two paths lead to it.
  const auto number = static_cast<unsigned>(partitions_.size() + 1);
  move_to_device(*top, device_of_partition(number));
  partitions_.push_back({fmt::format("sda{}", number), top});
  Place node{.directory = terminals_->parent, .name = partitions_.back().name};
  add_name(node, node.directory->inode->volume.make_inode(
                     {.mode = S_IFBLK | 0660, .device = top->inode->device}));
  return {};
}

void Mounts::protect(const Container& container) {
  if (!container.is_read_only) return;
  context_.read_only_volumes = {&disk_, &root_->children.at("run")->inode->volume};
  const Credentials superuser;
  for (const std::string& path : container.writable_paths) {
    Place place;
    if (walk({superuser, root_}, root_, path, LastLink::follow, place) < 0 || !place.link) continue;
    context_.writable_directories.push_back(place.link);
  }
}

Volume& Mounts::add_volume(const VolumeKind& kind) {
  return *others_.emplace_back(std::make_unique<Volume>(context_, kind));
}

LinkPtr Mounts::mount(const LinkPtr& parent, InodePtr directory) {
  CHECK(directory->is_directory());
  const std::string_view path = directory->volume.kind.path;
  const std::string name(path.substr(path.rfind('/') + 1));
  directory->links = 2;
  LinkPtr& link = parent->children[name];
  if (link) link->dismantle();
  return link = std::make_shared<Link>(Link{std::move(directory), parent, name});
}

LinkPtr Mounts::mount_memory(const LinkPtr& parent, const VolumeKind& kind) {
  auto original = context_.folder.find(std::string(kind.path));
  CHECK(original.has_value());
  return mount(parent, add_volume(kind).make_inode(*std::move(original)));
}

void Mounts::mount_devices() {
  constexpr std::pair<const char*, Device> kDevices[] = {{"null", Device::null},
                                                         {"zero", Device::zero},
                                                         {"full", Device::full},
                                                         {"random", Device::random},
                                                         {"urandom", Device::urandom}};
  constexpr std::pair<const char*, const char*> kLinks[] = {{"fd", "/proc/self/fd"},
                                                            {"stdin", "/proc/self/fd/0"},
                                                            {"stdout", "/proc/self/fd/1"},
                                                            {"stderr", "/proc/self/fd/2"}};
  Volume& volume = add_volume(kDevKind);
  const LinkPtr directory = mount(root_, volume.make_inode({.mode = S_IFDIR | 0755}));
  const auto add = [&](const char* name, sim::FileAttributes attributes) {
    Place place{.directory = directory, .name = name};
    add_name(place, volume.make_inode(std::move(attributes)));
  };
  for (const auto& [name, device] : kDevices) {
    add(name,
        {.mode = S_IFCHR | 0666, .device = makedev(kMemoryDevices, static_cast<unsigned>(device))});
  }
  for (const auto& [name, target] : kLinks) add(name, {.mode = S_IFLNK | 0777, .target = target});
  // These two cannot be opened: no process has a controlling terminal, and the disk has no sectors.
  add("tty", {.mode = S_IFCHR | 0666, .device = makedev(5, 0)});
  add("sda1", {.mode = S_IFBLK | 0660, .device = kFirstPartition});
  add("ptmx", {.mode = S_IFCHR | 0666, .device = kTerminalMultiplexer});
  terminals_ = mount(directory, add_volume(kPtsKind).make_inode({.mode = S_IFDIR | 0755}));
  mount_memory(directory, kShmKind);
  add_channel_devices(directory);
}

LinkPtr Mounts::link_of(const std::shared_ptr<Description>& description) {
  if (const auto* const file = dynamic_cast<OpenFile*>(description.get())) return file->link();
  struct stat about = {};
  description->fill(about);
  const auto inode = std::make_shared<Inode>(
      stand_ins_, sim::FileAttributes{.number = about.st_ino,
                                      .mode = about.st_mode,
                                      .user = about.st_uid,
                                      .group = about.st_gid,
                                      .exempt = sim::FileAttributes::Exempt::everybody});
  inode->generated = std::make_unique<Generated>(Generated{.description = description});
  return std::make_shared<Link>(Link{inode});
}

std::string Mounts::table(bool is_detailed, const Mounts* own) {
  std::string text;
  std::vector<std::string> paths;
  const auto add = [&](const VolumeKind& kind, bool is_read_only) {
    std::size_t parent = paths.size();
    while (parent > 1 && !kind.path.starts_with(paths[parent - 1] + "/")) --parent;
    paths.emplace_back(kind.path);
    const std::string path = escaped(kind.path);
    const std::string_view options = is_read_only ? "ro,relatime" : "rw,relatime";
    text += is_detailed ? fmt::format("{} {} {}:{} / {} {} - {} {} rw\n", paths.size(),
                                      std::max<std::size_t>(parent, 1), major(kind.device),
                                      minor(kind.device), path, options, kind.type, kind.source)
                        : fmt::format("{} {} {} {} 0 0\n", kind.source, path, kind.type, options);
  };
  for (const VolumeKind& kind :
       {kDiskKind, kProcKind, kSysKind, kRunKind, kDevKind, kShmKind, kPtsKind, kCgroupKind}) {
    const auto is_it = [&](const Volume* volume) { return volume->kind.device == kind.device; };
    add(kind, own != nullptr && std::ranges::any_of(own->context_.read_only_volumes, is_it));
  }
  if (own == nullptr) return text;
  for (const auto& [name, top] : std::span(own->partitions_).subspan(1)) {
    add({top->path(), "/dev/" + name, kDiskKind.type, kDiskKind.magic, top->inode->device, 0},
        top->is_read_only());
  }
  for (const MountPoint& point : own->context_.mount_points) {
    const std::string path = point.covered->path();
    VolumeKind kind = point.root->inode->volume.kind;
    kind.path = path;
    add(kind, point.is_read_only);
  }
  return text;
}

MountedVolume::MountedVolume(const FileTree& content, std::uint64_t device)
    : context_{.own_kernel = nullptr, .folder = RootFolder(content)},
      volume_(context_, {.path = "",
                         .source = "volume",
                         .type = "tmpfs",
                         .magic = TMPFS_MAGIC,
                         .device = device,
                         .capacity = std::uint64_t{16} << 30}) {
  auto original = context_.folder.find("/");
  CHECK(original.has_value());
  root_ = std::make_shared<Link>(Link{volume_.make_inode(*std::move(original))});
  ++root_->inode->links;
}

MountedVolume::~MountedVolume() {
  CHECK(context_.users.empty());
  root_->dismantle();
}

void MountedVolume::add_user(VolumeContext& machine) {
  CHECK(machine.own_kernel != nullptr);
  std::erase(context_.users, &machine);  // It may mount the volume twice.
  context_.users.push_back(&machine);
}

void MountedVolume::remove_user(VolumeContext& machine) {
  std::erase(context_.users, &machine);
}

std::shared_ptr<MountedVolume> SharedVolumes::find(const Mount& mount) {
  constexpr unsigned kSharedMajor = 240;  // Linux leaves it for local use.
  CHECK(!mount.shared_name.empty());
  std::shared_ptr<MountedVolume>& volume = volumes_[mount.shared_name];
  if (!volume) {
    volume = std::make_shared<MountedVolume>(mount.content, makedev(kSharedMajor, volumes_.size()));
  }
  return volume;
}

std::shared_ptr<SharedVolumes> make_shared_volumes() {
  return std::make_shared<SharedVolumes>();
}

}  // namespace keelson::packaged
