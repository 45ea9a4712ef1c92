// DamagedDatabase: reads the rows of a damaged state from its leaves, so it needs no other page.
// For the state store alone.
//
// Each row is in a table, and its key also in an index. Either one is enough to go on: the index
// names the rows of a damaged page of the table, and the table has the rows of one of the index.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "core/kv/key_range.h"
#include "core/state/damaged_pages.h"

namespace keelson::kv {

// Calls that return a Result suspend. Errors: io_error (a file cannot be read now).
class DamagedDatabase {
 public:
  struct StoredRow {
    Bytes key;
    std::uint64_t version = 0;
    Bytes value;
    bool is_reference = false;
  };
  using SaveRows = std::function<Result<void>(const std::vector<StoredRow>&)>;

  // find_values() finds those with at least `large_bytes`. The references outlive this object.
  DamagedDatabase(Env& env, Pacer& pacer, std::uint64_t large_bytes)
      : pages_(env, pacer), large_bytes_(large_bytes) {}

  // See DamagedPages::open().
  Result<void> open(const std::string& folder, const std::string& suffix);

  // No row is newer than its group's label. Empty groups are left out.
  const std::map<GroupId, GroupRow>& groups() const { return groups_; }
  // No row is older than this index. Returns nothing if that is not known.
  std::optional<raft::LogIndex> oldest(GroupId group) const;

  // Returns the newest tokens that can be read, numbered from 0.
  Result<std::vector<UnsavedRows::Token>> tokens(std::uint64_t store, std::uint64_t limit);
  // Passes on the newest readable version of each row, some at a time and in any order. Returns the
  // ranges in which rows are missing. It also returns the errors of `save`, which may be empty.
  Result<std::vector<KeyRange>> read_rows(std::uint64_t store, const SaveRows& save);
  // Returns the large values with this checksum, or references to them. They have no keys.
  Result<std::vector<StoredRow>> find_values(std::uint64_t checksum);
  // Counts its file, and the large values of its readable rows.
  Result<std::uint64_t> disk_bytes();

 private:
  using Image = DamagedPages::Image;
  using VisitRecord = std::function<Result<void>(const SqliteRecord&)>;

  // One pass over all pages finds these. Each key in it begins with its store.
  struct Census {
    std::map<std::uint64_t, std::vector<Image>> stores;
    std::multimap<std::uint64_t, Image> values;  // By checksum.
    std::vector<KeyRange> unlisted;              // Neither the index nor the table is whole here,
    std::vector<KeyRange> listed;                // but these leaves of the index are.
    bool has_rows = false;
  };

  Result<void> load_groups();
  Result<void> take_census();
  void count_page(const Image& image, const TreePage& tree, Census& census) const;
  Result<std::vector<KeyRange>> find_unlisted();
  std::vector<KeyRange> gaps_between(const std::set<Bytes>& keys, std::uint64_t store) const;
  Result<void> visit_image(const Image& image, const VisitRecord& visit);
  Result<void> visit_store(std::uint64_t store, const VisitRecord& visit);
  Result<void> pass_on(std::uint64_t store, const SaveRows& save,
                       const std::function<bool(const StoredRow&)>& is_wanted);

  DamagedPages pages_;
  const std::uint64_t large_bytes_;
  std::map<GroupId, GroupRow> groups_;
  bool are_labels_exact_ = false;
  std::optional<Census> census_;
};

}  // namespace keelson::kv
