// Reads tar archives and compressed streams. This wraps libarchive, which never writes a file here.
// Every error is invalid_argument.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "scenarios/programs/readers/images/real_files.h"

namespace keelson::images {

// Fills the beginning of the span and returns how many bytes that is. 0: the stream has ended.
using ByteSource = std::function<Result<std::size_t>(std::span<char> into)>;

struct TarEntry {
  std::string path;
  std::uint32_t mode = 0;  // With the type, which a hard link may lack.
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  std::int64_t modified = 0;
  std::uint64_t size = 0;
  std::string target = {};  // Where a symbolic or hard link leads.
  bool is_hard_link = false;
  std::uint64_t device = 0;                          // The one that a device file stands for.
  std::map<std::string, std::string> extended = {};  // Its capabilities and "user." attributes.
};

class TarReader {
 public:
  // The file may be compressed with gzip, zstd, bzip2 or xz.
  static Result<std::shared_ptr<TarReader>> open_file(const Path& path);
  // The stream is not compressed.
  static Result<std::shared_ptr<TarReader>> open_stream(ByteSource source);
  // Returns the bytes of a stream that may be compressed in one of those ways.
  static Result<ByteSource> decompress(ByteSource source);

  explicit TarReader(ByteSource source);
  ~TarReader();
  TarReader(const TarReader&) = delete;
  TarReader& operator=(const TarReader&) = delete;

  // Skips what is left of the present entry. Nothing: the archive has ended.
  Result<std::optional<TarEntry>> next();
  // Reads from the present entry, as a ByteSource does.
  Result<std::size_t> read(std::span<char> into);

 private:
  struct State;

  Result<void> begin_stream();
  Error failure() const;

  const std::unique_ptr<State> state_;
};

// Returns the bytes of a real file.
Result<ByteSource> read_as_stream(const Path& path);

}  // namespace keelson::images
