// Tested by tests/scenarios/compose/test_networks.py.
#include "scenarios/system/compose/subnets.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/base/number.h"
#include "scenarios/system/compose/values.h"

namespace keelson::compose {

namespace {

std::optional<std::uint32_t> parse_address(std::string_view text) {
  const Words parts = split_at(text, '.');
  if (parts.size() != 4) return std::nullopt;
  std::uint32_t address = 0;
  for (const std::string& part : parts) {
    const auto byte = parse_number<std::uint8_t>(part);
    if (!byte) return std::nullopt;
    address = address << 8 | *byte;
  }
  return address;
}

std::string address_text(std::uint32_t address) {
  return fmt::format("{}.{}.{}.{}", address >> 24, address >> 16 & 255, address >> 8 & 255,
                     address & 255);
}

}  // namespace

bool Subnets::Range::overlaps(const Range& other) const {
  const int shared = std::min(bits, other.bits);
  return shared > 0 && (first ^ other.first) >> (32 - shared) == 0;
}

Result<Subnets::Range> Subnets::as_range(const Node& node) {
  const Words parts = split_at(node.text, '/');
  const std::optional<std::uint32_t> base = parse_address(parts[0]);
  const auto bits = parse_number<std::uint8_t>(parts.size() == 2 ? parts[1] : "");
  if (!base || !bits || *bits < 1 || *bits > 32) {
    return refusal(node, "must be a range of addresses such as 10.0.0.0/24");
  }
  Range range{.bits = *bits};
  range.first = *base / range.size() * range.size();
  return range;
}

Result<void> Subnets::declare(const std::string& network, const Node& declared) {
  if (subnets_.contains(network)) return {};
  order_.push_back(network);
  Subnet& subnet = subnets_[network];
  for (const Node& config : declared["ipam"]["config"].items) {
    const Node& whole = config[config["subnet"].is_null() ? "ip_range" : "subnet"];
    if (!whole.is_scalar() || whole.text.find(':') != std::string::npos) continue;
    TRY(subnet.whole, as_range(whole));
    TRY(subnet.pool, as_range(config["ip_range"].is_null() ? whole : config["ip_range"]));
    subnet.gateway = parse_address(config["gateway"].text).value_or(subnet.whole.first + 1);
    break;
  }
  return {};
}

// Docker takes 172.18.0.0/16 and those after it, and then smaller ranges; so does this. Docker's
// network "bridge" has 172.17.0.0/16.
void Subnets::choose_missing_ranges() {
  constexpr std::uint32_t kFirst = 0xac110000, kEndOfLarge = 0xac200000, kFirstSmall = 0xc0a80000;
  const auto is_used = [this](const Range& range) {
    return std::ranges::any_of(subnets_,
                               [&](const auto& each) { return each.second.whole.overlaps(range); });
  };
  for (const std::string& network : order_) {
    Subnet& subnet = subnets_.at(network);
    if (subnet.whole.bits != 0) continue;
    Range range{network == "bridge" ? kFirst : kFirst + 0x10000, 16};
    // The end is for files whose own subnets cover everything. No address is given twice anyway.
    while (is_used(range) && range.first < kFirstSmall + 0x100000) {
      range.first += range.size();
      if (range.first == kEndOfLarge) range = {kFirstSmall, 24};
    }
    subnet = {.whole = range, .pool = range, .gateway = range.first + 1};
  }
}

packaged::NetworkEndpoint Subnets::endpoint_at(const std::string& network,
                                               std::uint32_t address) const {
  const Subnet& subnet = subnets_.at(network);
  return {.network = network,
          .address = address_text(address),
          .prefix_length = subnet.whole.bits,
          .gateway = address_text(subnet.gateway)};
}

Result<packaged::NetworkEndpoint> Subnets::take_fixed(const std::string& network,
                                                      const Node& given) {
  const std::optional<std::uint32_t> address = parse_address(given.text);
  if (!address) return refusal(given, "must be an address such as 10.0.0.2");
  if (!taken_.insert(*address).second) return refusal(given, "belongs to another container, too");
  return endpoint_at(network, *address);
}

Result<packaged::NetworkEndpoint> Subnets::take_free(const std::string& network,
                                                     const Node& place) {
  const Subnet& subnet = subnets_.at(network);
  const std::uint32_t broadcast = subnet.whole.first + subnet.whole.size() - 1;
  for (std::uint32_t offset = 0; offset < subnet.pool.size(); ++offset) {
    const std::uint32_t address = subnet.pool.first + offset;
    if (address == subnet.whole.first || address == subnet.gateway || address == broadcast)
      continue;
    if (taken_.insert(address).second) return endpoint_at(network, address);
  }
  return place.error(
      fmt::format("the network '{}' has too few addresses for its containers", network));
}

}  // namespace keelson::compose
