// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/tar_reader.h"

#include <archive.h>
#include <archive_entry.h>

#include <fstream>
#include <utility>
#include <vector>

namespace keelson::images {

namespace {

constexpr std::size_t kReadBlockBytes = std::size_t{256} << 10;

void accept_compression(archive* handle) {
  archive_read_support_filter_gzip(handle);
  archive_read_support_filter_zstd(handle);
  archive_read_support_filter_bzip2(handle);
  archive_read_support_filter_xz(handle);
}

std::string text_or_empty(const char* text) {
  return text != nullptr ? text : "";
}

// Docker keeps these two kinds. The rest belongs to the file system or the host that built them.
std::map<std::string, std::string> extended_attributes(archive_entry* entry) {
  std::size_t room = 4096;  // ext4 has one block for them.
  std::map<std::string, std::string> attributes;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  archive_entry_xattr_reset(entry);
  while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK) {
    const std::string key = text_or_empty(name);
    const bool is_kept = key == "security.capability" || key.starts_with("user.");
    if (!is_kept || key.size() + size > room || attributes.contains(key)) continue;
    room -= key.size() + size;
    attributes[key].assign(static_cast<const char*>(value), size);
  }
  return attributes;
}

}  // namespace

struct TarReader::State {
  static la_ssize_t read_block(archive*, void* opaque, const void** block) {
    State& state = *static_cast<State*>(opaque);
    const Result<std::size_t> size = state.source(state.buffer);
    if (!size) state.source_error = size.error();
    *block = state.buffer.data();
    return size ? static_cast<la_ssize_t>(*size) : -1;
  }

  ByteSource source;
  archive* const handle = archive_read_new();
  std::vector<char> buffer = std::vector<char>(kReadBlockBytes);
  std::optional<Error> source_error = {};
};

TarReader::TarReader(ByteSource source) : state_(new State{std::move(source)}) {
  CHECK(state_->handle != nullptr);
}

TarReader::~TarReader() {
  archive_read_free(state_->handle);
}

Result<std::shared_ptr<TarReader>> TarReader::open_file(const Path& path) {
  auto reader = std::make_shared<TarReader>(nullptr);
  archive* const handle = reader->state_->handle;
  accept_compression(handle);
  archive_read_support_format_tar(handle);
  if (archive_read_open_filename(handle, path.c_str(), kReadBlockBytes) != ARCHIVE_OK) {
    return reader->failure();
  }
  return reader;
}

Result<std::shared_ptr<TarReader>> TarReader::open_stream(ByteSource source) {
  auto reader = std::make_shared<TarReader>(std::move(source));
  archive_read_support_format_tar(reader->state_->handle);
  archive_read_support_format_empty(reader->state_->handle);
  TRY(reader->begin_stream());
  return reader;
}

Result<ByteSource> TarReader::decompress(ByteSource source) {
  auto reader = std::make_shared<TarReader>(std::move(source));
  accept_compression(reader->state_->handle);
  archive_read_support_format_raw(reader->state_->handle);  // The whole stream is one entry.
  archive_read_support_format_empty(reader->state_->handle);
  TRY(reader->begin_stream());
  TRY(const std::optional<TarEntry> whole, reader->next());
  return ByteSource([reader, is_empty = !whole](std::span<char> into) {
    return is_empty ? Result<std::size_t>(0) : reader->read(into);
  });
}

Result<void> TarReader::begin_stream() {
  if (archive_read_open(state_->handle, state_.get(), nullptr, State::read_block, nullptr) !=
      ARCHIVE_OK) {
    return failure();
  }
  return {};
}

Result<std::optional<TarEntry>> TarReader::next() {
  archive_entry* entry = nullptr;
  const int status = archive_read_next_header(state_->handle, &entry);
  if (status == ARCHIVE_EOF) return std::optional<TarEntry>();
  // A warning says that a name is not in the locale's encoding. Its bytes are what we want.
  if (status != ARCHIVE_OK && status != ARCHIVE_WARN) return failure();
  const char* const hard_link = archive_entry_hardlink(entry);
  return std::optional(TarEntry{
      .path = text_or_empty(archive_entry_pathname(entry)),
      .mode = archive_entry_mode(entry),
      .user = static_cast<std::uint32_t>(archive_entry_uid(entry)),
      .group = static_cast<std::uint32_t>(archive_entry_gid(entry)),
      .modified = archive_entry_mtime(entry),
      .size = static_cast<std::uint64_t>(archive_entry_size(entry)),
      .target = text_or_empty(hard_link != nullptr ? hard_link : archive_entry_symlink(entry)),
      .is_hard_link = hard_link != nullptr,
      .device = archive_entry_rdev(entry),
      .extended = extended_attributes(entry)});
}

Result<std::size_t> TarReader::read(std::span<char> into) {
  const la_ssize_t size = archive_read_data(state_->handle, into.data(), into.size());
  if (size < 0) return failure();
  return static_cast<std::size_t>(size);
}

Error TarReader::failure() const {
  if (state_->source_error) return *state_->source_error;
  return invalid("the archive is damaged: " + text_or_empty(archive_error_string(state_->handle)));
}

Result<ByteSource> read_as_stream(const Path& path) {
  if (!is_file(path)) return invalid(path.string() + " is missing, or is not a regular file");
  const auto file = std::make_shared<std::ifstream>(path, std::ios::binary);
  if (!*file) return system_failure("read", path);
  return ByteSource([file, path](std::span<char> into) -> Result<std::size_t> {
    file->read(into.data(), std::ssize(into));
    if (file->bad()) return system_failure("read", path);
    return static_cast<std::size_t>(file->gcount());
  });
}

}  // namespace keelson::images
