// Backlog: committed entries that a leader has cut from its log, and that one follower still lacks.
//
// The log is in memory, and a snapshot may take hours. So what clients write meanwhile waits in a
// file. The file is never synced and never read after a restart: if it is lost, the follower gets
// another snapshot.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "core/raft/messages.h"
#include "core/runtime/disk.h"

namespace keelson::raft {

// One fiber may push while another reads and drops. Functions that use the disk suspend.
class Backlog {
 public:
  // The entries of one AppendEntries, and their place in the file.
  struct Record {
    LogIndex previous;
    LogIndex last;
    std::uint64_t position = 0;
    std::uint64_t size = 0;
    std::uint64_t checksum = 0;
  };

  // `disk` outlives this object.
  Backlog(Disk& disk, GroupId group, NodeId follower);

  // Removes the files of an earlier run.
  static void remove_all(Disk& disk);

  // REQUIRES: the message has entries, which come after all earlier ones. Errors: the disk's.
  Result<void> push(AppendEntries message);
  // Errors: corrupt, and the disk's.
  Result<AppendEntries> read(Record record);
  // Frees the records that end at this index or before it.
  void drop_through(LogIndex index);
  // Frees all records and the file. REQUIRES: no other call is under way.
  void remove();

  const std::deque<Record>& records() const { return records_; }
  std::uint64_t bytes() const { return records_.empty() ? 0 : end_ - records_.front().position; }

 private:
  Disk& disk_;
  const std::string path_;
  std::unique_ptr<File> file_;
  std::deque<Record> records_;
  std::uint64_t end_ = 0;
  std::uint64_t freed_to_ = 0;
};

}  // namespace keelson::raft
