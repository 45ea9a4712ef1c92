// Tested by tests/core/sqs/receive_test.cc.
#include "core/sqs/receiving/queue_receiver.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/knob.h"
#include "core/sqs/store/message_rows.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

// What one read may bring of messages.
constexpr Knob<std::size_t> kReadOctetsMax{"sqs.queue_receiver.read_octets_max", 2 << 20, 1};
// Time of versions may go at half the rate of this node's clock.
constexpr Duration kWaitGrain = std::chrono::milliseconds(1);
// Where no replica of this node says that something was written.
constexpr Duration kLooksWhenDeafAfter = std::chrono::seconds(1);

// A lost message stays hidden, as if its consumer had failed. In a FIFO queue it is put back, and
// unless its loss is accepted, so is the rest of its group.
Outcome<std::optional<std::vector<ReceivedMessage>>> without_damaged(
    QueueStore& store, const Queue& queue, std::vector<ReceivedMessage> messages,
    std::vector<ReceivedMessage>& to_put_back, Deadline deadline) {
  std::map<Bytes, Bytes> stops;  // Each group stops at this place.
  for (const ReceivedMessage& one : messages) {
    if (one.message_version != kVersionOfDamagedRow) continue;
    const Outcome<bool> may_pass = may_pass_lost(store, queue, one.place, deadline);
    if (!may_pass || !*may_pass) stops.emplace(one.place.substr(0, kGroupOctets), one.place);
  }
  std::erase_if(messages, [&](const ReceivedMessage& one) {
    const auto stop = stops.empty() ? stops.end() : stops.find(one.place.substr(0, kGroupOctets));
    const bool is_withheld = one.message_version == kVersionOfDamagedRow ||
                             (stop != stops.end() && one.place > stop->second);
    if (is_withheld && queue.is_fifo()) to_put_back.push_back(one);
    return is_withheld;
  });
  if (stops.empty() || !messages.empty()) return std::optional(std::move(messages));
  return internal_failure(stopped_at_message(stops.begin()->second));
}

// An empty answer would hide the messages that wait behind a lost one.
Outcome<void> check_no_group_is_blocked(QueueStore& store, const Queue& queue, Deadline deadline) {
  const Bytes* const known = store.blocking_losses().find(queue.content);
  if (known == nullptr) return {};
  const Bytes place = *known;
  TRY(const auto rows, store.get_around_lost({message_key(queue, place)}, deadline));
  TRY(const bool may_pass, may_pass_lost(store, queue, place, deadline));
  if (rows[0] && is_lost_row(*rows[0]) && !may_pass)
    return internal_failure(stopped_at_message(place));
  store.blocking_losses().erase(queue.content);
  return {};
}

// For a request that messages are being taken for, or were: they may be hidden by now.
Refusal may_be_received(const std::string& why) {
  return internal_failure("Messages may have been received, and be hidden for a while: " + why);
}

}  // namespace

// A request among the others, for as long as its fiber lives.
class QueueReceiver::Joined {
 public:
  Joined(QueueReceiver& owner, const ReceiveWish& wish)
      : request(owner.context_.scheduler), owner_(owner), number_(owner.next_request_++) {
    request.wish = wish;
    owner_.requests_.emplace(number_, &request);
    owner_.has_heard_ = true;
    owner_.heard_.notify_all();
  }
  ~Joined() {
    owner_.requests_.erase(number_);
    if (request.stage == Request::Stage::done && !was_answered) {
      std::move(request.handed.begin(), request.handed.end(),
                std::back_inserter(owner_.left_behind_));
    }
    owner_.heard_.notify_all();
  }
  Joined(const Joined&) = delete;
  Joined& operator=(const Joined&) = delete;

  Request request;
  bool was_answered = false;

 private:
  QueueReceiver& owner_;
  const std::uint64_t number_;
};

