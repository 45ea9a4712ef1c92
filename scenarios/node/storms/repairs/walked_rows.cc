// Tested by the planted bugs R08 and following.
#include "scenarios/node/storms/repairs/walked_rows.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/spread.h"
#include "core/recovery/gap_guard.h"
#include "core/recovery/recovery.h"
#include "core/sqs/store/call.h"
#include "scenarios/node/routines/vault.h"

namespace keelson::scenarios {

// Long keys give the index several leaves.
std::vector<Bytes> WalkedRows::draw_keys(sim::ChoiceStream& draws, GroupId group) {
  const Bytes spread = kv::nth_spread(group == GroupId(0) ? 0 : kv::kSpreads - 1);
  const Bytes padding(sim::pick<std::size_t>(draws, {0, 0, 0, 280}), '.');
  std::vector<Bytes> keys(sim::pick<std::size_t>(draws, {8, 16, 24}));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const char kind = 4 * i < 3 * keys.size() ? 'i' : 'y';
    keys[i] = fmt::format("{}d/repairs-{}{:02}{}", spread, kind, i, padding);
  }
  return keys;
}

// --- writing ---

// A page holds few rows, and each large value has a size of its own.
Bytes WalkedRows::draw_value(const Bytes& key, bool may_be_large) {
  const bool is_large = may_be_large && draws_.chance(large_);
  Bytes value = fmt::format("value {}", ++number_);
  value.resize(is_large ? Vault::kLargeBytes + number_ : 900 - key.size(), '-');
  if (is_large) large_values_[value].insert(key);
  return value;
}

