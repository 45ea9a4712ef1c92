// Tested by tests/core/state/state_slices_test.cc.
#include "core/state/state_slices.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

// Applying waits while a slice is read, so slices are small. Replicas must cut them alike: a change
// to these limits or to the digest needs a new kind of request in core/node/scrub.cc.
constexpr std::size_t kSliceRowsMax = 128;
constexpr Knob<std::uint64_t> kSliceBytesMax{"cluster.scrub.slice_bytes_max", 256 << 10, 4096};

constexpr char kAtKey = 'k';
constexpr char kAtToken = 't';

Result<SliceDigest> digest_rows(StoreRows& rows, BytesView from) {
  TRY(const std::vector<RowSize> sizes, rows.scan_sizes(from, {}, kSliceRowsMax + 1));
  SliceDigest slice;
  std::size_t count = 0;
  while (count < std::min(sizes.size(), kSliceRowsMax) && slice.bytes < kSliceBytesMax()) {
    slice.bytes += sizes[count++].bytes;
  }
  slice.next = count < sizes.size() ? kAtKey + sizes[count].key : packed(kAtToken, std::uint64_t{});
  TRY(const std::vector<Row> found, rows.scan(from, {}, count));
  FieldDigest digest(0);
  for (const Row& row : found) {
    digest.add(row.key);
    digest.add(row.value.version);
    digest.add(row.value.value);
    if (row.is_lost) slice.has_damaged_value = true;
  }
  slice.digest = digest.value();
  return slice;
}

Result<SliceDigest> digest_tokens(StoreRows& rows, const TokenIndex& tokens, std::uint64_t from) {
  CHECK(tokens.count() <= tokens.next());
  const std::uint64_t first = std::clamp(from, tokens.next() - tokens.count(), tokens.next());
  const std::uint64_t end = std::min(tokens.next(), first + kSliceRowsMax);
  SliceDigest slice;
  FieldDigest digest(0);
  for (std::uint64_t number = first; number < end; ++number) {
    TRY(const UnsavedRows::Token token, rows.token(number));
    digest.add(token.token);
    digest.add(token.outcome);
    slice.bytes += token.token.size() + token.outcome.size();
  }
  slice.digest = digest.value();
  if (end < tokens.next()) slice.next = packed(kAtToken, end);
  return slice;
}

}  // namespace

// Lives on the stack of the caller of digest(), and is listed for as long.
struct StateSlices::Request {
  Request(StateSlices& its_owner, GroupId its_group, raft::LogIndex its_index,
          BytesView its_position)
      : owner(its_owner), group(its_group), index(its_index), position(its_position) {
    const bool is_new = owner.requests_.emplace(number, this).second;
    CHECK(is_new);
  }
  ~Request() { owner.requests_.erase(number); }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  StateSlices& owner;
  const std::uint64_t number = owner.next_request_++;
  const GroupId group;
  const raft::LogIndex index;
  const BytesView position;
  Event is_read{owner.scheduler_};
  std::optional<Result<SliceDigest>> slice;
};

Result<SliceDigest> StateSlices::digest(GroupId group, raft::LogIndex index, BytesView position,
                                        Deadline deadline) {
  const auto state = applied_.groups.find(group);
  const auto applied =
      state == applied_.groups.end() ? raft::LogIndex() : state->second.label.index;
  if (applied > index) return Error{ErrorCode::conflict, "a later entry was applied already"};
  // The request comes first, because entries may be applied while this fiber waits for the lock.
  Request request(*this, group, index, position);
  if (applied == index) {
    const FiberLock::Hold reading(applied_.lock);
    read_awaited(group);
  }
  (void)request.is_read.wait(deadline);
  if (!request.slice) return Error{ErrorCode::timed_out, "the entry was not applied in time"};
  return *std::move(request.slice);
}

void StateSlices::read_awaited(GroupId group) {
  CHECK(applied_.lock.is_held());
  const auto state = applied_.groups.find(group);
  if (state == applied_.groups.end()) return;
  std::uint64_t number = 0;
  for (auto next = requests_.begin(); next != requests_.end();
       next = requests_.upper_bound(number)) {
    number = next->first;
    const Request& request = *next->second;
    if (request.slice || request.group != group) continue;
    if (request.index != state->second.label.index) continue;
    auto slice = read(state->second, Bytes(request.position));
    // Reading suspends, and the caller may have given up or been killed meanwhile.
    const auto waiting = requests_.find(number);
    if (waiting == requests_.end()) continue;
    waiting->second->slice = std::move(slice);
    waiting->second->is_read.set();
  }
}

Result<SliceDigest> StateSlices::read(const GroupState& group, BytesView position) {
  StoreRows rows(reader_, group.store);
  rows.mark_as_lost_if([this](const DamagedValue& value) {
    if (on_damage_) on_damage_(value);
    return true;
  });
  // The clock's row is the first of all. It is skipped, because each node saves it at its own time.
  if (position.empty()) return digest_rows(rows, Bytes(kClockRow) + '\0');
  if (position.front() == kAtKey) return digest_rows(rows, position.substr(1));
  std::uint64_t first = 0;
  if (position.front() == kAtToken && unpack(position.substr(1), first)) {
    return digest_tokens(rows, group.tokens, first);
  }
  return Error{ErrorCode::invalid_argument, "no such position in a group"};
}

// Tested by tests/core/state/state_store_test.cc, against the model.

void FieldDigest::add(std::uint64_t number) {
  value_ = hash64(FixedInts(number).view(), value_);
}

void FieldDigest::add(BytesView bytes) {
  add(std::uint64_t{bytes.size()});
  value_ = hash64(bytes, value_);
}

void FieldDigest::add(const BatchOutcome& outcome) {
  add(std::uint64_t{outcome.applied});
  add(std::uint64_t{outcome.failed_condition});
  add(outcome.version);
}

}  // namespace keelson::kv
