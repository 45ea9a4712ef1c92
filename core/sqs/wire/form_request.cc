// Requests of the query protocol. Tested by tests/core/sqs/protocols_test.cc, and by
// tests/fuzz/sqs.cc.
#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <optional>

#include "core/sqs/wire/protocols.h"
#include "core/sqs/wire/repeated.h"
#include "core/sqs/wire/values.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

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

Outcome<boost::json::value> request_of_form(const std::vector<QueryParameter>& parameters,
                                            std::span<const Repeated> lists) {
  TRY(json::object request, object_of(lists, tree_of(parameters)));
  return json::value(std::move(request));
}

}  // namespace keelson::api::sqs
