// Tested by tests/tools/gtest/test_cluster.py.
#include "scenarios/node/clients/item_request.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cctype>

#include "core/base/check.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kItemCondition = "ConditionExpression";

void add_item_values(const ItemValues& values, boost::json::object& json) {
  for (const auto& [name, value] : values) {
    boost::json::object typed;
    typed[value.type] = value.text;
    if (value.type == "BOOL") typed[value.type] = value.text == "true";
    if (json.emplace(name, typed).first->value().as_object() != typed)
      misuse(fmt::format("the expressions of one request give '{}' two values", name));
  }
}

void add_attribute_names(const std::string& expression, boost::json::object& names) {
  for (std::size_t at = expression.find('#'); at != std::string::npos;
       at = expression.find('#', at + 1)) {
    std::size_t end = at + 1;
    while (std::isalnum(expression[end] & 0xff) != 0 || expression[end] == '_') ++end;
    names[expression.substr(at, end - at)] = expression.substr(at + 1, end - at - 1);
  }
}

std::string say_item_values(const ItemValues& values) {
  std::string text;
  for (const auto& [name, value] : values)
    text += fmt::format("{}{}={}", text.empty() ? " {" : ", ", name, value.text);
  return text.empty() ? text : text + "}";
}

}  // namespace

ItemValue ItemValue::of_digits(std::string digits) {
  ItemValue number(0);
  number.text = std::move(digits);
  return number;
}

ItemRequest ItemRequest::put(const std::string& table, const ItemValues& item,
                             const ItemExpression& condition) {
  return {"Put", table, item, {{kItemCondition, condition}}};
}

ItemRequest ItemRequest::update(const std::string& table, const ItemKey& key,
                                const ItemExpression& change, const ItemExpression& condition) {
  return {"Update", table, key.values, {{"UpdateExpression", change}, {kItemCondition, condition}}};
}

ItemRequest ItemRequest::erase(const std::string& table, const ItemKey& key,
                               const ItemExpression& condition) {
  return {"Delete", table, key.values, {{kItemCondition, condition}}};
}

ItemRequest ItemRequest::check(const std::string& table, const ItemKey& key,
                               const ItemExpression& condition) {
  return {"ConditionCheck", table, key.values, {{kItemCondition, condition}}};
}

boost::json::object ItemRequest::to_json() const {
  boost::json::object json;
  json["TableName"] = table;
  if (!values.empty())
    add_item_values(values, json[action == "Put" ? "Item" : "Key"].emplace_object());
  boost::json::object names;
  boost::json::object operands;
  for (const auto& [member, expression] : expressions) {
    if (!expression.text.empty()) json[member] = expression.text;
    add_attribute_names(expression.text, names);
    add_item_values(expression.values, operands);
  }
  if (!names.empty()) json["ExpressionAttributeNames"] = names;
  if (!operands.empty()) json["ExpressionAttributeValues"] = operands;
  return json;
}

std::string ItemRequest::to_text() const {
  std::string text = table + say_item_values(values);
  for (const auto& [member, expression] : expressions) {
    if (expression.text.empty()) continue;
    text += (member == kItemCondition ? ", if " : ", ") + expression.text +
            say_item_values(expression.values);
  }
  return text;
}

}  // namespace keelson::scenarios