kv::Batch WalkedRows::draw_batch(bool may_be_large) {
  using Kind = kv::Condition::Kind;
  kv::Batch batch{.token = fmt::format("{:<16}", ++number_)};
  for (auto left = 1 + draws_.choose(2); left > 0; --left) {
    const Bytes& key = draw_key();
    if (!batch.mutations.empty() && batch.mutations.front().key == key) continue;
    batch.mutations.push_back({key, std::nullopt});
    if (!draws_.chance(250'000)) batch.mutations.back().value = draw_value(key, may_be_large);
  }
  if (!draws_.chance(conditions_)) return batch;
  const Bytes& key = draws_.chance(600'000) ? draw_key() : batch.mutations.front().key;
  const kv::VersionedValue* const row = checks_.committed().find(key);
  const std::uint64_t version = row == nullptr || draws_.chance(300'000) ? 2 : row->version;
  const auto kind =
      sim::pick(draws_, {Kind::exists, Kind::absent, Kind::version_is, Kind::range_is});
  batch.conditions.push_back({key, kind, version});
  if (kind == Kind::range_is)
    batch.conditions = {kv::nothing_between(key.substr(0, 14), key + '0')};
  return batch;
}

// The group plays both parts: that of a primary, and that of another participant.
kv::Command WalkedRows::draw_step_of_transaction(kv::Timestamp now) {
  const std::vector<kv::Lock> open = checks_.committed().memory.locks.locks();
  if (open.empty() || draws_.chance(200'000)) {
    const kv::Batch batch = draw_batch(/*may_be_large=*/false);
    return kv::Prepare{
        batch.token,      group_,         {group_}, now, std::chrono::milliseconds(300),
        batch.conditions, batch.mutations};
  }
  const kv::Lock& lock = open[draws_.choose(open.size())];
  const bool commits = !draws_.chance(300'000);
  using Kind = kv::Decide::Kind;
  kv::Command end =
      kv::Decide{lock.transaction, commits ? Kind::commit : Kind::abort, lock.prepared_at};
  if (draws_.chance(500'000))
    end = kv::Finish{lock.transaction, commits ? lock.prepared_at.next() : kv::Timestamp()};
  return ends_.try_emplace(lock.transaction, end).first->second;
}

void WalkedRows::fill(Node& leader, Deadline deadline) {
  kv::Batch batch{.token = fmt::format("{:<16}", ++number_)};
  for (const Bytes& key : keys_) {
    if (!draws_.chance(150'000)) batch.mutations.push_back({key, draw_value(key, true)});
  }
  batch.mutations.push_back({checks_.mark(), Bytes()});
  (void)leader.coordinator().client().execute(group_, std::move(batch), deadline);
}

void WalkedRows::write(Node& leader, Deadline deadline) {
  kv::Command command;
  if (!sent_.empty() && draws_.chance(120'000)) {
    command = sent_[sent_.size() - 1 - draws_.choose(std::min<std::size_t>(sent_.size(), 4))];
  } else if (draws_.chance(transactions_)) {
    command = sent_.emplace_back(draw_step_of_transaction(leader.coordinator().now()));
  } else {
    command = draw_batch(/*may_be_large=*/true);
    if (repeats_batches_) sent_.push_back(command);
  }
  kv::GroupClient& client = leader.coordinator().client();
  if (auto* const batch = std::get_if<kv::Batch>(&command)) {
    (void)client.execute(group_, std::move(*batch), deadline);
  } else {
    const auto* const finish = std::get_if<kv::Finish>(&command);
    (void)client.command(group_, command, finish ? finish->committed_at : kv::Timestamp(),
                         deadline);
  }
}

// --- reading ---

bool WalkedRows::read(Node& node, Deadline deadline) {
  sent_.clear();  // No client repeats a request for that long.
  failed_.clear();
  const auto any = [](BytesView) { return true; };
  recovery::GapGuard store(node.coordinator(), node.recovery().losses(), any, any);
  bool are_answered = true;
  for (const Bytes& key : keys_) are_answered = check_get(store, key, deadline) && are_answered;
  check_scan(store, deadline);
  return are_answered;
}

bool WalkedRows::check_get(kv::Store& store, const Bytes& key, Deadline deadline) {
  const TrueState& truth = checks_.committed();
  const auto answer = store.get({key}, deadline);
  if (checks_.has_lost_track() || (!answer && answer.error().code != kv::kValueIsLost))
    return false;
  // Background jobs write, too, and the answer may be from before or after that.
  if (&truth != &checks_.committed()) return check_get(store, key, deadline);
  if (answer) {
    check_answer(key, answer->front() ? &*answer->front() : nullptr);
    return true;
  }
  if (!truth.is_lost(key) && !checks_.may_lose_value(key))
    fail("a good copy was not used", key,
         "says that it is lost, but " + checks_.name_good_copy(key));
  const kv::VersionedValue* const row = truth.find(key);
  if (row != nullptr && (row->value == TrueState::kUndecided || !truth.is_lost(key)))
    failed_[key] = row->version;
  if (row != nullptr) return true;
  const auto outcome =
      store.execute({.conditions = {{key, kv::Condition::Kind::absent}}}, deadline);
  if (outcome && outcome->applied && checks_.committed().is_lost(key))
    fail("a silent loss", key, "in a condition finds it absent, although it is lost");
  return true;
}

void WalkedRows::check_scan(kv::Store& store, Deadline deadline) {
  const Bytes& one = draw_key();
  const auto [first, last] = std::minmax(one, draw_key());
  const kv::ScanRequest request{first,    last + '\0', keys_.size(),
                                SIZE_MAX, {},          draws_.chance(500'000)};
  const TrueState& truth = checks_.committed();
  const auto reply = store.scan(request, deadline);
  if (!reply || &truth != &checks_.committed() || checks_.has_lost_track()) return;
  const auto covered = reply->is_backward ? kv::KeyRange{reply->covered_to, request.to}
                                          : kv::KeyRange{first, reply->covered_to};
  for (const Bytes& key : keys_) {
    const auto row = std::ranges::find(reply->rows, key, &kv::ScannedRow::key);
    const bool is_found = row != reply->rows.end();
    if (is_found || covered.contains(key)) check_answer(key, is_found ? &row->value : nullptr);
  }
}

void WalkedRows::check_answer(const Bytes& key, const kv::VersionedValue* answer) {
  const kv::VersionedValue* const row = checks_.committed().find(key);
  if (checks_.committed().is_lost(key)) {
    fail("a silent loss", key, "passes its loss, which no operator has accepted");
  } else if (row != nullptr && answer != nullptr ? row->value != answer->value : row != answer) {
    const auto text = [](const auto* one) { return one ? one->value.substr(0, 9) : "nothing"; };
    fail("a wrong answer", key, fmt::format("gives {}, and not {}", text(answer), text(row)));
  }
}

// A gap may have hidden a lost value from the last read.
void WalkedRows::note_acceptance(bool is_coarse) {
  for (const auto& [key, version] : failed_) accepted_.insert(version);
  for (const Bytes& key : keys_) {
    const kv::VersionedValue* const row = checks_.committed().find(key);
    if (row != nullptr && (is_coarse || checks_.may_lose_value(key)))
      accepted_.insert(row->version);
  }
}

// Damage may take the row of an earlier acceptance, and readers then stop again.
void WalkedRows::check_acceptance(Node& node, bool was_just_given, Deadline deadline) {
  for (const auto& [key, version] : failed_) {
    const auto may_pass = node.queues().store.is_loss_accepted(key, version, deadline);
    if (may_pass && *may_pass && !accepted_.contains(version))
      fail("a wrong acceptance", key, "may pass a loss that is not accepted");
    if (may_pass && !*may_pass && was_just_given)
      fail("a wrong acceptance", key, "stops at an accepted loss");
  }
}

void WalkedRows::fail(std::string_view kind, const Bytes& key, std::string_view what) {
  context_.fail("repair", kind, fmt::format("a read of the row {:?} {}", key.substr(0, 16), what));
}

}  // namespace keelson::scenarios
