// Tested by tests/scenarios/programs/test_resources.py.
#include "scenarios/programs/description/sizes.h"

#include <algorithm>
#include <string>

#include "core/base/number.h"

namespace keelson::programs {

std::optional<std::uint64_t> parse_thousandths(std::string_view text) {
  const std::size_t point = std::min(text.find('.'), text.size());
  const std::string fraction(text.substr(std::min(point + 1, text.size())));
  if (point + fraction.size() == 0 ||
      fraction.find_first_not_of("0123456789") != std::string::npos) {
    return std::nullopt;
  }
  return parse_number(std::string(text.substr(0, point)) + (fraction + "000").substr(0, 3));
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  const auto take_last = [&text](std::string_view letters) {
    const std::size_t found = text.empty() ? std::string_view::npos : letters.find(text.back());
    if (found != std::string_view::npos) text.remove_suffix(1);
    return found;
  };
  take_last("bB");
  const bool needs_unit = take_last("iI") != std::string_view::npos;
  const std::size_t unit = take_last("kKmMgGtT");
  if (needs_unit && unit == std::string_view::npos) return std::nullopt;
  take_last(" ");
  const std::size_t shift = unit == std::string_view::npos ? 0 : 10 * (unit / 2 + 1);
  const std::optional<std::uint64_t> thousandths = parse_thousandths(text);
  if (!thousandths || *thousandths > UINT64_MAX >> shift) return std::nullopt;
  return (*thousandths << shift) / 1000;
}

}  // namespace keelson::programs
