// Tested by tests/core/dynamodb/stream_shard_test.cc and the scenario `streams`.
// Tested by tests/core/dynamodb/streams_test.cc.
#include "core/dynamodb/store/stream_shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/aws/keys.h"
#include "core/base/number.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/dynamodb/values/item_record.h"
#include "core/http/json.h"
#include "core/kv/hlc.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::size_t kNonceOctets = 7;
constexpr std::size_t kSequenceOctets = 12;
constexpr std::uint32_t kPositions = 100;  // A transaction has at most this many actions.
constexpr Knob<std::size_t> kChangesPerBatch{"dynamodb.stream_shard.changes_per_batch", 1000, 2};
constexpr std::size_t kRecordPageBytes = 1 << 20;

void append_sequence(Bytes& out, SequenceNumber number) {
  append_number(out, number.version);
  append_number(out, number.position);
}

SequenceNumber read_sequence(BytesView octets) {
  return {read_number<std::uint64_t>(octets), read_number<std::uint32_t>(octets.substr(8))};
}

// Leaders on different nodes may give two transactions the same version. The second transaction
// then takes its positions from the next hundred.
SequenceNumber number_after(SequenceNumber last, std::uint64_t version, std::uint32_t position) {
  while (version == last.version && position <= last.position) position += kPositions;
  return {version, position};
}

Outcome<StreamShard::Bounds> decode_bounds(const std::optional<kv::VersionedValue>& row) {
  if (!row) return resource_not_found("Stream");
  const BytesView value = row->value;
  if (value.size() != 2 * kSequenceOctets) return internal_error("A shard's bounds are damaged");
  return StreamShard::Bounds{read_sequence(value), read_sequence(value.substr(kSequenceOctets)),
                             row->version};
}

// Records store the event, so these numbers never change.
enum class StreamEvent : std::uint8_t { insert, modify, remove };
constexpr std::string_view kEventNames[] = {"INSERT", "MODIFY", "REMOVE"};
constexpr std::size_t kRecordHeadOctets = 6;

Error damaged_record() {
  return {ErrorCode::corrupt, "a stream record cannot be read"};
}

// Takes one item off the front of `rest`, and appends it as a JSON member unless it is absent.
Result<void> append_image(std::string& out, std::string_view name, BytesView& rest) {
  if (rest.size() < 4 || rest.size() - 4 < read_u32(rest)) return damaged_record();
  const BytesView image = rest.substr(4, read_u32(rest));
  rest.remove_prefix(4 + image.size());
  if (image.empty()) return {};
  TRY(const Item item, decode_item(image));
  out += fmt::format(R"(,"{}":)", name);
  append_json(out, item);
  return {};
}

}  // namespace

Refusal trimmed_data() {
  return {ErrorType::trimmed_data_access,
          "The operation attempted to read past the oldest stream record in a shard. Records are "
          "kept for 24 hours."};
}

Bytes new_change_id(TableStore& store) {
  Bytes id;
  append_number(id, store.now().value);
  return id + digest_of_name(store.new_identifier()).substr(0, kNonceOctets);
}

StreamShard::StreamShard(TableStore& store, const Table& table, std::uint32_t partition)
    : store_(store), prefix_(stream_prefix(table, partition)), first_{table.stream->begin} {}

kv::Mutation StreamShard::removal() const {
  return {prefix_ + kBoundsRow, std::nullopt};
}

void StreamShard::append_change(BytesView batch_id, std::size_t position, EncodedChange change,
                                std::vector<kv::Mutation>& mutations) const {
  CHECK(position < kPositions);
  const Bytes id = Bytes(batch_id) + static_cast<char>(position);
  Bytes size;
  append_u32(size, change.size);
  mutations.push_back({prefix_ + kChangeRow + id, std::move(change.record)});
  mutations.push_back({prefix_ + kUnnumberedRow + id, std::move(size)});
}

// --- numbering ---

Outcome<void> StreamShard::number_changes(Deadline deadline) {
  TRY(Bounds bounds, read_bounds(deadline));
  const std::uint64_t began = store_.now().value;
  // The goal is fixed once, so busy writers and competing readers cannot prolong the call.
  std::optional<std::uint64_t> goal;
  for (std::uint64_t until = began;;) {
    TRY(const Unnumbered found, scan_unnumbered(until, deadline));
    if (!goal && found.complete_to >= began) goal = found.newest;
    TRY(const bool is_written, give_numbers(found.ready, bounds, deadline));
    if (goal && is_written && bounds.last.version >= *goal) return {};
    TRY(bounds, read_bounds(deadline));
    if (goal && bounds.last.version >= *goal) return {};
    // All changes have their numbers. With wrong bounds, the loop would never end.
    if (goal && found.ready.empty() && found.complete_to >= *goal) return {};
    until = std::max(until, found.newest);
  }
}

