// Tested by tests/core/sqs/receive_test.cc.
#include "core/sqs/receiving/standard_receiver.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/runtime/knob.h"
#include "core/sqs/store/delivery.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kRowsAtLeast{"sqs.standard_receiver.rows_at_least", 64, 2};
// How many messages are taken at once, however many wait for some.
constexpr Knob<std::size_t> kTakenAtMost{"sqs.standard_receiver.taken_at_most", 200, 10};
constexpr Knob<std::size_t> kRowsKnownMax{"sqs.standard_receiver.rows_known_max", 1000, 4};
constexpr Knob<std::size_t> kRowsSearchedAtOnce{"sqs.standard_receiver.rows_searched_at_once", 2000,
                                                2};
// This node's replica is not further behind, or its receivers find what it has not heard of later.
constexpr Duration kHearsWithin = std::chrono::seconds(10);
// What has come due since the last scan is not known; it must not wait for ever behind what comes
// in.
constexpr Duration kLooksAfter = std::chrono::milliseconds(50);
// How long nodes keep to their shares after a message was lost to another, and for how long one
// leaves the others theirs.
constexpr Knob<Duration> kSharesFor{"sqs.standard_receiver.shares_for", std::chrono::seconds(10),
                                    std::chrono::milliseconds(200)};
constexpr std::int64_t kLeavesToOthersMs = 10;

}  // namespace

// --- what is visible ---

void StandardReceiver::note_row(BytesView key, const MessageState& state, std::uint64_t version) {
  const KnownRow row{state, version};
  const std::int64_t visible_ms = row.visible_ms(key);
  if (visible_ms > context_.store.now_ms()) {
    wake_at(visible_ms);
  } else {
    visible_.insert_or_assign(Bytes(key), row);
  }
}

void StandardReceiver::note_write(BytesView key, const kv::VersionedValue* value) {
  if (key[kKindAt] != 'i') return;
  if (value == nullptr) return forget(key);
  if (key < first_) first_ = Bytes(key);
  if (first_heard_.empty() || key < first_heard_) first_heard_ = Bytes(key);
  const auto state = MessageState::decode(value->value, value->version);
  if (!state) return;
  if (state->receives > 0 && state->receipt == value->version) {
    overtakers_.note_received(parse_due_key(key).place);
  }
  // It has its turn after those that are older.
  if (has_more_ || visible_.size() >= (is_idle() ? kRowsAtLeast() : kRowsKnownMax())) {
    return overtakers_.offer(key, {*state, value->version}, context_.store.now_ms());
  }
  note_row(key, *state, value->version);
}

void StandardReceiver::forget(BytesView key) {
  const auto known = visible_.find(key);
  if (known != visible_.end()) visible_.erase(known);
  overtakers_.erase(key);
}

void StandardReceiver::forget_rows() {
  visible_.clear();
  overtakers_.clear();
  first_.clear();
}

Outcome<void> StandardReceiver::look(std::size_t wanted) {
  const kv::KeyRange all = due_rows(queue_);
  const Instant now = context_.clock.now();
  // Who does not hear of writes does not know what lies before. Who does hears of them a little
  // later than they are acknowledged.
  const bool looks_at_all = first_ < all.from || !context_.store.hears_of(queue_);
  const Bytes recent = due_key(queue_, context_.store.now() - kHearsWithin, {});
  const Bytes from = looks_at_all ? all.from : std::min(first_, recent);
  first_heard_.clear();
  TRY(const kv::ScanReply reply,
      context_.store.scan(
          {.from = from, .to = all.to, .rows_limit = std::max(kRowsAtLeast(), 2 * wanted)},
          step_deadline()));
  first_ = reply.rows.empty() ? reply.covered_to : reply.rows.front().key;
  if (!first_heard_.empty()) first_ = std::min(first_, first_heard_);
  visible_.clear();
  looked_at_ = now;
  has_more_ = reply.covered_to < all.to;
  for (const kv::ScannedRow& row : reply.rows) {
    const auto state = MessageState::decode(row.value.value, row.value.version);
    if (!state) return internal_failure(state.error().message);
    note_row(row.key, *state, row.value.version);
    if (parse_due_key(row.key).due > context_.store.now()) {  // So are all that follow.
      has_more_ = false;
      break;
    }
  }
  front_end_ = std::min(reply.covered_to, due_rows(queue_, context_.store.now()).to);
  overtakers_.erase_before(front_end_);
  return {};
}

