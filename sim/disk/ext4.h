// Ext4: what becomes durable when, on ext4 with its default options (data=ordered, delayed
// allocation, auto_da_alloc). It serves the files of the simulated kernel.
//
// Names and sizes change in one journal, in order. A commit makes the journal durable so far. It
// comes five seconds after a change, or with a sync that needs it. Other programs of a real machine
// cause commits too, so a power loss keeps any beginning of the rest. Data is written back after 30
// seconds; sim/disk/ext4_file.h says what a power loss leaves of younger data.
//
// The bytes and names themselves stay in the images (sim/disk/disk_image.h). This class knows their
// changes by number, and tells the images which ones are durable. Where the disk's file system is a
// harsher one, it only tells an Ext4Comparison.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/disk/disk_image.h"
#include "sim/disk/ext4_comparison.h"
#include "sim/disk/ext4_file.h"
#include "sim/disk/file_system_type.h"
#include "sim/event_queue.h"

namespace keelson::sim {

class Ext4 : private EventTarget {
 public:
  using File = std::shared_ptr<FileImage>;

  // `collect_mapped_writes` writes to the files what programs have written through memory.
  // REQUIRES: no event of `events` runs after this object's end. Every file has attributes.
  Ext4(FileSystemType type, EventQueue& events, std::function<void()> collect_mapped_writes);

  // --- changes ---

  // The latest changes of these directories are one operation.
  void after_names(const std::vector<std::shared_ptr<DirectoryImage>>& directories);
  void after_creation(const File& file);
  // The file's inode has changed in a way that fdatasync() ignores, such as its mode or its links.
  void after_inode_change(const File& file);
  void before_write(const File& file, const std::string& path, ByteRange range);
  void before_resize(const File& file, const std::string& path, std::uint64_t size);
  // A program may write through memory from now on, until the next collection.
  void expect_mapped_writes();

  // --- write-back ---

  // Writes the pages of this range back. They are durable with the next commit.
  void write_back(const File& file, ByteRange range = kAllBytes);
  // Writes the whole file back, but only if some of the data has no blocks yet (auto_da_alloc).
  void allocate_delayed_blocks(const File& file);

  // --- syncs ---

  // These return how far a sync that begins now must commit the journal.
  std::uint64_t begin_commit();
  std::uint64_t begin_sync(const File& file, SyncScope scope);
  void commit(std::uint64_t until);
  // A sync has saved the changes before `until` that lie in this range.
  void after_sync(const File& file, std::uint64_t until, ByteRange range);
  void after_failed_sync(const File& file, std::uint64_t until);

  // --- the end of a disk's memory ---

  // Draws what survives of all that ext4 decides, which then is no longer pending. `lose_rest`
  // decides the rest. Returns a sentence if that has done what ext4 cannot do.
  std::optional<std::string> lose_power(const LossesOf& losses_of, ChoiceStream& choices,
                                        Losses& losses, const std::function<void()>& lose_rest);
  void forget_all();

 private:
  // One operation in the journal.
  struct Record {
    enum class Kind : std::uint8_t { names, inode, resize, write_back };

    Kind kind = Kind::inode;
    TrueTime at = {};
    // For `names`: each directory, with its number of changes after the operation.
    std::vector<std::pair<std::shared_ptr<DirectoryImage>, std::uint64_t>> directories = {};
    // For the other kinds: the file, and its number of changes before the operation.
    std::shared_ptr<Ext4File> file = {};
    std::uint64_t change = 0;
    // For `inode`: an append has raised the size to this without waiting for its data.
    std::uint64_t size_ahead_of_data = 0;
    // For `write_back` of a part of the file (FileImage::set_apart()).
    std::optional<std::uint64_t> first_change = {};
    ByteRange range = kAllBytes;
  };

  void on_event(std::uint64_t argument) override;
  void keep_ticking();
  void collect_mapped_writes();
  // Returns false if the file has no more use for a tick.
  bool age(const std::shared_ptr<Ext4File>& file);
  const std::shared_ptr<Ext4File>& state_of(const File& file);
  // Returns null if the file has nothing pending.
  std::shared_ptr<Ext4File> find(const File& file) const;
  std::uint64_t end() const { return committed_ + journal_.size(); }
  Record& append(Record record);
  Record& append(Record::Kind kind, const std::shared_ptr<Ext4File>& file);
  Record& inode_record(const std::shared_ptr<Ext4File>& file);
  void write_back(const std::shared_ptr<Ext4File>& file);
  static std::vector<Ext4Comparison::Coverage> coverage_of(const Record& record);
  void lose_journal_and_data(const LossesOf& losses_of, ChoiceStream& choices, Losses& losses);
  std::size_t draw_lost_records(const LossShares& shares, ChoiceStream& choices) const;

  const bool decides_data_;
  const bool decides_names_;
  Ext4Comparison comparison_;  // For what it does not decide.

  EventQueue& events_;
  const std::function<void()> collect_mapped_writes_;
  bool is_ticking_ = false;
  bool is_collecting_ = false;
  std::optional<TrueTime> next_collection_;

  // Records are numbered from the disk's beginning.
  std::deque<Record> journal_;   // Those that are not committed.
  std::uint64_t committed_ = 0;  // The number of the first of them.
  std::uint64_t closed_ = 0;     // A sync has taken the records before this, so they cannot grow.
  std::map<std::uint64_t, std::shared_ptr<Ext4File>> files_;  // By inode number.
};

}  // namespace keelson::sim
