// Answers in both protocols, and requests of the query protocol. Tested by
// tests/core/sqs/protocols_test.cc and tests/fuzz/sqs.cc.
#include "core/sqs/wire/protocols.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <optional>

#include "core/http/xml.h"
#include "core/sqs/wire/members.h"
#include "core/sqs/wire/repeated.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::string_view kNamespace = "http://queue.amazonaws.com/doc/2012-11-05/";

std::string text_of(const json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  return json::serialize(value);  // A number, or true or false.
}

void write_members(XmlWriter& xml, std::string_view action, const json::object& object);

void write_value(XmlWriter& xml, std::string_view action, std::string_view name,
                 const json::value& value) {
  if (!value.is_object()) return xml.add(name, text_of(value));
  xml.begin(name);
  write_members(xml, action, value.get_object());
  xml.end();
}

// What the elements of a list are called that only one action answers with.
std::string element_of(std::string_view action, std::string_view member) {
  const auto known =
      std::find_if(std::begin(kRepeated), std::end(kRepeated),
                   [&](const Repeated& repeated) { return repeated.member == member; });
  if (known != std::end(kRepeated)) return std::string(known->element);
  return std::string(action) + "ResultEntry";
}

void write_members(XmlWriter& xml, std::string_view action, const json::object& object) {
  for (const auto& [key, value] : object) {
    const std::string_view name(key.data(), key.size());
    const std::string element = element_of(action, name);
    if (value.is_array()) {
      for (const json::value& one : value.get_array()) write_value(xml, action, element, one);
      continue;
    }
    const auto map =
        std::find_if(std::begin(kRepeated), std::end(kRepeated), [&name](const Repeated& repeated) {
          return repeated.member == name && repeated.kind == Repeated::Kind::map;
        });
    if (map == std::end(kRepeated) || !value.is_object()) {
      write_value(xml, action, name, value);
      continue;
    }
    for (const auto& [entry, entry_value] : value.get_object()) {
      xml.begin(map->element);
      xml.add(map->key, std::string_view(entry.data(), entry.size()));
      write_value(xml, action, map->value, entry_value);
      xml.end();
    }
  }
}

bool is_empty(const json::value& value) {
  return value.is_null() || (value.is_array() && value.get_array().empty()) ||
         (value.is_object() && value.get_object().empty());
}

using Lists = std::span<const Repeated>;

json::string_view view_of(std::string_view text) {
  return {text.data(), text.size()};
}

// Parameters by the parts of their names: "A.1.Name=x" is x, below Name, below 1, below A.
struct Parameter {
  std::vector<std::string> texts;  // More than one if the name came more than once.
  std::map<std::string, Parameter, std::less<>> parts;

  const Parameter* find(std::initializer_list<std::string_view> names) const {
    const auto found = std::find_if(parts.begin(), parts.end(), [&](const auto& part) {
      return std::any_of(names.begin(), names.end(), [&](std::string_view name) {
        return equal_without_case(part.first, name);
      });
    });
    return found == parts.end() ? nullptr : &found->second;
  }
};

// No name that the service knows has more parts, and what is nested costs stack.
constexpr std::size_t kPartsMax = 8;