Outcome<StreamShard::Unnumbered> StreamShard::scan_unnumbered(std::uint64_t until,
                                                              Deadline deadline) {
  const Bytes from = prefix_ + kUnnumberedRow;
  Bytes to = from;
  append_number(to, until + 1);
  // A scan that is cut short may find only rows that were committed after the time where it ends.
  for (std::size_t limit = kChangesPerBatch();; limit *= 2) {
    TRY(kv::ScanReply reply, store_.scan({.from = from, .to = to, .rows_limit = limit}, deadline));
    Unnumbered found{.ready = {}, .complete_to = until};
    const bool is_cut = reply.covered_to != to;
    if (is_cut) {
      Bytes time = reply.covered_to.substr(from.size());
      time.resize(sizeof until);
      found.complete_to = std::max<std::uint64_t>(read_number<std::uint64_t>(time), 1) - 1;
    }
    for (kv::ScannedRow& row : reply.rows) {
      found.newest = std::max(found.newest, row.value.version);
      if (row.value.version <= found.complete_to) found.ready.push_back(std::move(row));
    }
    std::sort(found.ready.begin(), found.ready.end(), [](const auto& a, const auto& b) {
      return std::tie(a.value.version, a.key) < std::tie(b.value.version, b.key);
    });
    if (!is_cut || !found.ready.empty()) return found;
  }
}

// Numbers the first rows, and advances `bounds`. Returns false if another reader was faster. A
// batch ends only between two versions.
Outcome<bool> StreamShard::give_numbers(const std::vector<kv::ScannedRow>& rows, Bounds& bounds,
                                        Deadline deadline) {
  if (rows.empty()) return true;
  std::vector<kv::Mutation> mutations;
  for (const kv::ScannedRow& row : rows) {
    const std::uint64_t version = row.value.version;
    if (mutations.size() >= 2 * kChangesPerBatch() && version != bounds.last.version) break;
    const Bytes id = row.key.substr(prefix_.size() + 1);
    bounds.last = number_after(bounds.last, version, static_cast<unsigned char>(id.back()));
    mutations.push_back({numbered_key(bounds.last), row.value.value + id});
    mutations.push_back({row.key, std::nullopt});
  }
  return commit(std::move(mutations), bounds, deadline);
}

// --- reading and trimming ---

// The second key has no row. Reading it brings the time of the group that has the newest 'o' rows,
// in case the store was split between the two keys.
Outcome<StreamShard::Bounds> StreamShard::read_bounds(Deadline deadline) {
  TRY(const auto found,
      store_.get({prefix_ + kBoundsRow, prefix_ + kUnnumberedRow + '\xff'}, deadline));
  return decode_bounds(found[0]);
}

Outcome<StreamShard::Page> StreamShard::read(std::optional<SequenceNumber> after, std::size_t limit,
                                             Deadline deadline) {
  for (SequenceNumber start = after.value_or(first_);;) {
    TRY(std::vector<StreamRecord> records,
        scan_numbered({start.version, start.position + 1}, {UINT64_MAX}, limit, kRecordPageBytes,
                      deadline));
    std::vector<Bytes> keys;
    for (const StreamRecord& record : records) keys.push_back(prefix_ + kChangeRow + record.id);
    keys.push_back(prefix_ + kBoundsRow);
    // The bounds are read after the scan, so they show any trimming that has shortened it.
    TRY(auto found, store_.get_around_lost(keys, deadline));
    TRY(const Bounds bounds, decode_bounds(found.back()));
    if (bounds.trimmed > start) {
      if (after) return trimmed_data();
      start = bounds.trimmed;
      if (records.empty() || records.front().number <= start) continue;
    }
    return fill({{}, start}, std::move(records), std::move(found), deadline);
  }
}

// Adds the records with their changes, up to a loss that is not accepted.
Outcome<StreamShard::Page> StreamShard::fill(Page page, std::vector<StreamRecord> records,
                                             TableStore::Values changes, Deadline deadline) {
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (!changes[i]) return internal_error("A stream record is missing");
    const SequenceNumber number = records[i].number;
    if (is_lost_row(*changes[i])) {
      TRY(const bool is_accepted, store_.is_loss_accepted(prefix_ + kChangeRow + records[i].id,
                                                          changes[i]->version, deadline));
      if (!is_accepted && i > 0) break;
      if (!is_accepted) {
        return internal_error(kv::stopped_at_loss("The stream record " + number.to_string()));
      }
      page.lost.push_back(number);
    } else {
      records[i].record = std::move(changes[i]->value);
      page.records.push_back(std::move(records[i]));
    }
    page.end = number;
  }
  return page;
}

Outcome<void> StreamShard::trim(kv::Timestamp before, Deadline deadline) {
  while (first_.version < before.value) {
    TRY(Bounds bounds, read_bounds(deadline));
    TRY(const std::vector<StreamRecord> records,
        scan_numbered(first_, {before.value}, kChangesPerBatch(), kRemovedBytesMax, deadline));
    if (records.empty()) break;
    std::vector<kv::Mutation> mutations;
    for (const StreamRecord& record : records) {
      mutations.push_back({numbered_key(record.number), std::nullopt});
      mutations.push_back({prefix_ + kChangeRow + record.id, std::nullopt});
    }
    bounds.trimmed = records.back().number;
    TRY(commit(std::move(mutations), bounds, deadline));
  }
  return {};
}