// Looks for messages that may come before the oldest ones.
Outcome<void> StandardReceiver::search_behind() {
  const auto from = overtakers_.next_page(front_end_, context_.clock.now());
  if (!from) return {};
  const Bytes to = due_rows(queue_, context_.store.now()).to;
  if (*from >= to) {
    overtakers_.note_searched({}, /*is_end=*/true, context_.clock.now());
    return {};
  }
  TRY(const kv::ScanReply reply,
      context_.store.scan({.from = *from, .to = to, .rows_limit = kRowsSearchedAtOnce()},
                          step_deadline()));
  for (const kv::ScannedRow& row : reply.rows) {
    const auto state = MessageState::decode(row.value.value, row.value.version);
    if (!state) return internal_failure(state.error().message);
    overtakers_.offer(row.key, {*state, row.value.version}, context_.store.now_ms());
  }
  overtakers_.note_searched(reply.covered_to, reply.covered_to >= to, context_.clock.now());
  return {};
}

// --- taking them ---

bool StandardReceiver::is_own(BytesView place) const {
  return hash64(place) % context_.options.nodes == context_.options.node;
}

// Oldest first, but those of tenants that had less before the backlog of a busy one.
std::vector<KnownRows::const_iterator> StandardReceiver::by_age_and_load() const {
  std::vector<std::pair<std::size_t, KnownRows::const_iterator>> rows;
  const auto add = [&](KnownRows::const_iterator row) {
    rows.emplace_back(overtakers_.load_of(parse_due_key(row->first).place), row);
  };
  for (auto row = visible_.cbegin(); row != visible_.cend(); ++row) add(row);
  const std::int64_t now_ms = context_.store.now_ms();
  const KnownRows& behind = overtakers_.rows();
  for (auto row = behind.cbegin(); row != behind.cend(); ++row) {
    const bool is_visible = row->second.visible_ms(row->first) <= now_ms;
    if (is_visible && !visible_.contains(row->first)) add(row);
  }
  std::stable_sort(rows.begin(), rows.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<KnownRows::const_iterator> sorted;
  for (const auto& [load, row] : rows) sorted.push_back(row);
  return sorted;
}

// While there are others who take some, those of this node's share come before the rest.
std::vector<KnownRows::const_iterator> StandardReceiver::in_order_of_choice() {
  std::vector<KnownRows::const_iterator> own, others;
  const bool shares = lost_one_.ns != INT64_MIN && context_.clock.now() < lost_one_ + kSharesFor();
  // Whoever does not wait is told of all there is.
  const bool all_wait = std::none_of(requests().begin(), requests().end(), [](const auto& entry) {
    return entry.second->wish.wait == Duration::zero();
  });
  const std::int64_t left_ms = all_wait ? kLeavesToOthersMs : 0;
  const std::int64_t now_ms = context_.store.now_ms();
  for (const auto& row : by_age_and_load()) {
    const DuePlace at = parse_due_key(row->first);
    if (!shares || is_own(at.place)) {
      own.push_back(row);
    } else if (const std::int64_t left_until = kv::ms_of(at.due) + left_ms; left_until <= now_ms) {
      others.push_back(row);
    } else {
      wake_at(left_until);
    }
  }
  return own.empty() ? others : own;
}

// The leap that ends a doubt about the date makes rows due whose messages are still hidden. They
// move to their new time, or they would fill every look. Returns true if there was any.
Outcome<bool> StandardReceiver::refile_what_is_hidden() {
  KnownRows waited;  // The known rows may change while the doubts are read.
  for (const KnownRows* const rows : {&std::as_const(visible_), &overtakers_.rows()}) {
    for (const auto& [key, row] : *rows) {
      if (row.state.hidden_ms > 0 && row.visible_ms(key) <= context_.store.now_ms())
        waited.emplace(key, row);
    }
  }
  kv::Batch batch{.conditions = {is_current(queue_)}};
  for (const auto& [key, row] : waited) {
    const std::int64_t end_ms = visible_at_ms(context_, row.state, row.version, step_deadline());
    const kv::Timestamp now = context_.store.now();  // It may have leapt during that call.
    const std::int64_t left_ms = std::min(end_ms - kv::ms_of(now), row.state.hidden_ms);
    if (left_ms <= 0) continue;
    forget(key);
    batch.conditions.push_back(version_is(key, row.version));
    add_hiding(queue_, {key, parse_due_key(key).place, row.state}, now, left_ms, batch);
    if (batch.conditions.size() > kTakenAtMost()) break;
  }
  if (batch.mutations.empty()) return false;
  TRY(const auto outcome, context_.store.execute(std::move(batch), step_deadline()));
  if (!outcome.applied && outcome.failed_condition == 0) become_outdated();
  return true;
}

// What has expired, and what was received too often, is nobody's any more. True if there was any.
Outcome<bool> StandardReceiver::set_aside_what_is_over() {
  std::vector<MovedMessage> over;
  const OverRules rules = over_rules();
  for (const KnownRows* const rows : {&std::as_const(visible_), &overtakers_.rows()}) {
    for (const auto& [key, row] : *rows) {
      if (over.size() == kMovedAtOnceMax || !rules.is_over(row.state)) continue;
      if (row.visible_ms(key) > context_.store.now_ms()) continue;
      if (rules.is_dead_letter(row.state) &&
          context_.store.is_lost(queue_, parse_due_key(key).place))
        continue;
      over.push_back({.row_key = key,
                      .place = parse_due_key(key).place,
                      .state = row.state,
                      .version = row.version});
    }
  }
  if (over.empty()) return false;
  for (const MovedMessage& one : over) forget(one.row_key);
  return set_aside_or_keep(std::move(over));
}

Outcome<bool> StandardReceiver::take() {
  const std::size_t wanted = std::min(messages_wanted(), kTakenAtMost());
  const bool may_be_more = has_more_ && visible_.size() < wanted;
  if (visible_.empty() || may_be_more || looked_at_ + kLooksAfter <= context_.clock.now()) {
    TRY(look(wanted));
  }
  overtakers_.set_front(has_more_ ? visible_ : KnownRows());
  TRY(search_behind());
  TRY(const bool was_hidden, refile_what_is_hidden());
  if (was_hidden) return true;
  TRY(const bool was_over, set_aside_what_is_over());
  if (was_over) return true;
  const auto choice = in_order_of_choice();
  if (choice.empty()) return false;

  std::vector<Handing> handings;
  kv::Batch batch{.conditions = {is_current(queue_)}};
  const kv::Timestamp now = context_.store.now();
  auto next = choice.begin();
  for (const auto& [number, request] : requests()) {
    if (request->stage != Request::Stage::waits || request->failure) continue;
    for (std::size_t i = 0; i < request->wish.messages_most && next != choice.end() &&
                            handings.size() < kTakenAtMost();
         ++i, ++next) {
      const auto& [key, row] = **next;
      const Bytes place = parse_due_key(key).place;
      const std::int64_t visibility_ms = request->wish.visibility_ms;
      const bool is_later = row.state.receives > 0;
      const kv::Timestamp due =
          Receipt::due_of_receive(now + std::chrono::milliseconds(visibility_ms), is_later);
      const MessageState state = row.state.received(visibility_ms, own_date_ms(context_));
      batch.conditions.push_back(version_is(key, row.version));
      batch.mutations.push_back({key, std::nullopt});
      if (row.state.receipt != row.version) {
        batch.mutations.push_back({changed_visibility_key(queue_, place), std::nullopt});
      }
      if (is_later) {
        batch.mutations.push_back({latest_receive_key(queue_, place), encode_due(due)});
      }
      batch.mutations.push_back({due_key(queue_, due, place), state.encode()});
      handings.push_back({number, {.place = place, .state = state, .due = due}});
    }
  }
  if (handings.empty()) return false;  // Who wanted some has gone.
  const std::vector<kv::Condition> conditions = batch.conditions;
  TRY(const auto outcome, hand_out(std::move(handings), std::move(batch)));
  if (outcome.applied) {
    const bool hears = context_.store.hears_of(queue_);
    for (std::size_t i = 1; i < conditions.size(); ++i) {
      forget(conditions[i].key);
      if (!hears) overtakers_.note_received(parse_due_key(conditions[i].key).place);
    }
  } else if (outcome.failed_condition > 0) {
    overtakers_.clear();
    visible_.clear();  // The others may be gone as well, and a look says it of all at once.
    lost_one_ = context_.clock.now();
  }
  return true;
}

// As if it had not been received. The receipt counts as little as any before it.
void StandardReceiver::put_back(std::vector<ReceivedMessage> messages) {
  const kv::Timestamp now = context_.store.now();
  for (const ReceivedMessage& one : messages) {
    Bytes key = due_key(queue_, one.due, one.place);
    kv::Batch batch{
        .conditions = {exists(mark_key(queue_)),  // It need not be current.
                       version_is(key, one.version)},
        .mutations = {{std::move(key), std::nullopt},
                      {due_key(queue_, now, one.place), one.state.put_back().encode()}}};
    if (one.state.receives > 1) {
      batch.mutations.push_back({latest_receive_key(queue_, one.place), encode_due(now)});
    }
    // If it fails, the message comes back when its visibility is over.
    (void)context_.store.execute(std::move(batch), step_deadline());
  }
}

}  // namespace keelson::api::sqs