QueueReceiver::QueueReceiver(const Context& context, Queue queue)
    : context_(context),
      queue_(std::move(queue)),
      heard_(context.scheduler),
      fibers_(context.scheduler) {}

QueueReceiver::~QueueReceiver() {
  fibers_.stop();
}

Deadline QueueReceiver::step_deadline() const {
  return Deadline::in(context_.clock, context_.options.action_time);
}

// --- a request ---

Outcome<std::optional<std::vector<ReceivedMessage>>> QueueReceiver::receive(const ReceiveWish& wish,
                                                                            Deadline deadline) {
  using Stage = Request::Stage;
  if (is_outdated_) return std::optional<std::vector<ReceivedMessage>>();
  const Instant waits_until = context_.clock.now() + wish.wait;
  Joined joined(*this, wish);
  Request& request = joined.request;
  if (!is_running_) {
    is_running_ = true;
    fibers_.spawn("sqs receiver", [this] { run(); });
  }
  ReadMessages read;
  while (true) {
    if (request.stage != Stage::waits) {
      const auto done = read_messages(request, read, deadline);
      if (!done) return may_be_received(done.error().message);
    }
    // It may have come while messages were read: nobody knows then whether they were taken.
    if (request.failure) return *request.failure;
    if (request.stage == Stage::done) {
      // It counts as received: whoever is not given it has to know that this may be so.
      if (has_lost_one(request, read) && !is_content_gone(deadline)) {
        return may_be_received("another client deleted a message before it was received");
      }
      joined.was_answered = true;
      return without_damaged(context_.store, queue_, with_messages(std::move(request.handed), read),
                             left_behind_, deadline);
    }
    // What is being taken for it was there before the queue changed, if it can be had.
    const bool waits = request.stage == Stage::waits;
    if (is_outdated_ && waits) return std::optional<std::vector<ReceivedMessage>>();
    const Instant now = context_.clock.now();
    const bool may_end = waits && request.was_looked_for;
    if (may_end && (is_ending_ || now >= waits_until)) {
      request.stage = Stage::done;  // It must be handed nothing during the check.
      TRY(check_no_group_is_blocked(context_.store, queue_, deadline));
      return std::optional(std::vector<ReceivedMessage>());
    }
    if (now >= deadline.at) {
      if (!waits) return may_be_received("the time is over");
      return Refusal{ErrorType::service_unavailable, "The messages could not be read in time."};
    }
    (void)request.changed.wait(may_end ? std::min(deadline, Deadline{waits_until}) : deadline);
  }
}

// While the messages are taken, mostly: they stay as they were sent. Which ones the request is
// handed may change meanwhile.
Outcome<void> QueueReceiver::read_messages(Request& request, ReadMessages& read,
                                           Deadline deadline) {
  while (true) {
    std::vector<Bytes> places, keys;
    std::size_t octets = 0;
    for (const ReceivedMessage& one : request.handed) {
      if (read.contains(one.place)) continue;
      octets += one.state.octets;
      if (octets > kReadOctetsMax() && !keys.empty()) break;
      places.push_back(one.place);
      keys.push_back(message_key(queue_, one.place));
    }
    if (keys.empty()) return {};
    TRY(const auto rows, read_message_rows(context_.store, keys, deadline));
    for (std::size_t i = 0; i < rows.size(); ++i) {
      auto& message = read[places[i]];
      if (!rows[i]) continue;
      const bool is_damaged = rows[i]->version == kVersionOfDamagedRow;
      auto decoded = is_damaged ? Message() : Message::decode(rows[i]->value);
      if (!decoded) return internal_failure(decoded.error().message);
      message.emplace(*std::move(decoded), rows[i]->version);
    }
  }
}

bool QueueReceiver::has_lost_one(const Request& request, const ReadMessages& read) {
  return std::any_of(request.handed.begin(), request.handed.end(),
                     [&](const ReceivedMessage& one) { return !read.at(one.place); });
}

