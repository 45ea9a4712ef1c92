// What a simulated disk holds: files and directories, each as the node sees it and as a loss of
// power would leave it.
//
// Pending is every change that no successful sync covers which began after it: writes and
// truncations of a file, changes of names in a directory. A rename between directories is two
// changes, as each directory is made durable by itself. When power is lost, a change is kept or
// lost whatever becomes of the others, and those that are kept take effect in their order: that is
// what writing sectors back in any order amounts to, as overlapping changes meet in the page cache.
// A write over several sectors may also be torn. What a failed sync should have saved is lost for
// sure, although reads show it until then.
//
// Who decides: SimDisk draws it by LossShares; crash points (sim/crashes/crash_points.h) try every
// possibility; the disk of the tests of storage loses all that it may. All this is the harshest
// that POSIX allows. On a disk with ext4, sim/disk/ext4.h decides instead.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/choices.h"
#include "sim/disk/disk_harm.h"
#include "sim/disk/durable_remains.h"
#include "sim/disk/file_attributes.h"
#include "sim/disk/file_bytes.h"

namespace keelson::sim {

inline constexpr std::uint64_t kSectorBytes = 512;
inline constexpr std::uint64_t kDiskPageBytes = 4096;
inline constexpr ByteRange kAllBytes = {0, UINT64_MAX};

// These return the pages that a range touches: as their numbers, and as their bytes.
ByteRange page_numbers(ByteRange range);
ByteRange whole_pages(ByteRange range);

// What a sync of a file covers.
struct SyncScope {
  ByteRange range = kAllBytes;
  bool is_data_only = false;  // It works like fdatasync().
};

// All that a disk holds, as a value. Directories on the way to a file need not be named.
struct DiskContent {
  std::map<std::string, Bytes> files;
  std::set<std::string> directories;
  // Of those that the simulated kernel has used. "" is the root directory.
  std::map<std::string, FileAttributes> attributes = {};
  // The content of the files that have more than 64 MiB of holes. In `files` they are empty.
  std::map<std::string, FileBytes> sparse_files = {};

  bool operator==(const DiskContent&) const = default;
};

// What a loss of power does to what was not synced; shares out of a million. As it stands it keeps
// all.
struct LossShares {
  // For each file with this share, every unsynced change is lost; otherwise each is lost or torn on
  // its own, so that later ones may survive earlier ones.
  std::uint32_t lose_all_per_million = 0;
  std::uint32_t lose_write_per_million = 0;
  std::uint32_t tear_write_per_million = 0;
  // For each created, renamed or removed name, whether it is as if that had not happened.
  std::uint32_t lose_entry_per_million = 0;
};

// The parts of a pending change that a loss of power takes: bit i stands for the ith of parts().
using LostParts = std::uint64_t;
inline constexpr LostParts kAllParts = UINT64_MAX;

class LossWatcher;

// What a loss of power did.
struct Losses {
  std::uint64_t lost_changes = 0;
  std::uint64_t torn_writes = 0;
  std::uint64_t lost_entries = 0;
  std::uint64_t broken_syncs = 0;  // Harms of HarmKind::lost_sync that came to light.
  LossWatcher* watcher = nullptr;  // DirectoryImage::lose_power() tells it each decision.
};

// The shares for the file or name at this path.
using LossesOf = std::function<const LossShares&(const std::string& path)>;

// A write or a resize that is not durable yet.
struct PendingChange {
  std::uint64_t number = 0;
  bool is_write = false;
  ByteRange range;  // A resize has all from the new size on.
  std::uint64_t size_before = 0;
  std::uint64_t size_after = 0;
  bool is_dropped = false;  // A sync has failed, and every power loss takes it.
  bool is_synced = false;   // A sync of a range has saved it, and no power loss takes it.
};

// What a power loss leaves of a file.
struct Survivors {
  std::vector<std::vector<ByteRange>> kept;  // The parts of each pending change, in their order.
  std::optional<std::uint64_t> size;         // By default, the size that these parts give.
};

// The failed syncs of a file since the machine's start, as Linux counts them (errseq_t).
struct SyncErrors {
  std::uint64_t count = 0;
  bool is_last_reported = true;  // Some program has been told of the last one.
};

// One file: its bytes, and how to undo every change since it was last synced.
class FileImage {
 public:
  // Counts its size in `used_bytes`.
  explicit FileImage(std::shared_ptr<std::uint64_t> used_bytes);
  ~FileImage();
  FileImage& operator=(const FileImage&) = delete;

