#include "scenarios/node/oracles/event_history.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {
namespace {

// A put, its deletion, and a second put whose answer was lost and which a read has seen.
EventHistory sound_event_history() {
  const std::string put = "ObjectCreated:Put";
  const std::string remove = "ObjectRemoved:Delete";
  return {
      .changes = {{put, "a", Outcome::ok, {1, 2}},
                  {remove, "r1", Outcome::ok, {3, 4}},
                  {remove, "r2", Outcome::ok, {5, 6}},
                  {put, "b", Outcome::unknown, {7, 8}}},
      .reads = {{"b", {20, 21}}},
      .events = {{put, "a", "a", "1", 12}, {remove, "r1", "", "2", 11}, {put, "b", "b", "4", 10}}};
}

TEST(EventHistoryTest, EachKindOfFaultIsNamed) {
  const std::pair<std::string, void (*)(EventHistory&)> table[] = {
      {"", [](EventHistory&) {}},
      {"",
       [](EventHistory& h) {
         h.changes[1] = {h.changes[1].name, ""};
       }},
      {"twice", [](EventHistory& h) { h.events.push_back(h.events[0]); }},
      {"missing", [](EventHistory& h) { h.events.erase(h.events.begin()); }},
      {"missing", [](EventHistory& h) { h.events.erase(h.events.begin() + 1); }},
      {"surplus", [](EventHistory& h) { h.changes[3].outcome = Outcome::fail; }},
      {"order", [](EventHistory& h) { h.events[2].sequencer = "0"; }},
      {"replay", [](EventHistory& h) { h.events.pop_back(); }},
      {"replay", [](EventHistory& h) { h.reads[0].etag = ""; }},
      {"replay",
       [](EventHistory& h) {
         h.events.push_back({h.events[1].name, "r2", "", "3", 9});
       }},
  };
  for (const auto& [expected, spoil] : table) {
    EventHistory history = sound_event_history();
    spoil(history);
    const auto complaint = history.check().value_or(EventHistory::Complaint());
    EXPECT_EQ(complaint.kind, expected) << complaint.message;
  }
}

TEST(EventHistoryTest, AnExpiredEventExcusesOnlyItsOwnChange) {
  EventHistory history = sound_event_history();
  const auto kind = [&] { return history.check().value_or(EventHistory::Complaint()).kind; };
  history.changes[0].may_have_expired = true;
  history.events.erase(history.events.begin());
  history.reads.push_back({"a", {2, 3}});
  EXPECT_EQ(kind(), "");
  history.reads.back().span = {5, 6};
  EXPECT_EQ(kind(), "replay");
  history.changes[3].outcome = Outcome::ok;
  history.events.pop_back();
  EXPECT_EQ(kind(), "missing");
}

}  // namespace
}  // namespace keelson::scenarios
