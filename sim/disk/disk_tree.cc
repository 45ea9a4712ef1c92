// Tested by tests/sim/disk_test.cc and crash_points_test.cc.
#include "sim/disk/disk_tree.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

Error not_found(std::string_view path) {
  return {ErrorCode::not_found, fmt::format("there is no \"{}\"", path)};
}

Error wrong_kind(std::string_view path, std::string_view what) {
  return {ErrorCode::invalid_argument, fmt::format("\"{}\" is {}", path, what)};
}

struct Split {
  std::string_view directory;
  std::string name;
};

Split split(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {"", std::string(path)};
  return {path.substr(0, slash), std::string(path.substr(slash + 1))};
}

using Entries = DirectoryImage::Entries;

// Walks down from `root` through visible or durable entries. Nothing if there is no such path.
Entry find(const DirectoryImage& root, std::string_view path,
           const Entries& (DirectoryImage::*entries_of)() const) {
  const DirectoryImage* directory = &root;
  const Entry* entry = nullptr;
  while (!path.empty()) {
    if (directory == nullptr) return {};
    const std::size_t length = std::min(path.find('/'), path.size());
    const Entries& entries = (directory->*entries_of)();
    const auto found = entries.find(path.substr(0, length));
    if (found == entries.end()) return {};
    entry = &found->second;
    directory = entry->directory.get();
    path.remove_prefix(std::min(length + 1, path.size()));
  }
  return entry == nullptr ? Entry{} : *entry;
}

// Only the simulated kernel knows which pages are holes.
bool is_sparse(const FileImage& file) {
  constexpr std::uint64_t kMaxCopiedHoles = std::uint64_t{64} << 20;
  return file.attributes &&
         file.visible().size() > file.attributes->allocated.total() + kMaxCopiedHoles;
}

void write_sparse(FileImage& file, const FileBytes& content) {
  file.truncate(content.size());
  for (const auto& [offset, length] : content.stored_parts()) {
    file.write(content.read(offset, length), offset);
  }
}

void add_content(const DirectoryImage& directory, const std::string& prefix, DiskContent& content) {
  for (const auto& [name, entry] : directory.visible()) {
    if (entry.attributes()) content.attributes[prefix + name] = *entry.attributes();
    if (entry.file != nullptr && is_sparse(*entry.file)) {
      content.files[prefix + name].clear();
      content.sparse_files[prefix + name] = entry.file->visible();
    } else if (entry.file != nullptr) {
      content.files[prefix + name] = entry.file->visible().all();
    } else {
      content.directories.insert(prefix + name);
      add_content(*entry.directory, prefix + name + "/", content);
    }
  }
}

}  // namespace

DiskTree::DiskTree()
    : used_bytes_(std::make_shared<std::uint64_t>(0)), root_(std::make_shared<DirectoryImage>()) {}

std::shared_ptr<DirectoryImage> DiskTree::find_directory(std::string_view path) const {
  return path.empty() ? root_ : find(*root_, path, &DirectoryImage::visible).directory;
}

std::shared_ptr<FileImage> DiskTree::visible_file(std::string_view path) const {
  return find(*root_, path, &DirectoryImage::visible).file;
}

std::shared_ptr<FileImage> DiskTree::durable_file(std::string_view path) const {
  return find(*root_, path, &DirectoryImage::durable).file;
}

Result<std::shared_ptr<FileImage>> DiskTree::open(const std::string& path, OpenMode mode) {
  const auto [directory_path, name] = split(path);
  const auto directory = find_directory(directory_path);
  if (directory == nullptr) return not_found(directory_path);
  if (const Entry* const known = directory->find(name); known != nullptr) {
    if (known->file == nullptr) return wrong_kind(path, "a directory");
    return known->file;
  }
  if (mode == OpenMode::existing) return not_found(path);
  auto image = std::make_shared<FileImage>(used_bytes_);
  directory->apply({{name, Entry{image, nullptr}}});
  return image;
}

Result<void> DiskTree::rename(const std::string& from, const std::string& to) {
  const auto [from_path, from_name] = split(from);
  const auto [to_path, to_name] = split(to);
  const auto from_directory = find_directory(from_path);
  const auto to_directory = find_directory(to_path);
  if (from_directory == nullptr || from_directory->find(from_name) == nullptr) {
    return not_found(from);
  }
  if (to_directory == nullptr) return not_found(to_path);
  if (from == to) return {};
  const Entry moved = *from_directory->find(from_name);
  const Entry* const replaced = to_directory->find(to_name);
  if (replaced != nullptr && replaced->directory != nullptr) return wrong_kind(to, "a directory");
  if (moved.directory != nullptr) {
    if (replaced != nullptr) return wrong_kind(to, "a file");
    if (to.starts_with(from + "/")) return wrong_kind(to, "inside " + from);
  }
  if (from_directory == to_directory) {
    from_directory->apply({{from_name, std::nullopt}, {to_name, moved}});
  } else {
    // Two directories are made durable one by one, so each may lose its half.
    to_directory->apply({{to_name, moved}});
    from_directory->apply({{from_name, std::nullopt}});
  }
  return {};
}

