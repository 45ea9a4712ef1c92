// Tested by tests/sim/kernel/files_test.cc.
#include "sim/disk/moved_files.h"

#include <set>
#include <string>
#include <vector>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

using InodeNumbers = std::set<std::uint64_t>;

// A name that programs see.
struct VisibleName {
  DirectoryImage* directory;
  std::string name;
  Entry entry;  // It also keeps the directory of the names below it alive.
  std::optional<std::size_t>
      above;  // The index of the directory's own name, unless it is the root.

  std::uint64_t number() const { return entry.attributes()->number; }
};

void add_durable_inodes(const Entry& entry, InodeNumbers& numbers) {
  if (!entry.attributes() || !numbers.insert(entry.attributes()->number).second) return;
  if (entry.directory == nullptr) return;
  for (const auto& [name, child] : entry.directory->durable()) add_durable_inodes(child, numbers);
}

InodeNumbers durable_inodes_below(const DirectoryImage& directory) {
  InodeNumbers numbers;
  for (const auto& [name, entry] : directory.durable()) add_durable_inodes(entry, numbers);
  return numbers;
}

// Directories come before their entries.
std::vector<VisibleName> visible_names_below(DirectoryImage& root) {
  std::vector<VisibleName> names;
  const auto add_entries = [&names](DirectoryImage& directory, std::optional<std::size_t> above) {
    for (const auto& [name, entry] : directory.visible()) {
      if (entry.attributes()) names.push_back({&directory, name, entry, above});
    }
  };
  add_entries(root, std::nullopt);
  for (std::size_t index = 0; index < names.size(); ++index) {
    if (const auto directory = names[index].entry.directory) add_entries(*directory, index);
  }
  return names;
}

// Makes the name durable, and those above it up to a directory that is `durable` already.
void make_name_durable(const std::vector<VisibleName>& names, std::size_t index,
                       const InodeNumbers& durable) {
  while (true) {
    const VisibleName& name = names[index];
    name.directory->install({{name.name, name.entry}});
    if (!name.above || durable.contains(names[*name.above].number())) return;
    CHECK(*name.above < index);
    index = *name.above;
  }
}

}  // namespace

void keep_moved_files_before_sync(DirectoryImage& root, const DirectoryImage& directory) {
  if (!directory.has_unsynced()) return;
  InodeNumbers leaving;
  for (const auto& [name, entry] : directory.durable()) {
    const Entry* const present = directory.find(name);
    if (present == nullptr || *present != entry) add_durable_inodes(entry, leaving);
  }
  // The sync itself covers a rename within the directory.
  for (const auto& [name, entry] : directory.visible()) {
    if (entry.attributes()) leaving.erase(entry.attributes()->number);
  }
  if (leaving.empty()) return;
  const std::vector<VisibleName> names = visible_names_below(root);
  for (std::size_t index = 0; index < names.size(); ++index) {
    if (leaving.contains(names[index].number())) make_name_durable(names, index, {});
  }
}

void keep_moved_files_in(DirectoryImage& root, const std::function<void()>& lose_power) {
  if (!root.attributes) return lose_power();
  const InodeNumbers before = durable_inodes_below(root);
  const std::vector<VisibleName> names = visible_names_below(root);
  // A restored name may replace the old name of another moved file, so one round is not enough.
  for (bool has_restored = true; has_restored;) {
    lose_power();
    has_restored = false;
    InodeNumbers left = durable_inodes_below(root);
    for (std::size_t index = 0; index < names.size(); ++index) {
      const std::uint64_t number = names[index].number();
      if (!before.contains(number) || left.contains(number)) continue;
      make_name_durable(names, index, left);
      left = durable_inodes_below(root);
      has_restored = true;
    }
  }
}

}  // namespace keelson::sim
