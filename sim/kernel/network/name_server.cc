// Tested by tests/scenarios/compose/test_networks.py.
#include "sim/kernel/network/name_server.h"

#include <arpa/nameser.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "core/base/text.h"
#include "sim/kernel/container.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kDnsHeaderBytes = NS_HFIXEDSZ;

struct Question {
  std::string name;  // In lower case, without the last dot.
  unsigned type = 0;
  std::size_t end = 0;  // Its offset in the query.
};

unsigned read_u16(BytesView bytes, std::size_t at) {
  return static_cast<unsigned>(static_cast<unsigned char>(bytes[at])) << 8 |
         static_cast<unsigned char>(bytes[at + 1]);
}

Bytes as_u16(std::size_t number) {
  return {static_cast<char>(number >> 8), static_cast<char>(number)};
}

std::optional<Question> read_question(BytesView query) {
  if (read_u16(query, 4) != 1) return std::nullopt;
  std::string name;
  std::size_t at = kDnsHeaderBytes;
  while (at < query.size() && query[at] != 0) {
    const std::size_t size = static_cast<unsigned char>(query[at]);
    if (size > NS_MAXLABEL || name.size() + size > NS_MAXCDNAME) return std::nullopt;
    name.append(name.empty() ? "" : ".").append(query.substr(at + 1, size));
    at += 1 + size;
  }
  if (at + 1 + NS_QFIXEDSZ > query.size()) return std::nullopt;
  return Question{to_lower(name), read_u16(query, at + 1), at + 1 + NS_QFIXEDSZ};
}

// An OPT record after the question says how large an answer the client takes (RFC 6891).
std::size_t datagram_limit(BytesView rest) {
  const bool has_option = rest.size() >= 5 && rest[0] == 0 && read_u16(rest, 1) == ns_t_opt;
  return std::max<std::size_t>(has_option ? read_u16(rest, 3) : 0, NS_PACKETSZ);
}

Bytes as_labels(std::string_view name) {
  Bytes labels;
  while (!name.empty()) {
    const std::string_view label =
        name.substr(0, std::min<std::size_t>(name.find('.'), NS_MAXLABEL));
    if (!label.empty()) labels.append(1, static_cast<char>(label.size())).append(label);
    name.remove_prefix(std::max<std::size_t>(label.size(), 1));
  }
  return labels + '\0';
}

// The record's name points at the question.
Bytes dns_record(unsigned type, BytesView data) {
  constexpr std::size_t kSecondsToLive = 600;  // Docker says the same.
  return as_u16(0xc000 | kDnsHeaderBytes) + as_u16(type) + as_u16(ns_c_in) + as_u16(0) +
         as_u16(kSecondsToLive) + as_u16(data.size()).append(data);
}

std::string reverse_name(const IpAddress& address) {
  const auto& bytes = address.bytes;
  return fmt::format("{}.{}.{}.{}.in-addr.arpa", bytes[15], bytes[14], bytes[13], bytes[12]);
}

bool has_container_networks(const Program& program) {
  return program.container && program.container->networks;
}

}  // namespace

bool NameServer::is_needed_for_wildcards(const Program& program) {
  if (has_container_networks(program)) return false;
  return std::ranges::any_of(program.aliases, [](const auto& of_address) {
    return std::ranges::any_of(of_address.second,
                               [](const std::string& alias) { return alias.starts_with("*."); });
  });
}

NameServer::NameServer(const Program& program, const std::string& machine) {
  if (has_container_networks(program)) {
    has_upstream_ = !program.container->resolver.servers.empty();
    // The order is that of Interfaces::paths_to().
    std::set<std::string> networks;
    for (const NetworkEndpoint& own : program.container->networks->at(machine)) {
      networks.insert(own.network);
    }
    for (const std::string& network : networks) add_network(program, network);
  }
  add_other_machines(program);
}

// The first network that has a name gives all of its addresses.
void NameServer::add_network(const Program& program, const std::string& network) {
  Addresses found;
  for (const auto& [machine, endpoints] : *program.container->networks) {
    const auto endpoint = std::ranges::find(endpoints, network, &NetworkEndpoint::network);
    if (endpoint == endpoints.end() || endpoint->names.empty()) continue;
    const IpAddress address = parse_v4(endpoint->address).value_or(IpAddress::v4(0));
    std::set<std::string> names;
    for (const std::string& name : endpoint->names) {
      names.insert({to_lower(name), to_lower(fmt::format("{}.{}", name, network))});
    }
    for (const auto& [alias, linked] : program.container->resolver.links) {
      if (linked == machine) names.insert(to_lower(alias));
    }
    for (const std::string& name : names) found[name].push_back(address);
    names_[reverse_name(address)] = fmt::format("{}.{}", endpoint->names.front(), network);
  }
  addresses_.merge(found);
}

