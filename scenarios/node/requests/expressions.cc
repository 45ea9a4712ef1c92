// Draws, evaluates and writes expressions.
#include "scenarios/node/requests/expressions.h"

#include <algorithm>

namespace keelson::scenarios::requests {

namespace {

// Prefers a path that the item has.
Term draw_path(Dice& dice, Dialect dialect, const Value& item) {
  while (true) {
    const bool is_nested = dialect != Dialect::legacy && dice.one_in(3);
    Term term = path_term(replaced(
        dice.one_of(is_nested ? "l.0|l.1|l.2|l.3|l.0.n|m.n|m.s|m.ss|m.l|m.l.0" : kAttributes), ".",
        "|"));
    if (item.at(term.path).exists() || dice.one_in(2)) return term;
  }
}

bool overlaps(const Texts& path, const std::vector<Texts>& others) {
  for (const Texts& other : others) {
    const auto ends = std::mismatch(path.begin(), path.end(), other.begin(), other.end());
    if (ends.first == path.end() || ends.second == other.end()) return true;
  }
  return false;
}

Term draw_test(Dice& dice, Dialect dialect, const Value& item) {
  constexpr Text kOrders = "=|<>|<|<=|>|>=|BETWEEN|IN";
  const Term left = draw_path(dice, dialect, item);
  Value right = item.at(left.path);
  if (!right.exists() || dice.one_in(2))
    right = draw_value(dice, draw_type(dice, left.path.back()));
  switch (dice.below(dialect == Dialect::legacy ? 6 : 9)) {
    case 0:
      return call(dice.one_of("attribute_exists|attribute_not_exists"), left);
    case 1:
      if (!right.parts.empty()) right = Value(right.parts.back());
      return call("contains", left,
                  value_term(dice.one_in(3) ? draw_value(dice, dice.one_of("S|B|N")) : right));
    case 2: {
      const Term prefix = value_term(draw_value(dice, dice.one_of("S|B")));
      return call("begins_with", dice.one_in(3) ? left : path_term(dice.one_of("s|b")), prefix);
    }
    case 6:
      return call("attribute_type", left, value_term({"S", right.type}));
    case 7: {
      const Value size{"N", "", dice.number("0|1|2|3") * kUnit};
      return draw_comparison(dice, dialect, dice.one_of(kOrders), call("size", left), size);
    }
    case 8:
      if (const Term other = draw_path(dice, dialect, item); other.path != left.path)
        return call(dice.one_of("=|<>|<|>=|IN|contains|begins_with"), left, other);
      [[fallthrough]];
    default:
      return draw_comparison(dice, dialect,
                             dice.one_of(is_among(right.type, "S|N|B") ? kOrders : "=|<>|IN"), left,
                             right);
  }
}

Term draw_operand(Dice& dice, const Term& target, const Value& value) {
  if (dice.one_in(2)) return value_term(draw_value(dice, value.type));
  return dice.one_in(2) ? target : call("if_not_exists", target, value_term(value));
}

Term draw_action(Dice& dice, Dialect dialect, const Value& item) {
  const Term target = draw_path(dice, dialect, item);
  const Value value = draw_value(dice, draw_type(dice, target.path.back()));
  if (dice.one_in(5)) return call("REMOVE", target);
  if (value.is_set() && !dice.one_in(4))
    return call(dice.one_of("ADD|DELETE"), target, value_term(value));
  const bool can_add = value.type == "N" ? dialect != Dialect::partiql
                                         : value.type == "L" && dialect == Dialect::legacy;
  if (can_add && dice.one_in(2)) return call("ADD", target, value_term(value));
  if (dialect == Dialect::legacy || dice.one_in(3)) return call("SET", target, value_term(value));
  if (dice.one_in(6)) return call("SET", target, draw_path(dice, dialect, item));
  const Term first = draw_operand(dice, target, value);
  if (!is_among(value.type, "N|L")) return call("SET", target, first);
  const Term second = draw_operand(dice, target, value);
  return call("SET", target,
              call(value.type == "L" ? "list_append" : dice.one_of("+|-"), first, second));
}

Value sum_of(Value a, const Value& b) {
  if (a.type != b.type) return {};
  a.number += b.number;
  if (a.type == "L") a.parts.insert(a.parts.end(), b.parts.begin(), b.parts.end());
  for (const Value& part : b.parts) {
    if (a.is_set()) a.insert(part);
  }
  return a;
}

Value evaluate(const Term& term, const Value& item) {
  if (term.name.empty()) return term.path.empty() ? term.value : item.at(term.path);
  const Value a = evaluate(term.operands.front(), item);
  Value b = evaluate(term.operands.back(), item);
  if (term.name == "if_not_exists") return a.exists() ? a : b;
  if (term.name == "size") {
    if (is_among(a.type, "|N|BOOL|NULL")) return {};
    return {"N", "", (std::ssize(replaced(a.text, "é", "e")) + std::ssize(a.parts)) * kUnit};
  }
  if (term.name == "-") b.number = -b.number;
  return a.type == (term.name == "list_append" ? "L" : "N") ? sum_of(a, b) : Value();
}

bool compares(Text sign, const Value& a, const Value& b) {
  if (a.type != b.type || !is_among(a.type, "S|N|B")) return false;
  return sign.find(is_less(a, b) ? '<' : is_less(b, a) ? '>' : '=') != Text::npos;
}

// All paths name places of the old value. A missing value removes its place.
Value with_places_changed(const Value& old, const std::map<Texts, Value>& changes) {
  if (changes.begin()->first.empty()) return changes.begin()->second;
  std::map<std::string, std::map<Texts, Value>> by_step;
  for (const auto& [path, value] : changes)
    by_step[path[0]][{path.begin() + 1, path.end()}] = value;
  Value result = old;
  for (const auto& [step, inner] : by_step) {
    const Value part = with_places_changed(old[step], inner);
    if (old.type == "M") {
      result.put(step, part);
    } else {
      (old[step].exists() ? result.parts[std::stoul(step)] : result.parts.emplace_back()) = part;
    }
  }
  std::erase_if(result.parts, [](const Value& part) { return !part.exists(); });
  return result;
}

// These write each term in one of the spellings that its dialect has.

int precedence_of(const Term& term) {
  return term.name == "OR" ? 0 : term.name == "AND" ? 1 : term.name == "NOT" ? 2 : 3;
}

}  // namespace

Term path_term(Text steps) {
  return {.path = entries_of(steps)};
}

Term value_term(const Value& value) {
  return {.value = value};
}

Term call(Text name, const Term& first, const Term& second) {
  Term term{std::string(name), {first}};
  if (!second.name.empty() || !second.path.empty() || second.value.exists())
    term.operands.push_back(second);
  return term;
}

Term both(const Term& first, const Term& second) {
  return first.name.empty() ? second : second.name.empty() ? first : call("AND", first, second);
}

Term draw_comparison(Dice& dice, Dialect dialect, Text name, const Term& left, const Value& right) {
  Term term = call(name, left, value_term(right));
  if (name == "BETWEEN" || name == "IN") {
    Value other = draw_value(dice, right.type);
    if (other.type == "S" && other.text.empty()) other = right;
    term.operands.insert(term.operands.end() - (is_less(other, right) ? 1 : 0), value_term(other));
  } else if (name != "begins_with" && dialect != Dialect::legacy && dice.one_in(5)) {
    std::swap(term.operands[0], term.operands[1]);
  }
  return term;
}

Term draw_condition(Dice& dice, Dialect dialect, const Value& item) {
  if (!dice.one_in(3)) return draw_test(dice, dialect, item);
  const bool is_flat = dialect == Dialect::legacy;
  const auto draw = [&] {
    return is_flat ? draw_test(dice, dialect, item) : draw_condition(dice, dialect, item);
  };
  Term first = draw();
  if (!is_flat && dice.one_in(3)) return call("NOT", first);
  const Term second = draw();
  if (is_flat && first.operands[0].path == second.operands[0].path) return first;
  return call(dice.one_of("AND|OR"), first, second);
}

Update draw_update(Dice& dice, Dialect dialect, const Value& item) {
  Update update;
  std::vector<Texts> paths;
  do {
    const Term action = draw_action(dice, dialect, item);
    if (overlaps(action.operands[0].path, paths)) continue;
    paths.push_back(action.operands[0].path);
    update.push_back(action);
  } while (dice.one_in(2));
  return update;
}

std::vector<Texts> draw_projection(Dice& dice, Dialect dialect) {
  std::vector<Texts> paths;
  for (std::int64_t left = dice.number("0|0|0|0|1|4"); left > 0; --left) {
    const Texts path =
        draw_path(dice, dialect == Dialect::partiql ? Dialect::legacy : dialect, {}).path;
    if (!overlaps(path, paths)) paths.push_back(path);
  }
  return paths;
}

bool holds(const Term& condition, const Value& item) {
  const std::string& name = condition.name;
  const std::vector<Term>& operands = condition.operands;
  if (name.empty()) return true;
  if (name == "NOT") return !holds(operands[0], item);
  if (name == "AND") return holds(operands[0], item) && holds(operands[1], item);
  if (name == "OR") return holds(operands[0], item) || holds(operands[1], item);
  const Value a = evaluate(operands[0], item);
  if (operands.size() == 1) return a.exists() == (name == "attribute_exists");
  const Value b = evaluate(operands[1], item);
  const Value last = evaluate(operands.back(), item);
  const bool are_texts = a.type == b.type && is_among(a.type, "S|B");
  if (name == "=" || name == "IN") return are_equal(a, b) || are_equal(a, last);
  if (name == "<>") return !are_equal(a, b);
  if (name == "BETWEEN") return compares(">=", a, b) && compares("<=", a, last);
  if (name == "attribute_type") return a.type == b.text;
  if (name == "begins_with") return are_texts && a.text.starts_with(b.text);
  if (name == "contains")
    return are_texts ? a.text.find(b.text) != Text::npos : a.type != "M" && a.has(b);
  return compares(name, a, b);
}

bool mentions(const Term& term, Text attribute) {
  for (const Term& operand : term.operands) {
    if (mentions(operand, attribute)) return true;
  }
  return !term.path.empty() && term.path[0] == attribute;
}

Value updated(const Value& item, const Update& update) {
  std::map<Texts, Value> changes;
  for (const Term& action : update) {
    const Texts& path = action.operands[0].path;
    if (item.at({path.begin(), path.end() - 1}).type != (is_index(path.back()) ? "L" : "M"))
      return {};
    const Value old = item.at(path);
    const Value given = evaluate(action.operands.back(), item);
    Value& result = changes[path];
    if (action.name == "SET" || action.name == "ADD") {
      result = action.name == "ADD" && old.exists() ? sum_of(old, given) : given;
      if (!result.exists()) return {};
    } else if (action.name == "DELETE" && old.exists()) {
      if (old.type != given.type) return {};
      for (const Value& part : old.parts) {
        if (!given.has(part)) result.parts.push_back(part);
      }
      result.type = when(!result.parts.empty(), old.type);
    }
  }
  return with_places_changed(item, changes);
}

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
