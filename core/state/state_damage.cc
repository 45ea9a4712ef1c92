// Tested by tests/core/node/damage_test.cc and the scenario damaged_values.
#include "core/state/state_damage.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/history_rows.h"
#include "core/kv/lost_value.h"
#include "core/runtime/knob.h"
#include "core/state/state_parts.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

namespace {

// A read repairs its value even if the list has no room for it.
constexpr Knob<std::size_t> kListedValuesMax{"state.state_damage.listed_values_max", 100'000, 1};

// Finds a large value by the index of references, so the page of its row may be damaged.
Result<Bytes> find_body(SqliteDatabase& database, StateBodies& bodies, std::uint64_t checksum) {
  const Bytes from = first_reference_into(0);
  const Bytes to = first_reference_into(UINT32_MAX);
  TRY(SqliteStatement all, database.prepare(sql::kWalkReferences));
  all.bind_text(1, from).bind_text(2, to);
  while (true) {
    const auto is_row = all.step();
    if (!is_row && is_row.error().code != ErrorCode::corrupt) return is_row.error();
    if (!is_row || !*is_row) return value_is_lost();
    const auto body = decode_body_reference(all.bytes(0));
    if (!body || body->checksum != checksum) continue;
    auto value = bodies.read(*body);
    if (value || value.error().code != ErrorCode::corrupt) return value;
  }
}

}  // namespace

Error value_is_lost() {
  return {kValueIsLost,
          "The stored data is damaged, and no replica has a good copy. Overwrite or delete it."};
}

// Many readers may meet the same value at once. They take turns, so that only one fetches it.
class StateStore::Damage::Turn {
 public:
  Turn(Damage& owner, std::uint64_t checksum) : owner_(owner), checksum_(checksum) {
    while (!owner_.being_repaired_.insert(checksum_).second) {
      (void)owner_.repair_ended_.wait(Deadline::never());
    }
  }
  ~Turn() {
    const std::size_t erased = owner_.being_repaired_.erase(checksum_);
    CHECK(erased == 1);
    owner_.repair_ended_.notify_all();
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

 private:
  Damage& owner_;
  const std::uint64_t checksum_;
};

void StateStore::Damage::note(const DamagedValue& value) {
  CHECK(value.store > 0 && may_be_lost(value.key));
  const storage::EntryPlace& place = value.body.place;
  if (values_.size() >= kListedValuesMax() && !values_.contains({value.store, value.key})) {
    const auto [first, last] = unlisted_versions_.value_or(VersionSpan(UINT64_MAX, 0));
    unlisted_versions_.emplace(std::min(first, value.version), std::max(last, value.version));
    return;
  }
  if (!values_.insert_or_assign({value.store, value.key}, value).second) return;
  found_.notify_all();
  if (place.segment == 0) return;  // It came as a lost value, and is in no file.
  parts_.env.log.event("kv", fmt::format("the value in segment {} at offset {} cannot be read",
                                         place.segment, place.position));
}

void StateStore::Damage::note_replaced(std::uint64_t store) {
  values_.erase(values_.lower_bound({store, {}}), values_.lower_bound({store + 1, {}}));
  if (!values_.empty()) found_.notify_all();
}

void StateStore::Damage::forget(const DamagedValue& value) {
  const auto listed = values_.find({value.store, value.key});
  if (listed != values_.end() && listed->second == value) values_.erase(listed);
  file_errors_.erase(value.body.place);
}

std::vector<std::pair<GroupId, DamagedValue>> StateStore::Damage::values() const {
  std::vector<std::pair<GroupId, DamagedValue>> listed;
  for (const auto& [id, group] : parts_.applied.groups) {
    for (auto next = values_.lower_bound({group.store, {}});
         next != values_.end() && next->second.store == group.store; ++next) {
      listed.emplace_back(id, next->second);
    }
  }
  return listed;
}

Result<Bytes> StateStore::Damage::repair(GroupId group, const DamagedValue& value) {
  const Turn turn(*this, value.body.checksum);
  auto own = parts_.bodies.read(value.body);
  if (own) {
    forget(value);
    return own;
  }
  note(value);
  const storage::EntryPlace& place = value.body.place;
  const bool is_damaged = own.error().code == ErrorCode::corrupt;
  auto copy = fetch(group, value);
  if (is_damaged && place.segment < storage::BodyFiles::kLowestNumber &&
      place.segment > newest_damaged_segment_) {
    newest_damaged_segment_ = place.segment;
    found_.notify_all();
  }
  file_errors_.erase(place);
  if (!is_damaged) {
    file_errors_[place] = own.error().message;
    if (copy) return copy;
    return Error{ErrorCode::unavailable,
                 "the stored data cannot be read now: " + own.error().message};
  }
  if (!copy) return copy;
  if (const auto written = parts_.bodies.rewrite(value.body, *copy); !written) {
    file_errors_[place] = written.error().message;
    return copy;
  }
  SOMETIMES(parts_.env.marks, "kv: a value was repaired from a peer");
  parts_.env.log.event("kv", fmt::format("the value in segment {} at offset {} is repaired",
                                         place.segment, place.position));
  ++values_repaired_;
  forget(value);
  return copy;
}

Result<Bytes> StateStore::Damage::fetch(GroupId group, const DamagedValue& value) {
  CHECK(being_repaired_.contains(value.body.checksum));
  if (value.body.place.segment == 0 || value.body.checksum == kChecksumOfUndecided) {
    return value_is_lost();
  }
  auto copy = source_ != nullptr ? source_->fetch(group, value) : value_is_lost();
  if (copy) return copy;
  auto old = parts_.set_aside.find_copy(group, value.key, value.body.checksum);
  if (old) return old;
  if (old.error().code == kValueIsLost) return copy;
  return Error{ErrorCode::unavailable, old.error().message};
}

std::optional<std::string> StateStore::Damage::file_error(const DamagedValue& value) const {
  const auto found = file_errors_.find(value.body.place);
  return found == file_errors_.end() ? std::nullopt : std::optional(found->second);
}

void StateStore::Damage::try_again(GroupId group, const DamagedValue& value) {
  {
    const FiberLock::Hold reading(parts_.applied.lock);
    const auto version = StoreRows(parts_.reader, value.store).version(value.key);
    if (version && *version != value.version) return forget(value);
  }
  (void)repair(group, value);
}

// This replica may be ahead or behind, so the value may be the newest version or an old one.
ValueCopy StateStore::Damage::look_for(GroupId group, const DamagedValue& wanted) {
  using State = ValueCopy::State;
  if (wanted.body.checksum == kChecksumOfUndecided) return {State::damaged};
  Bytes key = wanted.key;
  if (key.starts_with(kHistoryRows)) {
    if (auto old = parse_history_row(key)) key = std::move(old->key);
  }
  const KeyRange places[] = {{key, key + '\0'},
                             {history_row(key, Timestamp(wanted.version).next()),
                              history_row(key, Timestamp(UINT64_MAX))}};
  std::optional<BodyReference> unreadable;
  auto old = parts_.set_aside.find_copy(group, key, wanted.body.checksum, &unreadable);
  if (old) return {State::good, *std::move(old)};
  State state = old.error().code == kValueIsLost ? State::damaged : State::unreadable;
  bool is_row_damaged = false;
  const FiberLock::Hold reading(parts_.applied.lock);
  for (const KeyRange& place : places) {
    StoreRows rows(parts_.reader, parts_.group(group).store);
    auto found = rows.scan(place.from, place.to, 1);
    if (!found) {
      rows.damaged() ? note(*rows.damaged()) : note(group, found.error());
      const ErrorCode code = found.error().code;
      if (code == ErrorCode::corrupt) is_row_damaged = true;
      if (code != ErrorCode::corrupt && code != kValueIsLost) state = State::unreadable;
      if (!unreadable && rows.damaged() && rows.damaged()->body.checksum == wanted.body.checksum)
        unreadable = rows.damaged()->body;
    }
    if (!found || found->empty()) continue;
    Bytes& value = found->front().value.value;
    if (hash64(value) == wanted.body.checksum) return {State::good, std::move(value)};
  }
  if (!is_row_damaged) return {state, {}, unreadable};
  const auto database = SqliteDatabase::open(*parts_.files, {});
  auto body =
      database ? find_body(**database, parts_.bodies, wanted.body.checksum) : database.error();
  if (body) return {State::good, *std::move(body)};
  return {body.error().code == kValueIsLost ? state : State::unreadable, {}, unreadable};
}

Result<std::vector<KeyRange>> StateStore::Damage::examine(GroupId group) {
  return parts_.set_aside.examine_in_use(group);
}

void StateStore::Damage::note(GroupId group, const Error& error) {
  if (error.code != ErrorCode::corrupt && error.code != ErrorCode::io_error) return;
  if (is_corrupt(group) || !groups_.insert_or_assign(group, error).second) return;
  parts_.env.log.event("kv", fmt::format("{} is damaged: {}", to_string(group), error.message));
  found_.notify_all();
}

bool StateStore::Damage::is_corrupt(GroupId group) const {
  const auto found = groups_.find(group);
  return found != groups_.end() && found->second.code == ErrorCode::corrupt;
}

void StateStore::Damage::forget_io_errors() {
  std::erase_if(groups_, [](const auto& each) { return each.second.code == ErrorCode::io_error; });
}

}  // namespace keelson::kv
