#include "sim/kernel/tracing/time_instructions.h"

#include <array>
#include <map>

#include "core/base/check.h"

namespace keelson::packaged {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kRdtsc = "\x0f\x31"sv;
constexpr std::string_view kRdtscp = "\x0f\x01\xf9"sv;

// An instruction with what compilers put before or after it.
struct Pattern {
  std::string_view bytes;
  std::size_t offset;  // Where the instruction is in the bytes.
};
constexpr Pattern kPatterns[] = {
    {"\x0f\x01\xf9\x48\xc1\xe2\x20"sv, 0},  // rdtscp; shl $32, %rdx
    {"\x0f\xae\xe8\x0f\x31"sv, 3},          // lfence; rdtsc
    {"\x0f\xae\xf0\x0f\x31"sv, 3},          // mfence; rdtsc
    {"\x0f\x31\x48\xc1\xe2\x20"sv, 0},      // rdtsc; shl $32, %rdx
};

using RangeKey = std::array<std::uint64_t, 7>;

RangeKey key_of(const FileRange& range) {
  const struct stat& file = range.file;
  return {file.st_dev,
          file.st_ino,
          static_cast<std::uint64_t>(file.st_size),
          static_cast<std::uint64_t>(file.st_ctim.tv_sec),
          static_cast<std::uint64_t>(file.st_ctim.tv_nsec),
          range.offset,
          range.size};
}

}  // namespace

std::size_t size_of_time_instruction(std::string_view code) {
  if (code.starts_with(kRdtsc)) return kRdtsc.size();
  return code.starts_with(kRdtscp) ? kRdtscp.size() : 0;
}

std::vector<TimeInstruction> find_time_instructions(std::string_view code) {
  std::map<std::uint64_t, std::size_t> sizes;  // Two patterns can find the same instruction.
  for (const Pattern& pattern : kPatterns) {
    for (std::size_t at = code.find(pattern.bytes); at != std::string_view::npos;
         at = code.find(pattern.bytes, at + 1)) {
      const std::size_t offset = at + pattern.offset;
      sizes[offset] = size_of_time_instruction(code.substr(offset));
      CHECK(sizes[offset] != 0);
    }
  }
  std::vector<TimeInstruction> found;
  found.reserve(sizes.size());
  for (const auto& [offset, size] : sizes) found.push_back({.offset = offset, .size = size});
  return found;
}

std::vector<TimeInstruction> find_time_instructions(const FileRange& range,
                                                    const std::function<std::string()>& read) {
  static std::map<RangeKey, std::vector<TimeInstruction>> searched;
  const RangeKey key = key_of(range);
  if (const auto known = searched.find(key); known != searched.end()) return known->second;
  const std::string code = read();
  std::vector<TimeInstruction> found = find_time_instructions(code);
  if (code.size() == range.size) searched.emplace(key, found);
  return found;
}

}  // namespace keelson::packaged
