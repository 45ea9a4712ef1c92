// Tested by tests/scenarios/programs/test_keys.py.
#include "scenarios/programs/readers/toml/key_reference.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "core/base/check.h"
#include "scenarios/programs/readers/toml/cluster_keys.h"
#include "scenarios/programs/readers/toml/key_table.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

namespace {

// --- the page ---

constexpr std::string_view kPageHead = R"(# The keys of a scenario file

`keelson-sim keys` prints this page, and [the scenario file](scenario-file.md) explains the ideas.
An unknown key is refused, with its line and the nearest valid key.

* A *time* is a string such as `"500ms"`, `"1.5s"`, `"1h30m"` or `"30d"`, as in flags and scripts.
* A *command* is a list of a program and its arguments, or a string for `/bin/sh`.

An editor can complete and check the keys. Save the output of `keelson-sim keys --schema` as
`keelson.schema.json`, and begin your file with the line `#:schema ./keelson.schema.json`.
)";

// Tables that a file names are written as code, and the shared ones as words.
std::string heading_of(const KeyTable& table) {
  std::string heading = table.title;
  if (const std::size_t begin = heading.find('['); begin != heading.npos)
    return heading.insert(heading.rfind(']') + 1, "`").insert(begin, "`");
  std::ranges::replace(heading, '\'', '`');
  return heading;
}

std::string link_to(const KeyTable& table) {
  std::string anchor = "#keys-of-";
  for (const char letter : table.title) {
    if (std::isalpha(letter & 0xff) != 0 || letter == '_') anchor += letter;
    if (letter == ' ') anchor += '-';
  }
  return fmt::format("[{}]({})", heading_of(table), anchor);
}

std::string type_text(const Key& key) {
  switch (key.type) {
    case KeyType::text:
      return "string";
    case KeyType::texts:
    case KeyType::words:
      return "list of strings";
    case KeyType::text_or_texts:
      return "string, or list of strings";
    case KeyType::texts_by_name:
      return "table of strings";
    case KeyType::command:
      return "command";
    case KeyType::time:
      return "time";
    case KeyType::flag:
      return "boolean";
    case KeyType::number:
      return key.most == INT64_MAX ? "integer" : fmt::format("{} to {}", key.least, key.most);
    case KeyType::word:
      return fmt::format("`{}`", fmt::join(key.words, "`, `"));
    case KeyType::table:
    case KeyType::tables:
      return link_to(*key.table);
    case KeyType::other:
      break;
  }
  return key.table == nullptr ? key.forms
                              : fmt::format("{}; see {}", key.forms, link_to(*key.table));
}

std::string section_of(const KeyTable& table) {
  std::string text = fmt::format("\n## Keys of {}\n\n{}\n", heading_of(table), table.about);
  Texts shared;
  for (const KeyTable* each : table.shares) shared.push_back(link_to(*each));
  if (!shared.empty())
    text += fmt::format("The keys of {} apply.\n", fmt::join(shared, " and of "));
  if (table.keys.empty()) return text;
  text += "\n| key | type | default | meaning |\n|---|---|---|---|\n";
  for (const Key& key : table.keys) {
    text += fmt::format("| `{}` | {} | {} | {} |\n", key.name, type_text(key), key.otherwise,
                        key.meaning);
  }
  return text;
}

// The table names the pages of docs/testing without their folder.
std::string with_links_to_guides(std::string page) {
  for (std::size_t at = page.find("]("); at != page.npos; at = page.find("](", at + 1)) {
    if (page[at + 2] != '#') page.insert(at + 2, "../testing/");
  }
  return page;
}

// --- the schema ---

// The schema is built as TOML, which toml++ prints as JSON.
toml::table inline_table(const std::string& text) {
  toml::parse_result parsed = toml::parse("value = " + text);
  CHECK(parsed.succeeded());
  return *parsed["value"].as_table();
}

std::string reference(std::string_view id) {
  return fmt::format("{{ '$ref' = '#/definitions/{}' }}", id);
}

