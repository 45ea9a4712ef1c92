// Tested by tests/scenarios/checker/brute_force_test.cc.
#include "scenarios/base/checker/transactions/version_table.h"

#include <algorithm>
#include <map>

namespace keelson::checker {

VersionTable::VersionTable(const Transactions& transactions)
    : writes_(transactions.size()), reads_(transactions.size()) {
  std::vector<std::span<const std::uint32_t>> longest(transactions.key_count());
  transactions.for_each_key_of_ok([&](std::uint32_t reader, std::span<const Access> accesses) {
    for (const Access& access : accesses) {
      if (access.is_write) continue;
      if (transactions.has_lists() && access.count > longest[access.key].size()) {
        longest[access.key] = transactions.values(access);
      }
      const std::uint32_t value = transactions.last_value(access);
      const std::uint32_t writer =
          value == kNil ? kNil : transactions.versions(access.key)[value].writer;
      if (writer != reader) reads_[reader].push_back({.key = access.key, .writer = writer});
    }
  });
  for (std::uint32_t key = 0; key < longest.size(); ++key) {
    add_writes(transactions, key, longest[key]);
  }
}

void VersionTable::add_writes(const Transactions& transactions, std::uint32_t key,
                              std::span<const std::uint32_t> longest_read) {
  const std::vector<Version>& versions = transactions.versions(key);
  std::map<std::uint32_t, std::uint32_t> ranks;  // The key is the writer.
  for (std::uint32_t place = 0; place < longest_read.size(); ++place) {
    ranks.emplace(versions[longest_read[place]].writer, place);
  }
  std::size_t unranked = 0;
  for (std::uint32_t value = 0; value < versions.size(); ++value) {
    const std::uint32_t writer = versions[value].writer;
    if (writer == kNil || !versions[value].is_final || !transactions[writer].is_committed())
      continue;
    const auto rank = ranks.find(writer);
    if (rank == ranks.end()) ++unranked;
    writes_[writer].push_back(
        {.key = key, .value = value, .rank = rank == ranks.end() ? kNil : rank->second});
  }
  has_unknown_order_ = has_unknown_order_ || unranked > 1;
}

std::vector<VersionsOfKey> VersionTable::keys_of(std::span<const std::uint32_t> part) const {
  std::vector<VersionsOfKey> keys;
  std::map<std::uint32_t, std::size_t> places;  // In `keys`, by key.
  for (std::uint32_t member = 0; member < part.size(); ++member) {
    for (const Write& write : writes_[part[member]]) {
      const auto [place, is_new] = places.try_emplace(write.key, keys.size());
      if (is_new) keys.push_back({.key = write.key, .versions = {InstalledVersion{}}});
      keys[place->second].versions.push_back(
          {.writer = member, .value = write.value, .rank = write.rank});
    }
  }
  const auto writer_of = [&](const InstalledVersion& version) { return part[version.writer]; };
  for (std::uint32_t member = 0; member < part.size(); ++member) {
    for (const Read& read : reads_[part[member]]) {
      const auto place = places.find(read.key);
      if (place == places.end()) continue;
      std::vector<InstalledVersion>& versions = keys[place->second].versions;
      auto found = versions.begin();
      if (read.writer != kNil) {
        found = std::ranges::lower_bound(found + 1, versions.end(), read.writer, {}, writer_of);
        if (found == versions.end() || writer_of(*found) != read.writer) continue;
      }
      if (found->readers.empty() || found->readers.back() != member)
        found->readers.push_back(member);
    }
  }
  return keys;
}

std::vector<std::uint32_t> VersionTable::sources_of(std::uint32_t transaction) const {
  std::vector<std::uint32_t> sources;
  for (const Read& read : reads_[transaction]) {
    if (read.writer != kNil) sources.push_back(read.writer);
  }
  return sources;
}

}  // namespace keelson::checker