// Returns the numbers and ids of the first records from `from` to before `to`.
Outcome<std::vector<StreamRecord>> StreamShard::scan_numbered(SequenceNumber from,
                                                              SequenceNumber to, std::size_t limit,
                                                              std::size_t bytes_max,
                                                              Deadline deadline) {
  std::vector<StreamRecord> records;
  if (from >= to) return records;
  TRY(const kv::ScanReply reply,
      store_.scan({.from = numbered_key(from), .to = numbered_key(to), .rows_limit = limit},
                  deadline));
  std::size_t bytes = 0;
  for (const kv::ScannedRow& row : reply.rows) {
    bytes += read_u32(row.value.value);
    if (bytes > bytes_max && !records.empty()) break;
    records.push_back({.number = read_sequence(BytesView(row.key).substr(prefix_.size() + 1)),
                       .id = row.value.value.substr(4)});
  }
  return records;
}

// Returns false if the bounds have changed since they were read. The batch removes a row for each
// small one that it writes, so a full disk accepts it (core/kv/frees_space.h).
Outcome<bool> StreamShard::commit(std::vector<kv::Mutation> mutations, const Bounds& bounds,
                                  Deadline deadline) {
  kv::Batch batch{.mutations = std::move(mutations)};
  batch.conditions.push_back(version_is(prefix_ + kBoundsRow, bounds.row_version));
  batch.mutations.push_back(write_bounds(bounds));
  TRY(const kv::BatchOutcome outcome, store_.execute_unseen(std::move(batch), deadline));
  return outcome.applied;
}

kv::Mutation StreamShard::write_bounds(const Bounds& bounds) const {
  Bytes value;
  append_sequence(value, bounds.last);
  append_sequence(value, bounds.trimmed);
  return {prefix_ + kBoundsRow, std::move(value)};
}

Bytes StreamShard::numbered_key(SequenceNumber number) const {
  Bytes key = prefix_ + kNumberedRow;
  append_sequence(key, number);
  return key;
}

std::string SequenceNumber::to_string() const {
  return fmt::format("1{:020}{:04}", version, position);
}

std::optional<SequenceNumber> SequenceNumber::parse(std::string_view text) {
  // Clients that treat numbers as integers may pad them.
  while (text.starts_with('0')) text.remove_prefix(1);
  if (text.size() != 25 || text[0] != '1') return std::nullopt;
  const auto version = parse_number(text.substr(1, 20));
  const auto position = parse_number<std::uint32_t>(text.substr(21));
  if (!version || !position) return std::nullopt;
  return SequenceNumber{*version, *position};
}

EncodedChange encode_change(Stream::View view, const Item& key, const Item& before,
                            const Item& after, bool is_expiry) {
  const Item none;
  const Item& old_image = has_old_image(view) ? before : none;
  const Item& new_image = has_new_image(view) ? after : none;
  StreamEvent event = StreamEvent::modify;
  if (before.empty()) event = StreamEvent::insert;
  if (after.empty()) event = StreamEvent::remove;
  EncodedChange change{
      .record = {static_cast<char>(event), static_cast<char>(is_expiry)},
      .size = static_cast<std::uint32_t>(size_of(key) + size_of(old_image) + size_of(new_image))};
  append_u32(change.record, change.size);
  for (const Item* const item : {&key, &old_image, &new_image}) {
    const Bytes image = item->empty() ? Bytes() : encode_item(*item);
    append_u32(change.record, static_cast<std::uint32_t>(image.size()));
    change.record += image;
  }
  return change;
}

Result<void> append_json(std::string& out, const StreamRecord& record, Stream::View view,
                         std::string_view region) {
  const BytesView stored = record.record;
  if (stored.size() < kRecordHeadOctets) return damaged_record();
  const auto event = static_cast<unsigned char>(stored[0]);
  if (event >= std::size(kEventNames)) return damaged_record();
  out += fmt::format(
      R"({{"eventID":"{}","eventName":"{}","eventVersion":"1.1","eventSource":"aws:dynamodb",)"
      R"("awsRegion":{},"dynamodb":{{"ApproximateCreationDateTime":{})",
      to_hex(record.id), kEventNames[event], json_quote(region),
      kv::ms_of(kv::Timestamp(record.number.version)) / 1000);
  BytesView images = stored.substr(kRecordHeadOctets);
  for (const std::string_view name : {"Keys", "OldImage", "NewImage"}) {
    TRY(append_image(out, name, images));
  }
  out += fmt::format(R"(,"SequenceNumber":"{}","SizeBytes":{},"StreamViewType":"{}"}})",
                     record.number.to_string(), read_u32(stored.substr(2)), name_of(view));
  if (stored[1] != 0) {
    out += R"(,"userIdentity":{"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})";
  }
  out += '}';
  return {};
}

}  // namespace keelson::api::dynamodb
