// DamagedDatabase: reads what is readable of a database that was set aside. For the state store
// alone.
//
// Each row is in a table, and its key also in an index. Either one is enough to go on: the index
// names the rows of a damaged page of the table, and the table has the rows of one of the index.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/state/state_bodies.h"
#include "core/state/state_unsaved.h"

namespace keelson::kv {

// All functions but groups() suspend.
class DamagedDatabase {
 public:
  struct StoredRow {
    Bytes key;
    std::uint64_t version = 0;
    Bytes value;
    bool is_reference = false;
  };
  using SaveRows = std::function<Result<void>(const std::vector<StoredRow>&)>;

  // Errors: corrupt (the schema or the list of groups is damaged), not_found, io_error.
  static Result<std::unique_ptr<DamagedDatabase>> open(Env& env, const std::string& folder,
                                                       Pacer& pacer);

  // Empty groups are left out.
  const std::map<GroupId, GroupRow>& groups() const { return groups_; }
  // Returns the group's tokens, or none unless all of them can be read.
  std::vector<UnsavedRows::Token> tokens(const GroupRow& group, std::uint64_t tokens_limit);
  // Passes on the readable rows, some at a time and in any order. Returns the ranges in which rows
  // are missing. Errors: io_error, those of `save`.
  Result<std::vector<KeyRange>> read_rows(std::uint64_t store, const SaveRows& save);
  // Does the same for a database that is still in use.
  static Result<std::vector<KeyRange>> read_rows(SqliteDatabase& database, std::uint64_t store,
                                                 const SaveRows& save);
  // Returns the value with this checksum. Errors: kValueIsLost, or any other if it cannot be read
  // now.
  Result<Bytes> find_value(StateBodies& bodies, GroupId group, BytesView key,
                           std::uint64_t checksum);
  // Finds a large value by the index of references, so the page of its row may be damaged.
  static Result<Bytes> find_body(SqliteDatabase& database, StateBodies& bodies,
                                 std::uint64_t checksum);
  // Counts its file, and the large values of its readable rows.
  Result<std::uint64_t> disk_bytes();

 private:
  Result<void> open_files(Env& env, const std::string& folder, bool with_wal);
  Result<void> load_groups();

  std::unique_ptr<SqliteFiles> files_;
  std::unique_ptr<SqliteDatabase> database_;
  std::map<GroupId, GroupRow> groups_;
};

}  // namespace keelson::kv
