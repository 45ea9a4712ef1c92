// Tested by tests/core/state/state_bodies_test.cc.
#include "core/state/state_bodies.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

namespace {

constexpr std::size_t kReferenceBytes = 4 + 8 + 4 + 8;

}  // namespace

Bytes encode(const BodyReference& reference) {
  Bytes bytes;
  append_number(bytes, reference.place.segment);
  append_number(bytes, reference.place.position);
  append_number(bytes, reference.size);
  append_number(bytes, reference.checksum);
  return bytes;
}

Result<BodyReference> decode_body_reference(BytesView bytes) {
  if (bytes.size() != kReferenceBytes) {
    return Error{ErrorCode::corrupt, "the state has a reference to a body that is none"};
  }
  return BodyReference{.place = {.segment = read_number<std::uint32_t>(bytes),
                                 .position = read_number<std::uint64_t>(bytes.substr(4))},
                       .size = read_number<std::uint32_t>(bytes.substr(12)),
                       .checksum = read_number<std::uint64_t>(bytes.substr(16))};
}

Bytes first_reference_into(std::uint32_t segment) {
  Bytes bytes;
  append_number(bytes, segment);
  return bytes;
}

// Searched for by its first octets, as a client may have chosen octets in front of it that are
// nearly the same over and over: comparing all of it at each place would take for ever.
std::optional<BodyOrigin> EntryValues::find(BytesView value) {
  constexpr std::size_t kNeedleBytes = 32;
  constexpr int kTriesMost = 4;
  const BytesView needle = value.substr(0, kNeedleBytes);
  std::size_t at = from_;
  for (int tries = 0; tries < kTriesMost; ++tries, ++at) {
    at = data_.find(needle, at);
    if (at == BytesView::npos) return std::nullopt;
    if (data_.substr(at, value.size()) != value) continue;
    from_ = at + value.size();
    return BodyOrigin{group_, index_, at};
  }
  return std::nullopt;
}

Result<void> StateBodies::open(SqliteDatabase& database, FiberLock& writing) {
  writing_ = &writing;
  if (auto added = database.execute(sql::kAddBodies); added) {
    TRY(SqliteStatement any, database.prepare(sql::kAnyReference));
    TRY(const bool has_reference, any.step());
    TRY(const auto kept, segments_.list());
    has_bodies_ = has_reference || !kept.empty();
  } else {
    // Without it the state is as good, and only finding what refers to a segment takes long.
    if (added.error().code != ErrorCode::no_space) return added;
    database.roll_back();
    has_bodies_ = true;
  }
  TRY(find_value_, database.prepare(sql::kFindValue));
  TRY(walk_, database.prepare(sql::kWalkReferences));
  if (!has_bodies_) return {};
  const auto stay_below = [this](const BodyReference& lowest) {
    files_.stay_below(lowest.place.segment);
    return false;
  };
  auto walked = walk(storage::BodyFiles::kLowestNumber, UINT32_MAX, stay_below);
  // One damaged row must not keep the node from serving the others.
  if (!walked && walked.error().code != ErrorCode::corrupt) return walked;
  return {};
}

std::optional<BodyReference> StateBodies::refer(const BodySource& source, BytesView body) {
  if (const auto* const reference = std::get_if<BodyReference>(&source)) return *reference;
  if (!place_of_) return std::nullopt;
  const auto& origin = std::get<BodyOrigin>(source);
  auto place = place_of_(origin.group, origin.index);
  if (!place) return std::nullopt;
  SOMETIMES(env_.marks, "kv: a row refers to a body in the log");
  has_bodies_ = true;
  place->position += origin.offset;
  CHECK(body.size() <= UINT32_MAX);
  return BodyReference{
      .place = *place, .size = static_cast<std::uint32_t>(body.size()), .checksum = hash64(body)};
}

Result<BodyReference> StateBodies::write(BytesView body) {
  CHECK(writing_->is_held() && body.size() <= UINT32_MAX);
  SOMETIMES(env_.marks, "kv: a body of a snapshot got a file");
  has_bodies_ = true;
  TRY(const storage::EntryPlace place, files_.append(body));
  return BodyReference{
      .place = place, .size = static_cast<std::uint32_t>(body.size()), .checksum = hash64(body)};
}

Result<Bytes> StateBodies::value_of(const SqliteStatement& row, int column) {
  if (!row.is_text(column)) return Bytes(row.bytes(column));
  TRY(const BodyReference reference, decode_body_reference(row.bytes(column)));
  return read(reference);
}

Result<Bytes> StateBodies::read(const BodyReference& reference) {
  TRY(Bytes body, segments_.read(reference.place, reference.size));
  CHECK(body.size() == reference.size);
  if (hash64(body) == reference.checksum) return body;
  return Error{ErrorCode::corrupt,
               fmt::format("segment {} of the log: the body at offset {} fails its checksum",
                           reference.place.segment, reference.place.position)};
}

Result<void> StateBodies::rewrite(const BodyReference& reference, BytesView body) {
  CHECK(body.size() == reference.size && hash64(body) == reference.checksum);
  CHECK(reference.place.segment > 0);
  TRY(const auto file, segments_.rewrite(reference.place, body));
  settled_segments_.erase(reference.place.segment);  // The row may have gone meanwhile.
  // The log may be writing to this file, and a failed sync may have dropped its batch.
  if (const auto synced = file->sync(Deadline::never()); !synced) {
    env_.process.fail_stop("a repaired value cannot be synced: " + synced.error().message);
  }
  return {};
}

