// The file systems that a simulated disk can have. They differ in what a power loss may leave.
#pragma once

#include <cstdint>

namespace keelson::sim {

enum class FileSystemType : std::uint8_t {
  posix,  // The harshest that the standard allows (sim/disk/disk_image.h).
  ext4,   // Linux's, with its default options (sim/disk/ext4.h).
  // Data and sizes as on ext4, but each name is lost or kept by itself, as on `posix`.
  ext4_with_unordered_names,
};

}  // namespace keelson::sim
