// bench/races measures its effect.
#include "sim/kernel/code/go_statements.h"

#include <cstring>

namespace keelson::packaged {

bool is_go_statement(CodeFile& file, std::uint64_t place) {
  constexpr char kCall = '\xe8';
  if (!file.is_go() || !file.code_at(place).starts_with(kCall)) return false;
  std::int32_t distance = 0;
  std::memcpy(&distance, file.code_at(place).data() + 1, sizeof distance);
  return place + 1 + sizeof distance + distance == file.find_function("runtime.newproc");
}

}  // namespace keelson::packaged
