// Tested by tests/tools/test_check_models.py.
#include "tools/check/history_file.h"

#include <fmt/format.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include "core/base/text.h"

namespace keelson::checker {

namespace {

// With this limit, 32 bits can number the operations and values of any history.
constexpr std::uintmax_t kHistoryBytesMax = std::uintmax_t{2} << 30;

Error cannot_read(const std::string& path, std::string_view why) {
  return {ErrorCode::invalid_argument, fmt::format("cannot read '{}': {}", path, why)};
}

Error too_large(const std::string& path) {
  return cannot_read(path, "the history is larger than the limit of 2 GiB");
}

}  // namespace

Result<std::string> read_history_file(const std::string& path) {
  std::string text;
  std::error_code no_size;
  const std::uintmax_t size =
      std::filesystem::file_size(path == "-" ? "/dev/stdin" : path, no_size);
  if (!no_size && size > kHistoryBytesMax) return too_large(path);
  if (!no_size) text.reserve(size);
  // zlib passes through what is not in gzip format.
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file(
      path == "-" ? gzdopen(STDIN_FILENO, "rb") : gzopen(path.c_str(), "rbe"), &gzclose);
  if (file == nullptr) return cannot_read(path, std::strerror(errno));
  std::string part(std::size_t{1} << 16, '\0');
  for (int got = 0; (got = gzread(file.get(), part.data(), part.size())) > 0;) {
    if (text.size() + static_cast<std::size_t>(got) > kHistoryBytesMax) return too_large(path);
    text.append(part, 0, static_cast<std::size_t>(got));
  }
  const int system_error = errno;
  int error = Z_OK;
  gzerror(file.get(), &error);
  if (error == Z_ERRNO) return cannot_read(path, std::strerror(system_error));
  if (error != Z_OK) return cannot_read(path, "the gzip data is corrupt or incomplete");
  auto plain = plain_text(std::move(text));
  if (!plain) return Error{ErrorCode::invalid_argument, path + " " + plain.error().message};
  return plain;
}

}  // namespace keelson::checker