// A receiver is also outdated when a setting changes, or when the mark's shard leaves its group.
bool QueueReceiver::is_content_gone(Deadline deadline) {
  if (!is_outdated_) return false;
  const auto mark = context_.store.get({mark_key(queue_)}, deadline);
  return mark && !mark->front();
}

std::vector<ReceivedMessage> QueueReceiver::with_messages(std::vector<ReceivedMessage> handed,
                                                          const ReadMessages& read) {
  std::vector<ReceivedMessage> found;
  for (ReceivedMessage& one : handed) {
    const auto& message = read.at(one.place);
    if (!message) continue;  // Purged as it was received.
    one.message = message->first;
    one.message_version = message->second;
    found.push_back(std::move(one));
  }
  return found;
}

// --- the fiber that looks for messages ---

void QueueReceiver::run() {
  while (!is_outdated_) {
    if (!left_behind_.empty()) put_back(std::exchange(left_behind_, {}));
    if (requests_.empty() && left_behind_.empty()) break;
    has_heard_ = false;
    next_due_ms_ = INT64_MAX;
    const std::uint64_t before = next_request_;
    if (messages_wanted() > 0) {
      const Outcome<bool> goes_on = take();
      if (goes_on && *goes_on) continue;
      const Outcome<void> is_sure = goes_on ? check_queue() : Outcome<void>(goes_on.error());
      if (!is_sure) fail_requests(before, is_sure.error());
    }
    answer_who_was_looked_for(before);
    wait_for_messages();
  }
  if (!left_behind_.empty()) put_back(std::exchange(left_behind_, {}));
  is_running_ = false;
}

// Whoever is handed a message knows that there is the queue, as that is a condition of it. Whoever
// is told that there is none has to know it, too.
Outcome<void> QueueReceiver::check_queue() {
  TRY(const auto mark, context_.store.get({mark_key(queue_)}, step_deadline()));
  if (!mark[0] || mark[0]->version != queue_.version) become_outdated();
  return {};
}

void QueueReceiver::fail_requests(std::uint64_t before, const Refusal& refusal) {
  for (const auto& [number, request] : requests_) {
    if (request->stage == Request::Stage::done || number >= before) continue;
    request->failure = refusal;
    request->changed.notify_all();
  }
}

void QueueReceiver::answer_who_was_looked_for(std::uint64_t before) {
  for (const auto& [number, request] : requests_) {
    if (number >= before || request->was_looked_for) continue;
    request->was_looked_for = true;
    request->changed.notify_all();
  }
}

void QueueReceiver::wait_for_messages() {
  while (!has_heard_ && !is_outdated_ && !requests_.empty() && left_behind_.empty()) {
    Deadline deadline = Deadline::never();
    if (next_due_ms_ != INT64_MAX) {
      const std::int64_t left_ms = next_due_ms_ - context_.store.now_ms();
      if (left_ms <= 0) return;
      deadline = Deadline::in(context_.clock, std::chrono::milliseconds(left_ms) + kWaitGrain);
    }
    // No event tells of a lost leader, so even a node that hears wakes up to check.
    const bool was_deaf = !context_.store.hears_of(queue_);
    const Deadline check = Deadline::in(context_.clock, kLooksWhenDeafAfter);
    if (heard_.wait(std::min(deadline, check))) continue;
    // The next look brings the time of whoever leads, if that of this node is behind.
    if (deadline <= check || was_deaf || !context_.store.hears_of(queue_)) return;
  }
}

std::size_t QueueReceiver::messages_wanted() const {
  std::size_t wanted = 0;
  for (const auto& [number, request] : requests_) {
    if (request->stage == Request::Stage::waits && !request->failure) {
      wanted += request->wish.messages_most;
    }
  }
  return wanted;
}

