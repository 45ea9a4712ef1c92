// Tested by tests/tools/test_coverage.py.
#include "sim/kernel/code/debug_file.h"

#include <elfutils/libdwelf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/crc.hpp>
#include <filesystem>
#include <span>
#include <vector>

#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

std::string gnu_build_id(const ElfImage& image) {
  const void* bytes = nullptr;
  const ssize_t size = dwelf_elf_gnu_build_id(image.handle(), &bytes);
  if (size <= 0) return "";
  return fmt::format("{:02x}",
                     fmt::join(std::span(static_cast<const unsigned char*>(bytes), size), ""));
}

std::uint32_t checksum_of_image(const ElfImage& image) {
  std::size_t size = 0;
  const char* const bytes = elf_rawfile(image.handle(), &size);
  boost::crc_32_type sum;
  sum.process_bytes(bytes, size);
  return sum.checksum();
}

std::vector<std::string> places_of_debug_file(const ElfImage& program, const std::string& path,
                                              const char* link) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  const std::string real =
      fs::read_symlink(fmt::format("/proc/self/fd/{}", program.descriptor()), unknown);
  // An unpacked image or package has its own /usr/lib/debug.
  const std::string own_root =
      real.ends_with(path) ? real.substr(0, real.size() - path.size()) : "";
  const std::string folder = fs::path(path).parent_path();
  const std::string id = gnu_build_id(program);
  std::vector<std::string> places;
  for (const std::string& root : {own_root, std::string()}) {
    if (!id.empty()) {
      places.push_back(fmt::format("{}/usr/lib/debug/.build-id/{}/{}.debug", root, id.substr(0, 2),
                                   id.substr(2)));
    }
    if (link == nullptr) continue;
    for (const std::string& each : {folder, folder + "/.debug", "/usr/lib/debug" + folder}) {
      places.push_back(fmt::format("{}{}/{}", root, each, link));
    }
  }
  return places;
}

}  // namespace

std::unique_ptr<ElfImage> find_debug_file(const ElfImage& program, const std::string& path) {
  const sim::TripwireLifted lifted;
  GElf_Word checksum = 0;
  const char* const link = dwelf_elf_gnu_debuglink(program.handle(), &checksum);
  const std::string id = gnu_build_id(program);
  for (const std::string& place : places_of_debug_file(program, path, link)) {
    const int descriptor = ::open(place.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0) continue;
    auto found = std::make_unique<ElfImage>(descriptor);
    if (!found->section(".debug_line")) continue;
    if (id.empty() ? checksum_of_image(*found) == checksum : gnu_build_id(*found) == id)
      return found;
  }
  return nullptr;
}

}  // namespace keelson::packaged
