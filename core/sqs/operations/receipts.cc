// Tested by tests/core/sqs/messages_test.cc and fifo_test.cc.
#include "core/sqs/operations/receipts.h"

#include <algorithm>
#include <boost/json.hpp>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "core/base/check.h"
#include "core/sqs/operations/batch_entries.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_metrics.h"
#include "core/sqs/store/queue_policy.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

constexpr std::int64_t kVisibilitySecondsMax = 43'200;

// A message whose receipt still counts, and where it is.
struct Held {
  Bytes row_key;  // Of its MessageState.
  MessageState state;
  kv::Condition condition;  // That it is still there, and nobody has received it since.
  bool has_changed_visibility = false;
};

// Where the rows 'v' and 'l' and the receipt itself say that a message may be.
struct Whereabouts {
  std::vector<Bytes> row_keys;
  bool has_changed_visibility = false;

  bool operator==(const Whereabouts&) const = default;
};

// Deletes messages, or hides them for another time.
class Receipting {
 public:
  enum class Deed { remove, hide };

  Receipting(const Context& context, const Call& call, Deed deed, bool is_batch)
      : context_(context), call_(call), deed_(deed), is_batch_(is_batch) {}

  Outcome<std::vector<EntryAnswer>> run(const std::vector<Members>& entries) {
    TRY(const std::string name, queue_name_of(call_));
    for (const Members& entry : entries) {
      asked_.push_back(parse(entry));
      // An entry that is no entry fails the whole request, before anything is done.
      const Outcome<Asked>& asked = asked_.back();
      if (!asked && asked.error().type == ErrorType::malformed_request) return asked.error();
    }
    done_.assign(asked_.size(), false);
    bool may_guess = deed_ == Deed::remove;
    bool is_confirmed = false;  // The queue may come from a cache, and a round checks it.
    while (context_.clock.now() < call_.deadline.at) {
      TRY(const Queue queue, find_queue(context_, call_, name, call_.deadline));
      auto before = std::pair(asked_, done_);
      const std::vector<std::size_t> numbers = next_round(queue);
      if (numbers.empty() && is_confirmed) return answers();
      std::vector<std::optional<Held>> held;
      if (may_guess && can_guess(queue, numbers)) {
        for (const std::size_t i : numbers) held.push_back(guess(queue, asked_[i]->receipt));
      } else if (!numbers.empty()) {
        TRY(held, look(queue, numbers));
      }
      TRY(const auto outcome, carry_out(queue, numbers, held));
      is_confirmed = outcome.applied || outcome.failed_condition != 0;
      if (!is_confirmed) {
        context_.store.forget(name);
        std::tie(asked_, done_) = std::move(before);
      }
      // The guess was wrong, or somebody was faster: now with a look.
      may_guess = may_guess && outcome.applied;
    }
    return Refusal{ErrorType::service_unavailable, "The messages are too busy; try again."};
  }

 private:
  struct Asked {
    std::string handle;
    Receipt receipt;
    std::int64_t visibility_ms = 0;
  };

  Outcome<Asked> parse(const Members& entry) const {
    TRY(const std::string handle, entry.required_text("ReceiptHandle"));
    Asked asked{.handle = handle, .receipt = {}};
    if (deed_ == Deed::hide) {
      if (!is_batch_ && !entry.has("VisibilityTimeout")) {
        return missing_parameter("VisibilityTimeout");
      }
      TRY(const auto seconds, entry.number("VisibilityTimeout", 0, kVisibilitySecondsMax, 0));
      asked.visibility_ms = 1000 * seconds;
    }
    auto receipt = Receipt::parse(handle);
    if (!receipt) return invalid_receipt(handle);
    asked.receipt = *std::move(receipt);
    return asked;
  }

