// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/real_files.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "core/digest/checksums.h"

namespace keelson::images {

Error invalid(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Error system_failure(std::string_view verb, const Path& path) {
  const char* const reason = std::strerror(errno);
  return invalid(fmt::format("cannot {} {}: {}", verb, path.string(), reason));
}

bool is_folder(const Path& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

bool is_file(const Path& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored);
}

Result<std::string> read_file(const Path& path, std::uint64_t max_bytes) {
  std::error_code error;
  const std::uint64_t size = std::filesystem::file_size(path, error);
  if (error) {
    return invalid(fmt::format("cannot read {}: {}", path.string(), error.message()));
  }
  if (size > max_bytes) {
    return invalid(fmt::format("{} has more than {} MiB", path.string(), max_bytes >> 20));
  }
  std::string bytes(size, '\0');
  std::ifstream file(path, std::ios::binary);
  if (!file.read(bytes.data(), std::ssize(bytes))) return system_failure("read", path);
  return bytes;
}

Result<void> replace_file(const Path& path, std::string_view bytes) {
  std::error_code ignored;
  std::filesystem::create_directories(path.parent_path(), ignored);
  const std::string partial = fmt::format("{}.{}.partial", path.string(), getpid());
  std::ofstream file(partial, std::ios::binary);
  file.write(bytes.data(), std::ssize(bytes));
  file.close();
  if (!file || rename(partial.c_str(), path.c_str()) != 0) return system_failure("write", path);
  return {};
}

Result<std::vector<std::string>> list_folder(const Path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator next(folder, error); !error && next != end(next);
       next.increment(error)) {
    names.push_back(next->path().filename());
  }
  if (error) return invalid(fmt::format("cannot list {}: {}", folder.string(), error.message()));
  std::sort(names.begin(), names.end());
  return names;
}

Result<std::string> digest_of_file(const Path& path) {
  std::ifstream file(path, std::ios::binary);
  api::Digests digests({api::DigestKind::sha256});
  std::string part(std::size_t{64} << 10, '\0');
  while (file.read(part.data(), std::ssize(part)) || file.gcount() > 0) {
    digests.put({part.data(), static_cast<std::size_t>(file.gcount())});
  }
  if (!file.eof()) return system_failure("read", path);
  return "sha256:" + to_hex(digests.take(api::DigestKind::sha256));
}

std::string digest_of_bytes(std::string_view bytes) {
  return "sha256:" + to_hex(sha256(bytes));
}

ScratchFolder::ScratchFolder(const Path& parent) {
  std::error_code ignored;
  std::filesystem::create_directories(parent, ignored);
  // Containers that share a cache may have the same process ids.
  for (int attempt = 0;; ++attempt) {
    path_ = parent / fmt::format("partial-{}-{}", getpid(), attempt);
    if (std::filesystem::create_directory(path_, ignored) || !is_folder(path_)) return;
  }
}

ScratchFolder::~ScratchFolder() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace keelson::images
