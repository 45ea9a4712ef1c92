// Tested by tests/core/state/lost_write_test.cc and the scenario lost_writes.
#include "core/storage/page_checksums.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/runtime/bad_sectors.h"

namespace keelson {

namespace {

constexpr std::size_t kChecksumsInRun = 1024;
constexpr std::size_t kChecksumBytes = 4;
constexpr std::size_t kRunBytes = kChecksumsInRun * kChecksumBytes;

std::string path_of_copy(const std::string& folder, std::size_t copy) {
  return fmt::format("{}/PAGES.{}", folder, copy);
}

std::uint64_t chained(std::uint64_t chain, std::uint64_t hash_of_run) {
  return hash64(packed(hash_of_run), chain);
}

std::uint64_t as_root(std::uint64_t chain, std::size_t copy) {
  return (chain >> (64 - PageChecksums::kRootBits) & ~std::uint64_t{1}) | copy;
}

}  // namespace

std::uint32_t PageChecksums::get(std::uint64_t page) const {
  const std::uint64_t run = page / kChecksumsInRun;
  if (run >= runs_.size()) return 0;
  BytesView entry = BytesView(runs_[run].bytes).substr(page % kChecksumsInRun * kChecksumBytes);
  std::uint32_t checksum = 0;
  CHECK(take_packed(entry, checksum));
  return checksum;
}

void PageChecksums::set(std::uint64_t page, std::uint32_t checksum) {
  while (runs_.size() <= page / kChecksumsInRun) runs_.push_back({Bytes(kRunBytes, '\0'), {}});
  Run& run = runs_[page / kChecksumsInRun];
  run.bytes.replace(page % kChecksumsInRun * kChecksumBytes, kChecksumBytes, packed(checksum));
  run.hash.reset();
}

// The first run takes its space now, so that a small database needs none when its disk is full.
Result<void> PageChecksums::create_files(Disk& disk, const std::string& folder, Deadline deadline) {
  for (std::size_t copy = 0; copy < 2; ++copy) {
    TRY(const auto file, disk.open(path_of_copy(folder, copy), OpenMode::create, deadline));
    TRY(const std::uint64_t size, file->size());
    if (size > 0) continue;
    auto written = file->pwrite(Bytes(kRunBytes, '\0'), 0, deadline);
    if (!written && written.error().code != ErrorCode::no_space) return written;
  }
  return {};
}

Result<void> PageChecksums::load(Disk& disk, const std::string& folder,
                                 std::optional<std::uint64_t> root, Deadline deadline) {
  CHECK(runs_.empty());
  for (std::size_t number = 0; number < copies_.size(); ++number) {
    Copy& copy = copies_[number];
    copy.path = path_of_copy(folder, number);
    TRY(copy.file, disk.open(copy.path, OpenMode::existing, deadline));
  }
  return root ? read(*root, deadline) : Result<void>();
}

// The root also tells where the table ends: the file may have more from an older save.
Result<void> PageChecksums::read(std::uint64_t root, Deadline deadline) {
  const std::size_t number = root & 1;
  Copy& copy = copies_[number];
  std::uint64_t chain = 0;
  while (as_root(chain, number) != root) {
    Bytes bytes(kRunBytes, '\0');
    const std::uint64_t offset = runs_.size() * kRunBytes;
    TRY(const std::size_t count, read_stored(*copy.file, bytes, offset, deadline));
    if (count < kRunBytes) {
      return Error{ErrorCode::corrupt,
                   fmt::format("{}: from offset 0 to {} it is not what was saved last: the disk "
                               "has lost or damaged a write",
                               copy.path, offset + count)};
    }
    runs_.push_back({std::move(bytes), {}});
    const std::uint64_t hash = hash_of(runs_.size() - 1);
    copy.hashes.emplace_back(hash);
    chain = chained(chain, hash);
  }
  return {};
}

Result<std::uint64_t> PageChecksums::save(std::optional<std::uint64_t> stored_root,
                                          Deadline deadline) {
  const std::size_t in_use = stored_root.value_or(1) & 1;
  const std::uint64_t unchanged = root_of(in_use, runs_.size());
  if (stored_root == unchanged || runs_.empty()) return unchanged;
  Copy& copy = copies_[1 - in_use];
  const auto saved = write_changed_runs(copy, deadline);
  if (saved) return root_of(1 - in_use, *saved);
  copy.hashes.clear();
  return Error{ErrorCode::io_error, fmt::format("{}: {}", copy.path, saved.error().message)};
}

// Returns the number of leading runs that are durable in the copy.
Result<std::size_t> PageChecksums::write_changed_runs(Copy& copy, Deadline deadline) {
  CHECK(copy.file != nullptr);
  copy.hashes.resize(runs_.size());
  std::size_t run = 0;
  for (; run < runs_.size(); ++run) {
    if (copy.hashes[run] == hash_of(run)) continue;
    copy.hashes[run].reset();
    const auto written = copy.file->pwrite(runs_[run].bytes, run * kRunBytes, deadline);
    if (!written && written.error().code == ErrorCode::no_space) break;
    TRY(written);
    copy.hashes[run] = hash_of(run);
  }
  TRY(copy.file->sync(deadline));
  return run;
}

std::uint64_t PageChecksums::hash_of(std::size_t run) {
  std::optional<std::uint64_t>& hash = runs_[run].hash;
  if (!hash) hash = hash64(runs_[run].bytes);
  return *hash;
}

std::uint64_t PageChecksums::root_of(std::size_t copy, std::size_t runs) {
  std::uint64_t chain = 0;
  for (std::size_t run = 0; run < runs; ++run) chain = chained(chain, hash_of(run));
  return as_root(chain, copy);
}

}  // namespace keelson
