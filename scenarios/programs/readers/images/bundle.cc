// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/bundle.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <utility>

#include "core/base/packed.h"

namespace keelson::images {

namespace {

constexpr std::uint64_t kMaxScannedBytes = 16 * kMaxJsonBytes;
constexpr std::size_t kMaxMembers = 100'000;

// Returns the length of the archive's ending, or 0.
std::size_t ending_size(std::string_view name) {
  for (const std::string_view ending :
       {".tar", ".tar.gz", ".tgz", ".tar.zst", ".tar.zstd", ".tar.xz", ".tar.bz2", ".oci"}) {
    if (name.ends_with(ending)) return ending.size();
  }
  return 0;
}

std::string member_name(const Path& path) {
  return path.relative_path().lexically_normal();
}

// Returns nothing if the entry does not begin like JSON.
Result<std::optional<std::string>> read_if_json(TarReader& reader, std::uint64_t size) {
  constexpr std::size_t kFirstLook = 64;
  std::string bytes(size, '\0');
  for (std::size_t done = 0; done < size;) {
    const std::span<char> rest = std::span(bytes).subspan(done);
    TRY(const std::size_t count,
        reader.read(done == 0 ? rest.first(std::min(kFirstLook, rest.size())) : rest));
    const std::size_t first = bytes.find_first_not_of(" \t\r\n");
    if (count == 0 || first == bytes.npos || (bytes[first] != '{' && bytes[first] != '[')) {
      return std::optional<std::string>();
    }
    done += count;
  }
  return std::optional(std::move(bytes));
}

}  // namespace

bool Bundle::is_one(const Path& path) {
  if (is_file(path)) return ending_size(path.native()) > 0;
  return is_file(path / "oci-layout") || is_file(path / "manifest.json");
}

Result<Bundle> Bundle::open(const Path& path, const Path& cache) {
  Bundle bundle(path);
  if (is_folder(path)) return bundle;
  struct stat about = {};
  if (stat(path.c_str(), &about) != 0) return system_failure("read", path);
  const Bytes identity = packed(about.st_dev, about.st_ino, about.st_size, about.st_ctim.tv_sec,
                                about.st_ctim.tv_nsec);
  const Path kept = cache / "archives-1" / fmt::format("{:016x}", hash64(identity));
  const Result<std::string> scanned = read_file(kept, 2 * kMaxScannedBytes);
  if (scanned && unpack(*scanned, bundle.json_, bundle.links_)) return bundle;
  bundle = Bundle(path);
  TRY(bundle.scan_archive());
  TRY(replace_file(kept, packed(bundle.json_, bundle.links_)));
  return bundle;
}

Result<void> Bundle::scan_archive() {
  TRY(const auto reader, TarReader::open_file(path_));
  std::uint64_t kept_bytes = 0;
  for (std::size_t count = 0; count < kMaxMembers && kept_bytes < kMaxScannedBytes; ++count) {
    TRY(const std::optional<TarEntry> entry, reader->next());
    if (!entry) return {};
    const std::string name = member_name(entry->path);
    kept_bytes += name.size() + entry->target.size();
    if (entry->is_hard_link) {
      links_[name] = member_name(entry->target);
    } else if (S_ISLNK(entry->mode)) {
      links_[name] = member_name(Path(name).parent_path() / entry->target);
    } else if (S_ISREG(entry->mode) && entry->size <= kMaxJsonBytes) {
      TRY(std::optional<std::string> json, read_if_json(*reader, entry->size));
      if (json) kept_bytes += (json_[name] = *std::move(json)).size();
    }
  }
  return invalid("it has too many files for an archive of images");
}

std::string Bundle::stem() const {
  std::string name = (path_.has_filename() ? path_ : path_.parent_path()).filename();
  name.resize(name.size() - ending_size(name));
  return name;
}

std::string Bundle::follow_links(const std::string& name) const {
  std::string member = member_name(name);
  for (int step = 0; step < 8 && links_.contains(member); ++step) member = links_.at(member);
  return member;
}

std::optional<std::string> Bundle::json_member(const std::string& name) const {
  const std::string member = follow_links(name);
  if (const auto found = json_.find(member); found != json_.end()) return found->second;
  if (member.starts_with("..")) return std::nullopt;
  Result<std::string> bytes = read_file(path_ / member, kMaxJsonBytes);
  return bytes ? std::optional(*std::move(bytes)) : std::nullopt;
}

Result<ByteSource> Bundle::open_member(const std::string& name) const {
  const std::string member = follow_links(name);
  if (member.starts_with("..")) return invalid(fmt::format("'{}' is outside the image", name));
  if (is_folder(path_)) return read_as_stream(path_ / member);
  TRY(const auto reader, TarReader::open_file(path_));
  while (true) {
    TRY(const std::optional<TarEntry> entry, reader->next());
    if (!entry) return invalid(fmt::format("the archive has no file '{}'", name));
    if (member_name(entry->path) != member) continue;
    return ByteSource([reader = reader](std::span<char> into) { return reader->read(into); });
  }
}

}  // namespace keelson::images
