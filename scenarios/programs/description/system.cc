#include "scenarios/programs/description/system.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_table.h"

namespace keelson::programs {

bool System::has_fault(std::string_view name) const {
  if (name == kPreemption && !preempts) return false;
  return std::find(faults.begin(), faults.end(), name) != faults.end();
}

bool System::has_named_fault(std::string_view name) const {
  return has_fault(name) && std::ranges::count(named_faults, name) > 0;
}

bool System::damages_durable_data() const {
  return std::ranges::any_of(scenarios::fault_table(), [this](const scenarios::FaultRow& row) {
    return row.has(scenarios::FaultRow::damages) && has_fault(row.name);
  });
}

const Host& System::host(std::string_view name) const {
  for (const Host& machine : machines) {
    if (machine.name == name) return machine;
  }
  const auto found = std::find_if(clients.begin(), clients.end(),
                                  [&](const Client& client) { return client.host.name == name; });
  CHECK(found != clients.end());
  return found->host;
}

packaged::Program command_on(const Host& host, const std::vector<std::string>& words) {
  CHECK(!words.empty());
  packaged::Program program = host.program;
  program.path = words.front();
  program.arguments.assign(words.begin() + 1, words.end());
  program.input.clear();
  program.files.clear();  // The machine's kernel has written them.
  return program;
}

StormFaults::StormFaults(const FaultProfile& profile)
    : vector(default_faults()), FaultProfile(profile) {
  for (std::string& name : damaging_faults()) push_back(std::move(name));
}

StormFaults& StormFaults::set(scenarios::FaultKind kind, std::uint32_t per_thousand) {
  FaultProfile::set(kind, per_thousand);
  if (std::ranges::count(*this, name_of(kind)) == 0) emplace_back(name_of(kind));
  return *this;
}

StormFaults& StormFaults::none() {
  FaultProfile::none();
  return *this;
}

scenarios::FaultProfile profile_of(const StormFaults& faults) {
  using scenarios::FaultProfile;
  FaultProfile drawn = profile_of(static_cast<const std::vector<std::string>&>(faults));
  const FaultProfile usual;
  const auto choose = [](std::uint32_t by_list, std::uint32_t own, std::uint32_t unchanged) {
    return by_list == 0 || own == unchanged ? by_list : own;
  };
  for (std::size_t kind = 0; kind < faults.on_per_thousand.size(); ++kind) {
    drawn.on_per_thousand[kind] = choose(drawn.on_per_thousand[kind], faults.on_per_thousand[kind],
                                         usual.on_per_thousand[kind]);
  }
  for (const auto share :
       {&FaultProfile::bad_network_per_thousand, &FaultProfile::bad_disk_per_thousand,
        &FaultProfile::bad_clocks_per_thousand}) {
    drawn.*share = choose(drawn.*share, faults.*share, usual.*share);
  }
  drawn.may_be_calm &= faults.may_be_calm;
  return drawn;
}

}  // namespace keelson::programs
