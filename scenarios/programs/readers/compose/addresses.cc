// Tested by tests/scenarios/compose/test_networks.py.
#include "scenarios/programs/readers/compose/addresses.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/number.h"
#include "scenarios/programs/readers/compose/values.h"
#include "scenarios/programs/readers/compose/yaml.h"
#include "scenarios/programs/readers/toml/host_keys.h"
#include "sim/kernel/container.h"

namespace keelson::compose {

namespace {

using packaged::NetworkEndpoint;
using packaged::NetworkEndpoints;

// Subnets: the ranges of addresses of a project's networks, and the addresses that are taken.
class Subnets {
 public:
  // Declares a network by its name in Docker and its entry in the file, which may be null.
  Result<void> declare(const std::string& network, const Node& declared);
  // Gives a range to each network that has none. Call it after the last declare().
  void choose_missing_ranges();

  // Takes the address that `ipv4_address` names. All those come before the first take_free().
  Result<packaged::NetworkEndpoint> take_fixed(const std::string& network, const Node& given);
  // An error names `place`.
  Result<packaged::NetworkEndpoint> take_free(const std::string& network, const Node& place);

 private:
  struct Range {
    std::uint32_t size() const { return std::uint32_t{1} << (32 - bits); }
    bool overlaps(const Range& other) const;

    std::uint32_t first = 0;
    int bits = 0;  // 0: there is no range yet.
  };
  struct Subnet {
    Range whole;
    Range pool;  // Free addresses come from this part.
    std::uint32_t gateway = 0;
  };

  static Result<Range> as_range(const Node& node);
  packaged::NetworkEndpoint endpoint_at(const std::string& network, std::uint32_t address) const;