  const FileBytes& visible() const { return content_; }
  // What is certain to survive a loss of power now.
  Bytes durable() const;

  void write(BytesView bytes, std::uint64_t offset);
  void truncate(std::uint64_t size);
  // These bytes are zeros, and whole pages of them take no space until they are written again.
  // REQUIRES: the file has them.
  void discard(std::uint64_t offset, std::uint64_t length);

  // How many changes were made so far: what a sync that begins now will save.
  std::uint64_t change_count() const { return first_change_ + changes_.size(); }
  bool has_unsynced() const { return !changes_.empty(); }
  // A sync has succeeded: the changes before `until` are durable, except those that were dropped.
  void make_durable(std::uint64_t until);
  // A sync has failed: the changes before `until` stay visible, but nothing saves them any more.
  void drop(std::uint64_t until);
  // The same for writes only. A journal keeps the resizes.
  void drop_writes(std::uint64_t until);
  // Prepares a sync of this range. Returns nothing if the range has all pending writes, so that
  // make_durable() will do. Otherwise it writes the range's dirty pages again, as changes of their
  // own, and returns the number of the first.
  std::optional<std::uint64_t> set_apart(ByteRange range);
  // That sync has succeeded: these changes are durable, and so are all resizes before them.
  void make_range_durable(std::uint64_t from, std::uint64_t until);
  std::uint64_t first_pending() const { return first_change_; }
  std::vector<PendingChange> pending() const;
  // Into how many parts of whole sectors a loss of power can tear a pending change: 1 unless it is
  // a write over several.
  std::uint64_t parts(std::uint64_t change) const;
  // What a loss of power leaves if it takes these parts of the pending changes, in their order.
  FileBytes after_power_loss(const std::vector<LostParts>& lost) const;
  // Draws what becomes of every pending change, and leaves that, durable.
  void lose_power(const LossShares& shares, ChoiceStream& choices, Losses& losses);
  // The two halves of that. The first REQUIRES: has_unsynced().
  Survivors draw_survivors(const LossShares& shares, ChoiceStream& choices, Losses& losses) const;
  void lose_power(const Survivors& survivors, Losses& losses);
  // The same file on another disk, with what is pending.
  std::shared_ptr<FileImage> copy(std::shared_ptr<std::uint64_t> used_bytes) const;

  // --- harm ---

  // Which visible bytes are durable as they are, as no unsynced change has touched them.
  std::vector<ByteRange> at_rest() const;
  // Replaces bytes at rest by others, behind everybody's back. REQUIRES: at_rest() has them.
  void replace_at_rest(BytesView bytes, std::uint64_t offset);
  // Notes what was done to these bytes, by what was done to the file so far.
  void note_harm(HarmKind kind, ByteRange range);
  // A sync that saved nothing was said to have succeeded: drop(until), and a harm. False, and
  // nothing is done, if there was nothing to save.
  bool lose_sync(std::uint64_t until);
  // What was done to this file and was not durably overwritten since.
  const FileHarms& harms() const { return harms_; }
  // The harms that a read of this range meets, as no later write hides them. Valid until the next
  // change. Not lost syncs: until power is lost, reads show what was written.
  std::vector<FileHarm*> harms_met(ByteRange range);

  // A file with attributes takes the space that they have allocated; any other, that of its size.
  // This must follow a change of theirs.
  void count_space();

  std::optional<FileAttributes> attributes;
  SyncErrors sync_errors;

 private:
  struct Change {
    std::uint64_t offset = 0;
    std::uint64_t written = 0;    // How many bytes were written at the offset.
    std::uint64_t size_before = 0;
    std::uint64_t size_after = 0;
    bool is_dropped = false;
    bool is_synced = false;
    bool is_whole_file = false;  // Stands for remains_, which undo it. Only the first can be one.
    // What it replaced, from there on, without what it left as it was.
    std::uint64_t saved_at = 0;
    Bytes saved = {};
    // The file before it cut something off; otherwise null.
    std::shared_ptr<const FileBytes> before_cut = {};

