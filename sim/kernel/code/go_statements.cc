// bench/races measures its effect.
#include "sim/kernel/code/go_statements.h"

#include <algorithm>
#include <cstring>

namespace keelson::packaged {

bool precedes_go_statement(CodeFile& file, std::uint64_t place) {
  const auto start = file.is_go() ? file.find_function("runtime.newproc") : std::nullopt;
  const CodeFunction* const function = file.function_at(place);
  if (!start || function == nullptr) return false;
  return std::ranges::any_of(file.places_in(*function), [&](std::uint64_t each) {
    constexpr char kCall = '\xe8';
    std::int32_t distance = 0;
    if (each < place || !file.code_at(each).starts_with(kCall)) return false;
    std::memcpy(&distance, file.code_at(each).data() + 1, sizeof distance);
    return each + 1 + sizeof distance + distance == start;
  });
}

}  // namespace keelson::packaged
