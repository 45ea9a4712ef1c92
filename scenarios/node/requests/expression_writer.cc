// Writes the terms of expressions.h, each in one of the spellings that its dialect has.
#include "scenarios/node/requests/expressions.h"

namespace keelson::scenarios::requests {

namespace {

int precedence_of(const Term& term) {
  return term.name == "OR" ? 0 : term.name == "AND" ? 1 : term.name == "NOT" ? 2 : 3;
}

}  // namespace

std::string Writer::text_of_path(const Texts& path) {
  std::string text;
  for (const std::string& step : path) {
    if (is_index(step)) {
      text += concat({"[", step, "]"});
    } else if (!dice_.one_in(4)) {
      text += when(!text.empty(), ".") + step;
    } else if (dialect_ == Dialect::partiql) {
      text += text.empty() ? quote(step) : concat({"['", step, "']"});
    } else {
      names_["#" + step] = step;
      text += concat({when(!text.empty(), "."), "#", step});
    }
  }
  return text;
}

std::string Writer::text_of_value(const Value& value) {
  if (dialect_ != Dialect::partiql) {
    const std::string name = ":v" + decimal(std::ssize(values_));
    return values_.emplace(name, json_of(value, &dice_)).first->first;
  }
  // PartiQL has no literal for binary data. An item must be a literal.
  if (is_among(value.type, "B|BS") || (!value["k"].exists() && dice_.one_in(4))) {
    parameters_.push_back(json_of(value, &dice_));
    return "?";
  }
  if (value.type == "S") return concat({"'", replaced(value.text, "'", "''"), "'"});
  if (value.type == "N") return text_of_number(value.number, &dice_);
  if (!value.text.empty()) return value.type == "NULL" ? "NULL" : value.text;
  Texts parts;
  for (const Value& part : value.parts)
    parts.push_back(when(value.type == "M", concat({"'", part.name, "': "})) + text_of_value(part));
  return replaced(value.is_set()      ? "<<@>>"
                  : value.type == "L" ? "[@]"
                                      : "{@}",
                  "@", join(parts, ", "));
}

std::string Writer::text_of_operand(const Term& parent, const Term& operand) {
  const bool has_brackets = precedence_of(operand) < precedence_of(parent) ||
                            (parent.name == "NOT" && operand.name == "NOT") ||
                            (precedence_of(parent) < 3 && dice_.one_in(4));
  return concat({when(has_brackets, "("), text_of(operand), when(has_brackets, ")")});
}

std::string Writer::text_of(const Term& term) {
  const std::string& name = term.name;
  if (name.empty()) return term.path.empty() ? text_of_value(term.value) : text_of_path(term.path);
  Texts texts;
  for (const Term& operand : term.operands) texts.push_back(text_of_operand(term, operand));
  const bool is_sql = dialect_ == Dialect::partiql && dice_.one_in(2);
  if (name == "NOT") return "NOT " + texts[0];
  if (name == "BETWEEN") return concat({texts[0], " BETWEEN ", texts[1], " AND ", texts[2]});
  if (name == "IN")
    return concat({texts[0], is_sql ? " IN [" : " IN (",
                   join({texts.begin() + 1, texts.end()}, ", "), is_sql ? "]" : ")"});
  if (is_sql && is_like(name, "attribute_*exists"))
    return concat({texts[0], " IS ", when(name == "attribute_exists", "NOT "), "MISSING"});
  if (name[0] >= 'a') return concat({name, "(", join(texts, ", "), ")"});
  return join(texts, concat({" ", is_sql && name == "<>" ? "!=" : name, " "}));
}

std::string Writer::text_of(const Update& update) {
  std::string text;
  for (const Text verb : {"REMOVE", "SET", "DELETE", "ADD"}) {
    const bool is_function = dialect_ == Dialect::partiql && is_among(verb, "ADD|DELETE");
    Texts actions;
    for (const Term& action : update) {
      if (action.name != verb) continue;
      const Term& target = action.operands[0];
      std::string& written = actions.emplace_back(text_of(target));
      if (is_function) {
        written += " = " + text_of(call(verb == "ADD" ? "set_add" : "set_delete", target,
                                        action.operands[1]));
      } else if (verb != "REMOVE") {
        written += (verb == "SET" ? " = " : " ") + text_of(action.operands[1]);
      }
    }
    if (!actions.empty())
      text += concat({" ", is_function ? "SET" : verb, " ", join(actions, ", ")});
  }
  return text;
}

std::string Writer::legacy_test(const Term& test, bool is_expected) {
  constexpr Member kOperators[] = {{"=", "EQ"},
                                   {"<>", "NE"},
                                   {"<", "LT"},
                                   {"<=", "LE"},
                                   {">", "GT"},
                                   {">=", "GE"},
                                   {"contains", "CONTAINS"},
                                   {"begins_with", "BEGINS_WITH"},
                                   {"attribute_exists", "NOT_NULL"},
                                   {"attribute_not_exists", "NULL"}};
  Text name = test.name;
  for (const auto& [modern, legacy] : kOperators) {
    if (name == modern) name = legacy;
  }
  Texts values;
  for (std::size_t i = 1; i < test.operands.size(); ++i)
    values.push_back(json_of(test.operands[i].value, &dice_));
  if (is_expected && is_among(name, "EQ|NULL") && dice_.one_in(2))
    return object(
        {{"Value", join(values, "")}, {"Exists", name == "EQ" ? dice_.maybe(2, "true") : "false"}});
  return object(
      {{"ComparisonOperator", quote(name)}, {"AttributeValueList", array_if_any(values)}});
}

void Writer::add_condition(Text member, Text legacy_member, const Term& condition) {
  if (condition.name.empty()) return;
  if (dialect_ != Dialect::legacy) return set(members_, {{member, quote(text_of(condition))}});
  Fields tests;
  for (const Term& test : precedence_of(condition) < 2 ? condition.operands : Update{condition})
    tests[test.operands[0].path[0]] = legacy_test(test, legacy_member == "Expected");
  set(members_, {{legacy_member, object_of(tests)},
                 {"ConditionalOperator", when(condition.name == "OR", quote("OR"))}});
}

void Writer::add_update(const Update& update) {
  if (update.empty()) return;
  if (dialect_ != Dialect::legacy)
    return set(members_, {{"UpdateExpression", quote(text_of(update))}});
  Fields actions;
  for (const Term& action : update) {
    const bool removes = action.name == "REMOVE";
    const std::string verb = removes                ? "DELETE"
                             : action.name == "SET" ? dice_.maybe(2, "PUT")
                                                    : action.name;
    actions[action.operands[0].path[0]] =
        object({{"Action", text_if_any(verb)},
                {"Value", removes ? "" : json_of(action.operands[1].value)}});
  }
  members_["AttributeUpdates"] = object_of(actions);
}

void Writer::add_projection(const std::vector<Texts>& paths) {
  Texts texts;
  for (const Texts& path : paths)
    texts.push_back(dialect_ == Dialect::legacy ? quote(path[0]) : text_of_path(path));
  if (dialect_ == Dialect::legacy) return set(members_, {{"AttributesToGet", array_if_any(texts)}});
  set(members_, {{"ProjectionExpression", text_if_any(join(texts, ", "))}});
}

std::string Writer::finish(Members more) const {
  Fields all = members_;
  set(all, more);
  set(all, {{"ExpressionAttributeNames", texts_if_any(names_)},
            {"ExpressionAttributeValues", when(!values_.empty(), object_of(values_))},
            {"Parameters", array_if_any(parameters_)}});
  return object_of(all);
}

}  // namespace keelson::scenarios::requests
