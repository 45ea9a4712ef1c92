// Tested by tests/package/example/released_system.cc.
#include "scenarios/system/storm_faults.h"

#include <algorithm>

namespace keelson::programs {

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
