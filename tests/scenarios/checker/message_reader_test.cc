#include "scenarios/base/checker/messages/message_history.h"

#include <gtest/gtest.h>

namespace keelson::checker {
namespace {

constexpr const char* kSent = R"({"event":"invoke","process":"s","op":"send","value":"a","time":5}
{"event":"ok","process":"s","id":"m1","time":7}
)";

std::string complaint(const std::string& text) {
  const auto history = read_messages(text, 0, "h");
  return history ? "" : history.error().message;
}

TEST(MessageReaderTest, AnOperationHasWhatItsTwoLinesSay) {
  const auto history = read_messages(kSent, 100, "h");
  ASSERT_TRUE(history) << history.error().message;
  ASSERT_EQ(history->operations.size(), 1u);
  const MessageOperation& send = history->operations.front();
  EXPECT_EQ(send.act, MessageAct::send);
  EXPECT_EQ(send.value, "a");
  EXPECT_EQ(send.id, "m1");
  EXPECT_EQ(send.called_ms, 5);
  EXPECT_EQ(send.returned_ms, 107);
  EXPECT_EQ(describe(send), "process s sent a at the queue (lines 1 and 2)");
}

TEST(MessageReaderTest, WhatIsWrongIsNamedWithItsLine) {
  const std::string receive = R"({"event":"invoke","process":"r","op":"receive","hidden_ms":1})";
  EXPECT_EQ(complaint("{"), "h:1: not JSON: incomplete JSON");
  EXPECT_EQ(complaint("\n[]"), "h:2: a line should be a JSON object");
  EXPECT_EQ(complaint(R"({"event":"end"})"),
            "h:1: \"event\" should be queue, invoke, ok, fail or unknown, not \"end\"");
  EXPECT_EQ(complaint(R"({"event":"ok","process":"r"})"),
            "h:1: process r has nothing under way that could end");
  EXPECT_EQ(complaint(receive + "\n" + receive),
            "h:2: process r invokes while its operation of line 1 has not ended: one at a time");
  EXPECT_EQ(complaint(receive + "\n" + R"({"event":"ok","process":"r"})"),
            "h:2: the answer of receive needs \"messages\": [] if there were none");
  EXPECT_EQ(complaint(R"({"event":"invoke","process":"r","op":"receive"})"),
            "h:1: \"hidden_ms\" is missing");
  EXPECT_EQ(complaint(R"({"event":"invoke","process":"r","op":"delete","receipt":"r1"})"),
            "h: line 1: no receive returned the receipt \"r1\"");
  EXPECT_EQ(complaint(std::string(kSent) + kSent),
            "h:3: \"a\" was sent in line 1 already: without a group, the checker cannot tell the "
            "two messages apart");
  EXPECT_EQ(complaint(R"({"event":"queue","key":"q","dead_letters":"d"})"),
            "h:1: \"dead_letters\" and \"receives_max\", of at least 1, belong together");
  EXPECT_EQ(complaint(""), "h: there is no operation in it");
}

TEST(MessageReaderTest, PlainQueuesAreToldApart) {
  EXPECT_TRUE(speaks_of_messages(kSent));
  EXPECT_TRUE(speaks_of_messages("\n{\"event\":\"queue\",\"key\":\"q\"}\n"));
  EXPECT_FALSE(speaks_of_messages(R"({"event":"invoke","process":1,"op":"enqueue","value":1})"));
  EXPECT_FALSE(speaks_of_messages("nonsense"));
  EXPECT_FALSE(speaks_of_messages(""));
}

}  // namespace
}  // namespace keelson::checker
