// A YAML document as a tree, with its aliases and merge keys resolved. This wraps libyaml, from
// which the parser of Docker Compose was ported.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace keelson::compose {

struct Node {
  enum class Kind : std::uint8_t { null, text, number, flag, list, map };
  // How it combines with the same key of an earlier file: by default, or by !reset or !override.
  enum class Merging : std::uint8_t { merge, reset, override };

  bool is_null() const { return kind == Kind::null; }
  bool is_list() const { return kind == Kind::list; }
  bool is_map() const { return kind == Kind::map; }
  bool is_scalar() const { return !is_null() && !is_list() && !is_map(); }

  // Null: the map has no such key.
  Node* find(std::string_view name);
  const Node* find(std::string_view name) const;
  // Returns a null node if the map has no such key.
  const Node& operator[](std::string_view name) const;
  // Adds or replaces a key. A null node becomes a map.
  Node& set(std::string_view name, Node value);
  void erase(std::string_view name);

  // Returns a new node that has this one's place in the file.
  Node make(Kind its_kind, std::string its_text = {}) const;
  Node make_text(std::string its_text) const { return make(Kind::text, std::move(its_text)); }
  // Returns "FILE:LINE: " and the message, as invalid_argument.
  Error error(std::string_view message) const;

  Kind kind = Kind::null;
  std::string text = {};  // Numbers are decimal, and flags are "true" or "false".
  std::string key = {};   // Its key in the map above. For an item of a list, that list's key.
  std::vector<Node> items = {};  // The items of a list or the values of a map, in the file's order.
  Merging merging = Merging::merge;
  std::shared_ptr<const std::string> file = {};
  std::uint32_t line = 0;
};

// Returns the documents of the text. Errors: invalid_argument.
Result<std::vector<Node>> parse_yaml(const std::string& text, const std::string& file);

// Returns a string in quotes, as both JSON and TOML read it.
std::string quoted_string(std::string_view text);
std::string to_json(const Node& node, std::size_t indent = 0);

}  // namespace keelson::compose