Parameter tree_of(const std::vector<QueryParameter>& parameters) {
  Parameter root;
  for (const QueryParameter& one : parameters) {
    if (std::count(one.name.begin(), one.name.end(), '.') >= std::ptrdiff_t{kPartsMax}) continue;
    Parameter* at = &root;
    std::string_view rest = one.name;
    while (!rest.empty()) {
      const std::size_t end = std::min(rest.find('.'), rest.size());
      at = &at->parts[std::string(rest.substr(0, end))];
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    if (at != &root) at->texts.push_back(one.value);
  }
  return root;
}

// In the order of their numbers; a single element may go without: "AttributeName=All". Lists of
// other services have a "member" or an "entry" between, and some clients write them here, too.
std::vector<const Parameter*> elements_of(const Repeated& repeated, const Parameter& parameter) {
  const Parameter* all = &parameter;
  while (const Parameter* const inner = all->find({"member", "entry", repeated.element})) {
    all = inner;
  }
  std::vector<std::pair<std::int64_t, const Parameter*>> numbered;
  for (const auto& [name, part] : all->parts) {
    if (const auto number = parse_whole_number(name)) numbered.emplace_back(*number, &part);
  }
  std::stable_sort(numbered.begin(), numbered.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<const Parameter*> elements;
  for (const auto& [number, part] : numbered) elements.push_back(part);
  // SDKs say an empty list as "Entries=".
  const bool is_empty = all->parts.empty() && (all->texts.empty() || all->texts.back().empty());
  if (elements.empty() && !is_empty) elements.push_back(all);
  return elements;
}

Outcome<json::object> object_of(Lists lists, const Parameter& parameter);

// The value of one parameter, or what its parts make together.
Outcome<json::value> value_of(Lists lists, const Parameter& parameter, std::size_t which) {
  if (which < parameter.texts.size()) return json::value(view_of(parameter.texts[which]));
  TRY(json::object object, object_of(lists, parameter));
  return json::value(std::move(object));
}

Outcome<json::value> map_of(Lists lists, const Repeated& repeated, const Parameter& parameter) {
  json::object map;
  for (const Parameter* const element : elements_of(repeated, parameter)) {
    const Parameter* const keys = element->find({"Name", "Key"});
    const Parameter* const values = element->find({"Value"});
    if (keys == nullptr || keys->texts.empty()) {
      return Refusal{ErrorType::missing_parameter, "Each " + std::string(repeated.element) +
                                                       " must have a " + std::string(repeated.key) +
                                                       "."};
    }
    for (std::size_t i = 0; i < keys->texts.size(); ++i) {
      json::value value = json::string();
      if (values != nullptr) {
        TRY(value, value_of(lists, *values, i));
      }
      map.insert_or_assign(view_of(keys->texts[i]), std::move(value));
    }
  }
  return json::value(std::move(map));
}

Outcome<json::value> repeated_value(Lists lists, const Repeated& repeated,
                                    const Parameter& parameter) {
  if (repeated.kind == Repeated::Kind::map) return map_of(lists, repeated, parameter);
  json::array list;
  for (const Parameter* const element : elements_of(repeated, parameter)) {
    if (repeated.kind == Repeated::Kind::texts) {
      for (const std::string& text : element->texts) list.emplace_back(view_of(text));
    } else {
      TRY(json::object object, object_of(lists, *element));
      list.emplace_back(std::move(object));
    }
  }
  return json::value(std::move(list));
}

Outcome<json::object> object_of(Lists lists, const Parameter& parameter) {
  json::object object;
  for (const auto& [name, part] : parameter.parts) {
    const auto repeated =
        std::find_if(lists.begin(), lists.end(), [&name = name](const auto& known) {
          return !known.is_in_answers_only &&
                 (known.element == name || equal_without_case(known.member, name));
        });
    if (repeated == lists.end()) {
      TRY(json::value value, value_of(lists, part, part.texts.empty() ? 0 : part.texts.size() - 1));
      object.insert_or_assign(view_of(name), std::move(value));
    } else {
      TRY(json::value value, repeated_value(lists, *repeated, part));
      object.insert_or_assign(view_of(repeated->member), std::move(value));
    }
  }
  return object;
}

}  // namespace

std::string to_xml(std::string_view action, const boost::json::object* result,
                   std::string_view request_id) {
  XmlWriter xml(std::string(action) + "Response", kNamespace);
  if (result != nullptr) {
    xml.begin(std::string(action) + "Result");
    write_members(xml, action, *result);
    xml.end();
  }
  xml.begin("ResponseMetadata");
  xml.add("RequestId", request_id);
  xml.end();
  return xml.finish();
}

std::string to_json(const boost::json::object& result) {
  json::object kept;
  for (const auto& [name, value] : result) {
    if (!is_empty(value)) kept.emplace(name, value);
  }
  return json::serialize(kept);
}

Outcome<boost::json::value> request_of_form(const std::vector<QueryParameter>& parameters,
                                            std::span<const Repeated> lists) {
  TRY(json::object request, object_of(lists, tree_of(parameters)));
  return json::value(std::move(request));
}

}  // namespace keelson::api::sqs
