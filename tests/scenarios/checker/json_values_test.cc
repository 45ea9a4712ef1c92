// When two values of a history are equal: the table of the README, and what it says of types.
#include "scenarios/base/checker/reading/json_values.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace keelson::checker {
namespace {

std::string text(std::string_view written) {
  const auto value = parse_line(written);
  return value ? text_of(*value) : value.error().message;
}

TEST(JsonValuesTest, AValueHasOneTextHoweverItIsWritten) {
  const std::pair<const char*, const char*> kEqual[] = {
      {"1", "1.0"},
      {"1", "1e0"},
      {"1", "0.1E+1"},
      {"10", "1e1"},
      {"0", "-0"},
      {"0", "-0.0e7"},
      {"0.5", "5e-1"},
      {"0.1", "0.10000"},
      {"1e400", "10E399"},
      {"1e-400", "0.1e-399"},
      {"18446744073709551616", "18446744073709551616.0"},
      {"1000000000000000000000000000000", "1e30"},
      {"9007199254740993", "9007199254740993.0"},
      {"\"A\"", "\"\\u0041\""},
      {"\"/\"", "\"\\/\""},
      {"\"\xc3\xa9\"", "\"\\u00e9\""},
      {"{\"a\":1,\"b\":2}", "{ \"b\" : 2.0, \"a\" : 1 }"},
      {"[1,{\"a\":[2]}]", "[1.0, {\"\\u0061\": [2e0]}]"}};
  for (const auto& [one, other] : kEqual) EXPECT_EQ(text(one), text(other)) << one;
}

TEST(JsonValuesTest, WhatDiffersHasTwoTexts) {
  const std::pair<const char*, const char*> kDifferent[] = {
      {"1", "\"1\""},
      {"1", "1.0000000000000000000000001"},
      {"9007199254740993", "9007199254740992"},
      {"18446744073709551616", "18446744073709551617"},
      {"340282366920938463463374607431768211455", "\"340282366920938463463374607431768211455\""},
      {"1e400", "1e401"},
      {"1", "-1"},
      {"0", "false"},
      {"\"\"", "null"},
      {"[]", "{}"},
      {"[]", "null"},
      {"[1,2]", "[2,1]"},
      {"[null]", "[]"},
      {"{\"a\":null}", "{}"},
      {"\"a\"", "\"A\""},
      {"\"\\u0001n1\"", "1"},
      {"\"\\u0001\"", "\"\\u0001s\""},
      {"\"x\\u0001y\"", "\"xy\""}};
  for (const auto& [one, other] : kDifferent) EXPECT_NE(text(one), text(other)) << one;
}

TEST(JsonValuesTest, ATextIsAsPeopleWouldWriteIt) {
  EXPECT_EQ(text("1.50"), "1.5");
  EXPECT_EQ(text("-0.00125"), "-0.00125");
  EXPECT_EQ(text("12e3"), "12000");
  EXPECT_EQ(text("-1.5e300"), "-1.5e300");
  EXPECT_EQ(text("\"\\u0001\""), "\"\\u0001\"");
}

TEST(JsonValuesTest, WhatIsNoNumberIsNotMadeOne) {
  for (const char* const written : {"01", "1.", ".5", "+1", "1e", "-", "--1", "{1:2}"}) {
    EXPECT_TRUE(text(written).starts_with("not JSON")) << written;
  }
}

TEST(JsonValuesTest, AFieldThatAppearsTwiceIsNamed) {
  EXPECT_EQ(text("{\"value\":1,\"value\":2}"), "the field \"value\" appears twice");
  EXPECT_EQ(text("[{\"a\":{\"b\":1,\"\\u0062\":1}}]"), "the field \"b\" appears twice");
  EXPECT_EQ(text("{\"a\":{\"a\":\"a\"},\"b\":[\"a\",\"a\"]}"),
            "{\"a\":{\"a\":\"a\"},\"b\":[\"a\",\"a\"]}");
}

TEST(JsonValuesTest, ADifferenceOfTypeAloneIsTold) {
  const auto differ = [](std::string_view one, std::string_view other) {
    return differ_in_type_alone(text(one), text(other));
  };
  EXPECT_TRUE(differ("\"1\"", "1"));
  EXPECT_TRUE(differ("\"1.0\"", "1"));
  EXPECT_TRUE(differ("\"true\"", "true"));
  EXPECT_TRUE(differ("{\"a\":[\"2\"]}", "{\"a\":[2]}"));
  EXPECT_TRUE(differ("\"18446744073709551616\"", "18446744073709551616"));
  EXPECT_FALSE(differ("1", "1.0"));
  EXPECT_FALSE(differ("1", "2"));
  EXPECT_FALSE(differ("\"a\"", "\"b\""));
}

}  // namespace
}  // namespace keelson::checker
