// Tested by tests/sim/crash_points_test.cc.
#include "sim/disk/tree_disk.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace keelson::sim {

class TreeDisk::OpenFile final : public File {
 public:
  OpenFile(TreeDisk& disk, std::shared_ptr<FileImage> file, std::string path)
      : disk_(disk), image_{std::move(file), nullptr}, path_(std::move(path)) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset, Deadline) override {
    return image_.file->visible().read(offset, into.size()).copy(into.data(), into.size());
  }

  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline) override {
    const std::size_t space = disk_.space_for(bytes.size());
    if (space > 0) {
      image_.file->write(bytes.substr(0, space), offset);
      changed(fmt::format("write {} at {}, {} bytes", path_, offset, space));
    }
    if (space < bytes.size()) return Error{ErrorCode::no_space, "no space"};
    return {};
  }

  // As a write of zeros, which may be lost or torn.
  Result<void> discard(std::uint64_t offset, std::uint64_t length, Deadline deadline) override {
    return pwrite(Bytes(length, '\0'), offset, deadline);
  }

  Result<void> truncate(std::uint64_t size, Deadline) override {
    image_.file->truncate(size);
    changed(fmt::format("truncate {} to {}", path_, size));
    return {};
  }

  Result<void> sync(Deadline) override { return disk_.sync("sync " + path_, image_); }
  Result<std::uint64_t> size() override { return image_.file->visible().size(); }

 private:
  void changed(const std::string& operation) { disk_.on_changed(operation, {image_}); }

  TreeDisk& disk_;
  const Entry image_;
  const std::string path_;
};

Result<void> TreeDisk::names_changed(const std::string& operation,
                                     const std::vector<std::string>& paths) {
  std::vector<Entry> images;
  for (const std::string& path : paths) {
    const std::size_t slash = path.rfind('/');
    TRY(auto parent, tree_.directory(slash == std::string::npos ? "" : path.substr(0, slash)));
    const Entry image{nullptr, std::move(parent)};
    if (std::find(images.begin(), images.end(), image) == images.end()) images.push_back(image);
  }
  on_changed(operation, images);
  return {};
}

Result<std::unique_ptr<File>> TreeDisk::open(const std::string& path, OpenMode mode, Deadline) {
  TRY(check_path(path));
  const bool is_new = tree_.visible_file(path) == nullptr;
  TRY(auto file, tree_.open(path, mode));
  if (is_new) TRY(names_changed("create " + path, {path}));
  return std::unique_ptr<File>(std::make_unique<OpenFile>(*this, std::move(file), path));
}

Result<void> TreeDisk::rename(const std::string& from, const std::string& to, Deadline) {
  TRY(check_path(from));
  TRY(check_path(to));
  TRY(tree_.rename(from, to));
  if (from == to) return {};
  return names_changed(fmt::format("rename {} to {}", from, to), {to, from});
}

Result<void> TreeDisk::remove(const std::string& path, Deadline) {
  TRY(check_path(path));
  TRY(tree_.remove(path));
  return names_changed("remove " + path, {path});
}

// Each directory on the way is an operation.
Result<void> TreeDisk::create_directory(const std::string& path, Deadline) {
  TRY(check_path(path));
  for (std::size_t end = 0; end < path.size();) {
    end = std::min(path.find('/', end), path.size());
    const std::string so_far = path.substr(0, end++);
    if (tree_.directory(so_far).has_value()) continue;
    TRY(tree_.create_directory(so_far));
    TRY(names_changed("create directory " + so_far, {so_far}));
  }
  return {};
}

Result<std::vector<std::string>> TreeDisk::list(const std::string& path, Deadline) {
  TRY(const auto directory, tree_.directory(path));
  return directory->names();
}

Result<void> TreeDisk::sync_directory(const std::string& path, Deadline) {
  TRY(auto directory, tree_.directory(path));
  return sync(fmt::format("sync directory \"{}\"", path), {nullptr, std::move(directory)});
}

}  // namespace keelson::sim