std::string list_of(const std::string& item) {
  return fmt::format("{{ type = 'array', items = {} }}", item);
}

std::string one_or_list_of(const std::string& item) {
  return fmt::format("{{ anyOf = [{}, {}] }}", item, list_of(item));
}

std::string schema_text(const Key& key) {
  std::string word = fmt::format("{{ enum = ['{}'] }}", fmt::join(key.words, "', '"));
  switch (key.type) {
    case KeyType::text:
      return reference("text");
    case KeyType::texts:
      return list_of(reference("text"));
    case KeyType::text_or_texts:
      return one_or_list_of(reference("text"));
    case KeyType::texts_by_name:
      return fmt::format("{{ type = 'object', additionalProperties = {} }}", reference("text"));
    case KeyType::command:
      return reference("command");
    case KeyType::time:
      return reference("time");
    case KeyType::flag:
      return "{ type = 'boolean' }";
    case KeyType::number:
      return fmt::format("{{ type = 'integer', minimum = {}, maximum = {} }}", key.least, key.most);
    case KeyType::word:
      return word;
    case KeyType::words:
      return list_of(word);
    case KeyType::table:
      return reference(key.table->id);
    case KeyType::tables:
      return one_or_list_of(reference(key.table->id));
    case KeyType::other:
      break;
  }
  return key.schema;
}

toml::table schema_of(const KeyTable& table) {
  toml::table properties;
  toml::array required;
  for (const Key* key : table.all_keys()) {
    // Draft 7 ignores what stands beside a "$ref".
    toml::table property = inline_table(fmt::format("{{ allOf = [{}] }}", schema_text(*key)));
    property.insert("description", fmt::format("{} Default: {}.", key->meaning, key->otherwise));
    properties.insert(key->name, std::move(property));
    if (key->otherwise == kRequired) required.push_back(key->name);
  }
  toml::table schema = inline_table("{ type = 'object', additionalProperties = false }");
  schema.insert("properties", std::move(properties));
  if (!required.empty()) schema.insert("required", std::move(required));
  return schema;
}

// [cluster] decides which keys a file has, and what [storm] is.
toml::table schema_of_either_file() {
  toml::table schema = schema_of(top_level_keys());
  toml::table& properties = *schema["properties"].as_table();
  const toml::table of_cluster = schema_of(cluster_file_keys());
  for (const auto& [name, property] : *of_cluster["properties"].as_table())
    properties.insert(name, property);
  properties["storm"].as_table()->erase("allOf");
  schema.insert("if", inline_table("{ required = ['cluster'] }"));
  schema.insert("then", inline_table(reference(cluster_file_keys().id)));
  schema.insert("else",
                inline_table(fmt::format("{{ properties = {{ storm = {}, node = false }} }}",
                                         reference("storm"))));
  return schema;
}

}  // namespace

std::string key_reference() {
  std::string page(kPageHead);
  for (const KeyTable* table : all_key_tables()) page += section_of(*table);
  return with_links_to_guides(std::move(page));
}

std::string key_schema() {
  toml::table definitions = inline_table(
      "{ text = { type = ['string', 'integer'] }, "
      "time = { type = 'string', "
      "pattern = '^(?=.*[1-9]) *(([0-9]+[.]?[0-9]*|[.][0-9]+) *"
      "([nu\u00b5\u03bcm]?s|min|[mhd]) *)+$' }, "
      "command = { type = ['string', 'array'], items = { type = ['string', 'integer'] } } }");
  for (const KeyTable* table : all_key_tables()) {
    if (table != &top_level_keys()) definitions.insert(table->id, schema_of(*table));
  }
  toml::table schema = schema_of_either_file();
  schema.insert("$schema", "http://json-schema.org/draft-07/schema#");
  schema.insert("title", "A scenario file of keelson-sim");
  schema.insert("definitions", std::move(definitions));
  std::ostringstream text;
  text << toml::json_formatter(schema) << '\n';
  return text.str();
}

}  // namespace keelson::programs