void NameServer::add_other_machines(const Program& program) {
  Addresses found;
  for (const auto& [text, machine] : program.hosts) {
    const std::optional<IpAddress> address = parse_v4(text);
    if (!address) continue;
    if (has_container_networks(program) && program.container->networks->contains(machine)) continue;
    found[to_lower(machine)].push_back(*address);
    names_.emplace(reverse_name(*address), machine);
    const auto aliases = program.aliases.find(text);
    if (aliases == program.aliases.end()) continue;
    for (const std::string& alias : aliases->second) found[to_lower(alias)].push_back(*address);
  }
  addresses_.merge(found);
}

// A name such as "*.example.com" stands for all names that end so.
const std::vector<IpAddress>* NameServer::find(const std::string& name) const {
  auto found = addresses_.find(name);
  for (std::size_t dot = name.find('.'); found == addresses_.end() && dot != name.npos;
       dot = name.find('.', dot + 1)) {
    found = addresses_.find("*" + name.substr(dot));
  }
  return found != addresses_.end() ? &found->second : nullptr;
}

std::vector<Bytes> NameServer::look_up(const std::string& name, unsigned type, std::uint8_t& code) {
  std::vector<Bytes> records;
  if (const auto known = names_.find(name); known != names_.end()) {
    if (type == ns_t_ptr) records.push_back(dns_record(ns_t_ptr, as_labels(known->second)));
  } else if (const std::vector<IpAddress>* const addresses = find(name)) {
    if (type != ns_t_a && type != ns_t_any) return records;
    const std::size_t first = addresses->size() > 1 ? turn_++ : 0;
    for (std::size_t i = 0; i < addresses->size(); ++i) {
      records.push_back(dns_record(ns_t_a, (*addresses)[(first + i) % addresses->size()].packed()));
    }
  } else {
    // After a failure, a resolver asks the next server in /etc/resolv.conf.
    code = has_upstream_ ? ns_r_servfail : ns_r_nxdomain;
  }
  return records;
}

Bytes NameServer::answer(BytesView query, bool is_datagram) {
  constexpr unsigned kIsAnswer = 0x8000, kOperation = 0x7800, kIsTruncated = 0x200;
  constexpr unsigned kWantsRecursion = 0x100, kHasRecursion = 0x80;
  if (query.size() < kDnsHeaderBytes || (read_u16(query, 2) & kIsAnswer) != 0) return {};
  unsigned flags =
      kIsAnswer | kHasRecursion | (read_u16(query, 2) & (kOperation | kWantsRecursion));
  const Bytes id(query.substr(0, 2));
  const std::optional<Question> question = read_question(query);
  if (!question || (flags & kOperation) != 0) {
    return id + as_u16(flags | (question ? ns_r_notimpl : ns_r_formerr)) + Bytes(8, '\0');
  }
  const std::size_t limit = is_datagram ? datagram_limit(query.substr(question->end)) : UINT16_MAX;
  Bytes body(query.substr(kDnsHeaderBytes, question->end - kDnsHeaderBytes));
  std::uint8_t code = ns_r_noerror;
  std::size_t count = 0;
  for (const Bytes& each : look_up(question->name, question->type, code)) {
    if (kDnsHeaderBytes + body.size() + each.size() > limit) {
      flags |= kIsTruncated;
      break;
    }
    body += each;
    ++count;
  }
  return id + as_u16(flags | code) + as_u16(1) + as_u16(count) + Bytes(4, '\0') + body;
}

Bytes NameServer::answer_datagram(BytesView query) {
  return answer(query, true);
}

Bytes NameServer::answer_stream(Bytes& stream) {
  Bytes answers;
  BytesView rest = stream;
  while (rest.size() >= 2 && rest.size() - 2 >= read_u16(rest, 0)) {
    const BytesView query = rest.substr(2, read_u16(rest, 0));
    const Bytes one = answer(query, false);
    if (!one.empty()) answers += as_u16(one.size()) + one;
    rest.remove_prefix(2 + query.size());
  }
  stream.erase(0, stream.size() - rest.size());
  return answers;
}

}  // namespace keelson::packaged
