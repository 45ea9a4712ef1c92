#include "tools/show/timeline_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "scenarios/node/storms/catalogue.h"

namespace keelson::show {
namespace {

struct Watched {
  Timeline timeline;
  scenarios::RunResult result;
};

Watched record(std::string_view scenario, std::uint64_t seed) {
  TimelineBuilder builder;
  scenarios::RunOptions options;
  builder.attach(options);
  sim::Choices choices(seed);
  Watched run;
  run.result = run_scenario(*scenarios::find_scenario(scenario), choices, options);
  run.timeline = builder.take();
  return run;
}

// Of a run that has most of what can go wrong.
const Watched& a_storm() {
  static const Watched run = record("swarm", 3);
  return run;
}

TEST(TimelineBuilder, TheRunIsTheSameWhetherItIsWatchedOrNot) {
  for (const auto& [scenario, seed] : {std::pair("leader_probe", 7), {"swarm", 3},
                                       {"one_way_partition", 2}, {"cross_group_cycle", 5},
                                       {"lost_disks", 1}, {"canary", 4}}) {
    sim::Choices choices(static_cast<std::uint64_t>(seed));
    const auto plain = run_scenario(*scenarios::find_scenario(scenario), choices);
    const Watched watched = record(scenario, static_cast<std::uint64_t>(seed));
    EXPECT_EQ(watched.result.digest, plain.digest) << scenario;
    EXPECT_EQ(watched.result.events, plain.events) << scenario;
  }
}

TEST(TimelineBuilder, NodesAndClientsHaveTheirNames) {
  const Timeline& timeline = a_storm().timeline;
  ASSERT_GT(timeline.machines.size(), 4u);
  EXPECT_EQ(timeline.machines[0].name, "world");
  EXPECT_EQ(timeline.machines[1].name, "n1");
  EXPECT_TRUE(timeline.machines[1].is_node);
  EXPECT_FALSE(timeline.machines.back().is_node);
}

TEST(TimelineBuilder, MessagesAreReceivedAfterTheyWereSentOrLost) {
  std::set<MessageKind> kinds;
  std::size_t received = 0;
  std::size_t lost = 0;
  for (const Message& message : a_storm().timeline.messages) {
    kinds.insert(message.kind);
    if (message.received != kNever) {
      ++received;
      EXPECT_GT(message.received, message.sent);
      EXPECT_EQ(message.lost, kNever);
    }
    if (message.lost != kNever) {
      ++lost;
      EXPECT_GE(message.lost, message.sent);
    }
    EXPECT_NE(message.from, message.to);
  }
  EXPECT_GT(received, 10 * lost);
  EXPECT_GT(lost, 0u);
  for (const MessageKind kind :
       {MessageKind::heartbeat, MessageKind::append, MessageKind::append_reply, MessageKind::vote,
        MessageKind::vote_reply, MessageKind::pre_vote, MessageKind::session, MessageKind::http}) {
    EXPECT_TRUE(kinds.contains(kind)) << name_of(kind);
  }
}

TEST(TimelineBuilder, EveryTermHasItsLeaderAndIndexesOnlyGrowInOneLife) {
  std::map<std::pair<std::int32_t, std::uint64_t>, std::set<std::uint32_t>> leaders;
  std::map<std::pair<std::uint32_t, std::int32_t>, State> latest;
  for (const State& state : a_storm().timeline.states) {
    if (state.role == State::Role::leader) leaders[{state.group, state.term}].insert(state.machine);
    State& before = latest[{state.machine, state.group}];
    if (before.role > State::Role::starting && state.role > State::Role::starting) {
      EXPECT_GE(state.at, before.at);
      EXPECT_GE(state.term, before.term);
      EXPECT_GE(state.commit, before.commit);
      EXPECT_GE(state.applied, before.applied);
    }
    if (state.role > State::Role::starting) {
      EXPECT_LE(state.applied, state.commit);
      EXPECT_LE(state.commit, state.last);
    }
    if (state.role == State::Role::leader) {
      EXPECT_EQ(state.leader, state.machine);
    }
    before = state;
  }
  EXPECT_GT(leaders.size(), 1u);
  for (const auto& [term, who] : leaders) EXPECT_EQ(who.size(), 1u);
}

TEST(TimelineBuilder, LeadersHaveVotedForThemselves) {
  std::size_t seen = 0;
  for (const State& state : a_storm().timeline.states) {
    if (state.role != State::Role::leader || state.vote == 0) continue;
    ++seen;
    EXPECT_EQ(state.vote, state.machine);
  }
  EXPECT_GT(seen, 0u);
}

TEST(TimelineBuilder, OperationsEndWithTheirAnswers) {
  const Timeline& timeline = a_storm().timeline;
  std::set<std::string> outcomes;
  std::set<std::string> answers;
  for (const Operation& operation : timeline.operations) {
    outcomes.insert(timeline.texts.all()[operation.outcome]);
    answers.insert(timeline.texts.all()[operation.answer]);
    if (operation.returned != kNever) {
      EXPECT_GE(operation.returned, operation.called);
    }
    EXPECT_TRUE(timeline.machines.at(operation.node).is_node);
  }
  EXPECT_THAT(outcomes, testing::IsSupersetOf({"ok", "unknown"}));
  EXPECT_THAT(answers, testing::IsSupersetOf({"200", "503"}));
}

// Of a run: what was asked by those whose words begin like this, and how it ended.
std::map<std::string, std::set<std::string>> asked(const Timeline& timeline,
                                                   std::string_view beginning) {
  std::map<std::string, std::set<std::string>> found;
  const std::vector<std::string>& texts = timeline.texts.all();
  for (const Operation& operation : timeline.operations) {
    if (!texts[operation.what].starts_with(beginning)) continue;
    EXPECT_TRUE(timeline.machines.at(operation.node).is_node);
    found[texts[operation.what]].insert(texts[operation.outcome] + ": " + texts[operation.answer]);
  }
  return found;
}

TEST(TimelineBuilder, RequestsOfEveryS3ClientAreOperations) {
  const Timeline timeline = record("s3_full", 5).timeline;
  EXPECT_THAT(asked(timeline, "PUT /bucket-full")["PUT /bucket-full"],
              testing::Contains("ok: 200"));
  EXPECT_GT(asked(timeline, "GET /bucket-full?list-type=2").size(), 1u);
  EXPECT_GT(asked(timeline, "POST /bucket-full/").size(), 1u);
  for (const Operation& operation : timeline.operations) {
    const std::string& what = timeline.texts.all()[operation.what];
    EXPECT_TRUE(timeline.machines.at(operation.node).is_node) << what;
    const bool is_order = what.starts_with("operator: ");
    EXPECT_EQ(timeline.machines.at(operation.client).is_node, is_order) << what;
  }
}

TEST(TimelineBuilder, TransactionsAreOperationsOfTheNodesThatTheirClientsLiveIn) {
  const Timeline timeline = record("cross_group_cycle", 5).timeline;
  std::set<std::string> ends;
  for (const auto& [what, how] : asked(timeline, "")) {
    if (what.ends_with(" the ring")) ends.insert(how.begin(), how.end());
  }
  EXPECT_THAT(ends, testing::IsSupersetOf({"ok: done", "fail: "}));
  for (const Operation& operation : timeline.operations) {
    const bool is_transaction = timeline.texts.all()[operation.what].ends_with(" the ring");
    EXPECT_TRUE(!is_transaction || operation.client == operation.node);
  }
}

TEST(TimelineBuilder, WhatOperatorsAskForAreOperations) {
  // One run need not have both ends.
  std::set<std::string> ends;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    for (const auto& [what, how] : asked(record("transfer", seed).timeline, "operator: hands g")) {
      ends.insert(how.begin(), how.end());
    }
  }
  EXPECT_THAT(ends, testing::IsSupersetOf({"ok: done", "unknown: its process ended"}));
  const auto changed = asked(record("membership_change", 5).timeline, "operator: learner added");
  EXPECT_FALSE(changed.empty());
  EXPECT_FALSE(asked(record("split_under_load", 5).timeline, "operator: split a shard").empty());
}

TEST(TimelineBuilder, CutsBeginAndEndAndNothingIsReceivedMeanwhile) {
  const Timeline timeline = record("leader_probe", 17).timeline;
  ASSERT_FALSE(timeline.links.empty());
  std::size_t stopped = 0;
  for (const LinkTrouble& cut : timeline.links) {
    if (cut.clogged_by != 0) continue;
    const std::int64_t end = cut.end == kNever ? timeline.end : cut.end;
    EXPECT_GE(end, cut.begin);
    for (const Message& message : timeline.messages) {
      if (message.from != cut.from || message.to != cut.to) continue;
      const bool is_within = message.sent > cut.begin && message.sent < end;
      if (!is_within) continue;
      ++stopped;
      EXPECT_TRUE(message.received == kNever || message.received >= end)
          << timeline.texts.all()[message.text];
    }
  }
  EXPECT_GT(stopped, 0u);
}

TEST(TimelineBuilder, AMessageIsAsLateAsTheNetworkHasMadeIt) {
  // The canary's machines read at once, and its links take at most half a millisecond.
  std::size_t late = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    const Watched run = record("canary", seed);
    for (const Message& message : run.timeline.messages) {
      if (message.received == kNever) continue;
      late += message.late_by > 0 ? 1 : 0;
      const std::int64_t usual = message.received - message.sent - message.late_by;
      EXPECT_THAT(usual, testing::AllOf(testing::Gt(0), testing::Le(500'000))) << seed;
    }
  }
  EXPECT_GT(late, 0u);
}

TEST(TimelineBuilder, TheEndOfTheRunIsNobodysDeath) {
  const Timeline& timeline = a_storm().timeline;
  for (const Event& event : timeline.events) {
    const bool is_kill = timeline.texts.all()[event.text] == "killed";
    EXPECT_FALSE(is_kill && event.at == timeline.end);
  }
  for (const Message& message : timeline.messages) EXPECT_NE(message.lost, timeline.end);
  // A run that is over in the middle of things, too.
  const Timeline canary = record("canary", 4).timeline;
  for (const Message& message : canary.messages) EXPECT_NE(message.lost, canary.end);
  for (const Operation& operation : timeline.operations) {
    const bool is_kill = timeline.texts.all()[operation.answer] == "its process ended";
    EXPECT_FALSE(is_kill && operation.returned == timeline.end);
  }
}

}  // namespace
}  // namespace keelson::show