    // What it replaced or cut off.
    ByteRange range() const;
    std::uint64_t sectors() const;
    // Those of its ranges that are not lost.
    std::vector<ByteRange> kept(LostParts lost) const;
  };
  FileImage(const FileImage&) = default;
  void note(Change change);
  // Undoes every change, leaves what is durable in `content`, and returns what it takes to do each
  // again: what it wrote; nothing if it was dropped.
  std::vector<Bytes> undo_all(FileBytes& content) const;
  Survivors survivors_of(const std::vector<LostParts>& lost) const;
  FileBytes content_of(const Survivors& survivors) const;
  void drop(std::uint64_t until, bool drops_resizes);
  void lose_harms(const FileBytes& content, Losses& losses);
  void forget_changes(std::uint64_t until);
  void part_for_good(std::uint64_t until);
  void write_back_oldest();

  std::shared_ptr<std::uint64_t> used_bytes_;
  std::uint64_t counted_bytes_ = 0;  // This file's part of them.
  FileBytes content_;
  std::uint64_t first_change_ = 0;
  std::vector<Change> changes_;  // Since the last sync, in order.
  bool has_dropped_ = false;     // Some change is_dropped.
  std::optional<DurableRemains> remains_;
  std::set<std::uint64_t> holes_;  // Numbers of pages that take no space.
  FileHarms harms_;
};

class DirectoryImage;

// What a name stands for: one of the two.
struct Entry {
  std::shared_ptr<FileImage> file;
  std::shared_ptr<DirectoryImage> directory;

  std::uint64_t change_count() const;
  void make_durable(std::uint64_t until) const;
  std::optional<FileAttributes>& attributes() const;
  bool operator==(const Entry&) const = default;
};

class DirectoryImage {
 public:
  using Entries = std::map<std::string, Entry, std::less<>>;
  // Names that change together; no entry means that the name goes.
  using Change = std::vector<std::pair<std::string, std::optional<Entry>>>;

  const Entries& visible() const { return visible_; }
  const Entries& durable() const { return durable_; }
  std::vector<std::string> names() const;
  // Null if there is no such name.
  const Entry* find(const std::string& name) const;

  void apply(Change change);
  // Changes the names as if they had always been so. Pending changes stay pending.
  void install(const Change& change);
  bool has_unsynced() const { return !changes_.empty(); }
  std::uint64_t change_count() const { return first_change_ + changes_.size(); }
  void make_durable(std::uint64_t until);
  // A power loss takes all pending changes of this directory.
  void lose_pending();
  // What a loss of power leaves if it takes these of the pending changes, in their order; a name
  // has no parts.
  Entries after_power_loss(const std::vector<LostParts>& lost) const;
  // Draws what becomes of every pending change, here and below. `path` is this directory's, with a
  // "/" after it unless it is the root.
  void lose_power(const LossesOf& losses_of, const std::string& path, ChoiceStream& choices,
                  Losses& losses);

  // This is a copy, and so is to be all that it refers to.
  using CopyOf = std::function<const Entry&(const Entry& image)>;
  void refer_to_copies(const CopyOf& copy_of);

  std::optional<FileAttributes> attributes;

 private:
  static void apply_to(Entries& entries, const Change& change);

  Entries visible_;
  Entries durable_;
  std::uint64_t first_change_ = 0;
  std::vector<Change> changes_;
  bool is_losing_power_ = false;
};

// Learns what a power loss has decided, before it takes effect.
class LossWatcher {
 public:
  virtual ~LossWatcher() = default;

  // `number` is that of the directory's change, and `path` is its first name.
  virtual void on_names(const DirectoryImage& directory, std::uint64_t number,
                        const std::string& path, bool is_lost) = 0;
  virtual void on_file(const FileImage& file, const std::string& path,
                       const Survivors& survivors) = 0;
};

}  // namespace keelson::sim
