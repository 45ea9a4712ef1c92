// Tested by tests/core/kv/ownership_test.cc.
#include "core/kv/ownership.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/kv/rows.h"
#include "core/kv/wire.h"

namespace keelson::kv {

bool Ownership::serves(BytesView key) const {
  if (parts_.empty() || !is_user_key(key)) return true;
  return std::none_of(parts_.begin(), parts_.end(),
                      [key](const Part& part) { return part.range.contains(key); });
}

bool Ownership::serves(const KeyRange& range) const {
  if (parts_.empty() || !is_user_key(range.from)) return true;
  return std::none_of(parts_.begin(), parts_.end(),
                      [&range](const Part& part) { return part.range.intersects(range); });
}

bool Ownership::serves(const std::vector<Condition>& conditions,
                       const std::vector<Mutation>& mutations) const {
  if (parts_.empty()) return true;
  for (const Condition& condition : conditions) {
    const bool is_range = condition.kind == Condition::Kind::range_is;
    if (is_range ? !serves(KeyRange{condition.key, condition.end}) : !serves(condition.key)) {
      return false;
    }
  }
  return std::all_of(mutations.begin(), mutations.end(),
                     [this](const Mutation& mutation) { return serves(mutation.key); });
}

// --- steps of a move ---

bool Ownership::fence(std::uint64_t move, const KeyRange& range) {
  if (move <= newest_move_) return false;
  CHECK(serves(range));
  newest_move_ = move;
  set({.range = range, .state = State::fenced, .move = move});
  return true;
}

bool Ownership::begin_to_receive(std::uint64_t move, const KeyRange& range) {
  if (move <= newest_move_) return false;
  CHECK(find(newest_move_, State::arriving) == nullptr);  // One move at a time.
  newest_move_ = move;
  set({.range = range, .state = State::arriving, .move = move});
  return true;
}

bool Ownership::own(std::uint64_t move) {
  const Part* const part = find_part(move, State::arriving);
  if (part == nullptr) return false;
  cut_out(KeyRange(part->range));
  CHECK(find(move, State::arriving) == nullptr);
  return true;
}

bool Ownership::begin_to_drop(std::uint64_t move) {
  Part* const part = find_part(move, State::fenced);
  if (part == nullptr) return false;
  part->state = State::dropping;
  return true;
}

bool Ownership::end_dropping(std::uint64_t move) {
  Part* const part = find_part(move, State::dropping);
  if (part == nullptr) return false;
  part->state = State::gone;
  return true;
}

void Ownership::reset(const ShardMap& map, GroupId group) {
  Ownership before = std::exchange(*this, {});
  for (const auto& [owner, range] : map.parts_of({})) {
    if (owner == group) continue;
    if (!parts_.empty() && parts_.back().range.to == range.from) {
      parts_.back().range.to = range.to;
    } else {
      parts_.push_back({.range = range, .state = State::gone});
    }
  }
  newest_move_ = std::max(before.newest_move_, map.version());
  const std::optional<ShardMove>& move = map.move();
  if (!move || move->is_switched || (group != move->source && group != move->target)) return;
  CHECK(move->number > 0);
  newest_move_ = move->number;
  if (group == move->source) {
    // The target may own the range already, and would not take later writes.
    set({.range = move->range, .state = State::fenced, .move = move->number});
  } else if (const Part* const arriving = before.find_part(move->number, State::arriving)) {
    set(*arriving);
  } else if (before.newest_move_ >= move->number) {
    cut_out(move->range);
  } else {
    newest_move_ = move->number - 1;
  }
}

Timestamp Ownership::copied_as_of(std::uint64_t move) const {
  for (const Part& part : parts_) {
    if (part.move == move) return part.copied_as_of;
  }
  return {};
}

void Ownership::note_copy(std::uint64_t move, Timestamp as_of) {
  Part* const part = find_part(move, State::arriving);
  CHECK(part != nullptr);
  part->copied_as_of = as_of;
}

const KeyRange* Ownership::find(std::uint64_t move, State state) const {
  for (const Part& part : parts_) {
    if (part.move == move && part.state == state) return &part.range;
  }
  return nullptr;
}

Ownership::Part* Ownership::find_part(std::uint64_t move, State state) {
  for (Part& part : parts_) {
    if (part.move == move && part.state == state) return &part;
  }
  return nullptr;
}

// What is left of the parts on either side of the range stays as it is.
void Ownership::cut_out(const KeyRange& range) {
  std::vector<Part> kept;
  for (Part& part : parts_) {
    if (!part.range.intersects(range)) {
      kept.push_back(std::move(part));
      continue;
    }
    if (part.range.from < range.from) {
      kept.push_back({{part.range.from, range.from}, part.state, part.move});
    }
    const bool has_rest = !range.to.empty() && (part.range.to.empty() || range.to < part.range.to);
    if (has_rest) kept.push_back({{range.to, part.range.to}, part.state, part.move});
  }
  parts_ = std::move(kept);
}

void Ownership::set(Part part) {
  cut_out(part.range);
  const auto place = std::find_if(parts_.begin(), parts_.end(), [&part](const Part& other) {
    return part.range.from < other.range.from;
  });
  CHECK(place == parts_.end() || !place->range.intersects(part.range));
  parts_.insert(place, std::move(part));
}

// --- its row ---

constexpr auto wire_form(Of<Ownership::State>) {
  using State = Ownership::State;
  return std::array{State::fenced, State::dropping, State::gone, State::arriving};
}
constexpr auto wire_form(Of<Ownership::Part>) {
  using Part = Ownership::Part;
  return std::tuple(field(1, &Part::range, &KeyRange::from), field(2, &Part::range, &KeyRange::to),
                    field(3, &Part::state), field(4, &Part::move), field(5, &Part::copied_as_of));
}
struct OwnershipRow {
  std::vector<Ownership::Part> parts;
  std::uint64_t newest_move = 0;
};
constexpr auto wire_form(Of<OwnershipRow>) {
  return std::tuple(field(1, &OwnershipRow::parts), field(2, &OwnershipRow::newest_move));
}

Bytes encode(const Ownership& ownership) {
  return protobuf::encode_record(OwnershipRow{ownership.parts_, ownership.newest_move_});
}

Result<Ownership> decode_ownership(BytesView bytes) {
  TRY(auto row, protobuf::decode_record<OwnershipRow>(bytes, "ownership"));
  Ownership ownership;
  ownership.parts_ = std::move(row.parts);
  ownership.newest_move_ = row.newest_move;
  return ownership;
}

}  // namespace keelson::kv