  // Those that are not done, each message once.
  std::vector<std::size_t> next_round(const Queue& queue) {
    std::vector<std::size_t> numbers;
    std::set<Bytes> places;
    for (std::size_t i = 0; i < asked_.size(); ++i) {
      if (!asked_[i] || done_[i]) continue;
      const Receipt& receipt = asked_[i]->receipt;
      if (!receipt.is_of(queue) || (receipt.place.size() > 16) != queue.is_fifo()) {
        asked_[i] = receipt_of_another_queue(asked_[i]->handle);
      } else if (receipt.content != queue.content) {
        note_gone(i);  // Purged.
      } else if (places.insert(receipt.place).second) {
        numbers.push_back(i);
      }
    }
    return numbers;
  }

  // A receipt of a FIFO queue must not count any more once its time is over.
  bool can_guess(const Queue& queue, const std::vector<std::size_t>& numbers) const {
    return !queue.is_fifo() || std::all_of(numbers.begin(), numbers.end(), [this](std::size_t i) {
      // This node's time may still be behind that of the receive.
      const Receipt& receipt = asked_[i]->receipt;
      const kv::Timestamp now = std::max(context_.store.now(), kv::Timestamp(receipt.version));
      return kv::ms_of(now) < kv::ms_of(receipt.due);
    });
  }

  // Where the receive has put it, as it was then.
  static Held guess(const Queue& queue, const Receipt& receipt) {
    Bytes key = queue.is_fifo() ? ordered_key(queue, receipt.place)
                                : due_key(queue, receipt.due, receipt.place);
    kv::Condition condition = version_is(key, receipt.version);
    return {.row_key = std::move(key), .state = {}, .condition = std::move(condition)};
  }

  Outcome<std::vector<std::optional<Held>>> look(const Queue& queue,
                                                 const std::vector<std::size_t>& numbers) {
    return queue.is_fifo() ? look_in_order(queue, numbers) : look_where_due(queue, numbers);
  }

  Outcome<std::vector<Whereabouts>> find_where_due(const Queue& queue,
                                                   const std::vector<std::size_t>& numbers) {
    std::vector<Bytes> keys;
    for (const std::size_t i : numbers) {
      const Bytes& place = asked_[i]->receipt.place;
      keys.push_back(changed_visibility_key(queue, place));
      keys.push_back(latest_receive_key(queue, place));
    }
    TRY(const auto rows, context_.store.get(std::move(keys), call_.deadline));
    std::vector<Whereabouts> all;
    for (std::size_t n = 0; n < numbers.size(); ++n) {
      const Receipt& receipt = asked_[numbers[n]]->receipt;
      Whereabouts one{.row_keys = {due_key(queue, receipt.due, receipt.place)},
                      .has_changed_visibility = rows[2 * n].has_value()};
      for (const auto& row : {rows[2 * n], rows[2 * n + 1]}) {
        if (!row || row->value.size() != 8) continue;
        const kv::Timestamp due(read_u64(row->value));
        if (due != receipt.due) one.row_keys.push_back(due_key(queue, due, receipt.place));
      }
      all.push_back(std::move(one));
    }
    return all;
  }

  Outcome<std::vector<std::optional<Held>>> look_where_due(
      const Queue& queue, const std::vector<std::size_t>& numbers) {
    TRY(auto whereabouts, find_where_due(queue, numbers));
    while (true) {
      TRY(auto held, look_at(queue, numbers, whereabouts));
      if (std::ranges::all_of(held, [](const auto& one) { return one.has_value(); })) return held;
      // A message that another request has moved between the two reads is not gone.
      TRY(auto again, find_where_due(queue, numbers));
      if (again == whereabouts) return held;
      whereabouts = std::move(again);
    }
  }

