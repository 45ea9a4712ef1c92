// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/documents.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::scenarios::requests {

namespace {

void add_leaves(const api::XmlElement& parent, const std::string& path, Fields& leaves) {
  if (parent.children.empty() && !path.empty()) leaves[path] = parent.text;
  std::map<std::string, std::int64_t> counts;
  for (const api::XmlElement& child : parent.children) {
    add_leaves(child, nth(concat({path, "/", child.name}), counts[child.name]++), leaves);
  }
}

void add_leaves(const boost::json::value& value, const std::string& path, Fields& leaves) {
  if (value.is_string()) {
    leaves[path] = Text(value.get_string());
  } else if (value.is_object() && (path.empty() || !value.get_object().empty())) {
    for (const auto& member : value.get_object())
      add_leaves(member.value(), concat({path, "/", member.key()}), leaves);
  } else if (value.is_array() && !value.get_array().empty()) {
    // DynamoDB's sets have no order.
    const bool is_set = path.ends_with("/SS") || path.ends_with("/NS") || path.ends_with("/BS");
    std::int64_t index = 0;
    for (const boost::json::value& each : value.get_array())
      add_leaves(each, concat({path, "/", is_set ? serialize(each) : decimal(index++)}), leaves);
  } else {
    leaves[path] = serialize(value);
  }
}

}  // namespace

std::string join(const Texts& pieces, Text separator) {
  std::string text;
  for (const std::string& piece : pieces)
    text.append(&piece == pieces.data() ? "" : separator) += piece;
  return text;
}

std::string when(bool condition, Text text) {
  return std::string(condition ? text : "");
}

std::string either(Text text, Text if_empty) {
  return std::string(text.empty() ? if_empty : text);
}

std::string decimal(std::int64_t number) {
  return std::to_string(number);
}

std::string boolean(bool value) {
  return value ? "true" : "false";
}

std::string replaced(std::string text, Text from, Text to) {
  for (std::size_t at = text.find(from); at != Text::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

Texts entries_of(Text list) {
  Texts entries(1);
  for (const char c : list) {
    if (c == '|') {
      entries.emplace_back();
    } else {
      entries.back() += c;
    }
  }
  return entries;
}

bool is_among(Text entry, Text list) {
  return concat({"|", list, "|"}).find(concat({"|", entry, "|"})) != Text::npos;
}

bool contains(const Texts& texts, Text text) {
  return std::find(texts.begin(), texts.end(), text) != texts.end();
}

bool is_like(Text text, Text pattern) {
  for (; !pattern.empty() && pattern[0] != '*'; pattern.remove_prefix(1), text.remove_prefix(1)) {
    if (text.empty() || (pattern[0] != '?' && pattern[0] != text[0])) return false;
  }
  if (pattern.empty()) return text.empty();
  for (std::size_t skipped = 0; skipped <= text.size(); ++skipped) {
    if (is_like(text.substr(skipped), pattern.substr(1))) return true;
  }
  return false;
}

void set(Fields& fields, Members members) {
  for (const auto& [name, value] : members) {
    if (!value.empty()) fields[std::string(name)] = value;
  }
}

Fields fields(Members members) {
  Fields result;
  set(result, members);
  return result;
}

Fields with_changes(Fields old, const Fields& changes) {
  for (const auto& [name, value] : changes) {
    old.erase(name);
    set(old, {{name, value}});
  }
  return old;
}

std::string get(const Fields& fields, Text name) {
  const auto found = fields.find(name);
  return found == fields.end() ? "" : found->second;
}

std::string quote(Text text) {
  return api::json_quote(text);
}

std::string object(Members members) {
  return object_of(fields(members));
}

std::string object_of(const Fields& members) {
  Texts pieces;
  for (const auto& [name, value] : members) pieces.push_back(concat({quote(name), ":", value}));
  return concat({"{", join(pieces, ","), "}"});
}

std::string array(const Texts& elements) {
  return concat({"[", join(elements, ","), "]"});
}

std::string text_if_any(Text text) {
  return when(!text.empty(), quote(text));
}

std::string array_if_any(const Texts& elements) {
  return when(!elements.empty(), array(elements));
}

std::string texts_if_any(const Fields& texts) {
  Fields members;
  for (const auto& [name, value] : texts) members[name] = quote(value);
  return when(!texts.empty(), object_of(members));
}

std::string element(Text name, Text content) {
  return concat({"<", name, ">", content, "</", name, ">"});
}

std::string elements(Members members) {
  std::string text;
  for (const auto& [name, value] : members) {
    if (!value.empty()) text += element(name, value);
  }
  return text;
}

Fields leaves_of(Text document) {
  constexpr std::size_t kLevelsMax = 100;
  Fields leaves;
  if (document.starts_with('<')) {
    if (const auto root = api::parse_xml(document)) {
      leaves["/"] = root->name;
      add_leaves(*root, "", leaves);
      return leaves;
    }
  } else if (document.starts_with('{')) {
    if (const auto root = api::parse_json(document, kLevelsMax)) {
      add_leaves(*root, "", leaves);
      return leaves;
    }
  }
  set(leaves, {{"/", document}});
  return leaves;
}

std::string nth(const std::string& path, std::int64_t index) {
  return index == 0 ? path : concat({path, "#", decimal(index)});
}

std::string difference(const Fields& predicted, Fields seen) {
  for (const auto& [path, value] : predicted) {
    const std::size_t before = seen.size();
    if (value == kAny) seen.erase(seen.lower_bound(path + '/'), seen.lower_bound(path + '0'));
    const std::string found = get(seen, path);
    seen.erase(path);
    if (seen.size() == before) return concat({path, " is missing, and should be '", value, "'"});
    if (value != kAny && found != value)
      return concat({path, " is '", found, "', and should be '", value, "'"});
  }
  return seen.empty() ? "" : seen.begin()->first + " should be absent";
}

std::string Dice::among(const Texts& texts) {
  return texts.empty() ? "" : texts[below(texts.size())];
}

std::string Dice::one_of(Text list) {
  return among(entries_of(list));
}

std::int64_t Dice::number(Text list) {
  return std::stoll(one_of(list));
}

std::string Dice::maybe(std::size_t times, Text list) {
  return one_in(times) ? one_of(list) : "";
}

Fields Dice::tags() {
  return fields({{"age", maybe(3, "3|cat")}, {"pet", one_of("cat|cat|dog|")}});
}

void change_tags(Fields& tags, const Fields& drawn) {
  tags = with_changes(tags, drawn);
  if (drawn.empty()) tags.erase("pet");
}

}  // namespace keelson::scenarios::requests
