// Tested by tests/scenarios/copy_census_test.cc, and by the storms that damage disks.
#include "scenarios/node/storms/harm/disk_spots.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "core/base/packed.h"
#include "core/kv/rows.h"
#include "core/storage/wal_format.h"
#include "core/storage/wal_outline.h"
#include "scenarios/node/routines/vault.h"

namespace keelson::scenarios {

namespace {

namespace wal_format = storage::wal_format;

// --- pages, in the format of sqlite.org/fileformat2.html ---

constexpr std::size_t kStatePageBytes = 4096;

BytesView after(BytesView bytes, std::size_t count) {
  return bytes.substr(std::min(count, bytes.size()));
}

std::uint64_t take_sqlite_varint(BytesView& bytes) {
  std::uint64_t value = 0;
  for (bool has_more = true; has_more && !bytes.empty(); bytes.remove_prefix(1)) {
    value = value << 7 | (bytes.front() & 0x7f);
    has_more = (bytes.front() & 0x80) != 0;
  }
  return value;
}

// Returns the second column, if the record begins with a small number and a blob. Only the records
// of the rows and of their index do.
std::optional<Bytes> key_of_record(BytesView record) {
  BytesView types = record;
  const std::uint64_t header_bytes = take_sqlite_varint(types);
  const std::uint64_t store = take_sqlite_varint(types);
  const std::uint64_t key = take_sqlite_varint(types);
  const bool is_constant = store == 8 || store == 9;
  if (key < 12 || key % 2 != 0 || (store > 4 && !is_constant)) return std::nullopt;
  return Bytes(after(record, header_bytes + (is_constant ? 0 : store)).substr(0, (key - 12) / 2));
}

// An index can be rebuilt. A page that is no such leaf may be needed for any row.
DamageCost cost_of_page(BytesView page) {
  const auto number_at = [page](std::size_t at) -> std::size_t {
    return static_cast<std::uint8_t>(page[at]) << 8 | static_cast<std::uint8_t>(page[at + 1]);
  };
  const bool is_of_table = page[0] == 13;
  const bool is_of_index = page[0] == 10;
  const std::size_t cells = number_at(3);
  if ((!is_of_table && !is_of_index) || cells == 0 || cells > page.size() / 4) {
    return {DamageCost::kState};
  }
  DamageCost cost{is_of_table ? DamageCost::kTable : DamageCost::kIndex};
  for (std::size_t number = 0; number < cells; ++number) {
    BytesView cell = after(page, number_at(8 + 2 * number));
    take_sqlite_varint(cell);                   // This skips its size,
    if (is_of_table) take_sqlite_varint(cell);  // and its row id.
    const std::optional<Bytes> key = key_of_record(cell);
    if (!key) return {DamageCost::kState};
    // Only this row says which keys an open transaction will write.
    if (is_of_table && key->starts_with(kv::kPreparedRows)) cost.parts = DamageCost::kState;
    if (is_of_table) cost.rows.insert(*key);
  }
  return cost;
}

void add_pages(std::vector<Spot>& spots, const std::string& path, BytesView file, bool are_leaves) {
  for (std::size_t at = 0; at + kStatePageBytes <= file.size(); at += kStatePageBytes) {
    DamageCost cost = cost_of_page(file.substr(at, kStatePageBytes));
    if (cost.has(DamageCost::kState) == are_leaves) continue;
    spots.push_back({path, {at, at + kStatePageBytes}, std::move(cost)});
  }
}

// --- the log, in the format of core/storage/wal.h ---

void take_entry(BytesView& payload, GroupId group, DamageCost& cost) {
  raft::Entry entry;
  CHECK(take_packed(payload, entry.term, entry.index, entry.kind, entry.data));
  if (entry.kind != raft::EntryKind::command) return;
  cost.entries.emplace(group, entry.index, entry.term);
  for (const kv::Mutation& row : mutations_in(entry.data)) {
    const bool stays_here = row.value && row.value->size() >= Vault::kLargeBytes;
    (stays_here ? cost.rows : cost.logged_rows).insert(row.key);
  }
}

// The outline has all but the data of commands.
DamageCost cost_of_batch(BytesView payload) {
  using Kind = wal_format::RecordKind;
  DamageCost cost;
  GroupId group;
  for (Kind kind{}; take_packed(payload, group, kind);) {
    if (kind == Kind::entries) {
      std::uint32_t count = 0;
      CHECK(take_packed(payload, count));
      for (; count > 0; --count) take_entry(payload, group, cost);
    } else if (kind == Kind::oldest_segment) {
      payload = after(payload, 4);
    } else {
      payload = after(payload, kind == Kind::group_state ? 48 : 16);
    }
  }
  return cost;
}

void add_batches(std::vector<Spot>& spots, const std::string& path, const sim::SimDisk& disk) {
  const Bytes file = disk.read_durable(path).value_or("");
  const auto decoded = wal_format::decode_segment_header(file);
  const auto header = decoded ? *decoded : std::nullopt;
  if (!header) return;
  const Bytes copy =
      disk.read_durable(fmt::format("copies/{:08}.outline", header->segment)).value_or("");
  const storage::Outline outline(copy);
  std::uint64_t at = 0;
  const auto add = [&](std::uint64_t size, DamageCost cost) {
    const bool has_copy = !outline.header().empty() && !outline.record_at(at).empty();
    cost.parts = has_copy ? DamageCost::kOriginal : DamageCost::kPromises;
    spots.push_back({path, {at, at + size}, std::move(cost)});
    at += size;
  };
  add(wal_format::kSegmentHeaderBytes, {});
  while (const auto batch =
             wal_format::read_batch(after(file, at), {header->salt, header->segment, at})) {
    add(wal_format::kBatchHeaderBytes + batch->payload.size(), cost_of_batch(batch->payload));
  }
}

// --- other files ---

void add_values(std::vector<Spot>& spots, const std::string& path, BytesView file,
                const KeysOfValues& values) {
  for (const auto& [value, keys] : values) {
    BytesView rest = file;
    while (const void* const found = memmem(rest.data(), rest.size(), value.data(), value.size())) {
      const auto at = static_cast<std::uint64_t>(static_cast<const char*>(found) - file.data());
      spots.push_back({path, {at, at + value.size()}, {.rows = keys}});
      rest = after(file, at + value.size());
    }
  }
}

DamageCost cost_of_file(const std::string& path, const sim::DiskContent& content) {
  if (path.starts_with("state/state.db")) return {DamageCost::kState};
  if (path.starts_with("copies/")) return {DamageCost::kCopy};
  if (content.files.contains("copies/" + path)) return {DamageCost::kOriginal};
  const bool lacks_its_copy = path == "IDENTITY" || path == "GROUPS" || path == "SHAPE";
  return lacks_its_copy ? DamageCost{DamageCost::kPromises} : DamageCost();
}

}  // namespace

void DamageCost::add(const DamageCost& other) {
  parts |= other.parts;
  rows.insert(other.rows.begin(), other.rows.end());
  entries.insert(other.entries.begin(), other.entries.end());
  logged_rows.insert(other.logged_rows.begin(), other.logged_rows.end());
}

std::vector<Spot> find_spots(const sim::SimDisk& disk, Structure structure,
                             const KeysOfValues& large_values) {
  std::vector<Spot> spots;
  const sim::DiskContent content = disk.visible_content();
  for (const auto& [path, file] : content.files) {
    if (file.empty()) continue;
    if (path.starts_with("wal/kept-")) {
      if (structure == Structure::value) add_values(spots, path, file, large_values);
    } else if (path.starts_with("wal/")) {
      if (structure == Structure::log) add_batches(spots, path, disk);
    } else if (path == "state/state.db") {
      const bool wants_leaves = structure == Structure::page;
      if (wants_leaves || structure == Structure::other) add_pages(spots, path, file, wants_leaves);
    } else if (structure == Structure::other) {
      spots.push_back({path, {0, file.size()}, cost_of_file(path, content)});
    }
  }
  if (structure == Structure::log && !spots.empty()) spots.pop_back();
  return spots;
}

std::string files_with(const sim::SimDisk& disk, BytesView bytes) {
  std::vector<std::string> paths;
  for (const auto& [path, file] : disk.visible_content().files) {
    if (file.find(bytes) != Bytes::npos) paths.push_back(path);
  }
  return paths.empty() ? "no file any more" : fmt::to_string(fmt::join(paths, " and "));
}

std::string files_with(const sim::SimDisk& disk, const EntryName& entry) {
  for (const Spot& spot : find_spots(disk, Structure::log, {})) {
    if (spot.cost.entries.contains(entry)) return spot.path;
  }
  return "wal/";  // It is in the last batch, or has been cut since.
}

std::string files_with_row(const sim::SimDisk& disk, BytesView key, BytesView value) {
  return files_with(disk, value.size() < key.size() ? key : value);
}

Injury draw_injury(sim::ChoiceStream& chance, const std::vector<Spot>& spots, const Spot& aim) {
  using Kind = sim::HarmKind;
  Injury injury{aim, sim::pick<Kind>(chance, {Kind::flipped_bits, Kind::zeroed_sector,
                                              Kind::unreadable_sector})};
  const std::uint64_t length =
      std::min(aim.bytes.size(), sim::pick<std::uint64_t>(chance, {1, 8, 8, 512}));
  const std::uint64_t at = aim.bytes.begin + chance.choose(aim.bytes.size() - length + 1);
  injury.bytes = {at, at + length};
  if (injury.kind != Kind::unreadable_sector || !aim.path.ends_with(".log")) return injury;
  // A start loses a bad sector of the log as a whole, and the log may end in it.
  constexpr std::uint64_t kSector = sim::kSectorBytes;
  const sim::ByteRange sectors{at / kSector * kSector,
                               (at + length + kSector - 1) / kSector * kSector};
  bool does_log_go_on = false;
  for (const Spot& spot : spots) {
    if (spot.path != aim.path) continue;
    if (spot.bytes.overlaps(sectors)) injury.cost.add(spot.cost);
    does_log_go_on = spot.bytes.end >= sectors.end;
  }
  if (!does_log_go_on) injury.cost.parts = DamageCost::kPromises;
  return injury;
}

std::vector<kv::Mutation> mutations_in(BytesView command) {
  auto stamped = kv::decode_command(command);
  if (!stamped) return {};
  if (auto* const batch = std::get_if<kv::Batch>(&stamped->command))
    return std::move(batch->mutations);
  if (auto* const part = std::get_if<kv::Prepare>(&stamped->command))
    return std::move(part->mutations);
  std::vector<kv::Mutation> mutations;
  if (const auto* const copy = std::get_if<kv::CopyRows>(&stamped->command)) {
    for (const kv::Row& row : copy->rows) mutations.push_back({row.key, row.value.value});
  }
  return mutations;
}

}  // namespace keelson::scenarios
