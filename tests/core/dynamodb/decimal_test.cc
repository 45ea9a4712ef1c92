#include "core/dynamodb/values/decimal.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace keelson::api::dynamodb {
namespace {

std::string shown(const std::string& text) {
  const auto number = Decimal::parse(text);
  return number ? number->to_string() : "error";
}

std::string sum(const std::string& a, const std::string& b) {
  const auto result = add(*Decimal::parse(a), *Decimal::parse(b));
  return result ? result->to_string() : "error";
}

TEST(Decimal, IsShownWithoutExponentOrPadding) {
  EXPECT_EQ(shown("0"), "0");
  EXPECT_EQ(shown("-0.000"), "0");
  EXPECT_EQ(shown("+007.50"), "7.5");
  EXPECT_EQ(shown(".5"), "0.5");
  EXPECT_EQ(shown("5."), "5");
  EXPECT_EQ(shown("1.2E+3"), "1200");
  EXPECT_EQ(shown("-12e-4"), "-0.0012");
  EXPECT_EQ(shown("1e125"), "1" + std::string(125, '0'));
  EXPECT_EQ(shown("1e-130"), "0." + std::string(129, '0') + "1");
  EXPECT_EQ(shown("0e99999999999"), "0");
}

TEST(Decimal, RefusesWhatItCannotHoldExactly) {
  for (const char* text : {"", "-", "+", ".", "e1", "1e", "1e+", "1x", " 1", "1 ", "0x1", "NaN",
                           "Infinity", "1,5", "--1"}) {
    EXPECT_EQ(shown(text), "error") << text;
  }
  EXPECT_EQ(shown(std::string(38, '9')), std::string(38, '9'));
  EXPECT_EQ(shown(std::string(39, '9')), "error");
  EXPECT_EQ(shown(std::string(38, '9') + "000"), std::string(38, '9') + "000");
  EXPECT_EQ(shown("9.9e125").size(), 126u);
  EXPECT_EQ(shown("1e126"), "error");
  EXPECT_EQ(shown("9e-131"), "error");
  EXPECT_EQ(shown("1e99999999999"), "error");
}

TEST(Decimal, AddsExactlyOrNotAtAll) {
  EXPECT_EQ(sum("0.1", "0.2"), "0.3");
  EXPECT_EQ(sum("999", "1"), "1000");
  EXPECT_EQ(sum("1000", "-1"), "999");
  EXPECT_EQ(sum("-5", "5"), "0");
  EXPECT_EQ(sum("-5", "3"), "-2");
  EXPECT_EQ(sum("3", "-5"), "-2");
  EXPECT_EQ(sum("1e37", "1"), "1" + std::string(36, '0') + "1");
  EXPECT_EQ(sum("1e38", "-1"), std::string(38, '9'));
  EXPECT_EQ(sum("1e38", "1"), "error");
  EXPECT_EQ(sum("1e125", "1e-130"), "error");
  EXPECT_EQ(sum("9e125", "1e125"), "error");
  EXPECT_EQ(sum("7", "0"), "7");
}

TEST(Decimal, OctetsSortAsNumbersDo) {
  std::vector<std::string> texts = {"-9.9e125", "-100",
                                    "-99.5",    "-99",
                                    "-1.5",     "-1",
                                    "-0.5",     "-1e-130",
                                    "0",        "1e-130",
                                    "0.05",     "0.5",
                                    "0.51",     "1",
                                    "1.5",      "9",
                                    "10",       "99",
                                    "99.5",     "100",
                                    "101",      "12345678901234567890123456789012345678",
                                    "9.9e125"};
  std::vector<Bytes> keys;
  for (const std::string& text : texts) {
    Bytes key;
    Decimal::parse(text)->append_to(key);
    keys.push_back(key);
    BytesView rest = key;
    EXPECT_EQ(Decimal::take_from(rest)->to_string(), shown(text));
    EXPECT_TRUE(rest.empty());
    for (std::size_t size = 0; size < key.size(); ++size) {
      BytesView cut = BytesView(key).substr(0, size);
      EXPECT_FALSE(Decimal::take_from(cut)) << text;
    }
  }
  EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
  for (std::size_t i = 1; i < texts.size(); ++i) {
    EXPECT_LT(*Decimal::parse(texts[i - 1]), *Decimal::parse(texts[i]));
  }
}

TEST(Decimal, CountsBytesAsDynamoDbDoes) {
  const auto size = [](const std::string& text) { return Decimal::parse(text)->size_in_item(); };
  EXPECT_EQ(size("0"), 1u);
  EXPECT_EQ(size("7"), 2u);
  EXPECT_EQ(size("-7"), 3u);
  EXPECT_EQ(size("1234"), 3u);
  EXPECT_EQ(size("123.4"), 4u);
  EXPECT_EQ(size("0.001"), 2u);
  EXPECT_EQ(size("1e100"), 2u);
  EXPECT_EQ(size(std::string(38, '9')), 20u);
}

}  // namespace
}  // namespace keelson::api::dynamodb