  Outcome<std::vector<std::optional<Held>>> look_at(const Queue& queue,
                                                    const std::vector<std::size_t>& numbers,
                                                    const std::vector<Whereabouts>& whereabouts) {
    std::vector<Bytes> keys;
    for (const Whereabouts& one : whereabouts) {
      keys.insert(keys.end(), one.row_keys.begin(), one.row_keys.end());
    }
    TRY(const auto rows, context_.store.get(keys, call_.deadline));
    std::vector<std::optional<Held>> held(numbers.size());
    std::size_t at = 0;
    for (std::size_t n = 0; n < numbers.size(); ++n) {
      // A message has one row; the others were its.
      for (const std::size_t end = at + whereabouts[n].row_keys.size(); at < end; ++at) {
        if (!rows[at]) continue;
        TRY(held[n], held_by(queue, numbers[n], keys[at], *rows[at]));
        if (held[n]) held[n]->has_changed_visibility = whereabouts[n].has_changed_visibility;
      }
    }
    return held;
  }

  Outcome<std::vector<std::optional<Held>>> look_in_order(const Queue& queue,
                                                          const std::vector<std::size_t>& numbers) {
    std::vector<Bytes> keys;
    for (const std::size_t i : numbers) {
      keys.push_back(ordered_key(queue, asked_[i]->receipt.place));
    }
    TRY(const auto rows, context_.store.get(keys, call_.deadline));
    std::vector<std::optional<Held>> held(numbers.size());
    for (std::size_t n = 0; n < numbers.size(); ++n) {
      if (!rows[n]) continue;
      TRY(held[n], held_by(queue, numbers[n], keys[n], *rows[n]));
      const std::int64_t now_ms = context_.store.now_ms();
      const bool is_over = held[n] && now_ms >= visible_at_ms(context_, held[n]->state,
                                                              rows[n]->version, call_.deadline);
      if (held[n] && !is_over) continue;
      held[n].reset();
      asked_[numbers[n]] = expired(asked_[numbers[n]]->handle);
    }
    return held;
  }

  // Returns nothing if a later receipt has replaced this one. Only the latest one deletes; on a
  // standard queue any may change the visibility, as AWS documents it.
  Outcome<std::optional<Held>> held_by(const Queue& queue, std::size_t i, const Bytes& key,
                                       const kv::VersionedValue& row) const {
    const auto state = MessageState::decode(row.value, row.version);
    if (!state) return internal_failure(state.error().message);
    const bool any_counts = deed_ == Deed::hide && !queue.is_fifo();
    if (state->receives == 0 || (state->receipt != asked_[i]->receipt.version && !any_counts)) {
      return std::optional<Held>();
    }
    return std::optional(
        Held{.row_key = key, .state = *state, .condition = version_is(key, row.version)});
  }

  Refusal expired(const std::string& handle) const {
    return {is_batch_ ? ErrorType::receipt_handle_is_invalid : ErrorType::invalid_parameter_value,
            "Value " + handle +
                " for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired."};
  }

  // Nothing is left to delete; and nothing is there that could be hidden.
  void note_gone(std::size_t i) {
    done_[i] = true;
    if (deed_ == Deed::remove) return;
    // Workers look for these words, and go on.
    asked_[i] = Refusal{
        is_batch_ ? ErrorType::receipt_handle_is_invalid : ErrorType::invalid_parameter_value,
        "Value " + asked_[i]->handle +
            " for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not "
            "available for visibility timeout change."};
  }