Outcome<kv::BatchOutcome> QueueReceiver::hand_out(std::vector<Handing> handings, kv::Batch batch) {
  keeps_dead_letters_ = false;  // Their queue may exist again at the next look.
  using Stage = Request::Stage;
  std::map<std::uint64_t, std::vector<ReceivedMessage>> by_request;
  for (Handing& handing : handings) {
    by_request[handing.request].push_back(std::move(handing.message));
  }
  for (const auto& [number, messages] : by_request) {
    const auto request = requests_.find(number);
    CHECK(request != requests_.end());
    request->second->handed = messages;
    request->second->stage = Stage::is_handed;
    request->second->changed.notify_all();
  }
  auto outcome = context_.store.execute(std::move(batch), step_deadline());
  const bool was_applied = outcome && outcome->applied;
  for (auto& [number, messages] : by_request) {
    for (ReceivedMessage& message : messages) {
      message.version = was_applied ? outcome->version : 0;
      if (was_applied) message.state.receipt = outcome->version;
      if (message.state.first_received_ms == 0) {
        message.state.first_received_ms = kv::ms_of(kv::Timestamp(message.version));
      }
    }
    const auto request = requests_.find(number);
    if (request == requests_.end()) {
      if (was_applied)
        std::move(messages.begin(), messages.end(), std::back_inserter(left_behind_));
      continue;
    }
    request->second->handed = was_applied ? std::move(messages) : std::vector<ReceivedMessage>();
    request->second->stage = was_applied ? Stage::done : Stage::waits;
    // A request that came during this look must also learn that its messages may be taken.
    if (!outcome && outcome.error().type == ErrorType::internal_failure) {
      request->second->failure = outcome.error();
    }
    request->second->changed.notify_all();
  }
  if (outcome && !outcome->applied && outcome->failed_condition == 0) become_outdated();
  return outcome;
}

void QueueReceiver::become_outdated() {
  is_outdated_ = true;
  context_.store.forget(queue_.name);
  for (const auto& [number, request] : requests_) request->changed.notify_all();
  heard_.notify_all();
}

OverRules QueueReceiver::over_rules() const {
  return OverRules(queue_, ages_.guess_at(context_.store.now_ms()), keeps_dead_letters_);
}

Outcome<bool> QueueReceiver::set_aside_or_keep(std::vector<MovedMessage> over) {
  OverRules rules(queue_, context_.store.now_ms());
  if (std::ranges::any_of(over, [&](const auto& one) { return rules.has_expired(one.state); })) {
    TRY(ages_, context_.store.ages_of_messages(context_.clock, step_deadline()));
    rules = OverRules(queue_, ages_);
  }
  TRY(const SettingAside done,
      set_aside(context_, queue_, rules, std::move(over), step_deadline()));
  if (done == SettingAside::queue_has_changed) become_outdated();
  keeps_dead_letters_ = keeps_dead_letters_ || done == SettingAside::there_is_nowhere_to_go;
  return true;
}

// --- what it hears ---

void QueueReceiver::on_write(BytesView key, const kv::VersionedValue* value) {
  CHECK(key.size() > kKindAt);
  if (key[kKindAt] == 'm') {
    // What this node's replica learns late is no news.
    if (value == nullptr || value->version > queue_.version) become_outdated();
    return;
  }
  const std::int64_t next_due_before = next_due_ms_;
  note_write(key, value);
  if (key[kKindAt] != 'i' || value == nullptr) return;
  const std::int64_t due_ms = kv::ms_of(parse_due_key(key).due);
  wake_at(due_ms);
  if (due_ms <= context_.store.now_ms()) {
    has_heard_ = true;
  } else if (next_due_ms_ == next_due_before) {
    return;  // The fiber that waits has its timer.
  }
  heard_.notify_all();
}

void QueueReceiver::on_replaced() {
  forget_rows();
  has_heard_ = true;
  heard_.notify_all();
}

void QueueReceiver::end_waits() {
  is_ending_ = true;
  for (const auto& [number, request] : requests_) request->changed.notify_all();
}

}  // namespace keelson::api::sqs
