// Tested by tests/scenarios/node/oracles/missed_messages_test.cc.
#include "scenarios/node/oracles/missed_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace keelson::scenarios {

namespace {

// The times are places in the order of the history's events.
struct MessageLife {
  std::string group;
  std::uint64_t first_sent = checker::kNever;  // The message cannot be there before.
  std::uint64_t visible = checker::kNever;     // The message is there from then on.
  std::uint64_t first_asked = 0;               // The receive that first got it began then.
  std::uint64_t deleted = checker::kNever;
};

std::map<std::string, MessageLife> lives_in(const checker::MessageHistory& history,
                                            const std::string& queue) {
  std::map<std::string, MessageLife> lives;
  std::map<std::string, std::string> value_of_receipt;
  for (const checker::MessageOperation& each : history.operations) {
    if (each.queue != queue) continue;
    const bool is_done = each.outcome == checker::Outcome::ok;
    if (each.act == checker::MessageAct::send) {
      MessageLife& life = lives[each.value];
      life.group = each.group;
      life.first_sent = std::min(life.first_sent, each.called);
      if (is_done && each.hidden_ms == 0) life.visible = std::min(life.visible, each.returned);
    }
    for (const checker::ReceivedMessage& message : each.received) {
      value_of_receipt[message.receipt] = message.value;
      if (message.count == 1) lives[message.value].first_asked = each.called;
    }
    if (each.act == checker::MessageAct::remove && is_done) {
      MessageLife& life = lives[value_of_receipt[each.receipt]];
      life.deleted = std::min(life.deleted, each.returned);
    }
  }
  return lives;
}

bool was_there_for(const checker::MessageOperation& receive, const MessageLife& life,
                   const std::map<std::string, MessageLife>& lives) {
  const auto may_block = [&](const auto& each) {
    const MessageLife& other = each.second;
    return &other != &life && other.group == life.group && other.first_sent < life.visible &&
           other.deleted > receive.called && other.first_asked < life.first_asked;
  };
  return life.visible < receive.called && life.first_asked > receive.returned &&
         (life.group.empty() || std::ranges::none_of(lives, may_block));
}

}  // namespace

Misses find_misses(const checker::MessageHistory& history, const std::string& queue) {
  const auto is_receive = [&](const checker::MessageOperation& each) {
    return each.queue == queue && each.act == checker::MessageAct::receive;
  };
  const auto doubtful = std::ranges::find_if(history.operations, [&](const auto& each) {
    if (!is_receive(each) || each.outcome == checker::Outcome::fail) return false;
    return each.outcome == checker::Outcome::unknown || each.sendings > 1;
  });
  const std::uint64_t end =
      doubtful == history.operations.end() ? checker::kNever : doubtful->called;
  const std::map<std::string, MessageLife> lives = lives_in(history, queue);
  Misses misses;
  for (const checker::MessageOperation& each : history.operations) {
    if (!is_receive(each) || each.outcome != checker::Outcome::ok) continue;
    if (!each.received.empty() || each.returned >= end) continue;
    ++misses.checked;
    for (const auto& [value, life] : lives) {
      if (!was_there_for(each, life, lives)) continue;
      misses.first = fmt::format("{}, although \"{}\" was there", checker::describe(each), value);
      return misses;
    }
  }
  return misses;
}

}  // namespace keelson::scenarios
