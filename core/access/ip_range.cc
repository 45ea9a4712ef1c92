// Tested by tests/core/access/ip_range_test.cc.
#include "core/access/ip_range.h"

#include <algorithm>
#include <vector>

#include "core/base/number.h"

namespace keelson::access {

namespace {

std::optional<std::array<std::uint8_t, 4>> parse_v4(std::string_view text) {
  std::array<std::uint8_t, 4> octets{};
  for (std::size_t i = 0; i < octets.size(); ++i) {
    const std::size_t end = i == 3 ? text.size() : text.find('.');
    if (end == text.npos) return std::nullopt;
    const std::string_view number = text.substr(0, end);
    const auto value = parse_number<std::uint8_t>(number);
    const bool has_zeros = number.size() > 1 && number.front() == '0';
    if (!value || has_zeros) return std::nullopt;
    octets[i] = *value;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return octets;
}

// The groups between colons, two octets each. The last may be an IPv4 address.
std::optional<std::vector<std::uint8_t>> parse_groups(std::string_view text) {
  std::vector<std::uint8_t> octets;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(':'), text.size());
    const std::string_view group = text.substr(0, end);
    if (end == text.size() && group.contains('.')) {
      const auto v4 = parse_v4(group);
      if (!v4) return std::nullopt;
      octets.insert(octets.end(), v4->begin(), v4->end());
      return octets;
    }
    const auto value = parse_number<std::uint16_t>(group, 16);
    if (!value || group.size() > 4) return std::nullopt;
    octets.push_back(static_cast<std::uint8_t>(*value >> 8));
    octets.push_back(static_cast<std::uint8_t>(*value & 0xFF));
    if (end + 1 == text.size()) return std::nullopt;  // A colon at the end.
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return octets;
}

}  // namespace

std::optional<IpRange::Octets> IpRange::parse_address(std::string_view text) {
  Octets octets{};
  if (const auto v4 = parse_v4(text)) {
    octets[10] = octets[11] = 0xFF;
    std::copy(v4->begin(), v4->end(), octets.begin() + 12);
    return octets;
  }
  const std::size_t gap = text.find("::");
  const auto head = parse_groups(text.substr(0, gap));
  if (!head) return std::nullopt;
  if (gap == text.npos) {
    if (head->size() != octets.size()) return std::nullopt;
    std::copy(head->begin(), head->end(), octets.begin());
    return octets;
  }
  const auto tail = parse_groups(text.substr(gap + 2));
  if (!tail || head->size() + tail->size() > octets.size() - 2) return std::nullopt;
  std::copy(head->begin(), head->end(), octets.begin());
  std::copy(tail->rbegin(), tail->rend(), octets.rbegin());
  return octets;
}

std::optional<IpRange> IpRange::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string_view address = text.substr(0, slash);
  const auto first = parse_address(address);
  if (!first) return std::nullopt;
  IpRange range;
  range.first_ = *first;
  range.is_v4_ = !address.contains(':');
  if (slash == text.npos) return range;
  const int bits_max = range.is_v4_ ? 32 : 128;
  const auto bits = parse_number<int>(text.substr(slash + 1));
  if (!bits || *bits < 0 || *bits > bits_max) return std::nullopt;
  range.bits_ = *bits + 128 - bits_max;
  return range;
}

bool IpRange::contains(std::string_view address) const {
  const auto given = parse_address(address);
  if (!given) return false;
  for (int bit = 0; bit < bits_; ++bit) {
    const auto octet = static_cast<std::size_t>(bit / 8);
    const int mask = 0x80 >> (bit % 8);
    if (((first_[octet] ^ (*given)[octet]) & mask) != 0) return false;
  }
  return true;
}

}  // namespace keelson::access