  Outcome<kv::BatchOutcome> carry_out(const Queue& queue, const std::vector<std::size_t>& numbers,
                                      const std::vector<std::optional<Held>>& held) {
    kv::Batch batch{.conditions = {is_current(queue)}};
    const kv::Timestamp now = context_.store.now();
    std::vector<std::size_t> carried_out;
    for (std::size_t n = 0; n < numbers.size(); ++n) {
      const std::size_t i = numbers[n];
      if (!asked_[i]) continue;  // Its receipt has expired.
      if (!held[n]) {
        note_gone(i);
        continue;
      }
      if (deed_ == Deed::hide && kv::ms_of(now) > last_time_to_hide(*asked_[i])) {
        asked_[i] = invalid_parameter("Value " + std::to_string(asked_[i]->visibility_ms / 1000) +
                                      " for parameter VisibilityTimeout is invalid. Reason: Total "
                                      "VisibilityTimeout for the message is beyond the limit "
                                      "[43200 seconds].");
        continue;
      }
      batch.conditions.push_back(held[n]->condition);
      if (deed_ == Deed::remove) {
        add_removal(queue, asked_[i]->receipt, *held[n], batch);
      } else {
        add_hiding(queue, {held[n]->row_key, asked_[i]->receipt.place, held[n]->state}, now,
                   asked_[i]->visibility_ms, batch);
      }
      carried_out.push_back(i);
    }
    if (carried_out.empty()) {
      TRY(const Queue current, read_queue(context_, call_, queue.name));
      return kv::BatchOutcome{.applied = current.version == queue.version};
    }
    TRY(auto outcome, context_.store.execute(std::move(batch), call_.deadline));
    for (const std::size_t i : carried_out) done_[i] = outcome.applied;
    if (outcome.applied && deed_ == Deed::remove) {
      context_.metrics.note_deleted(queue.name, carried_out.size());
    }
    return outcome;
  }

  // A receive hides its message for twelve hours at most, with all changes of its visibility.
  std::int64_t last_time_to_hide(const Asked& asked) const {
    return context_.store.end_of_wait(asked.receipt.version,
                                      1000 * kVisibilitySecondsMax - asked.visibility_ms,
                                      context_.clock, call_.deadline);
  }

  static void add_removal(const Queue& queue, const Receipt& receipt, const Held& held,
                          kv::Batch& batch) {
    auto& mutations = batch.mutations;
    mutations.push_back({held.row_key, std::nullopt});
    mutations.push_back({message_key(queue, receipt.place), std::nullopt});
    if (held.has_changed_visibility) {
      mutations.push_back({changed_visibility_key(queue, receipt.place), std::nullopt});
    }
    if (!queue.is_fifo()) {
      if (!receipt.is_of_later_receive()) return;
      mutations.push_back({latest_receive_key(queue, receipt.place), std::nullopt});
      return;
    }
    // The next message of the group may be handed out now. What comes later is found then.
    const Bytes group = receipt.place.substr(0, kGroupOctets);
    mutations.push_back({due_key(queue, receipt.due, group), std::nullopt});
    mutations.push_back({due_key(queue, kv::Timestamp(), group), Bytes()});
  }

  std::vector<EntryAnswer> answers() const {
    std::vector<EntryAnswer> answers;
    for (const auto& asked : asked_) {
      answers.push_back(asked ? EntryAnswer(boost::json::object()) : EntryAnswer(asked.error()));
    }
    return answers;
  }

  const Context& context_;
  const Call& call_;
  const Deed deed_;
  const bool is_batch_;
  std::vector<Outcome<Asked>> asked_;  // By entry.
  std::vector<bool> done_;
};

}  // namespace

Answer change_message_visibility(const Context& context, const Call& call) {
  Receipting hiding(context, call, Receipting::Deed::hide, /*is_batch=*/false);
  return answer_single(call, [&](const auto& entries) { return hiding.run(entries); });
}

Answer change_message_visibility_batch(const Context& context, const Call& call) {
  Receipting hiding(context, call, Receipting::Deed::hide, /*is_batch=*/true);
  return answer_batch(call, [&](const auto& entries) { return hiding.run(entries); });
}

Answer delete_message(const Context& context, const Call& call) {
  Receipting removal(context, call, Receipting::Deed::remove, /*is_batch=*/false);
  return answer_single(call, [&](const auto& entries) { return removal.run(entries); });
}

Answer delete_message_batch(const Context& context, const Call& call) {
  Receipting removal(context, call, Receipting::Deed::remove, /*is_batch=*/true);
  return answer_batch(call, [&](const auto& entries) { return removal.run(entries); });
}

}  // namespace keelson::api::sqs
