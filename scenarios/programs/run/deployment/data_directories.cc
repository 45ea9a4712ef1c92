// Tested by tests/scenarios/programs/test_deployment.py.
#include "scenarios/programs/run/deployment/data_directories.h"

#include <cstdint>
#include <map>

namespace keelson::programs {

namespace {

void remove_below(const std::string& directory, sim::DiskContent& content) {
  const auto is_below = [&](const std::string& path) { return path.starts_with(directory + "/"); };
  std::erase_if(content.files, [&](const auto& file) { return is_below(file.first); });
  std::erase_if(content.sparse_files, [&](const auto& file) { return is_below(file.first); });
  std::erase_if(content.directories, is_below);
  std::erase_if(content.attributes, [&](const auto& each) { return is_below(each.first); });
  // The files that the root folder has here show again.
  if (const auto own = content.attributes.find(directory); own != content.attributes.end()) {
    own->second.taken_over.clear();
  }
}

void restore(const std::string& directory, const sim::DiskContent& initial,
             sim::DiskContent& content) {
  // Restored files get new inode numbers, because a program may have moved the old ones elsewhere.
  std::map<std::uint64_t, std::uint64_t> new_numbers;
  for (const auto& [path, attributes] : initial.attributes) {
    const bool is_inside = (path + "/").starts_with(directory + "/");
    const bool is_missing_parent =
        directory.starts_with(path + "/") && !content.directories.contains(path);
    if (!is_inside && !is_missing_parent) continue;
    content.files.erase(path);
    content.sparse_files.erase(path);
    if (const auto file = initial.sparse_files.find(path); file != initial.sparse_files.end()) {
      content.sparse_files.insert(*file);
    }
    if (const auto file = initial.files.find(path); file != initial.files.end()) {
      content.files.insert(*file);
    } else {
      content.directories.insert(path);
    }
    const auto [number, is_new] = new_numbers.emplace(attributes.number, 0);
    if (is_new) number->second = ++content.attributes[""].last_number;
    content.attributes[path] = attributes;
    content.attributes[path].number = number->second;
  }
}

}  // namespace

sim::DiskContent reset_directories(sim::DiskContent current, const sim::DiskContent& initial,
                                   const std::vector<std::string>& directories) {
  for (const std::string& absolute : directories) {
    const std::string directory = absolute.substr(1);
    remove_below(directory, current);
    restore(directory, initial, current);
  }
  return current;
}

}  // namespace keelson::programs
