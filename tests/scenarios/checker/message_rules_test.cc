#include "scenarios/base/checker/messages/message_rules.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "scenarios/base/checker/messages/message_history.h"

namespace keelson::checker {
namespace {

// A history in which one thing happens after the other, a tenth of a second apart, unless begin()
// and end() are used.
class Story {
 public:
  Story& line(const std::string& text) {
    text_ += text + "\n";
    return *this;
  }
  Story& retain_for(int ms) {
    retention_ms_ = ms;
    return *this;
  }
  Story& pass(int ms) {
    now_ += ms;
    return *this;
  }
  Story& begin(const std::string& who, const std::string& what) {
    return line(
        fmt::format(R"({{"event":"invoke","process":"{}","time":{},{}}})", who, now_ += 50, what));
  }
  Story& end(const std::string& who, const std::string& told = {}) {
    return line(
        fmt::format(R"({{"event":"ok","process":"{}","time":{}{}}})", who, now_ += 50, told));
  }
  Story& lose(const std::string& who) {
    return line(fmt::format(R"({{"event":"unknown","process":"{}","time":{}}})", who, now_ += 50));
  }

  Story& send(const std::string& value, const std::string& group = {}) {
    const std::string in = group.empty() ? "" : fmt::format(R"(,"group":"{}")", group);
    return begin("s", fmt::format(R"("op":"send","value":"{}"{})", value, in)).end("s");
  }
  // One message, or none; hidden for a second.
  Story& receive(const std::string& value, const std::string& receipt, const std::string& more = {},
                 const std::string& queue = {}) {
    ask("r", queue);
    if (value.empty()) return end("r", R"(,"messages":[])");
    return end("r", "," + messages(value, receipt, more));
  }
  Story& ask(const std::string& who, const std::string& queue = {}) {
    return begin(who, fmt::format(R"("op":"receive","hidden_ms":1000{})", key(queue)));
  }
  static std::string messages(const std::string& value, const std::string& receipt,
                              const std::string& more = {}) {
    return fmt::format(R"("messages":[{{"value":"{}","receipt":"{}"{}}}])", value, receipt, more);
  }
  Story& remove(const std::string& receipt) {
    return begin("d", fmt::format(R"("op":"delete","receipt":"{}")", receipt)).end("d");
  }
  Story& hide(const std::string& receipt, int ms) {
    return begin("h", fmt::format(R"("op":"hide","receipt":"{}","hidden_ms":{})", receipt, ms))
        .end("h");
  }
  Story& find_empty(const std::string& queue = {}) {
    return begin("e", fmt::format(R"("op":"find_empty"{})", key(queue))).end("e");
  }

  MessageVerdict judged() const {
    auto history = read_messages(text_, 0, "story");
    if (history) history->retention_ms = retention_ms_;
    EXPECT_TRUE(history) << history.error().message << "\n" << text_;
    return history ? check_messages(*history) : MessageVerdict();
  }
  std::string broken() const {
    const MessageVerdict verdict = judged();
    return verdict.broken ? std::string(verdict.broken->rule) : "";
  }

 private:
  static std::string key(const std::string& queue) {
    return queue.empty() ? "" : fmt::format(R"(,"key":"{}")", queue);
  }

