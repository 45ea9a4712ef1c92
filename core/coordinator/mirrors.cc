// Tested by tests/core/coordinator/mirrors_test.cc, and by the storms that split buckets.
//
//   mirror's key = kMirrorRows group:u64 cluster:u64 what:u8 version:u64 key
//   value mirror = nothing, if the row is absent | version:u64 value
//   list         = (size:u32 mirror's key)*
#include "core/coordinator/mirrors.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/coordinator/coordinator.h"
#include "core/kv/job_mark.h"
#include "core/kv/rows.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

constexpr Knob<std::size_t> kAddsAtOnceMax{"coordinator.mirrors.adds_at_once_max", 64, 1};

// The cluster's identity voids the mirrors of a restored or recovered cluster, whose groups may
// come from different moments.
Bytes mirror_key(GroupId group, ClusterIdentity cluster, char what, std::uint64_t version,
                 BytesView key) {
  return packed(sized(kMirrorRows), group, cluster, what, version, sized(key));
}

Condition state_of(Bytes key, const std::optional<VersionedValue>& row) {
  if (!row) return {.key = std::move(key), .kind = Condition::Kind::absent};
  return {.key = std::move(key), .kind = Condition::Kind::version_is, .version = row->version};
}

Bytes encode_value(const std::optional<VersionedValue>& row) {
  return row ? packed(row->version, sized(row->value)) : Bytes();
}

std::optional<VersionedValue> decode_value(BytesView bytes) {
  if (bytes.empty()) return std::nullopt;
  CHECK(bytes.size() >= sizeof(std::uint64_t));
  return VersionedValue{Bytes(bytes.substr(sizeof(std::uint64_t))), read_u64(bytes)};
}

Bytes encode_list(const std::set<Bytes>& mirrors) {
  Bytes bytes;
  for (const Bytes& mirror : mirrors) append_packed(bytes, mirror);
  return bytes;
}

}  // namespace

std::optional<GroupId> group_of_mirror(BytesView key) {
  if (!key.starts_with(kMirrorRows)) return std::nullopt;
  CHECK(key.size() >= kMirrorRows.size() + sizeof(std::uint64_t));
  return GroupId(read_u64(key.substr(kMirrorRows.size())));
}

BytesView row_of_mirror(BytesView mirror) {
  return mirror.substr(kMirrorRows.size() + 3 * sizeof(std::uint64_t) + 1);
}

Result<Mirrors::List> Mirrors::decode_list(const Bytes& key,
                                           const std::optional<VersionedValue>& row) {
  List list{.unchanged = state_of(key, row)};
  for (BytesView rest = row ? BytesView(row->value) : BytesView(); !rest.empty();) {
    Bytes mirror;
    if (!take_packed(rest, mirror)) {
      return Error{ErrorCode::corrupt, "a list of mirrors is cut short"};
    }
    list.mirrors.insert(std::move(mirror));
  }
  return list;
}

Bytes Mirrors::list_of(BytesView key) const {
  return options_.mirror_list_of == nullptr ? Bytes() : options_.mirror_list_of(key);
}

bool Mirrors::is_mirrored_into(GroupId group, BytesView key) const {
  return coordinator_.group_of(key) != group && !list_of(key).empty();
}

Bytes Mirrors::mirror_of_value(GroupId group, BytesView key) const {
  return mirror_key(group, options_.cluster, 'v', 0, key);
}

Bytes Mirrors::mirror_of(GroupId group, const Condition& fact) const {
  CHECK(fact.kind != Condition::Kind::range_is);
  if (fact.kind == Condition::Kind::version_is) {
    return mirror_key(group, options_.cluster, '=', fact.version, fact.key);
  }
  const char what = fact.kind == Condition::Kind::exists ? '+' : '-';
  return mirror_key(group, options_.cluster, what, 0, fact.key);
}

// --- using mirrors ---

Result<std::optional<BatchOutcome>> Mirrors::try_execute(const Batch& batch, Deadline deadline) {
  std::optional<BatchOutcome> nothing;
  if (batch.mutations.empty()) return nothing;
  const GroupId group = coordinator_.group_of(batch.mutations.front().key);
  Batch local = batch;
  std::vector<Bytes> keys;
  for (Condition& condition : local.conditions) {
    if (condition.kind == Condition::Kind::range_is) continue;
    if (!is_mirrored_into(group, condition.key)) continue;
    keys.push_back(condition.key);
    condition = {.key = mirror_of(group, condition), .kind = Condition::Kind::exists};
  }
  if (keys.empty() || coordinator_.only_group_of(local) != group) return nothing;
  // The group must not remember a missing mirror as the outcome of the batch itself.
  if (!local.token.empty())
    local.token = marked_like(local.token, own_token(coordinator_.new_identifier()));
  const Work work(std::move(local));
  TRY(Answer answer, coordinator_.client().ask(group, work, deadline));
  auto& outcome = std::get<BatchOutcome>(answer);
  const std::vector<Condition>& asked = std::get<Batch>(work).conditions;
  if (!outcome.applied && group_of_mirror(asked.at(outcome.failed_condition).key)) {
    add_later(group, std::move(keys));
    return nothing;
  }
  SOMETIMES(env_.marks, "kv: a mirror decided a condition");
  return std::optional(std::move(outcome));
}

