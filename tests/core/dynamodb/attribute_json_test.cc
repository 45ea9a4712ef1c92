#include "core/dynamodb/values/attribute_json.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "core/dynamodb/values/item_record.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {
namespace {

constexpr std::string_view kEveryType =
    R"({"B":{"B":"AP8="},"BOOL":{"BOOL":false},"BS":{"BS":["","/w=="]},)"
    R"("L":{"L":[{"N":"1"},{"L":[]}]},"M":{"M":{"":{"S":""}}},"N":{"N":"-1.50"},)"
    R"("NS":{"NS":["2","1"]},"NULL":{"NULL":true},"S":{"S":"\u00e4 \" \u0000"},)"
    R"("SS":{"SS":["b","a"]}})";

std::string read_as(const std::string& json) {
  const auto value = parse_attribute_value(*parse_json(json, 200));
  if (!value) return value.error().message;
  return boost::json::serialize(to_json(*value));
}

TEST(AttributeJson, EveryTypeComesBackFromJsonAndFromTheStore) {
  const auto item = parse_attribute_map(*parse_json(kEveryType), "Item");
  ASSERT_TRUE(item);
  const std::string json = boost::json::serialize(to_json(*item));
  EXPECT_EQ(json.find("-1.50"), std::string::npos);
  EXPECT_EQ(*parse_attribute_map(*parse_json(json), "Item"), *item);
  std::string text;
  append_json(text, *item);
  EXPECT_EQ(text, json);
  const Bytes record = encode_item(*item);
  EXPECT_EQ(*decode_item(record), *item);
  EXPECT_EQ(*size_of_record(record.substr(0, 16)), size_of(*item));
  for (std::size_t size = 0; size < record.size(); ++size) {
    EXPECT_FALSE(decode_item(BytesView(record).substr(0, size)));
  }
}

TEST(AttributeJson, WhatIsNoValueIsRefusedInDynamoDbsWords) {
  EXPECT_EQ(
      read_as("{}"),
      "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes");
  EXPECT_EQ(read_as(R"({"S":"a","N":"1"})"),
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of "
            "the supported datatypes");
  EXPECT_EQ(read_as(R"({"S":"a","N":null})"), R"({"S":"a"})");
  EXPECT_EQ(read_as(R"({"N":1})"), R"(The value of "N" must be a string)");
  EXPECT_EQ(read_as(R"({"N":"x"})"), "The parameter cannot be converted to a numeric value: x");
  EXPECT_EQ(read_as(R"({"B":"?"})"), R"(The value of "B" must be base64)");
  EXPECT_EQ(read_as(R"({"NULL":false})"),
            "One or more parameter values were invalid: Null attribute value types must have the "
            "value of true");
  EXPECT_EQ(read_as(R"({"SS":[]})"),
            "One or more parameter values were invalid: An string set  may not be empty");
  EXPECT_EQ(read_as(R"({"NS":["1","1.0"]})"),
            "One or more parameter values were invalid: Input collection [\"1\",\"1.0\"] contains "
            "duplicates.");
}

TEST(AttributeJson, DocumentsHave32LevelsAtMost) {
  const auto nested = [](int levels) {
    std::string json = R"({"S":"x"})";
    for (int i = 1; i < levels; ++i) json = R"({"L":[)" + json + "]}";
    return json;
  };
  EXPECT_EQ(read_as(nested(32)), nested(32));
  EXPECT_EQ(read_as(nested(33)), "Nesting Levels have exceeded supported limits");
}

}  // namespace
}  // namespace keelson::api::dynamodb
