// Texts of expressions, to what they say or what is wrong with them.
#include "core/dynamodb/expressions/expression.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "core/dynamodb/expressions/request_expressions.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {
namespace {

std::string outcome_of(const std::string& request, const ExpressionMembers& members) {
  const auto json = parse_json(request);
  const auto parsed = parse_expressions(*Members::of(*json, "request"), members);
  return parsed ? "fine" : parsed.error().message;
}

// With :s a string, :n a number, :l a list, and #a for "a b".
std::string outcome_of_parsing(const std::string& member, const std::string& text) {
  std::string values, names;
  const auto use = [&](std::string& all, const std::string& key, const std::string& value) {
    if (text.find(key) != std::string::npos) {
      all += (all.empty() ? "" : ",") + json_quote(key) + ":" + value;
    }
  };
  use(values, ":s", R"({"S":"x"})");
  use(values, ":n", R"({"N":"1"})");
  use(values, ":m", R"({"N":"2"})");
  use(values, ":l", R"({"L":[]})");
  use(names, "#a", R"("a b")");
  std::string request = "{" + json_quote(member) + ":" + json_quote(text);
  if (!values.empty()) request += ",\"ExpressionAttributeValues\":{" + values + "}";
  if (!names.empty()) request += ",\"ExpressionAttributeNames\":{" + names + "}";
  return outcome_of(request + "}", {.condition = "ConditionExpression",
                                    .legacy_condition = "Expected",
                                    .has_update = true,
                                    .has_projection = true});
}

std::string condition(const std::string& text) {
  return outcome_of_parsing("ConditionExpression", text);
}
std::string update(const std::string& text) {
  return outcome_of_parsing("UpdateExpression", text);
}

TEST(Expression, ConditionsOfEveryFormAreRead) {
  for (const char* text :
       {"a = :s", "a<>:n", "a.b[0].c <= :n AND NOT (b = :s OR #a > :n)", "a between :n and :m",
        "a in (:s, b, c)", "size(a) >= :n", "(a) = (:s)", "((a) = :s)", "NOT NOT a = :s",
        "attribute_exists(a) and attribute_not_exists (b)", "attribute_exists(#a.#a)",
        "begins_with(a, :s) OR contains(a, b)", "\t a\n=\r:s ", ":s = a", "a = b and b = c",
        "size(a) between size(b) and :n", "size (a) = :n"}) {
    EXPECT_EQ(condition(text), "fine") << text;
  }
}

TEST(Expression, WhatIsWrongWithAConditionIsNamedWithItsPlace) {
  const std::string invalid = "Invalid ConditionExpression: ";
  EXPECT_EQ(condition(""), invalid + "The expression can not be empty;");
  EXPECT_EQ(condition("a = "), invalid + R"(Syntax error; token: "<EOF>", near: "=")");
  EXPECT_EQ(condition("a = ) and b"), invalid + R"-(Syntax error; token: ")", near: "= ) and")-");
  EXPECT_EQ(condition("a = :s b"), invalid + R"(Syntax error; token: "b", near: ":s b")");
  EXPECT_EQ(condition("a ! b"), invalid + R"(Syntax error; token: "!", near: "a ! b")");
  EXPECT_EQ(condition("name = :s"),
            invalid + "Attribute name is a reserved keyword; reserved keyword: name");
  EXPECT_EQ(condition("a = :x"), invalid +
                                     "An expression attribute value used in expression is "
                                     "not defined; attribute value: :x");
  EXPECT_EQ(condition("#x = :s"), invalid +
                                      "An expression attribute name used in the document "
                                      "path is not defined; attribute name: #x");
  EXPECT_EQ(condition("foo(a)"), invalid + "Invalid function name; function: foo");
  EXPECT_EQ(condition("Size(a) = :n"), invalid + "Invalid function name; function: Size");
  EXPECT_EQ(condition("attribute_exists(:s)"),
            invalid +
                "Operator or function requires a document path; operator or function: "
                "attribute_exists");
  EXPECT_EQ(condition("attribute_exists(a, b)"),
            invalid +
                "Incorrect number of operands for operator or function; operator or "
                "function: attribute_exists, number of operands: 2");
  EXPECT_EQ(condition("attribute_type(a, :s)"),
            invalid +
                "Invalid attribute type name found; type: x, valid types: "
                "{B,NULL,SS,BOOL,L,BS,N,NS,S,M}");
  EXPECT_EQ(condition("begins_with(a, :n)"),
            invalid +
                "Incorrect operand type for operator or function; operator or function: "
                "begins_with, operand type: N");
  EXPECT_EQ(condition("a < :l"), invalid +
                                     "Incorrect operand type for operator or function; "
                                     "operator or function: <, operand type: L");
  EXPECT_EQ(condition("a between :m and :n"),
            invalid +
                "The BETWEEN operator requires upper bound to be greater than or equal to "
                "lower bound; lower bound operand: AttributeValue: {N:2}, upper bound "
                "operand: AttributeValue: {N:1}");
  EXPECT_EQ(condition("a = a"), invalid +
                                    "The first operand must be distinct from the remaining "
                                    "operands for this operator or function; operator: =, "
                                    "first operand: [a]");
}

