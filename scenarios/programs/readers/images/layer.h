// The layers of images, unpacked once into a cache.
//
//   layers-2/DIGEST/index   the entries of the layer's archive, packed (core/base/packed.h)
//   layers-2/DIGEST/N       the bytes of the entry number N, if it is a regular file
//
// Earlier releases wrote layers-1, whose index has no device numbers and no extended attributes.
//
// No name from an archive becomes a name on this computer, so an archive cannot write outside the
// cache. Owners and modes are only in the index, so any user can unpack any image.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/programs/readers/images/tar_reader.h"
#include "sim/kernel/file_tree.h"

namespace keelson::images {

// The most that all layers of one image may hold together. It counts down as they are read.
struct ImageBudget {
  std::uint64_t bytes = std::uint64_t{16} << 30;
  std::uint64_t entries = 2'000'000;
};

// True for "sha256:" and 64 hex digits.
bool is_digest(std::string_view text);

// `digest` is that of the layer's archive without compression. REQUIRES: is_digest(digest).
bool has_layer(const Path& cache, const std::string& digest);
// True if an earlier release has stored it. apply_layer() takes that copy when there is no other.
bool has_old_layer(const Path& cache, const std::string& digest);
// Stores the layer, unless it exceeds the budget or has another digest.
Result<void> unpack_layer(const Path& cache, const std::string& digest, ByteSource compressed,
                          ImageBudget budget);
// Applies a stored layer with its whiteouts to the files of the layers below it.
Result<void> apply_layer(const Path& cache, const std::string& digest, packaged::FileTree& files,
                         ImageBudget& budget);

}  // namespace keelson::images
