// Tested by tests/sim/disk_test.cc.
#include "sim/disk/attached_disk.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/disk/sim_disk.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::sim {

// --- files ---

Result<std::size_t> AttachedFile::pread(std::span<char> into, std::uint64_t offset,
                                        Deadline deadline) {
  TRY(disk_.take_time(DiskOperation::read, path_, deadline));
  const FileBytes& content = image_->visible();
  if (offset >= content.size()) return std::size_t{0};
  const std::size_t size = std::min<std::uint64_t>(into.size(), content.size() - offset);
  if (!image_->harms().empty()) [[unlikely]] {
    TRY(disk_.meet_harms(*image_, path_, {offset, offset + size}));
  }
  content.read_into(into.first(size), offset);
  return size;
}

void AttachedFile::write_now(BytesView bytes, std::uint64_t offset) {
  if (bytes.empty()) return;
  if (disk_.is_write_lost_ && disk_.is_write_lost_(path_, offset)) [[unlikely]] {
    disk_.lose_write(*image_, path_, bytes, offset);
  } else if (!disk_.strikes(SimDisk::FileFault::misdirected_write, path_) ||
             !disk_.misdirect(*image_, path_, bytes, offset)) {
    image_->write(bytes, offset);
  }
  disk_.world_.trace().record(
      disk_.machine_.index(), Kind::disk_write, hash64(bytes, offset),
      [&] { return fmt::format("{} bytes at {} of {}", bytes.size(), offset, path_); });
  if (disk_.tap_ != nullptr) [[unlikely]] {
    disk_.tap_->on_write(disk_.machine_, path_, offset, bytes);
  }
}

std::uint64_t AttachedFile::whole_units(std::uint64_t offset, std::uint64_t size) const {
  const std::uint64_t end = offset + size;
  const std::uint64_t last_unit = end - end % write_unit_;
  return last_unit > offset ? last_unit - offset : 0;
}

Result<void> AttachedFile::pwrite(BytesView bytes, std::uint64_t offset, Deadline deadline) {
  if (auto done = disk_.take_time(DiskOperation::write, path_, deadline); !done.has_value()) {
    if (done.error().code == ErrorCode::io_error) {
      const std::uint64_t prefix =
          whole_units(offset, disk_.error_choices_.choose(bytes.size() + 1));
      const std::uint64_t size = image_->visible().size();
      const std::uint64_t growth = offset + prefix > size ? offset + prefix - size : 0;
      if (disk_.space_for(growth) == growth) write_now(bytes.substr(0, prefix), offset);
    }
    return done;
  }
  const std::uint64_t end = offset + bytes.size();
  const std::uint64_t size = image_->visible().size();
  if (end > size) {
    const std::uint64_t possible_end = size + disk_.space_for(end - size);
    if (possible_end < end) {
      // As much as there is space for is written.
      const std::uint64_t room = possible_end > offset ? possible_end - offset : 0;
      if (const std::uint64_t prefix = whole_units(offset, room); prefix > 0) {
        write_now(bytes.substr(0, prefix), offset);
      }
      return disk_.no_space(path_);
    }
  }
  write_now(bytes, offset);
  return {};
}

Result<void> AttachedFile::truncate(std::uint64_t size, Deadline deadline) {
  TRY(disk_.take_time(DiskOperation::write, path_, deadline));
  const std::uint64_t size_before = image_->visible().size();
  if (size > size_before && disk_.space_for(size - size_before) < size - size_before) {
    return disk_.no_space(path_);
  }
  image_->truncate(size);
  disk_.world_.trace().record(disk_.machine_.index(), Kind::disk_write, hash64(path_, size),
                              [&] { return fmt::format("{} has {} bytes", path_, size); });
  if (disk_.tap_ != nullptr) [[unlikely]]
    disk_.tap_->on_truncate(disk_.machine_, path_, size);
  return {};
}

Result<void> AttachedFile::sync(Deadline deadline) {
  return disk_.sync_file(image_, path_, deadline);
}

Result<void> AttachedFile::discard(std::uint64_t offset, std::uint64_t length, Deadline deadline) {
  TRY(disk_.take_time(DiskOperation::write, path_, deadline));
  image_->discard(offset, length);
  disk_.world_.trace().record(disk_.machine_.index(), Kind::disk_write, hash64(path_, offset), [&] {
    return fmt::format("{} gives back {} bytes at {}", path_, length, offset);
  });
  return {};
}

// --- names ---

Result<std::unique_ptr<File>> AttachedDisk::open(const std::string& path, OpenMode mode,
                                                 Deadline deadline) {
  TRY(check_path(path));
  TRY(disk_.take_time(DiskOperation::change_names, path, deadline));
  TRY(auto image, disk_.tree_.open(path, mode));
  return std::unique_ptr<File>(
      std::make_unique<AttachedFile>(disk_, std::move(image), path, write_unit_));
}

Result<void> AttachedDisk::rename(const std::string& from, const std::string& to,
                                  Deadline deadline) {
  TRY(check_path(from));
  TRY(check_path(to));
  TRY(disk_.take_time(DiskOperation::change_names, from, deadline));
  return disk_.tree_.rename(from, to);
}

Result<void> AttachedDisk::remove(const std::string& path, Deadline deadline) {
  TRY(check_path(path));
  TRY(disk_.take_time(DiskOperation::change_names, path, deadline));
  return disk_.tree_.remove(path);
}

Result<void> AttachedDisk::create_directory(const std::string& path, Deadline deadline) {
  TRY(check_path(path));
  TRY(disk_.take_time(DiskOperation::change_names, path, deadline));
  return disk_.tree_.create_directory(path);
}

Result<std::vector<std::string>> AttachedDisk::list(const std::string& path, Deadline deadline) {
  if (!path.empty()) TRY(check_path(path));
  TRY(disk_.take_time(DiskOperation::read, path, deadline));
  TRY(const auto directory, disk_.tree_.directory(path));
  return directory->names();
}

Result<void> AttachedDisk::sync_directory(const std::string& path, Deadline deadline) {
  if (!path.empty()) TRY(check_path(path));
  TRY(auto directory, disk_.tree_.directory(path));
  return disk_.sync_directory(std::move(directory), path, deadline);
}

Result<std::uint64_t> AttachedDisk::free_bytes() { return disk_.free_bytes(); }

}  // namespace keelson::sim
