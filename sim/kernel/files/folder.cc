// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/folder.h"

#include <elf.h>
#include <sys/stat.h>

#include <fstream>
#include <vector>

#include "core/base/check.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

constexpr const char* kLoader = "/lib64/ld-linux-x86-64.so.2";

bool is_there(const std::string& path) {
  struct stat about = {};
  return lstat(path.c_str(), &about) == 0;
}

// Whether an ELF file names a loader.
bool is_dynamic(const std::string& path) {
  const sim::TripwireLifted lifted;  // The folder is the harness's own.
  std::ifstream file(path, std::ios::binary);
  Elf64_Ehdr head = {};
  if (!file.read(reinterpret_cast<char*>(&head), sizeof head)) return false;
  if (std::string(reinterpret_cast<const char*>(head.e_ident), SELFMAG) != ELFMAG) return false;
  std::vector<Elf64_Phdr> parts(head.e_phnum);
  file.seekg(static_cast<std::streamoff>(head.e_phoff));
  const auto size = static_cast<std::streamsize>(parts.size() * sizeof(Elf64_Phdr));
  if (!file.read(reinterpret_cast<char*>(parts.data()), size)) return false;
  for (const Elf64_Phdr& part : parts) {
    if (part.p_type == PT_INTERP) return true;
  }
  return false;
}

}  // namespace

Folder::Folder(const std::string& root)
    : root_(root.ends_with('/') ? root.substr(0, root.size() - 1) : root),
      is_whole_(root_.empty() || is_there(root_ + kLoader)) {}

std::string Folder::on_host(const std::string& path) const {
  CHECK(path.starts_with('/'));
  return is_whole_ || is_there(root_ + path) ? root_ + path : path;
}

std::vector<std::string> Folder::places_of(const std::string& directory) const {
  CHECK(directory.starts_with('/'));
  std::vector<std::string> places = {root_ + directory};
  if (!is_whole_) places.push_back(directory);
  return places;
}

std::string Folder::loader_for(const std::string& path) const {
  if (root_.empty() || !is_whole_ || !is_dynamic(on_host(path))) return {};
  return root_ + kLoader;
}

}  // namespace keelson::packaged
