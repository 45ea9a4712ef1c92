#include "scenarios/base/faults/fault_names.h"

#include <algorithm>

namespace keelson::programs {

namespace {

using scenarios::FaultProfile;
using scenarios::FaultRow;

std::vector<std::string> faults_where(bool (*is_wanted)(const FaultRow& row)) {
  std::vector<std::string> names;
  for (const FaultRow& row : scenarios::fault_table()) {
    if (!row.has(FaultRow::node_only) && is_wanted(row)) names.emplace_back(row.name);
  }
  return names;
}

}  // namespace

std::vector<std::string> default_faults() {
  return faults_where([](const FaultRow& row) { return !row.has(FaultRow::on_request); });
}

std::vector<std::string> damaging_faults() {
  return faults_where([](const FaultRow& row) { return row.has(FaultRow::damages); });
}

std::vector<std::string> fault_names() {
  return faults_where([](const FaultRow&) { return true; });
}

std::vector<std::string> antithesis_faults() {
  return faults_where([](const FaultRow& row) { return row.has(FaultRow::antithesis); });
}

FaultProfile profile_of(const std::vector<std::string>& names) {
  constexpr std::uint32_t kHalfOfTheRuns = 500;
  FaultProfile profile;
  profile.on_per_thousand.clear();
  for (const FaultRow& row : scenarios::fault_table()) {
    const bool is_on = std::ranges::count(names, row.name) > 0;
    if (row.agent == FaultRow::Agent::nemesis) {
      profile.on_per_thousand.push_back(is_on ? kHalfOfTheRuns : 0);
    }
    if (row.share != nullptr && !is_on) profile.*row.share = 0;
  }
  return profile;
}

void favor_conditions(const std::vector<std::string>& named, FaultProfile& profile) {
  constexpr std::uint32_t kNearlyAllRuns = 950;
  for (const FaultRow& row : scenarios::fault_table()) {
    if (row.share == nullptr || profile.*row.share == 0) continue;
    if (std::ranges::count(named, row.name) == 0) continue;
    profile.*row.share = kNearlyAllRuns;
    profile.never_calm.push_back(row.share);
  }
}

}  // namespace keelson::programs
