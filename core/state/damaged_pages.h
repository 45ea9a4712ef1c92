// DamagedPages: decides which stored pages of a damaged state count, and how old they may be. It
// writes nothing. For the state store alone.
//
//   the -wal file   the database file               the pages are
//   is whole        anything                        those of the last commit
//   is damaged      is as a checkpoint has left it  those of that checkpoint
//   is damaged      has a part of the next one      mixed
//
// A mixed state is as old as its oldest page. It has every version of a page that was in use since
// the last complete checkpoint (last_checkpoint.h). So only a row that was not written since then
// is sure to be current.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/runtime/env.h"
#include "core/state/last_checkpoint.h"
#include "core/state/state_mark.h"

namespace keelson::kv {

// Calls that return a Result suspend. Errors: io_error (a file cannot be read now).
class DamagedPages {
 public:
  // The roots of all tables and indexes come first in the file.
  static constexpr std::uint32_t kLastRoot = 10;

  // This is one stored version of a page.
  struct Image {
    std::uint32_t page = 0;
    std::size_t frame = 0;  // It counts from 1. With 0, the page is in the database file.
    bool operator==(const Image&) const = default;
  };

  // The references outlive this object.
  DamagedPages(Env& env, Pacer& pacer) : env_(env), pacer_(pacer) {}

  // The name of each file ends in `suffix`. Any of them may be missing.
  Result<void> open(const std::string& folder, const std::string& suffix);

  bool is_mixed() const { return is_mixed_; }
  bool may_be_older_than_log() const { return may_be_older_than_log_; }  // See uncopied_flag.h.
  const std::optional<LastCheckpoint>& checkpoint() const { return checkpoint_; }
  const std::optional<DurabilityMark>& mark() const { return mark_; }
  std::uint64_t file_bytes() const { return file_bytes_; }
  // Returns the root of the first table.
  Result<std::uint32_t> first_root();

  // Reads the pages of one moment. In a mixed state, that is the last checkpoint.
  ReadPage consistent() {
    return [this](std::uint32_t number) { return read_consistent(number); };
  }
  // A leaf of another moment must not get an overflow page that now belongs to another row.
  ReadPage overflow() {
    return [this](std::uint32_t number) {
      return is_mixed_ && newest_frames_.contains(number) ? Bytes() : read_consistent(number);
    };
  }
  ReadPage newest() {
    return [this](std::uint32_t number) { return read(newest_image(number)); };
  }
  // Returns no bytes if the image is damaged.
  Result<Bytes> read(const Image& image);
  // Visits the images that count. Returns how many are lost at most, apart from roots.
  Result<std::size_t> for_each(const std::function<Result<void>(const Image&, BytesView)>& visit);

 private:
  Result<void> open_files(Disk& disk, const std::string& folder);
  Result<bool> read_frames();
  Result<bool> load_checksums(Disk& disk, const std::string& folder,
                              std::optional<std::uint64_t> root);
  Result<void> do_without_wal(Disk& disk, const std::string& folder);
  Result<bool> is_file_unchanged();
  Result<std::size_t> first_uncopied_frame();
  Result<void> find_pages_in_use();
  void use_frames_after(std::size_t first);
  Image newest_image(std::uint32_t number) const;
  Result<Bytes> read_file(std::uint32_t number);
  Result<Bytes> read_consistent(std::uint32_t number);
  bool has_changed(std::uint32_t number, BytesView page) const;
  std::uint32_t pages_in_file() const;

  Env& env_;
  Pacer& pacer_;
  std::unique_ptr<SqliteFiles> files_;  // It is null if no page of the database file is whole.
  std::uint64_t file_bytes_ = 0;
  std::unique_ptr<File> wal_;
  std::optional<DurabilityMark> mark_;
  std::optional<LastCheckpoint> checkpoint_;
  PageChecksums checksums_;
  std::vector<WalFrame> frames_;
  std::size_t copied_frames_ = 0;  // The last checkpoint has these.
  std::map<std::uint32_t, std::size_t> newest_frames_;
  bool is_mixed_ = false;
  bool may_be_older_than_log_ = false;
  PageUse use_{UINT32_MAX};
  bool knows_all_pages_ = true;  // Otherwise `use_` has only those that a root leads to.
};

}  // namespace keelson::kv