  std::map<std::string, Subnet> subnets_;
  std::vector<std::string> order_;
  std::set<std::uint32_t> taken_;
};

std::string address_text(std::uint32_t address) {
  return fmt::format("{}.{}.{}.{}", address >> 24, address >> 16 & 255, address >> 8 & 255,
                     address & 255);
}

bool Subnets::Range::overlaps(const Range& other) const {
  const int shared = std::min(bits, other.bits);
  return shared > 0 && (first ^ other.first) >> (32 - shared) == 0;
}

Result<Subnets::Range> Subnets::as_range(const Node& node) {
  const Words parts = split_at(node.text, '/');
  const std::optional<std::uint32_t> base = programs::parse_ipv4(parts[0]);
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
    if (!whole.is_scalar() || whole.text.contains(':')) continue;
    TRY(subnet.whole, as_range(whole));
    TRY(subnet.pool, as_range(config["ip_range"].is_null() ? whole : config["ip_range"]));
    subnet.gateway = programs::parse_ipv4(config["gateway"].text).value_or(subnet.whole.first + 1);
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
  const std::optional<std::uint32_t> address = programs::parse_ipv4(given.text);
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

constexpr const char* kHostGateway = "172.17.0.1";  // No machine has this address.
// Docker's default network, which `network_mode: bridge` means. It has no names.
constexpr const char* kBridge = "bridge";

// A network that a service is on.
struct Membership {
  std::string network;  // Its name in Docker.
  const Node* entry;    // Below the service's `networks`.
};

std::string network_name(const std::string& key, const Node& document) {
  const Node& declared = document["networks"][key];
  for (const Node* const name : {&declared["name"], &declared["external"]["name"]}) {
    if (!name->text.empty()) return name->text;
  }
  const bool is_external = declared["external"].text == "true";
  return is_external ? key : document["name"].text + "_" + key;
}

// They are in the order of the interfaces. A container without a network gets an address on
// "bridge" all the same, by which the other parts of a run know its machine.
std::vector<Membership> memberships_of(const Node& service, const Node& document) {
  if (service["networks"].items.empty()) return {{kBridge, &service["network_mode"]}};
  std::vector<Membership> all;
  for (const Node& entry : service["networks"].items) {
    std::string network = network_name(entry.key, document);
    if (std::ranges::count(all, network, &Membership::network) == 0)
      all.push_back({std::move(network), &entry});
  }
  std::ranges::sort(all, {}, [](const Membership& each) {
    const auto priority = parse_number<std::int32_t>((*each.entry)["priority"].text);
    return std::pair(-std::int64_t{priority.value_or(0)}, each.entry->key);
  });
  return all;
}

Result<Subnets> subnets_of(const Node& document, const Replicas& replicas) {
  Subnets subnets;
  for (const bool wants_default : {true, false}) {
    for (const Replica& replica : replicas) {
      for (const auto& [network, entry] : memberships_of(replica.service, document)) {
        if ((entry->key == "default") != wants_default) continue;
        TRY(subnets.declare(network, document["networks"][entry->key]));
      }
    }
  }
  subnets.choose_missing_ranges();
  return subnets;
}

std::string host_name_of(const Replica& replica) {
  const std::string& given = replica.service["hostname"].text;
  return given.empty() ? replica.host.name : given;
}

std::string full_name_of(const Replica& replica) {
  const std::string& domain = replica.service["domainname"].text;
  return domain.empty() ? host_name_of(replica) : host_name_of(replica) + "." + domain;
}

Words names_on(const Membership& membership, const Replica& replica, const Node& document) {
  const Node& service = replica.service;
  std::string container = service["container_name"].text;
  if (container.empty()) {
    container = fmt::format("{}-{}-{}", document["name"].text, service.key, replica.number);
  }
  Words names = {container, service.key, replica.host.name, host_name_of(replica),
                 full_name_of(replica)};
  for (const Node& alias : (*membership.entry)["aliases"].items) names.push_back(alias.text);
  return names;
}

// Machines outside the Compose file know a container by one address, and by all of its names.
void publish(const NetworkEndpoint& endpoint, const Words& names, programs::Host& host) {
  if (host.address.empty()) host.address = endpoint.address;
  for (const std::string& name : names) {
    for (const std::string& each : {name, fmt::format("{}.{}", name, endpoint.network)}) {
      if (each != host.name && std::ranges::count(host.aliases, each) == 0)
        host.aliases.push_back(each);
    }
  }
}

Result<NetworkEndpoints> make_endpoints(const Node& document, Replicas& replicas) {
  TRY(Subnets subnets, subnets_of(document, replicas));
  NetworkEndpoints all;
  for (const bool wants_fixed : {true, false}) {
    for (Replica& replica : replicas) {
      const std::vector<Membership> memberships = memberships_of(replica.service, document);
      std::vector<NetworkEndpoint>& endpoints = all[replica.host.name];
      endpoints.resize(memberships.size());
      for (std::size_t i = 0; i < memberships.size(); ++i) {
        const auto& [network, entry] = memberships[i];
        const Node& fixed = (*entry)["ipv4_address"];
        if (fixed.text.empty() == wants_fixed) continue;
        TRY(endpoints[i], wants_fixed ? subnets.take_fixed(network, fixed)
                                      : subnets.take_free(network, replica.service));
        const Words names = names_on(memberships[i], replica, document);
        publish(endpoints[i], names, replica.host);
        if (network != kBridge) endpoints[i].names = names;
      }
    }
  }
  for (const Replica& replica : replicas) {
    if (replica.service["network_mode"].text == "none") all[replica.host.name].clear();
  }
  return all;
}

bool is_on_bridge(const std::vector<NetworkEndpoint>& endpoints) {
  return std::ranges::count(endpoints, kBridge, &NetworkEndpoint::network) > 0;
}

void add_links(const Replicas& replicas, Replica& replica) {
  packaged::Container& container = replica.container;
  for (const Node& link : replica.service["links"].items) {
    const Words parts = split_at(link.text, ':');
    for (const Replica& other : replicas) {
      if (other.service.key != parts[0]) continue;
      container.resolver.links.emplace_back(parts.back(), other.host.name);
      if (is_on_bridge(container.networks->at(replica.host.name))) {
        container.extra_hosts.emplace_back(other.host.address, parts.back());
      }
    }
  }
}

void set_hosts_file(Replica& replica) {
  packaged::Container& container = replica.container;
  container.host_name = host_name_of(replica);
  for (const Node& entry : replica.service["extra_hosts"].items) {
    const Words parts = split_at(entry.text, '=');
    container.extra_hosts.emplace_back(parts[1] == "host-gateway" ? kHostGateway : parts[1],
                                       parts[0]);
  }
  // The first name of an address is what `hostname -f` prints.
  std::string names = full_name_of(replica);
  if (names != container.host_name) names += " " + container.host_name;
  for (const NetworkEndpoint& endpoint : container.networks->at(replica.host.name)) {
    container.extra_hosts.emplace_back(endpoint.address, names);
  }
}

void set_resolver(Replica& replica) {
  const Node& service = replica.service;
  packaged::Resolver& resolver = replica.container.resolver;
  // A server outside the system would never answer.
  for (const std::string& server : texts_of(service["dns"])) {
    const auto has_it = [&](const auto& each) {
      return std::ranges::count(each.second, server, &NetworkEndpoint::address) > 0;
    };
    if (std::ranges::any_of(*replica.container.networks, has_it))
      resolver.servers.push_back(server);
  }
  resolver.search = texts_of(service["dns_search"]);
  std::erase(resolver.search, ".");
  resolver.options = texts_of(service["dns_opt"]);
}

}  // namespace

Result<void> assign_addresses(const Node& document, Replicas& replicas) {
  TRY(NetworkEndpoints endpoints, make_endpoints(document, replicas));
  const auto networks = std::make_shared<const NetworkEndpoints>(std::move(endpoints));
  for (Replica& replica : replicas) {
    replica.container.networks = networks;
    set_hosts_file(replica);
    add_links(replicas, replica);
    set_resolver(replica);
  }
  return {};
}

}  // namespace keelson::compose
