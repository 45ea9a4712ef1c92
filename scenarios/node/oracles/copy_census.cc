// Tested by the scenarios damaged_values and damaged_pages, and by their planted bugs.
#include "scenarios/node/oracles/copy_census.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/storage/wal_format.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kPageBytes = 4096;
constexpr char kLeafOfTable = 13;
constexpr char kLeafOfIndex = 10;
// A shorter value could be found by chance.
constexpr std::size_t kTellingBytes = 200;

// At each position, the candidates shrink to what the nearest smaller key shares with the page.
CopyCensus::Facts keys_in(BytesView page, const std::multimap<BytesView, std::size_t>& keys) {
  CopyCensus::Facts facts;
  for (; !page.empty(); page.remove_prefix(1)) {
    for (auto key = keys.upper_bound(page); key != keys.begin();) {
      --key;
      const auto shared = std::ranges::mismatch(key->first, page).in2 - page.begin();
      if (shared == 0) break;
      if (shared == std::ssize(key->first)) {
        facts.insert(key->second);
      } else {
        key = keys.upper_bound(page.substr(0, shared));
      }
    }
  }
  return facts;
}

}  // namespace

void CopyCensus::add_node(const sim::DiskContent& files,
                          const std::map<GroupId, std::vector<kv::Row>>& rows) {
  Replica& node = nodes_.emplace_back();
  for (const auto& [group, of_group] : rows) {
    for (const kv::Row& row : of_group) {
      const std::size_t fact = number_of("row" + packed(group) + row.key);
      rows_[fact] = row;
      node.rows.insert(fact);
    }
  }
  node.copies = node.rows;
  for (const auto& [path, file] : files.files) {
    if (path == "state/state.db") {
      add_pages(node, path, file);
    } else if (path.starts_with("wal/kept-")) {
      add_values(node, path, file);
    } else if (path.starts_with("wal/")) {
      add_batches(node, path, file);
    } else if (!file.empty()) {
      const bool has_pages = path == "state/state.db-wal";
      node.spots.push_back(
          {Structure::other, path, {0, file.size()}, has_pages ? node.rows : Facts()});
    }
  }
}

// An index can be rebuilt. A page that is no leaf of the rows may be needed for any of them.
void CopyCensus::add_pages(Replica& node, const std::string& path, BytesView file) const {
  std::multimap<BytesView, std::size_t> keys;
  for (const std::size_t fact : node.rows) keys.emplace(rows_.at(fact).key, fact);
  for (std::size_t at = 0; at + kPageBytes <= file.size(); at += kPageBytes) {
    const BytesView page = file.substr(at, kPageBytes);
    Facts facts = keys_in(page, keys);
    const bool is_leaf = facts.size() > 1 && (page[0] == kLeafOfTable || page[0] == kLeafOfIndex);
    if (page[0] == kLeafOfIndex) facts.clear();
    node.spots.push_back({is_leaf ? Structure::page : Structure::other,
                          path,
                          {at, at + kPageBytes},
                          is_leaf ? facts : node.rows});
  }
}

void CopyCensus::add_values(Replica& node, const std::string& path, BytesView file) const {
  std::map<BytesView, Facts> values;  // Several rows may have the same.
  for (const std::size_t fact : node.rows) values[rows_.at(fact).value.value].insert(fact);
  for (const auto& [value, facts] : values) {
    if (value.size() < kTellingBytes) continue;
    for (auto at = file.find(value); at != Bytes::npos; at = file.find(value, at + value.size())) {
      node.spots.push_back({Structure::value, path, {at, at + value.size()}, facts});
    }
  }
}

// Damage to the last batch of a log cannot be told from a torn write, so that is no spot.
void CopyCensus::add_batches(Replica& node, const std::string& path, BytesView file) {
  namespace format = storage::wal_format;
  const auto decoded = format::decode_segment_header(file);
  const auto header = decoded ? *decoded : std::nullopt;
  if (!header) return;
  std::optional<Spot> last;
  std::uint64_t at = format::kSegmentHeaderBytes;
  while (const auto batch =
             format::read_batch(file.substr(at), {header->salt, header->segment, at})) {
    const sim::ByteRange bytes{at, at + format::kBatchHeaderBytes + batch->payload.size()};
    at = bytes.end;
    Facts facts = entries_in(batch->payload);
    if (facts.empty()) continue;
    node.copies.insert(facts.begin(), facts.end());
    for (const std::size_t fact : node.rows) {
      const Bytes& value = rows_.at(fact).value.value;
      if (value.size() >= kTellingBytes && batch->payload.find(value) != Bytes::npos)
        facts.insert(fact);
    }
    if (last) node.spots.push_back(*std::move(last));
    last = {Structure::log, path, bytes, std::move(facts)};
  }
}

// Returns nothing unless all records are entries. The grammar is in core/storage/wal.h.
CopyCensus::Facts CopyCensus::entries_in(BytesView payload) {
  Facts facts;
  while (!payload.empty()) {
    GroupId group;
    storage::wal_format::RecordKind kind{};
    std::uint32_t count = 0;
    CHECK(take_packed(payload, group, kind, count));
    if (kind != storage::wal_format::RecordKind::entries) return {};
    for (; count > 0; --count) {
      raft::Term term;
      raft::LogIndex index;
      std::uint8_t entry_kind = 0;
      std::uint32_t length = 0;
      CHECK(take_packed(payload, term, index, entry_kind, length) && length <= payload.size());
      payload.remove_prefix(length);
      facts.insert(number_of("entry" + packed(group, term, index)));
    }
  }
  return facts;
}

std::size_t CopyCensus::number_of(const Bytes& name) {
  return numbers_.try_emplace(name, numbers_.size()).first->second;
}

CopyCensus::Facts CopyCensus::last_copies(std::size_t node, const Facts& facts) const {
  Facts last;
  for (const std::size_t fact : facts) {
    const auto has_it = [fact](const Replica& each) { return each.copies.contains(fact); };
    if (has_it(nodes_[node]) && std::ranges::count_if(nodes_, has_it) == 1) last.insert(fact);
  }
  return last;
}

void CopyCensus::lose(std::size_t node, const Facts& facts) {
  for (const std::size_t fact : Facts(facts)) nodes_[node].copies.erase(fact);
}

const kv::Row* CopyCensus::row_of(std::size_t fact) const {
  const auto found = rows_.find(fact);
  return found == rows_.end() ? nullptr : &found->second;
}

}  // namespace keelson::scenarios
