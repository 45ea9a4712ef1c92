// What the targets for files and records share.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include <initializer_list>
#include <string>
#include <string_view>

#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

namespace keelson::fuzz {

// If `read` accepts the bytes, it also accepts what `write` makes of them, and that is stable.
template <typename Read, typename Write>
void check_round_trip(std::string_view bytes, const Read& read, const Write& write) {
  const auto first = read(std::string(bytes));
  if (!first) return;
  const std::string written = write(*first);
  const auto second = read(written);
  CHECK(second && write(*second) == written);
}

struct Format {
  std::string_view name;
  void (*check)(std::string_view bytes);
};

// The first line of the input names the format of the rest.
inline void check_named_format(std::string_view input, std::initializer_list<Format> formats) {
  const std::string_view name = take_line(input);
  for (const Format& format : formats) {
    if (format.name == name) format.check(input);
  }
}

// Gives bytes to a parser that takes only a path.
class MemoryFile {
 public:
  explicit MemoryFile(std::string_view bytes) {
    CHECK(write(descriptor_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  }
  ~MemoryFile() { close(descriptor_); }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;

  std::string path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

 private:
  const int descriptor_ = memfd_create("input", MFD_CLOEXEC);
};

}  // namespace keelson::fuzz
