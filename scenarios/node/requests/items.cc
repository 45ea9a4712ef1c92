// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/items.h"

#include <algorithm>

#include "core/digest/checksums.h"

namespace keelson::scenarios::requests {

Value Value::at(const Texts& path) const {
  const Value* value = this;
  for (const std::string& step : path) {
    const Value& parent = *value;
    for (std::int64_t i = 0; i < std::ssize(parent.parts); ++i) {
      if (parent.type == "L" ? decimal(i) == step
                             : parent.type == "M" && parent.parts[i].name == step)
        value = &parent.parts[i];
    }
    if (value == &parent) return {};
  }
  return *value;
}

void Value::put(Text member, Value value) {
  auto place = parts.begin();
  while (place != parts.end() && place->name < member) ++place;
  if (place != parts.end() && place->name == member) place = parts.erase(place);
  value.name = member;
  if (value.exists()) parts.insert(place, value);
}

void Value::insert(const Value& value) {
  if (!has(value))
    parts.insert(std::lower_bound(parts.begin(), parts.end(), value, is_less), value);
}

bool Value::has(const Value& part) const {
  return std::ranges::any_of(parts, [&](const Value& each) { return are_equal(each, part); });
}

bool is_index(Text step) {
  return step[0] <= '9';
}

bool are_equal(const Value& a, const Value& b) {
  return a.exists() && a.type == b.type && json_of(a) == json_of(b);
}

bool is_less(const Value& a, const Value& b) {
  return a.number < b.number || a.text < b.text;
}

std::int64_t bytes_of(const Value& value) {
  if (value.type == "BOOL" || value.type == "NULL") return 1;
  if (value.type == "N") {
    std::int64_t pairs = 0;
    for (std::int64_t rest = value.number; rest != 0; rest /= 100)
      pairs += pairs > 0 || rest % 100 != 0 ? 1 : 0;
    return pairs + (value.number < 0 ? 2 : 1);
  }
  std::int64_t bytes =
      value.type == "L" || value.type == "M" ? 3 + std::ssize(value.parts) : std::ssize(value.text);
  for (const Value& part : value.parts)
    bytes += bytes_of(part) + (value.type == "M" ? std::ssize(part.name) : 0);
  return bytes;
}

Value project(const Value& value, const std::vector<Texts>& paths) {
  std::map<std::string, std::vector<Texts>> rests;
  for (const Texts& path : paths) {
    if (path.empty()) return value;
    if (value.at(path).exists()) rests[path[0]].emplace_back(path.begin() + 1, path.end());
  }
  Value result{.type = value.type, .name = value.name};
  for (const auto& [step, rest] : rests) result.parts.push_back(project(value[step], rest));
  return result;
}

std::string text_of_number(std::int64_t number, Dice* dice) {
  if (dice != nullptr && dice->one_in(8)) return decimal(number) + dice->one_of("e-4|0.0E-5");
  std::string text = concat({when(number < 0, "-"), decimal(std::abs(number) / kUnit), ".",
                             decimal(kUnit + std::abs(number) % kUnit).substr(1)});
  if (dice != nullptr && dice->one_in(8)) return text;
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

namespace {

std::string content_of(const Value& value, Dice* dice) {
  if (value.type == "S") return quote(value.text);
  if (value.type == "N") return quote(text_of_number(value.number, dice));
  if (value.type == "B") return quote(api::base64_encode(value.text));
  if (value.type == "M") return json_of_item(value, dice);
  if (!value.text.empty()) return value.text;
  Texts parts;
  for (const Value& part : value.parts)
    parts.push_back(value.is_set() ? content_of(part, dice) : json_of(part, dice));
  return array(parts);
}

}  // namespace

std::string json_of(const Value& value, Dice* dice) {
  return concat({"{\"", value.type, "\":", content_of(value, dice), "}"});
}

std::string json_of_item(const Value& item, Dice* dice) {
  Fields members;
  for (const Value& part : item.parts) members[part.name] = json_of(part, dice);
  return when(item.exists(), object_of(members));
}

std::string draw_type(Dice& dice, Text attribute) {
  if (dice.one_in(15)) return dice.one_of("S|N|B|BOOL|NULL|L|M|SS|NS|BS");
  if (attribute == "t") return dice.one_of("BOOL|NULL");
  if (is_index(attribute)) return dice.one_of("N|N|S|M");
  std::string type(attribute);
  for (char& c : type) c = static_cast<char>(c - 'a' + 'A');
  return type;
}

Value draw_value(Dice& dice, Text type) {
  Value value{std::string(type)};
  if (type == "S") value.text = dice.one_in(20) ? "" : dice.one_of("a|a|ab|b|ba|b'é");
  if (type == "B") value.text = replaced(dice.one_of("a|a|a0|0|0a|\xff|a\xff"), "0", Text("\0", 1));
  if (type == "N")
    value.number = dice.number("10000|10000|20000|0|-10000|-15000|-1000000|10|999990|1000000");
  if (type == "BOOL" || type == "NULL") value.text = boolean(type == "NULL" || dice.one_in(2));
  for (std::size_t left = value.is_set() ? 1 + dice.below(3) : 0; left > 0; --left)
    value.insert(draw_value(dice, type.substr(0, 1)));
  for (std::size_t left = type == "L" ? dice.below(4) : 0; left > 0; --left)
    value.parts.push_back(draw_value(dice, draw_type(dice, "0")));
  for (std::size_t left = type == "M" ? dice.below(4) : 0; left > 0; --left) {
    const std::string name = dice.one_of("n|n|s|ss|l");
    value.put(name, draw_value(dice, draw_type(dice, name)));
  }
  return value;
}

}  // namespace keelson::scenarios::requests
