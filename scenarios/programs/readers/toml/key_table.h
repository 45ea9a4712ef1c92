// The keys of a scenario file. key_table.cc lists each once, with its type, default and meaning.
// The parser and its errors, the JSON schema and the reference page all come from that list.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::programs {

enum class KeyType : std::uint8_t {
  text,           // A string. An integer is taken as its digits.
  texts,          // A list of strings.
  text_or_texts,  // A single string is a list of one.
  texts_by_name,  // A table of strings.
  command,        // A list of a program and its arguments, or a string for /bin/sh.
  time,           // "500ms", "10s".
  flag,           // true or false.
  number,         // An integer from `least` to `most`.
  word,           // One of `words`.
  words,          // A list of `words`.
  table,          // [key], with the keys of `table`.
  tables,         // [[key]]. A single [key] is a list of one.
  other,          // Its reader checks it. `forms` and `schema` describe it.
};

struct KeyTable;

struct Key {
  std::string name;
  KeyType type = KeyType::text;
  std::string otherwise;  // The default, for people. kRequired makes the key necessary.
  std::string meaning;    // One sentence or two, in Markdown.
  std::int64_t least = 0;
  std::int64_t most = 0;
  std::vector<std::string> words = {};
  const KeyTable* table = nullptr;
  std::string forms = {};   // For `other`: "port, command or table".
  std::string schema = {};  // For `other`: its JSON schema, as an inline table of TOML.
};

inline constexpr const char* kRequired = "required";

struct KeyTable {
  std::string id;                            // Names it in the schema.
  std::string title;                         // Names it in errors: "[[machine]]".
  std::string about;                         // Introduces it on the reference page, in Markdown.
  std::vector<const KeyTable*> shares = {};  // It has the keys of these, too.
  std::vector<Key> keys = {};

  // Returns null if there is no such key.
  const Key* find(std::string_view name) const;
  // Returns the shared keys, and then its own.
  std::vector<const Key*> all_keys() const;
  std::vector<std::string> names() const;
};

// The top level of a file, and of `x-keelson` in a Compose file.
const KeyTable& top_level_keys();
// Returns all tables, also those of a file with [cluster], in the order of the reference page.
std::vector<const KeyTable*> all_key_tables();
// REQUIRES: a table has this id.
const KeyTable& key_table(std::string_view id);

}  // namespace keelson::programs