  std::string text_;
  int now_ = 0;
  int retention_ms_ = 0;
};

TEST(MessageRulesTest, ALifeAsItShouldBeIsCounted) {
  const MessageVerdict verdict = Story()
                                     .send("a")
                                     .receive("a", "r1")
                                     .receive("", "")
                                     .pass(1000)
                                     .receive("a", "r2")
                                     .remove("r1")
                                     .remove("r2")
                                     .find_empty()
                                     .judged();
  ASSERT_FALSE(verdict.broken) << verdict.broken->message;
  EXPECT_EQ(verdict.figures.messages, 1u);
  EXPECT_EQ(verdict.figures.deliveries, 2u);
  EXPECT_EQ(verdict.figures.received_again, 1u);
  EXPECT_EQ(verdict.figures.kept_from_others, 1u);
  EXPECT_EQ(verdict.figures.late_deletions, 1u);
  EXPECT_EQ(verdict.figures.deleted, 1u);
}

TEST(MessageRulesTest, AMessageMayVanishOnlyAfterItsRetention) {
  const auto aged = [](int ms) { return Story().retain_for(5000).send("a", "g").pass(ms); };
  EXPECT_EQ(aged(4000).find_empty().broken(), "lost");
  EXPECT_EQ(aged(5000).find_empty().broken(), "");
  EXPECT_EQ(aged(5000).send("b", "g").find_empty().broken(), "lost");
  EXPECT_EQ(aged(4000).send("b", "g").receive("b", "r1").broken(), "group");
  EXPECT_EQ(aged(5000).send("b", "g").receive("b", "r1").broken(), "");
}

TEST(MessageRulesTest, WhatNobodySentIsNotReceived) {
  EXPECT_EQ(Story().receive("a", "r1").send("a").broken(), "source");
}

TEST(MessageRulesTest, ADelayHidesFromEverybody) {
  const auto received_after = [](int ms) {
    Story story;
    story.begin("s", R"("op":"send","value":"a","hidden_ms":1000)").end("s");
    return story.pass(ms).receive("a", "r1").judged();
  };
  EXPECT_EQ(received_after(500).broken->rule, "delay");
  const MessageVerdict verdict = received_after(1000);
  EXPECT_FALSE(verdict.broken);
  EXPECT_EQ(verdict.figures.delayed, 1u);
}

TEST(MessageRulesTest, OneSendingMakesOneMessage) {
  EXPECT_EQ(Story()
                .send("a")
                .receive("a", "r1", R"(,"id":"m1")")
                .pass(2000)
                .receive("a", "r2", R"(,"id":"m2")")
                .broken(),
            "source");
}

TEST(MessageRulesTest, NobodyElseIsGivenWhatIsHidden) {
  EXPECT_EQ(Story().send("a").receive("a", "r1").receive("a", "r2").broken(), "visibility");
  EXPECT_EQ(Story().send("a").receive("a", "r1").pass(900).receive("a", "r2").broken(), "");
}

TEST(MessageRulesTest, OfOverlappingReceivesEitherMayHaveBeenFirst) {
  const auto overlapping = [](int span) {
    return Story()
        .send("a")
        .ask("x")
        .ask("y")
        .pass(span)
        .end("x", "," + Story::messages("a", "r1"))
        .end("y", "," + Story::messages("a", "r2"))
        .broken();
  };
  EXPECT_EQ(overlapping(100), "visibility");
  EXPECT_EQ(overlapping(1000), "");
}

TEST(MessageRulesTest, VisibilityIsWhatWasAskedForLast) {
  EXPECT_EQ(
      Story().send("a").receive("a", "r1").hide("r1", 5000).pass(2000).receive("a", "r2").broken(),
      "visibility");
  EXPECT_EQ(Story().send("a").receive("a", "r1").hide("r1", 0).receive("a", "r2").broken(), "");
  // Nobody knows whether the second one still counts.
  EXPECT_EQ(Story()
                .send("a")
                .receive("a", "r1")
                .hide("r1", 5000)
                .begin("h", R"("op":"hide","receipt":"r1","hidden_ms":0)")
                .lose("h")
                .receive("a", "r2")
                .broken(),
            "");
}

TEST(MessageRulesTest, WhatWasDeletedStaysDeleted) {
  EXPECT_EQ(
      Story().send("a").receive("a", "r1").remove("r1").pass(2000).receive("a", "r2").broken(),
      "deleted");
  // After the visibility has ended too, unless somebody else may have received it.
  EXPECT_EQ(
      Story().send("a").receive("a", "r1").pass(2000).remove("r1").receive("a", "r2").broken(),
      "deleted");
  EXPECT_EQ(Story()
                .send("a")
                .receive("a", "r1")
                .pass(2000)
                .ask("x")
                .lose("x")
                .remove("r1")
                .pass(2000)
                .receive("a", "r2")
                .broken(),
            "");
}

TEST(MessageRulesTest, WhatWasAcknowledgedIsNotLost) {
  EXPECT_EQ(Story().send("a").find_empty().broken(), "lost");
  EXPECT_EQ(Story().send("a").receive("a", "r1").remove("r1").find_empty().broken(), "");
  EXPECT_EQ(Story().begin("s", R"("op":"send","value":"a")").lose("s").find_empty().broken(), "");
}

TEST(MessageRulesTest, AnOlderReceiptDeletesNothing) {
  EXPECT_EQ(Story()
                .send("a")
                .receive("a", "r1")
                .pass(2000)
                .receive("a", "r2")
                .remove("r1")
                .find_empty()
                .broken(),
            "lost");
}

TEST(MessageRulesTest, CountsFollowTheReceives) {
  EXPECT_EQ(Story().send("a").receive("a", "r1", R"(,"count":2)").broken(), "count");
  EXPECT_EQ(Story().send("a").ask("x").lose("x").receive("a", "r1", R"(,"count":2)").broken(), "");
  EXPECT_EQ(Story()
                .send("a")
                .receive("a", "r1", R"(,"count":1)")
                .pass(2000)
                .receive("a", "r2", R"(,"count":1)")
                .broken(),
            "count");
}

Story with_dead_letters() {
  return Story()
      .line(R"({"event":"queue","key":"q","dead_letters":"dead","receives_max":1})")
      .begin("s", R"("op":"send","key":"q","value":"a")")
      .end("s");
}

TEST(MessageRulesTest, DeadLettersAreMovedInTime) {
  const MessageVerdict moved = with_dead_letters()
                                   .receive("a", "r1", "", "q")
                                   .pass(2000)
                                   .receive("a", "r2", "", "dead")
                                   .judged();
  EXPECT_FALSE(moved.broken) << moved.broken->message;
  EXPECT_EQ(moved.figures.dead, 1u);
  EXPECT_EQ(with_dead_letters().receive("a", "r1", "", "dead").broken(), "dead letters");
  EXPECT_EQ(with_dead_letters()
                .receive("a", "r1", "", "q")
                .pass(2000)
                .receive("a", "r2", "", "q")
                .broken(),
            "dead letters");
}

TEST(MessageRulesTest, ADeadLetterIsInOneQueue) {
  EXPECT_EQ(with_dead_letters()
                .ask("x", "q")
                .lose("x")
                .receive("a", "r1", "", "dead")
                .pass(2000)
                .receive("a", "r2", "", "q")
                .broken(),
            "dead letters");
}

TEST(MessageRulesTest, WhatWentToTheDeadLettersIsFoundThere) {
  Story story = with_dead_letters();
  story.receive("a", "r1", "", "q").pass(2000).find_empty("q");
  EXPECT_EQ(story.broken(), "");  // Nobody has looked at the others yet.
  EXPECT_EQ(story.find_empty("dead").broken(), "lost");
}

TEST(MessageRulesTest, WhatWasSentAgainMayHaveTakenMoreThanItBrought) {
  MessageHistory history;
  history.queues["q"] = {.dead_letters = "dead", .receives_max = 1};
  history.operations = {{.process = "s",
                         .queue = "q",
                         .outcome = Outcome::ok,
                         .value = "a",
                         .called = 1,
                         .returned = 2},
                        {.process = "r",
                         .queue = "q",
                         .act = MessageAct::receive,
                         .outcome = Outcome::ok,
                         .called = 3,
                         .returned = 4},
                        {.process = "r",
                         .queue = "dead",
                         .act = MessageAct::receive,
                         .outcome = Outcome::ok,
                         .received = {{.value = "a", .id = "m", .receipt = "r1"}},
                         .called = 5,
                         .returned = 6}};
  EXPECT_TRUE(check_messages(history).broken);
  history.operations[1].sendings = 2;
  EXPECT_FALSE(check_messages(history).broken);
}

TEST(MessageRulesTest, AGroupIsReceivedFromItsHead) {
  EXPECT_EQ(Story().send("a", "g").send("b", "g").receive("b", "r1").broken(), "group");
  EXPECT_EQ(Story().send("a", "g").send("b", "h").receive("b", "r1").broken(), "");
  EXPECT_EQ(Story().send("a", "g").send("b", "g").receive("a", "r1").receive("b", "r2").broken(),
            "group");
  const MessageVerdict followed = Story()
                                      .send("a", "g")
                                      .send("b", "g")
                                      .receive("a", "r1")
                                      .remove("r1")
                                      .receive("b", "r2")
                                      .judged();
  EXPECT_FALSE(followed.broken) << followed.broken->message;
  EXPECT_EQ(followed.figures.followed_in_group, 1u);
}

TEST(MessageRulesTest, ALostAnswerExcusesOnlyAHeadThatNeverComesBack) {
  Story story = with_dead_letters();
  story.begin("s", R"("op":"send","key":"q","value":"b","group":"g")").end("s");
  story.begin("s", R"("op":"send","key":"q","value":"c","group":"g")").end("s");
  story.ask("x", "q").lose("x").pass(2000).receive("c", "r1", "", "q");
  EXPECT_EQ(story.broken(), "");  // The head may be a dead letter.
  EXPECT_EQ(story.receive("b", "r2", "", "q").broken(), "group");
}

TEST(MessageRulesTest, ABatchHasItsGroupInOrder) {
  const auto batch = [](const char* first, const char* second) {
    return Story()
        .send("a", "g")
        .send("b", "g")
        .ask("r")
        .end("r", fmt::format(R"(,"messages":[{{"value":"{}","receipt":"r1"}},)"
                              R"({{"value":"{}","receipt":"r2"}}])",
                              first, second))
        .broken();
  };
  EXPECT_EQ(batch("a", "b"), "");
  EXPECT_EQ(batch("b", "a"), "group");
}

TEST(MessageRulesTest, WithoutTimesVisibilityIsNotJudged) {
  const auto history = read_messages(
      R"({"event":"invoke","process":1,"op":"send","value":"a"}
{"event":"ok","process":1}
{"event":"invoke","process":1,"op":"receive","hidden_ms":1000}
{"event":"ok","process":1,"messages":[{"value":"a","receipt":"r1"}]}
{"event":"invoke","process":1,"op":"receive","hidden_ms":1000}
{"event":"ok","process":1,"messages":[{"value":"a","receipt":"r2"}]})",
      0, "story");
  ASSERT_TRUE(history) << history.error().message;
  EXPECT_FALSE(check_messages(*history).broken);
}

}  // namespace
}  // namespace keelson::checker
