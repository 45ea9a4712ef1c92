// Tested by tests/core/state/damaged_database_test.cc and tests/core/node/damage_table_test.cc.
#include "core/state/damaged_database.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/runtime/knob.h"
#include "core/state/state_bodies.h"

namespace keelson::kv {

namespace {

// A list of them must fit into a message.
constexpr Knob<std::size_t> kSingleKeysMax{"loss.damaged_database.single_keys_max", 20'000, 2};

// The tables and indexes of state_schema.h differ in their numbers of columns.
enum class Shape : std::uint8_t { other, group, row, key, token, reference };

Shape shape_of(const SqliteRecord& record) {
  const std::size_t columns = record.columns.size();
  if (columns == (record.row_id ? 7 : 8)) return Shape::group;
  if (record.row_id) return columns == 4 ? Shape::row : Shape::other;
  if (columns == 2) return Shape::reference;
  if (columns == 3) return Shape::key;
  return columns == 5 ? Shape::token : Shape::other;
}

// These two keep the order of the index.
Bytes start_of_store(std::uint64_t store) {
  Bytes start;
  append_number(start, store);
  return start;
}

Bytes place_in_index(const SqliteRecord& record) {
  CHECK(shape_of(record) == Shape::row || shape_of(record) == Shape::key);
  return start_of_store(record.columns[0].integer) + record.columns[1].bytes;
}

const SqliteColumn* value_in(const SqliteRecord& record) {
  if (shape_of(record) == Shape::row) return &record.columns[3];
  return shape_of(record) == Shape::reference ? record.columns.data() : nullptr;
}

std::uint64_t checksum_of_value(const SqliteColumn& value) {
  if (!value.is_text) return hash64(value.bytes);
  const auto body = decode_body_reference(value.bytes);
  return body ? body->checksum : 0;
}

// Keeps 16 bytes for each row, because all keys may not fit into memory.
class NewestVersions {
 public:
  void add(BytesView key, std::uint64_t version) { rows_.emplace_back(hash64(key), ~version); }
  void sort() { std::ranges::sort(rows_); }

  // REQUIRES: sort() was called.
  std::optional<std::uint64_t> of(BytesView key) const {
    const std::pair<std::uint64_t, std::uint64_t> first(hash64(key), 0);
    const auto found = std::ranges::lower_bound(rows_, first);
    if (found == rows_.end() || found->first != first.first) return std::nullopt;
    return ~found->second;
  }

 private:
  std::vector<std::pair<std::uint64_t, std::uint64_t>> rows_;
};

}  // namespace

Result<void> DamagedDatabase::open(const std::string& folder, const std::string& suffix) {
  TRY(pages_.open(folder, suffix));
  TRY(load_groups());
  std::erase_if(groups_, [](const auto& group) { return group.second.label.index.value == 0; });
  return {};
}

// The groups are in a table, in its index, and in the note of the last checkpoint.
Result<void> DamagedDatabase::load_groups() {
  CHECK(groups_.empty());
  const auto keep_newer = [this](GroupId id, const GroupRow& row) {
    if (!groups_.contains(id) || groups_[id].label.index < row.label.index) groups_[id] = row;
  };
  TRY(const std::uint32_t first, pages_.first_root());
  for (const std::uint32_t root : {first, DamagedPages::kLastRoot}) {
    are_labels_exact_ = !pages_.is_mixed();
    TRY(walk_tree(pages_.newest(), root, [&](const SqliteRecord& record) {
      are_labels_exact_ = are_labels_exact_ && shape_of(record) == Shape::group;
      if (shape_of(record) != Shape::group) return;
      const std::vector<SqliteColumn>& row = record.columns;
      const raft::LogStart label{raft::LogIndex(row[2].integer), raft::Term(row[3].integer)};
      keep_newer(GroupId(record.row_id.value_or(row[0].integer)),
                 {row[1].integer, label, row[4].bytes, row[5].integer});
    }));
    if (are_labels_exact_) return {};
  }
  if (pages_.checkpoint()) {
    for (const auto& [id, row] : pages_.checkpoint()->groups) keep_newer(id, row);
  }
  for (const auto& [id, marked] : pages_.mark().value_or(DurabilityMark()).groups) {
    if (groups_.contains(id)) groups_[id].label = std::max(groups_[id].label, marked.label);
  }
  return {};
}

std::optional<raft::LogIndex> DamagedDatabase::oldest(GroupId group) const {
  if (are_labels_exact_) return groups_.at(group).label.index;
  const std::optional<LastCheckpoint>& last = pages_.checkpoint();
  if (!last) return pages_.may_be_older_than_log() ? std::optional(raft::LogIndex()) : std::nullopt;
  const auto then = last->groups.find(group);
  const bool is_same = then != last->groups.end() && then->second.store == groups_.at(group).store;
  return is_same ? then->second.label.index : raft::LogIndex();
}

// --- the census ---

Result<void> DamagedDatabase::take_census() {
  if (census_) return {};
  Census census;
  TRY(census.unlisted, find_unlisted());
  const auto count = [&](const Image& image, BytesView page) -> Result<void> {
    TRY(const std::optional<TreePage> tree, parse_tree_page(page, pages_.overflow()));
    if (tree) count_page(image, *tree, census);
    return {};
  };
  TRY(const std::size_t lost, pages_.for_each(count));
  // A lost root had no rows if other pages have some. One frame is not of both table and index.
  if (census.has_rows && lost <= (pages_.is_mixed() ? 1 : 0)) census.unlisted.clear();
  if (!census_) census_ = std::move(census);  // Another fiber may be using its own.
  return {};
}

void DamagedDatabase::count_page(const Image& image, const TreePage& tree, Census& census) const {
  bool lists_keys = tree.children.empty() && !tree.records.empty();
  for (const SqliteRecord& record : tree.records) {
    const Shape shape = shape_of(record);
    lists_keys = lists_keys && shape == Shape::key;
    census.has_rows = census.has_rows || shape == Shape::row;
    const SqliteColumn* const value = value_in(record);
    if (value != nullptr && (value->is_text || value->bytes.size() >= large_bytes_)) {
      census.values.emplace(checksum_of_value(*value), image);
    }
    if (shape != Shape::row && shape != Shape::key && shape != Shape::token) continue;
    std::vector<Image>& images = census.stores[record.columns[0].integer];
    if (images.empty() || images.back() != image) images.push_back(image);
  }
  if (!lists_keys || census.unlisted.empty()) return;
  census.listed.push_back(
      {place_in_index(tree.records.front()), place_in_index(tree.records.back())});
}

Result<std::vector<KeyRange>> DamagedDatabase::find_unlisted() {
  TRY(const std::uint32_t groups, pages_.first_root());
  std::vector<KeyRange> holes;
  Bytes next;
  TRY(walk_tree(pages_.consistent(), groups + 2, [&](const SqliteRecord& record) {
    const bool is_in_hole = !holes.empty() && holes.back().to.empty();
    if (shape_of(record) == Shape::key) {
      if (is_in_hole) holes.back().to = place_in_index(record);
      next = place_in_index(record) + '\0';
    } else if (!is_in_hole) {
      holes.push_back({next, {}});
    }
  }));
  if (holes.empty()) return holes;
  bool is_table_whole = true;
  TRY(walk_tree(pages_.consistent(), groups + 1, [&](const SqliteRecord& record) {
    is_table_whole = is_table_whole && shape_of(record) == Shape::row;
  }));
  if (is_table_whole) holes.clear();
  return holes;
}

// --- reading ---

Result<void> DamagedDatabase::visit_image(const Image& image, const VisitRecord& visit) {
  TRY(const Bytes page, pages_.read(image));
  TRY(const std::optional<TreePage> tree, parse_tree_page(page, pages_.overflow()));
  if (!tree) return Error{ErrorCode::io_error, "a page has changed while the state was read"};
  for (const SqliteRecord& record : tree->records) {
    if (!record.columns.empty()) TRY(visit(record));
  }
  return {};
}

Result<void> DamagedDatabase::visit_store(std::uint64_t store, const VisitRecord& visit) {
  CHECK(store > 0);
  TRY(take_census());
  for (const Image& image : census_->stores[store]) {
    TRY(visit_image(image, [&](const SqliteRecord& record) {
      return record.columns[0].integer == store ? visit(record) : Result<void>();
    }));
  }
  return {};
}

Result<std::vector<UnsavedRows::Token>> DamagedDatabase::tokens(std::uint64_t store,
                                                                std::uint64_t limit) {
  CHECK(limit > 0);
  std::map<std::uint64_t, std::pair<Bytes, Bytes>> found;
  TRY(visit_store(store, [&](const SqliteRecord& record) {
    const std::vector<SqliteColumn>& row = record.columns;
    if (shape_of(record) == Shape::token) found[row[2].integer] = {row[3].bytes, row[4].bytes};
    if (found.size() > limit) found.erase(found.begin());
    return Result<void>();
  }));
  std::vector<UnsavedRows::Token> renumbered;
  renumbered.reserve(found.size());
  for (auto& [number, token] : found) {
    renumbered.push_back({renumbered.size(), std::move(token.first), std::move(token.second)});
  }
  return renumbered;
}

Result<std::vector<KeyRange>> DamagedDatabase::read_rows(std::uint64_t store,
                                                         const SaveRows& save) {
  // Without the checkpoint's note, a page that was free then may show rows that are long deleted.
  const bool needs_index = pages_.is_mixed() && !pages_.checkpoint();
  NewestVersions newest;
  NewestVersions indexed;
  std::set<Bytes> unlisted;
  TRY(visit_store(store, [&](const SqliteRecord& record) -> Result<void> {
    if (shape_of(record) == Shape::token) return {};
    if (record.row_id) newest.add(record.columns[1].bytes, record.columns[2].integer);
    if (!record.row_id && needs_index) indexed.add(record.columns[1].bytes, 0);
    for (const KeyRange& range : census_->unlisted) {
      if (unlisted.size() < kSingleKeysMax() && range.contains(place_in_index(record))) {
        unlisted.insert(place_in_index(record));
      }
    }
    return {};
  }));
  newest.sort();
  indexed.sort();
  const auto version_of = [&](const Bytes& key) {
    return needs_index && !indexed.of(key) ? std::nullopt : newest.of(key);
  };
  std::vector<KeyRange> missing = gaps_between(unlisted, store);
  TRY(visit_store(store, [&](const SqliteRecord& record) -> Result<void> {
    const Bytes& key = record.columns[1].bytes;
    if (shape_of(record) == Shape::token || version_of(key)) return {};
    if (missing.size() < 2 * kSingleKeysMax()) missing.push_back({key, key + '\0'});
    KeyRange& last = missing.back();
    last = {std::min(last.from, key), std::max(last.to, key + '\0')};
    return {};
  }));
  const auto is_newest = [&](const StoredRow& row) { return version_of(row.key) == row.version; };
  if (save) TRY(pass_on(store, save, is_newest));
  std::ranges::sort(missing, {}, &KeyRange::from);
  return missing;
}

Result<void> DamagedDatabase::pass_on(std::uint64_t store, const SaveRows& save,
                                      const std::function<bool(const StoredRow&)>& is_wanted) {
  static constexpr Knob<std::size_t> kSavedAtOnce{"state.damaged_database.saved_at_once", 256 << 10,
                                                  2048};
  std::vector<StoredRow> rows;
  std::size_t bytes = 0;
  TRY(visit_store(store, [&](const SqliteRecord& record) -> Result<void> {
    if (shape_of(record) != Shape::row) return {};
    const std::vector<SqliteColumn>& stored = record.columns;
    StoredRow row{stored[1].bytes, stored[2].integer, stored[3].bytes, stored[3].is_text};
    bytes += row.key.size() + row.value.size();
    if (is_wanted(row)) rows.push_back(std::move(row));
    if (bytes < kSavedAtOnce()) return {};
    bytes = 0;
    return save(std::exchange(rows, {}));
  }));
  return save(rows);
}

// The keys that were found are left out of the gaps, so that a peer can take their rows.
std::vector<KeyRange> DamagedDatabase::gaps_between(const std::set<Bytes>& keys,
                                                    std::uint64_t store) const {
  CHECK(census_.has_value());
  const KeyRange all{start_of_store(store), start_of_store(store + 1)};
  std::vector<KeyRange> gaps;
  for (const KeyRange& hole : census_->unlisted) {
    std::vector<KeyRange> known;
    for (const KeyRange& leaf : census_->listed) {
      if (leaf.intersects(hole)) known.push_back(leaf);
    }
    for (auto key = keys.lower_bound(hole.from); key != keys.end() && hole.contains(*key); ++key) {
      known.push_back({*key, *key + '\0'});
    }
    const Bytes end = hole.to.empty() ? all.to : std::min(hole.to, all.to);
    known.push_back({end, all.to});
    std::ranges::sort(known, {}, &KeyRange::from);
    Bytes from = std::max(hole.from, all.from);
    for (const KeyRange& next : known) {
      if (from < next.from && next.from <= end) {
        CHECK(all.contains(from));
        gaps.push_back({from.substr(sizeof store), next.from.substr(sizeof store)});
      }
      from = std::max(from, next.to);
    }
  }
  return gaps;
}

Result<std::vector<DamagedDatabase::StoredRow>> DamagedDatabase::find_values(
    std::uint64_t checksum) {
  TRY(take_census());
  std::vector<StoredRow> found;
  for (auto [next, end] = census_->values.equal_range(checksum); next != end; ++next) {
    TRY(visit_image(next->second, [&](const SqliteRecord& record) {
      const SqliteColumn* const value = value_in(record);
      if (value != nullptr && checksum_of_value(*value) == checksum) {
        found.push_back({{}, 0, value->bytes, value->is_text});
      }
      return Result<void>();
    }));
  }
  return found;
}

Result<std::uint64_t> DamagedDatabase::disk_bytes() {
  std::uint64_t bytes = pages_.file_bytes();
  const auto count = [&](const std::vector<StoredRow>& rows) -> Result<void> {
    for (const StoredRow& row : rows) {
      if (!row.is_reference) continue;
      if (const auto body = decode_body_reference(row.value)) bytes += body->size;
    }
    return {};
  };
  for (const auto& [id, group] : groups_) TRY(read_rows(group.store, count));
  return bytes;
}

}  // namespace keelson::kv