Result<void> DiskTree::remove(const std::string& path) {
  const auto [directory_path, name] = split(path);
  const auto directory = find_directory(directory_path);
  const Entry* const known = directory == nullptr ? nullptr : directory->find(name);
  if (known == nullptr) return not_found(path);
  if (known->directory != nullptr && !known->directory->visible().empty()) {
    return wrong_kind(path, "a directory that is not empty");
  }
  directory->apply({{name, std::nullopt}});
  return {};
}

Result<void> DiskTree::create_directory(const std::string& path) {
  for (std::size_t end = 0; end < path.size();) {
    end = std::min(path.find('/', end), path.size());
    const std::string so_far = path.substr(0, end++);
    const auto [parent_path, name] = split(so_far);
    const auto parent = find_directory(parent_path);
    const Entry* const known = parent->find(name);
    if (known == nullptr) {
      parent->apply({{name, Entry{nullptr, std::make_shared<DirectoryImage>()}}});
    } else if (known->directory == nullptr) {
      return wrong_kind(so_far, "a file");
    }
  }
  return {};
}

Result<std::shared_ptr<DirectoryImage>> DiskTree::directory(const std::string& path) const {
  auto found = find_directory(path);
  if (found != nullptr) return found;
  if (visible_file(path) != nullptr) return wrong_kind(path, "a file");
  return not_found(path);
}

void DiskTree::add(const DiskContent& content) {
  for (const std::string& path : content.directories) {
    CHECK(create_directory(path).has_value());
    save_names(path);
  }
  for (const auto& [path, bytes] : content.files) {
    CHECK(create_directory(std::string(split(path).directory)).has_value());
    const auto file = open(path, OpenMode::create);
    CHECK(file.has_value());
    (*file)->write(bytes, 0);
    if (content.sparse_files.contains(path)) write_sparse(**file, content.sparse_files.at(path));
    (*file)->make_durable((*file)->change_count());
    save_names(path);
  }
  std::map<std::uint64_t, Entry> by_number;
  for (const auto& [path, attributes] : content.attributes) {
    const Entry entry =
        path.empty() ? Entry{nullptr, root_} : find(*root_, path, &DirectoryImage::visible);
    if (entry == Entry{}) continue;
    entry.attributes() = attributes;
    if (entry.file != nullptr) entry.file->count_space();
    const auto [first, is_first] = by_number.emplace(attributes.number, entry);
    if (is_first || entry.file == nullptr) continue;
    const auto [directory, name] = split(path);  // A hard link.
    find_directory(directory)->install({{name, first->second}});
  }
}

void DiskTree::save_names(std::string_view path) {
  for (bool is_root = false; !is_root;) {
    is_root = !path.contains('/');
    path = split(path).directory;
    const auto directory = find_directory(path);
    directory->make_durable(directory->change_count());
  }
}

void DiskTree::lose_pending() {
  const LossShares all{.lose_all_per_million = 1'000'000, .lose_entry_per_million = 1'000'000};
  Choices choices(0);
  Losses losses;
  root_->lose_power([&](const std::string&) -> const LossShares& { return all; }, "",
                    choices.stream("power"), losses);
}

DiskTree DiskTree::copy(const std::vector<Entry*>& images) const {
  DiskTree other;
  std::deque<std::pair<Entry, Entry>> copies;  // What has several names is copied once.
  const DirectoryImage::CopyOf copy_of = [&](const Entry& image) -> const Entry& {
    for (const auto& [original, copy] : copies) {
      if (original == image) return copy;
    }
    Entry& copy = copies.emplace_back(image, Entry{}).second;
    if (image.file != nullptr) {
      copy.file = image.file->copy(other.used_bytes_);
    } else {
      copy.directory = std::make_shared<DirectoryImage>(*image.directory);
      copy.directory->refer_to_copies(copy_of);
    }
    return copy;
  };
  other.root_ = copy_of({nullptr, root_}).directory;
  for (Entry* const image : images) *image = copy_of(*image);
  return other;
}

DiskContent DiskTree::visible() const {
  DiskContent content;
  if (root_->attributes) content.attributes[""] = *root_->attributes;
  add_content(*root_, "", content);
  return content;
}

}  // namespace keelson::sim
