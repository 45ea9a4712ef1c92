// Tested by tests/scenarios/node/oracles/register_history_test.cc.
#include "scenarios/node/oracles/register_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

std::size_t RegisterHistory::begin_write(std::optional<std::string> value, sim::TrueTime now) {
  writes_.push_back({std::move(value), {now}});
  return writes_.size() - 1;
}

void RegisterHistory::end_write(std::size_t write, Outcome outcome, sim::TrueTime now) {
  writes_[write].outcome = outcome;
  if (outcome == Outcome::ok) writes_[write].span.end = now;
}

std::optional<std::string> RegisterHistory::check(const MayUndo& may_undo,
                                                  bool has_torn_versions) const {
  const auto name = [](const std::string& value) { return value.empty() ? "nothing" : value; };
  for (const Read& read : reads_) {
    const auto is_doubtful = [&](const Write& write) {
      return may_undo && may_undo(write.span, read.span.end);
    };
    const Write* certain = &writes_.front();  // The latest write that the read cannot miss.
    const Write* last = certain;
    const Write* previous = certain;
    for (const Write& write : writes_) {
      if (write.outcome == Outcome::fail) continue;
      if (is_doubtful(write)) {
        if (has_torn_versions && write.span.begin <= read.span.end) certain = previous;
      } else if (write.span.end <= read.span.begin) {
        previous = std::exchange(last, &write);
        certain = last;
      }
    }
    const auto explains = [&](const Write& write) {
      if (write.outcome == Outcome::fail || write.span.begin > read.span.end) return false;
      if (&write != certain && write.span.end <= certain->span.begin) return false;
      return read.value.empty() ? write.value == "" || is_doubtful(write)
                                : write.value.value_or(read.value) == read.value;
    };
    if (std::ranges::any_of(writes_, explains)) continue;
    return fmt::format("a read at {} found {}, but the write of {} was acknowledged at {}",
                       say(read.span.begin), name(read.value), name(certain->value.value_or("?")),
                       say(certain->span.end));
  }
  return std::nullopt;
}

void DeliveryLedger::note_send(const std::string& name, Outcome outcome, TimeSpan span) {
  if (outcome == Outcome::unknown) span.end = sim::TrueTime::end();
  const bool is_new = sends_.emplace(name, Send{outcome, span}).second;
  CHECK(is_new);
}

void DeliveryLedger::excuse(const std::function<bool(TimeSpan)>& is_excused) {
  for (auto& [name, send] : sends_) send.is_excused = send.is_excused || is_excused(send.span);
}

std::optional<std::string> DeliveryLedger::surplus() const {
  for (const auto& [name, ids] : messages_) {
    const auto send = sends_.find(name);
    if (send == sends_.end()) return name + " arrived, but was never sent";
    if (send->second.is_excused) continue;
    if (send->second.outcome == Outcome::fail) return name + " arrived, but was refused";
    if (ids.size() > 1) return fmt::format("{} arrived as {} messages", name, ids.size());
  }
  return std::nullopt;
}

std::optional<std::string> DeliveryLedger::missing() const {
  for (const auto& [name, send] : sends_) {
    if (send.outcome == Outcome::ok && !send.is_excused && !messages_.contains(name)) return name;
  }
  return std::nullopt;
}

}  // namespace keelson::scenarios
