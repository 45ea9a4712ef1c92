// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/layer.h"

#include <fmt/format.h>

#include <climits>
#include <fstream>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/packed.h"
#include "core/digest/checksums.h"

namespace keelson::images {

// packed() finds this by the namespace of its argument.
auto members_of(Any<TarEntry> auto& entry) {
  return members(entry.path, entry.mode, entry.user, entry.group, entry.modified, entry.size,
                 entry.target, entry.is_hard_link, entry.device, entry.extended);
}

namespace {

using packaged::FileTree;

constexpr std::string_view kDigestPrefix = "sha256:";
constexpr std::string_view kWhiteout = ".wh.";
constexpr std::string_view kOpaque = ".wh..wh..opq";
constexpr std::string_view kLayers = "layers-2";
constexpr std::string_view kOldLayers = "layers-1";

Path layer_folder(const Path& cache, std::string_view layers, const std::string& digest) {
  CHECK(is_digest(digest));
  return cache / layers / digest.substr(kDigestPrefix.size());
}

bool unpack_old_index(BytesView index, std::vector<TarEntry>& entries) {
  std::uint64_t count = 0;
  if (!take_packed(index, count)) return false;
  for (; count > 0; --count) {
    TarEntry& entry = entries.emplace_back();
    if (!take_packed(index, entry.path, entry.mode, entry.user, entry.group, entry.modified,
                     entry.size, entry.target, entry.is_hard_link)) {
      return false;
    }
    // A device without its number is left out, as it was then.
    if (S_ISCHR(entry.mode) || S_ISBLK(entry.mode)) entry.mode = 0;
  }
  return index.empty();
}

Error too_large() {
  constexpr ImageBudget kWhole;
  return invalid(fmt::format("an image may have at most {} GiB and {} files", kWhole.bytes >> 30,
                             kWhole.entries));
}

Result<void> spend(const TarEntry& entry, ImageBudget& budget) {
  if (entry.size > budget.bytes || budget.entries == 0) return too_large();
  budget.bytes -= entry.size;
  --budget.entries;
  return {};
}

// Returns "/a/b" for "./a//b/", and "" for the root.
Result<std::string> normal_entry_path(const std::string& path) {
  if (path.size() >= PATH_MAX) return invalid("a path in the archive is longer than 4095 bytes");
  std::string normal;
  for (const Path& name : Path(path).relative_path().lexically_normal()) {
    if (name == "..") return invalid(fmt::format("the path '{}' leaves the image", path));
    if (!name.empty() && name != ".") normal += "/" + name.string();
  }
  return normal;
}

Result<void> store_bytes(TarReader& reader, const Path& path, std::span<char> buffer) {
  std::ofstream file(path, std::ios::binary);
  while (file) {
    TRY(const std::size_t size, reader.read(buffer));
    if (size == 0) break;
    file.write(buffer.data(), static_cast<std::streamsize>(size));
  }
  file.close();
  if (!file) return system_failure("write", path);
  return {};
}

Result<std::vector<TarEntry>> store_entries(const ByteSource& source, const Path& folder,
                                            ImageBudget budget) {
  TRY(const auto reader, TarReader::open_stream(source));
  std::vector<TarEntry> entries;
  std::vector<char> buffer(std::size_t{256} << 10);
  while (true) {
    TRY(std::optional<TarEntry> entry, reader->next());
    if (!entry) break;
    TRY(spend(*entry, budget));
    TRY(entry->path, normal_entry_path(entry->path));
    if (entry->target.size() >= PATH_MAX) return invalid(entry->path + " has too long a target");
    if (entry->is_hard_link) {
      TRY(entry->target, normal_entry_path(entry->target));
    } else if (S_ISREG(entry->mode) && entry->size > 0) {
      TRY(store_bytes(*reader, folder / std::to_string(entries.size()), buffer));
    }
    entries.push_back(*std::move(entry));
  }
  // The digest also covers the padding after the last entry.
  for (std::size_t size = 1; size > 0;) {
    TRY(size, source(buffer));
  }
  return entries;
}

// Returns the directory and the name.
std::pair<std::string, std::string> split_path(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {};
  return {path.substr(0, slash), path.substr(slash + 1)};
}

// A whiteout hides only what lower layers have, wherever it stands in its own archive.
void apply_whiteouts(const std::vector<TarEntry>& entries, FileTree& files) {
  for (const TarEntry& entry : entries) {
    const auto [directory, name] = split_path(entry.path);
    if (name == kOpaque) {
      const FileTree::File* const found = files.find(directory);
      if (found != nullptr && S_ISDIR(found->mode)) files.graft(directory, FileTree(*found));
    } else if (name.starts_with(kWhiteout) && name != kWhiteout) {
      files.remove(directory + "/" + name.substr(kWhiteout.size()));
    }
  }
}

bool is_kept_type(mode_t mode) {
  return S_ISREG(mode) || S_ISDIR(mode) || S_ISLNK(mode) || S_ISFIFO(mode) || S_ISCHR(mode) ||
         S_ISBLK(mode);
}

// Follows links in the directories of the path, but not in its last name.
Result<std::string> place_in(const FileTree& files, const std::string& path) {
  const auto [directory, name] = split_path(path);
  const std::optional<std::string> resolved = files.resolve(directory);
  if (!resolved) return invalid(fmt::format("the symbolic links in '{}' form a loop", path));
  return *resolved + "/" + name;
}

// `identity` differs for all entries of an image.
Result<void> apply_entry(const TarEntry& entry, const Path& stored, std::uint64_t identity,
                         FileTree& files) {
  if (split_path(entry.path).second.starts_with(kWhiteout)) return {};
  if (entry.path.empty() && (entry.is_hard_link || !S_ISDIR(entry.mode))) {
    return invalid("the root of the image is not a directory");
  }
  TRY(const std::string place, place_in(files, entry.path));
  if (entry.is_hard_link) {
    TRY(const std::string target, place_in(files, entry.target));
    const FileTree::File* const file = files.find(target);
    if (file == nullptr || S_ISDIR(file->mode)) {
      return invalid(fmt::format("the hard link '{}' leads to no file", entry.path));
    }
    FileTree::File linked = *file;
    if (linked.identity == 0) linked.identity = identity;
    files.put(target, linked);
    files.put(place, linked);
  } else if (is_kept_type(entry.mode)) {
    const bool has_bytes = S_ISREG(entry.mode) && entry.size > 0;
    files.put(place, {.mode = entry.mode,
                      .user = entry.user,
                      .group = entry.group,
                      .modified = entry.modified,
                      .size = has_bytes ? entry.size : 0,
                      .stored = has_bytes ? stored.string() : "",
                      .text = S_ISLNK(entry.mode) ? entry.target : "",
                      .device = S_ISCHR(entry.mode) || S_ISBLK(entry.mode) ? entry.device : 0,
                      .extended = entry.extended});
  } else {
    files.remove(place);
  }
  return {};
}

}  // namespace

bool is_digest(std::string_view text) {
  return text.starts_with(kDigestPrefix) && text.size() == kDigestPrefix.size() + 64 &&
         text.find_first_not_of("0123456789abcdef", kDigestPrefix.size()) == text.npos;
}

bool has_layer(const Path& cache, const std::string& digest) {
  return is_file(layer_folder(cache, kLayers, digest) / "index");
}

bool has_old_layer(const Path& cache, const std::string& digest) {
  return is_file(layer_folder(cache, kOldLayers, digest) / "index");
}

Result<void> unpack_layer(const Path& cache, const std::string& digest, ByteSource compressed,
                          ImageBudget budget) {
  constexpr std::uint64_t kBytesPerHeader = 2048;  // With padding, and a long name.
  const Path folder = layer_folder(cache, kLayers, digest);
  const ScratchFolder scratch(folder.parent_path());
  TRY(const ByteSource plain, TarReader::decompress(std::move(compressed)));
  api::Digests digests({api::DigestKind::sha256});
  std::uint64_t left = budget.bytes + budget.entries * kBytesPerHeader;
  const ByteSource measured = [&](std::span<char> into) -> Result<std::size_t> {
    TRY(const std::size_t size, plain(into));
    if (size > left) return too_large();
    left -= size;
    digests.put({into.data(), size});
    return size;
  };
  TRY(const std::vector<TarEntry> entries, store_entries(measured, scratch.path(), budget));
  const std::string found = "sha256:" + to_hex(digests.take(api::DigestKind::sha256));
  if (found != digest) return invalid("it is damaged: its content has the digest " + found);
  TRY(replace_file(scratch.path() / "index", packed(entries)));
  // Another process may have stored the same layer in the meantime.
  if (rename(scratch.path().c_str(), folder.c_str()) != 0 && !has_layer(cache, digest)) {
    return system_failure("create", folder);
  }
  return {};
}

Result<void> apply_layer(const Path& cache, const std::string& digest, FileTree& files,
                         ImageBudget& budget) {
  const bool is_old = !has_layer(cache, digest) && has_old_layer(cache, digest);
  const Path folder = layer_folder(cache, is_old ? kOldLayers : kLayers, digest);
  TRY(const std::string index, read_file(folder / "index", std::uint64_t{1} << 30));
  std::vector<TarEntry> entries;
  if (!(is_old ? unpack_old_index(index, entries) : unpack(index, entries))) {
    return invalid(folder.string() + " is damaged: remove it");
  }
  apply_whiteouts(entries, files);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    TRY(spend(entries[i], budget));
    TRY(apply_entry(entries[i], folder.string() + "/" + std::to_string(i), hash64(digest, i) | 1,
                    files));
  }
  return {};
}

}  // namespace keelson::images
