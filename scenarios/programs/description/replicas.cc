// Tested by tests/scenarios/programs/test_fair_faults.py.
#include "scenarios/programs/description/replicas.h"

#include <map>
#include <set>
#include <string>

#include "scenarios/programs/description/host_files.h"

namespace keelson::programs {

namespace {

using Identity = std::vector<std::string>;

// Replaces each run of digits with one '#'.
std::string without_numbers(std::string_view text) {
  std::string rest;
  for (const char letter : text) {
    const bool is_digit = letter >= '0' && letter <= '9';
    if (!is_digit || !rest.ends_with('#')) rest += is_digit ? '#' : letter;
  }
  return rest;
}

Identity identity_of(const packaged::Program& program, const Host& host, const HostFiles& files) {
  Identity parts = files.scripts_of(program);
  parts.insert(parts.end(), {program.root, program.path});
  bool is_interpreted = is_interpreter(program.path);
  for (const std::string& argument : program.arguments) {
    // Replicas often differ in their options: one has a name, or is told whom to follow.
    if (argument.starts_with('-') && !is_interpreted) break;
    is_interpreted |= is_interpreter(argument);
    parts.push_back(argument);
  }
  for (std::string& part : parts) part = without_numbers(part);
  parts.push_back(host.image_digest);
  return parts;
}

std::set<Identity> identities_of(const Host& host) {
  if (!host.replica_group.empty()) return {Identity{host.replica_group}};
  const HostFiles files(host);
  std::set<Identity> identities;
  for (const Service& service : host.services) {
    if (!service.once) identities.insert(identity_of(service.program, host, files));
  }
  return identities;
}

}  // namespace

std::vector<std::vector<std::size_t>> replica_groups(const std::vector<const Host*>& hosts) {
  std::map<Identity, std::vector<std::size_t>> by_identity;
  for (std::size_t position = 0; position < hosts.size(); ++position) {
    for (const Identity& identity : identities_of(*hosts[position])) {
      by_identity[identity].push_back(position);
    }
  }
  std::vector<std::vector<std::size_t>> groups;
  for (auto& [identity, positions] : by_identity) groups.push_back(std::move(positions));
  return groups;
}

}  // namespace keelson::programs