Result<std::optional<Mirrors::Values>> Mirrors::try_get(const std::vector<Bytes>& keys,
                                                        Deadline deadline) {
  std::optional<Values> nothing;
  const auto plain = std::find_if(keys.begin(), keys.end(),
                                  [this](const Bytes& key) { return list_of(key).empty(); });
  if (plain == keys.end()) return nothing;
  const GroupId group = coordinator_.group_of(*plain);
  std::vector<Bytes> local = keys;
  std::vector<Bytes> mirrored;
  for (Bytes& key : local) {
    if (!is_mirrored_into(group, key)) continue;
    mirrored.push_back(std::exchange(key, mirror_of_value(group, key)));
  }
  if (mirrored.empty() || coordinator_.only_group_of(local) != group) return nothing;
  TRY(Answer answer, coordinator_.client().ask(group, ReadRequest{.keys = local}, deadline));
  Values values = std::get<ReadReply>(std::move(answer)).values;
  for (std::size_t i = 0; i < local.size(); ++i) {
    if (!group_of_mirror(local[i])) continue;
    std::optional<VersionedValue>& value = values.at(i);
    if (!value) {
      add_later(group, std::move(mirrored));
      return nothing;
    }
    value = decode_value(value->value);
  }
  SOMETIMES(env_.marks, "kv: a mirror was read");
  return std::optional(std::move(values));
}

// --- adding mirrors ---

void Mirrors::add_later(GroupId group, std::vector<Bytes> keys) {
  if (adding_.size() >= kAddsAtOnceMax()) return;
  const Bytes list = list_of(keys.front());
  std::erase_if(keys, [&](const Bytes& key) { return list_of(key) != list; });
  if (!adding_.emplace(group, list).second) return;
  fibers_.spawn("add mirrors", [this, group, list, keys = std::move(keys)] {
    // If this fails, the next request that misses the mirror tries again.
    (void)add(group, keys, Deadline::in(env_.clock, options_.transaction_ttl));
    adding_.erase({group, list});
  });
}

// REQUIRES: the keys have one list.
Result<void> Mirrors::add(GroupId group, std::vector<Bytes> keys, Deadline deadline) {
  const Bytes list_key = list_of(keys.front());
  CHECK(!list_key.empty() && list_of(list_key).empty());
  keys.push_back(list_key);
  TRY(Values rows, coordinator_.get(keys, deadline));
  TRY(List list, decode_list(list_key, rows.back()));
  CHECK(rows.size() == keys.size());
  rows.pop_back();
  // Nobody would ever remove the mirrors of a bucket that does not exist.
  if (std::none_of(rows.begin(), rows.end(), [](const auto& row) { return row; })) return {};
  Batch batch{.conditions = {list.unchanged}};
  const auto put = [&](const Bytes& mirror, Bytes value) {
    if (list.mirrors.insert(mirror).second) batch.mutations.push_back({mirror, std::move(value)});
  };
  for (std::size_t i = 0; i < rows.size(); ++i) {
    batch.conditions.push_back(state_of(keys[i], rows[i]));
    put(mirror_of(group, batch.conditions.back()), {});
    if (rows[i]) put(mirror_of(group, {.key = keys[i], .kind = Condition::Kind::exists}), {});
    put(mirror_of_value(group, keys[i]), encode_value(rows[i]));
  }
  if (batch.mutations.empty()) return {};
  batch.mutations.push_back({list_key, encode_list(list.mirrors)});
  TRY(coordinator_.execute_as_it_is(std::move(batch), deadline));
  return {};
}

// --- removing mirrors ---

bool Mirrors::is_mirrored_row_changed(const Batch& batch) const {
  return std::any_of(batch.mutations.begin(), batch.mutations.end(),
                     [this](const Mutation& mutation) { return !list_of(mutation.key).empty(); });
}

// Most rows have no mirrors, so the first attempt only checks that there is no list.
Result<BatchOutcome> Mirrors::execute_and_remove(Batch batch, Deadline deadline) {
  std::vector<Bytes> keys;
  for (const Mutation& mutation : batch.mutations) {
    Bytes key = list_of(mutation.key);
    if (!key.empty() && std::count(keys.begin(), keys.end(), key) == 0) keys.push_back(key);
  }
  CHECK(!keys.empty());
  for (Values rows(keys.size());;) {
    Batch whole = batch;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      TRY(const List list, decode_list(keys[i], rows[i]));
      whole.conditions.push_back(list.unchanged);
      if (rows[i]) whole.mutations.push_back({keys[i], std::nullopt});
      for (const Bytes& mirror : list.mirrors) whole.mutations.push_back({mirror, std::nullopt});
    }
    TRY(BatchOutcome outcome, coordinator_.execute_as_it_is(std::move(whole), deadline));
    if (outcome.applied) return outcome;
    if (outcome.failed_condition < batch.conditions.size()) {
      outcome.mutations = std::move(batch.mutations);
      return outcome;
    }
    SOMETIMES(env_.marks, "kv: a change removes mirrors");
    auto lists = coordinator_.get(keys, deadline);
    if (!lists) return Error{ErrorCode::unavailable, lists.error().message};
    rows = *std::move(lists);
    // A group remembers the failure under the old token.
    if (!batch.token.empty())
      batch.token = marked_like(batch.token, own_token(coordinator_.new_identifier()));
  }
}

}  // namespace keelson::kv
