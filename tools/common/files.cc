// Tested by tests/tools/test_paths.py.
#include "tools/common/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <utility>

#include "core/base/text.h"

namespace keelson::files {

namespace {

using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

Error cannot(std::string_view action, const std::string& path, int error) {
  return {ErrorCode::invalid_argument,
          fmt::format("cannot {} '{}': {}", action, path, std::strerror(error))};
}

// Checks the permission `mode` of an existing file that is not a directory.
Result<void> check_access(std::string_view action, const std::string& path, int mode) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return cannot(action, path, EISDIR);
  if (::access(path.c_str(), mode) != 0) return cannot(action, path, errno);
  return {};
}

// A socket, or another user's pipe, cannot be opened anew by such a name.
std::ostream* standard_stream_named(const std::string& path) {
  if (path == "/dev/stdout" || path == "/dev/fd/1") return &std::cout;
  return path == "/dev/stderr" || path == "/dev/fd/2" ? &std::cerr : nullptr;
}

}  // namespace

Result<std::string> read(const std::string& path) {
  const File file(
      path == "/dev/stdin" ? fdopen(dup(STDIN_FILENO), "r") : std::fopen(path.c_str(), "re"),
      &std::fclose);
  if (file == nullptr) return cannot("read", path, errno);
  std::string text;
  char part[4096];
  while (std::feof(file.get()) == 0) {
    text.append(part, std::fread(part, 1, sizeof part, file.get()));
    if (std::ferror(file.get()) != 0) return cannot("read", path, errno);
  }
  return text;
}

Result<std::string> read_text(const std::string& path) {
  TRY(std::string bytes, read(path));
  return utf8_text(std::move(bytes), path);
}

Result<std::string> read_after_signature(const std::string& path) {
  TRY(std::string bytes, read(path));
  return bytes_after_signature(std::move(bytes), path);
}

Result<std::unique_ptr<std::ostream>> create(const std::string& path) {
  const std::ostream* const standard = standard_stream_named(path);
  if (standard != nullptr) return std::make_unique<std::ostream>(standard->rdbuf());
  std::unique_ptr<std::ostream> file = std::make_unique<std::ofstream>(path);
  if (!*file) return cannot("write", path, errno);
  return file;
}

Result<void> write(const std::string& path, std::string_view text) {
  TRY(const std::unique_ptr<std::ostream> file, create(path));
  if (!(*file << text << std::flush)) return cannot("write", path, errno);
  return {};
}

Result<void> check_writable(const std::string& path) {
  if (path.empty() || standard_stream_named(path) != nullptr) return {};
  const int created = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (created < 0) {
    return errno == EEXIST ? check_access("write", path, W_OK) : cannot("write", path, errno);
  }
  close(created);
  unlink(path.c_str());
  return {};
}

Result<void> prepare_directory(const std::string& path) {
  if (path.empty()) return {};
  std::error_code failure;
  std::filesystem::create_directories(path, failure);
  if (failure) return cannot("create the directory", path, failure.value());
  std::string probe = path + "/.probe-XXXXXX";
  const int created = mkostemp(probe.data(), O_CLOEXEC);
  if (created < 0) return cannot("create files in", path, errno);
  close(created);
  unlink(probe.c_str());
  return {};
}

Result<void> check_executable(const std::string& path) {
  return check_access("run", path, X_OK);
}

}  // namespace keelson::files