template <typename Visit>
Result<void> StateBodies::walk(std::uint32_t first, std::uint32_t end, const Visit& visit) {
  CHECK(writing_->is_held());
  const StatementUse use(walk_);
  const Bytes from = first_reference_into(first);
  const Bytes to = first_reference_into(end);
  walk_.bind_text(1, from).bind_text(2, to);
  while (true) {
    TRY(const bool is_row, walk_.step());
    if (!is_row) return {};
    TRY(const BodyReference reference, decode_body_reference(walk_.bytes(0)));
    if (!visit(reference)) return {};
  }
}

Result<std::uint64_t> StateBodies::bytes(std::uint64_t enough) {
  std::uint64_t bytes = 0;
  TRY(walk(0, UINT32_MAX, [&](const BodyReference& reference) {
    bytes += reference.size;
    return bytes < enough;
  }));
  return bytes;
}

// --- giving back ---

Result<void> StateBodies::let_go(std::uint64_t store, BytesView key) {
  CHECK(writing_->is_held());
  if (!has_bodies_) return {};
  const StatementUse use(find_value_);
  find_value_.bind(1, store).bind(2, key);
  TRY(const bool is_row, find_value_.step());
  if (is_row && find_value_.is_text(1)) {
    TRY(const BodyReference old, decode_body_reference(find_value_.bytes(1)));
    settled_segments_.erase(old.place.segment);
  }
  return {};
}

void StateBodies::keep_all(bool keeps) {
  CHECK(!keeps || postponed_.empty());  // Nothing is about to be freed.
  keeps_all_ = keeps;
  has_bodies_ = has_saved_ = true;
}

void StateBodies::let_go_of_store() {
  settled_segments_.clear();  // Its rows may refer to any.
}

Result<void> StateBodies::give_back_unneeded(const std::function<Result<void>()>& make_durable,
                                             const std::size_t& open_snapshots) {
  TRY(const auto needed, find_needed());
  auto done = make_durable();
  if (done) done = keep(needed, open_snapshots);
  if (!done) settled_segments_.clear();
  return done;
}

Result<StateBodies::NeededBySegment> StateBodies::find_needed() {
  NeededBySegment needed;
  TRY(const auto segments, segments_.list());
  has_saved_ = !postponed_.empty();  // Their rows are looked at again afterwards.
  if (keeps_all_) return needed;
  for (const std::uint32_t segment : segments) {
    const FiberLock::Hold writing(*writing_);
    if (files_.is_open(segment) || postponed_.contains(segment)) continue;
    if (!settled_segments_.insert(segment).second) continue;
    needed[segment].first_reader = next_reader_;
    Parts& parts = needed[segment].parts;
    TRY(walk(segment, segment + 1, [&](const BodyReference& reference) {
      // A row may have been copied with its reference.
      const std::uint64_t from = parts.empty() ? 0 : parts.back().position + parts.back().size;
      if (reference.place.position >= from) {
        parts.push_back({reference.place.position, reference.size});
      }
      return true;
    }));
  }
  return needed;
}

// Snapshots may overlap without end, so a segment waits only for those that were open before.
Result<void> StateBodies::keep(const NeededBySegment& needed, const std::size_t& open_snapshots) {
  postponed_.insert(needed.begin(), needed.end());
  bool has_removed = false;
  for (auto next = postponed_.begin(); next != postponed_.end();) {
    const std::uint32_t segment = next->first;
    if (open_snapshots > readers_.size() || has_older_reader(segment, next->second)) {
      SOMETIMES(env_.marks, "kv: bodies kept for an open snapshot");
      ++next;
      continue;
    }
    const Parts parts = std::move(next->second.parts);
    next = postponed_.erase(next);
    // A file that is missing or too short harms only the reads of its values.
    const auto kept = segments_.keep(segment, parts);
    const bool is_damaged = !kept && (kept.error().code == ErrorCode::corrupt ||
                                      kept.error().code == ErrorCode::not_found);
    if (!kept && kept.error().code == ErrorCode::unavailable) {
      settled_segments_.erase(segment);  // The next call tries to open it again.
      continue;
    }
    if (!is_damaged) TRY(kept);
    if (!parts.empty()) continue;
    SOMETIMES(env_.marks, "kv: a segment of bodies went");
    settled_segments_.erase(segment);
    has_removed = true;
  }
  // Only then does their space come back.
  if (has_removed) return segments_.sync_names();
  return {};
}

bool StateBodies::has_older_reader(std::uint32_t segment, const Needed& needed) const {
  const bool is_of_log = segment < storage::BodyFiles::kLowestNumber;
  return std::any_of(readers_.begin(), readers_.lower_bound(needed.first_reader),
                     [&](const auto& reader) { return !is_of_log || segment <= reader.second; });
}

Result<void> StateBodies::Reader::limit_to(SqliteDatabase& snapshot) {
  TRY(SqliteStatement last, snapshot.prepare(sql::kLastReference));
  const Bytes end = first_reference_into(storage::BodyFiles::kLowestNumber);
  TRY(const bool is_row, last.bind_text(1, end).step());
  BodyReference newest;
  if (is_row) {
    TRY(newest, decode_body_reference(last.bytes(0)));
  }
  bodies_.readers_[number_] = newest.place.segment;
  return {};
}

}  // namespace keelson::kv