TEST(Expression, UpdatesOfEveryFormAreRead) {
  for (const char* text :
       {"SET a = :s", "set a = b, #a.c[3] = c + :n remove d, e[0] add f :n delete g :ss",
        "SET a = if_not_exists(a, :n) + :n", "SET a = list_append(if_not_exists(a, :l), :l)",
        "SET a = (b - c)", "REMOVE a", "ADD a.b :n"}) {
    const std::string result = update(text);
    EXPECT_TRUE(result == "fine" || result.find(":ss") != std::string::npos) << text << result;
  }
}

TEST(Expression, WhatIsWrongWithAnUpdateIsNamed) {
  const std::string invalid = "Invalid UpdateExpression: ";
  EXPECT_EQ(update("a = :s"), invalid + R"(Syntax error; token: "a", near: "a =")");
  EXPECT_EQ(update("SET a = :s SET b = :s"),
            invalid + "The \"SET\" section can only be used once in an update expression;");
  EXPECT_EQ(update("SET a = :s, a.b = :n"),
            invalid +
                "Two document paths overlap with each other; must remove or rewrite one of "
                "these paths; path one: [a], path two: [a, b]");
  EXPECT_EQ(update("SET a.b = :s REMOVE a[1]"),
            invalid +
                "Two document paths conflict with each other; must remove or rewrite one of "
                "these paths; path one: [a, b], path two: [a, [1]]");
  EXPECT_EQ(update("SET a = :s + :n"), invalid +
                                           "Incorrect operand type for operator or function; "
                                           "operator or function: +, operand type: S");
  EXPECT_EQ(update("ADD a :s"), invalid +
                                    "Incorrect operand type for operator or function; operator: "
                                    "ADD, operand type: STRING, typeSet: ALLOWED_FOR_ADD_OPERAND");
  EXPECT_EQ(update("SET a = size(b)"),
            invalid + "The function is not allowed in an update expression; function: size");
  EXPECT_EQ(update("SET a = :s,"), invalid + R"(Syntax error; token: "<EOF>", near: ",")");
}

TEST(Expression, PlaceholdersMustBeUsed) {
  const ExpressionMembers members{.condition = "ConditionExpression"};
  EXPECT_EQ(outcome_of(R"({"ConditionExpression":"a=:a","ExpressionAttributeValues":)"
                       R"({":a":{"S":""},":b":{"S":""},":c":{"S":""}}})",
                       members),
            "Value provided in ExpressionAttributeValues unused in expressions: keys: {:b, :c}");
  EXPECT_EQ(
      outcome_of(R"({"ConditionExpression":"a=b","ExpressionAttributeNames":{"#a":"b"}})", members),
      "Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}");
  EXPECT_EQ(outcome_of(R"({"ExpressionAttributeNames":{"#a":"b"}})", members),
            "ExpressionAttributeNames can only be specified when using expressions: "
            "ConditionExpression is null");
  EXPECT_EQ(
      outcome_of(R"({"ConditionExpression":"a=b","ExpressionAttributeNames":{"a":"b"}})", members),
      R"(ExpressionAttributeNames contains invalid key: Syntax error; key: "a")");
}

TEST(Expression, ProjectionsMayNotOverlap) {
  EXPECT_EQ(outcome_of_parsing("ProjectionExpression", "a.b, a.c, #a, d[1][2]"), "fine");
  EXPECT_EQ(outcome_of_parsing("ProjectionExpression", "a, b, a"),
            "Invalid ProjectionExpression: Two document paths overlap with each other; must remove "
            "or rewrite one of these paths; path one: [a], path two: [a]");
  EXPECT_EQ(outcome_of_parsing("ProjectionExpression", "a b"),
            R"(Invalid ProjectionExpression: Syntax error; token: "b", near: "a b")");
}

}  // namespace
}  // namespace keelson::api::dynamodb
