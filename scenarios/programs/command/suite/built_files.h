// BuiltFiles: files that a baseline has compiled, and that later runs find on their disk.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "scenarios/base/search.h"
#include "sim/disk/sim_disk.h"

namespace keelson::programs {

struct BuiltFile {
  sim::FileAttributes attributes = {};  // Without a mode, the file is absent, also an older one.
  std::string stored_as = {};           // It is empty if the file has no content.
};
// The keys are absolute paths, and the root's is empty. The directories above a file are there too.
using BuiltFiles = std::map<std::string, BuiltFile>;

// Returns nothing if a file has been removed from the store.
std::optional<sim::DiskContent> disk_with(const BuiltFiles& files, scenarios::BaselineStore& store);

// Tells the files that a command builds from the data that its tests write.
class BuildWatch {
 public:
  // The references outlive this object.
  BuildWatch(const sim::SimDisk& disk, scenarios::BaselineStore& store)
      : disk_(disk), store_(store) {}

  void on_change(const std::string& path, bool is_by_test_program);
  // Returns all that the other steps have left so far, for the test program that starts now.
  BuiltFiles built_for(const std::string& program);
  // Returns the caches that their users check against the sources, so that any run may have them.
  BuiltFiles caches();
  // True if a test program and another step have changed the same file.
  bool has_mixed_file() const { return has_mixed_file_; }

 private:
  void add(const std::string& path, const sim::DiskContent& content, BuiltFiles& files);

  const sim::SimDisk& disk_;
  scenarios::BaselineStore& store_;
  std::set<std::string> changed_;
  std::set<std::string> of_tests_;
  std::set<std::string> newly_built_;  // These have changed since `built_` was completed.
  BuiltFiles built_;
  bool has_mixed_file_ = false;
};

}  // namespace keelson::programs
