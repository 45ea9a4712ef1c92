// Tested by tests/scenarios/node/oracles/log_clock_test.cc.
#include "scenarios/node/oracles/log_clock.h"

#include <algorithm>

#include "core/kv/command.h"
#include "core/kv/spread.h"
#include "core/raft/epoch.h"

namespace keelson::scenarios {

namespace {

std::optional<Bytes> key_of_mark(const kv::Command& command, const std::string& mark) {
  const auto* const batch = std::get_if<kv::Batch>(&command);
  const auto* const prepare = std::get_if<kv::Prepare>(&command);
  if (batch == nullptr && prepare == nullptr) return std::nullopt;
  for (const kv::Mutation& each : batch != nullptr ? batch->mutations : prepare->mutations) {
    if (each.value && each.value->find(mark) != Bytes::npos) return each.key;
  }
  return std::nullopt;
}

}  // namespace

void LogClock::on_applied(GroupId group, const raft::Entry& entry) {
  Last& last = last_[group];
  if (entry.index <= last.index) return;
  last.index = entry.index;
  has_recovered_ |= raft::epoch_of(entry.term) != raft::Epoch();
  if (entry.kind != raft::EntryKind::command) return;
  const auto stamped = kv::decode_command(entry.data);
  if (!stamped) return;
  if (const auto* const raise = std::get_if<kv::RaiseCeiling>(&stamped->command)) {
    ceiling_ = std::max(ceiling_ + raise->step, raise->at_least);
    return;
  }
  last.at = stamped->stamp.at;
  std::erase_if(marks_, [&](const auto& mark) {
    if (entry.data.find(mark.second) == Bytes::npos) return false;
    places_.emplace(mark.first, Place{group, key_of_mark(stamped->command, mark.second)});
    return true;
  });
  // Each step of a move may come again, as late as can be, so only its first entry counts.
  if (const auto* const fence = std::get_if<kv::FenceRange>(&stamped->command))
    moves_.emplace(fence->move, Move{.range = fence->range, .source = group, .fenced_at = last.at});
  const auto* const own = std::get_if<kv::OwnRange>(&stamped->command);
  const auto move = own == nullptr ? moves_.end() : moves_.find(own->move);
  if (move == moves_.end() || move->second.target) return;
  move->second.target = group;
  move->second.left_at = last_.at(move->second.source).at;
}

bool LogClock::may_be_anywhere(const Place& place) const {
  const Bytes spread = place.key.value_or("").substr(0, kv::nth_spread(0).size());
  const auto cuts = [&](const Bytes& key) { return key != spread && key.starts_with(spread); };
  return has_recovered_ || std::ranges::any_of(moves_, [&](const auto& each) {
           return cuts(each.second.range.from) || cuts(each.second.range.to);
         });
}

std::pair<kv::Timestamp, kv::Timestamp> LogClock::span_of_groups() const {
  const auto [first, last] =
      std::ranges::minmax_element(last_, {}, [](const auto& each) { return each.second.at; });
  return {first->second.at, last->second.at};
}

const LogClock::Move* LogClock::latest_move(const Place& place) const {
  const auto found = std::find_if(moves_.rbegin(), moves_.rend(), [&](const auto& each) {
    return place.key && each.second.range.contains(*place.key);
  });
  return found == moves_.rend() ? nullptr : &found->second;
}

std::int64_t LogClock::now_ms(const std::string& queue) const {
  const Place& place = places_.at(queue);
  if (may_be_anywhere(place)) return ms_of(span_of_groups().second);
  const Move* const move = latest_move(place);
  if (move == nullptr) return ms_of(last_.at(place.first_group).at);
  return ms_of(std::max(move->left_at, last_.at(move->target.value_or(move->source)).at));
}

std::int64_t LogClock::latest_read_ms(const std::string& queue) const {
  return std::max(now_ms(queue), ms_of(ceiling_));
}

// The source's log goes on after the fence, and may run ahead of the target's.
std::int64_t LogClock::earliest_ms(const std::string& queue) const {
  if (may_be_anywhere(places_.at(queue))) return ms_of(span_of_groups().first);
  const Move* const move = latest_move(places_.at(queue));
  if (move == nullptr) return now_ms(queue);
  return ms_of(move->target ? last_.at(*move->target).at : move->fenced_at);
}

}  // namespace keelson::scenarios
