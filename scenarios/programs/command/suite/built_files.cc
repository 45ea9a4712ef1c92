// Tested by tests/tools/test_built_files.py.
#include "scenarios/programs/command/suite/built_files.h"

#include <sys/stat.h>

#include <utility>

#include "scenarios/programs/run/processes.h"

namespace keelson::programs {

namespace {

// Only Go, ccache and Rust's compiler look into their own stores.
constexpr const char* kStoresOfCompilers[] = {"*/go-build[0-9]*", "*/[0-9a-f][0-9a-f]/*-[ad]",
                                              "*/.ccache/*", "*/.cache/ccache/*",
                                              "*/target/*/incremental/*"};
// These are large, and tests hardly use them. A part lacks them, so it cannot use an older one.
constexpr const char* kInputsOfLinkers[] = {"*.o", "*.a", "*.rlib", "*.rmeta", "*.[gp]ch"};

std::string folder_above(const std::string& path) {
  return path.substr(0, path.rfind('/'));
}

std::string name_on_disk(const std::string& path) {
  return path.empty() ? path : path.substr(1);
}

// Returns nothing unless the path is that of Python's bytecode.
std::optional<std::string> source_of_bytecode(const std::string& path) {
  const std::string folder = folder_above(path);
  if (!path.ends_with(".pyc") || !folder.ends_with("/__pycache__")) return std::nullopt;
  const std::string name = path.substr(folder.size());
  return folder_above(folder) + name.substr(0, name.find('.')) + ".py";
}

}  // namespace

std::optional<sim::DiskContent> disk_with(const BuiltFiles& files,
                                          scenarios::BaselineStore& store) {
  sim::DiskContent disk;
  for (const auto& [path, file] : files) {
    const std::string name = name_on_disk(path);
    if (!path.empty()) {
      const auto above = disk.attributes.find(name_on_disk(folder_above(path)));
      if (above == disk.attributes.end() || !S_ISDIR(above->second.mode)) continue;
      above->second.taken_over.insert(path.substr(path.rfind('/') + 1));
    }
    if (file.attributes.mode == 0) continue;
    sim::FileAttributes& attributes = disk.attributes[name] = file.attributes;
    if (S_ISDIR(attributes.mode)) {
      if (!path.empty()) disk.directories.insert(name);
      continue;
    }
    std::optional<std::string> content = file.stored_as.empty() ? "" : store.file(file.stored_as);
    if (!content) return std::nullopt;
    if (!content->empty()) attributes.allocated.add(sim::whole_pages({0, content->size()}));
    disk.files[name] = *std::move(content);
  }
  return disk;
}

void BuildWatch::on_change(const std::string& path, bool is_by_test_program) {
  changed_.insert(path);
  (is_by_test_program ? of_tests_ : newly_built_).insert(path);
}

BuiltFiles BuildWatch::built_for(const std::string& program) {
  const sim::DiskContent content = disk_.visible_content();
  for (const std::string& path : std::exchange(newly_built_, {})) {
    if (matches_any(path, kStoresOfCompilers)) continue;
    has_mixed_file_ |= of_tests_.contains(path) && content.files.contains(name_on_disk(path));
    add(path, content, built_);
  }
  BuiltFiles files = built_;
  if (changed_.contains(program)) add(program, content, files);
  return files;
}

BuiltFiles BuildWatch::caches() {
  BuiltFiles files;
  std::optional<sim::DiskContent> content;
  for (const std::string& path : changed_) {
    const std::optional<std::string> source = source_of_bytecode(path);
    // The folders above a file come with it, and a test may insist on making its own.
    const bool is_cache =
        source ? !changed_.contains(*source) && !changed_.contains(folder_above(*source))
               : path.starts_with("/tmp/jest_") && path.contains("/jest-transform-cache-");
    if (!is_cache || disk_.visible_file(name_on_disk(path)) == nullptr) continue;
    if (!content) content = disk_.visible_content();
    add(path, *content, files);
  }
  return files;
}

void BuildWatch::add(const std::string& path, const sim::DiskContent& content, BuiltFiles& files) {
  if (!path.empty()) add(folder_above(path), content, files);
  const std::string name = name_on_disk(path);
  BuiltFile& file = files[path] = {};
  const auto bytes = content.files.find(name);
  const bool has_bytes = bytes != content.files.end() && !bytes->second.empty();
  if (!content.attributes.contains(name) || content.sparse_files.contains(name) ||
      (has_bytes && matches_any(path, kInputsOfLinkers)))
    return;
  file.attributes = content.attributes.at(name);
  file.attributes.taken_over.clear();  // It also has the names of the tests' data.
  if (has_bytes) file.stored_as = store_.put_file(bytes->second);
}

}  // namespace keelson::programs
