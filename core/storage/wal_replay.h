// Replay: what the batches of a write-ahead log, read in their order, say of the groups. The
// grammar is at the head of wal.h.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/storage/byte_reader.h"
#include "core/storage/group_log.h"
#include "core/storage/wal.h"

namespace keelson::storage {

class Replay {
 public:
  struct Group {
    GroupLog log;
    // Those that were read: from first_present on. Before the segment that was read first there may
    // have been others, which must turn out not to be needed.
    std::vector<raft::Entry> entries;
    raft::LogIndex first_present{1};
    std::set<raft::LogIndex> damaged = {};  // It may name entries that were cut since.
  };

  explicit Replay(std::uint64_t large_entry_bytes) : large_entry_bytes_(large_entry_bytes) {}

  // The next batch, in the order of the log, whose payload is at this place. Errors: corrupt (the
  // message says why). `damaged` is RestoredBatch::damaged (wal_outline.h).
  Result<void> read_batch(BytesView payload, const EntryPlace& place,
                          std::map<std::uint64_t, Bytes> damaged = {});
  // After the last batch. Errors: corrupt: the log needs entries that were not there.
  Result<void> check_complete() const;

  bool has_read() const { return segment_ != 0; }
  // Whether the batch that was read last says anything that those before do not.
  bool last_had_records() const { return last_had_records_; }
  std::uint32_t oldest_segment() const { return oldest_segment_; }
  std::map<GroupId, Group>& groups() { return groups_; }
  EntryPlaces& places() { return places_; }
  std::set<std::uint32_t>& with_large_entries() { return with_large_entries_; }

 private:
  Result<void> read_state(ByteReader& reader, BytesView payload, std::uint32_t segment);
  Result<void> check_state(const std::map<GroupId, GroupLog::Summary>& stated) const;
  Result<void> begin_with(const std::map<GroupId, GroupLog::Summary>& stated,
                          std::uint32_t segment);
  Result<void> read_record(ByteReader& reader);
  void note_place(GroupId group, const raft::Entry& entry, std::uint64_t position);
  Result<void> read_oldest_segment(ByteReader& reader, GroupId group);
  Result<void> read_group_record(ByteReader& reader, std::uint8_t kind, GroupId id, Group& group);
  Result<void> read_entries(ByteReader& reader, GroupId id, Group& group);
  static Result<void> add(raft::Entry entry, std::uint32_t segment, Group& group);
  Result<void> read_cut(ByteReader& reader, Group& group);
  Result<void> read_restart(ByteReader& reader, Group& group);

  const std::uint64_t large_entry_bytes_;
  std::map<GroupId, Group> groups_;
  EntryPlaces places_;
  std::set<std::uint32_t> with_large_entries_;
  std::uint64_t position_ = 0;  // Of the payload in its segment.
  std::size_t payload_size_ = 0;
  std::map<std::uint64_t, Bytes> damaged_positions_;
  std::uint32_t segment_ = 0;  // That of the last batch.
  std::uint32_t oldest_segment_ = 0;
  bool last_had_records_ = false;
};

}  // namespace keelson::storage
