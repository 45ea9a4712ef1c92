// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/yaml.h"

#include <fmt/format.h>
#include <yaml.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/number.h"

namespace keelson::compose {

namespace {

// AnchorNames: YAML and Compose allow most signs in the name of an anchor, as in "&defaults.v2".
// libyaml allows only letters, digits, "-" and "_". So the signs are hidden from it, in every word
// that begins with "&" or "*". Such a word may also be part of a string, which gets them back.
class AnchorNames {
 public:
  explicit AnchorNames(std::string_view text);

  // The text for libyaml. It has the same lines.
  const std::string& text() const { return text_; }
  // Returns a name or a string that libyaml has found, as the file has it.
  std::string restore(std::string_view found) const;

 private:
  std::string marker_;  // It stands for a sign, with two hex digits. The file does not contain it.
  std::string text_;
};

// None of these means anything in the middle of a word. Quotes, backslashes and colons do.
constexpr std::string_view kHiddenSigns = "!#$%&()*+./;<=>?@^`|~";
constexpr std::string_view kWordEnds = " \t\r\n[]{},:\"'\\";
constexpr std::string_view kBeforeAnchor = " \t\r\n[{,:";

bool is_among(char letter, std::string_view letters) {
  return letters.contains(letter);
}

AnchorNames::AnchorNames(std::string_view text) : marker_(fmt::format("Z{:x}_", hash64(text))) {
  bool is_in_name = false;
  char previous = '\n';
  for (const char letter : text) {
    is_in_name &= !is_among(letter, kWordEnds);
    if (is_in_name && is_among(letter, kHiddenSigns)) {
      text_ += fmt::format("{}{:02x}", marker_, static_cast<int>(letter));
    } else {
      text_ += letter;
    }
    is_in_name |= is_among(letter, "&*") && is_among(previous, kBeforeAnchor);
    previous = letter;
  }
}

std::string AnchorNames::restore(std::string_view found) const {
  std::string restored;
  for (std::size_t at = found.find(marker_); at != found.npos; at = found.find(marker_)) {
    restored += found.substr(0, at);
    found.remove_prefix(at + marker_.size());
    const std::string_view digits = found.substr(0, 2);
    restored += parse_number<char>(digits, 16).value_or('?');
    found.remove_prefix(digits.size());
  }
  return restored.append(found);
}

constexpr std::size_t kMaxNesting = 64;
// Each use of an alias counts again, so a small file cannot expand without end.
constexpr std::size_t kMaxExpandedBytes = std::size_t{64} << 20;

std::string_view as_text(const yaml_char_t* text) {
  return text != nullptr ? reinterpret_cast<const char*>(text) : "";
}

bool is_one_of(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), text) != words.end();
}

// Returns the number as Compose prints it: 0x10 is 16, 010 is 8, and 1.50 is 1.5.
std::optional<std::string> plain_number(std::string text) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string sign = text.starts_with('-') ? "-" : "";
  if (text.starts_with('-') || text.starts_with('+')) text.erase(0, 1);
  if (text.empty() || (!kDigits.contains(text[0]) && text[0] != '.')) return std::nullopt;
  std::erase(text, '_');
  for (const auto& [prefix, base] :
       {std::pair{"0x", 16}, {"0o", 8}, {"0b", 2}, {"0", 8}, {"", 10}}) {
    if (!text.starts_with(prefix)) continue;
    const auto number = parse_number(text.substr(std::string_view(prefix).size()), base);
    if (number) return (*number != 0 ? sign : "") + std::to_string(*number);
  }
  const std::size_t point = text.find_first_not_of(kDigits);
  if (point == text.npos || text[point] != '.' || text.size() == 1 ||
      text.find_first_not_of(kDigits, point + 1) != text.npos) {
    return std::nullopt;
  }
  const auto whole = parse_number("0" + text.substr(0, point));
  if (!whole) return std::nullopt;
  const std::size_t last = text.find_last_not_of('0');
  return sign + std::to_string(*whole) + (last > point ? text.substr(point, last - point + 1) : "");
}

void infer_type(Node& node) {
  if (is_one_of(node.text, {"", "~", "null", "Null", "NULL"})) {
    node.kind = Node::Kind::null;
    node.text.clear();
  } else if (is_one_of(node.text, {"true", "True", "TRUE", "false", "False", "FALSE"})) {
    node.kind = Node::Kind::flag;
    node.text = node.text.size() == 4 ? "true" : "false";
  } else if (auto number = plain_number(node.text)) {
    node.kind = Node::Kind::number;
    node.text = *std::move(number);
  }
}

std::size_t weight_of(const Node& node) {
  std::size_t bytes = sizeof node + node.text.size() + node.key.size();
  for (const Node& item : node.items) bytes += weight_of(item);
  return bytes;
}

std::size_t height_of(const Node& node) {
  std::size_t height = 0;
  for (const Node& item : node.items) height = std::max(height, 1 + height_of(item));
  return height;
}

void give_key(Node& node, std::string_view key) {
  node.key = key;
  if (!node.is_list()) return;
  for (Node& item : node.items) give_key(item, key);
}

// The map's own keys win, and then those of the earlier source.
Result<void> merge_key(Node& map, std::set<std::string>& keys, const Node& merged) {
  for (const Node& source : merged.is_list() ? merged.items : std::vector{merged}) {
    if (!source.is_map()) return merged.error("'<<' must be a mapping, or a list of mappings");
    for (const Node& item : source.items) {
      if (keys.insert(item.key).second) map.items.push_back(item);
    }
  }
  return {};
}

class YamlParser {
 public:
  YamlParser(const std::string& text, const std::string& file)
      : names_(text), file_(std::make_shared<const std::string>(file)) {
    CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(
        &parser_, reinterpret_cast<const yaml_char_t*>(names_.text().data()), names_.text().size());
  }
  ~YamlParser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  YamlParser(const YamlParser&) = delete;
  YamlParser& operator=(const YamlParser&) = delete;

  Result<std::vector<Node>> read_documents() {
    std::vector<Node> documents;
    while (event_.type != YAML_STREAM_END_EVENT) {
      TRY(advance());
      if (event_.type != YAML_DOCUMENT_START_EVENT) continue;
      TRY(advance());
      TRY(documents.emplace_back(), read_node(0));
    }
    return documents;
  }

 private:
  Node node_at(std::size_t line) const {
    return {.file = file_, .line = static_cast<std::uint32_t>(line + 1)};
  }

  Result<void> advance() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) == 1) return {};
    const std::string_view before =
        std::string_view(names_.text()).substr(0, parser_.problem_offset);
    const std::size_t line = parser_.error == YAML_READER_ERROR
                                 ? static_cast<std::size_t>(std::ranges::count(before, '\n'))
                                 : parser_.problem_mark.line;
    return node_at(line).error(fmt::format("this is not valid YAML: {}",
                                           parser_.problem != nullptr ? parser_.problem : ""));
  }

  // Reads the node that begins with the present event, up to its last one.
  Result<Node> read_node(std::size_t depth) {
    Node node = node_at(event_.start_mark.line);
    if (depth > kMaxNesting) return node.error("the file is nested more than 64 levels deep");
    if (event_.type == YAML_ALIAS_EVENT) return read_alias(node, depth);
    // All three kinds of event begin with these two members.
    const std::string anchor(as_text(event_.data.scalar.anchor));
    const std::string tag(as_text(event_.data.scalar.tag));
    if (event_.type == YAML_SCALAR_EVENT) {
      const auto& scalar = event_.data.scalar;
      node.kind = Node::Kind::text;
      node.text = names_.restore({reinterpret_cast<const char*>(scalar.value), scalar.length});
      if (scalar.style == YAML_PLAIN_SCALAR_STYLE && !tag.ends_with(":str")) infer_type(node);
    } else {
      TRY(event_.type == YAML_SEQUENCE_START_EVENT ? read_list(node, depth)
                                                   : read_map(node, depth));
    }
    if (tag == "!reset") node.merging = Node::Merging::reset;
    if (tag == "!override") node.merging = Node::Merging::override;
    if (!anchor.empty()) TRY(count(anchors_[anchor] = node, node));
    return node;
  }

  Result<void> count(const Node& copied, const Node& place) {
    expanded_bytes_ += weight_of(copied);
    if (expanded_bytes_ <= kMaxExpandedBytes) return {};
    return place.error("the aliases expand to more than 64 MiB");
  }

  Result<Node> read_alias(const Node& place, std::size_t depth) {
    const std::string name(as_text(event_.data.alias.anchor));
    const auto found = anchors_.find(name);
    if (found == anchors_.end()) {
      return place.error(
          fmt::format("the alias '*{}' has no anchor before it", names_.restore(name)));
    }
    TRY(count(found->second, place));
    if (depth + height_of(found->second) > kMaxNesting) {
      return place.error("the file is nested more than 64 levels deep");
    }
    return found->second;
  }

  Result<void> read_list(Node& list, std::size_t depth) {
    list.kind = Node::Kind::list;
    while (true) {
      TRY(advance());
      if (event_.type == YAML_SEQUENCE_END_EVENT) return {};
      TRY(list.items.emplace_back(), read_node(depth + 1));
    }
  }

  Result<void> read_map(Node& map, std::size_t depth) {
    map.kind = Node::Kind::map;
    std::set<std::string> keys;
    std::vector<Node> merged;
    while (true) {
      TRY(advance());
      if (event_.type == YAML_MAPPING_END_EVENT) break;
      TRY(const Node key, read_node(depth + 1));
      if (!key.is_scalar()) return key.error("a key must be a string");
      TRY(advance());
      TRY(Node value, read_node(depth + 1));
      value.line = key.line;
      give_key(value, key.text);
      if (!keys.insert(key.text).second) {
        return key.error(fmt::format("the key '{}' appears twice", key.text));
      }
      (key.text == "<<" ? merged : map.items).push_back(std::move(value));
    }
    for (const Node& source : merged) TRY(merge_key(map, keys, source));
    return {};
  }

  const AnchorNames names_;
  const std::shared_ptr<const std::string> file_;
  yaml_parser_t parser_ = {};
  yaml_event_t event_ = {};
  std::map<std::string, Node> anchors_;
  std::size_t expanded_bytes_ = 0;
};

}  // namespace

const Node* Node::find(std::string_view name) const {
  if (!is_map()) return nullptr;
  const auto found = std::ranges::find(items, name, &Node::key);
  return found != items.end() ? &*found : nullptr;
}

Node* Node::find(std::string_view name) {
  return const_cast<Node*>(std::as_const(*this).find(name));
}

const Node& Node::operator[](std::string_view name) const {
  static const Node kMissing;
  const Node* const found = find(name);
  return found != nullptr ? *found : kMissing;
}

Node& Node::set(std::string_view name, Node value) {
  CHECK(is_null() || is_map());
  kind = Kind::map;
  give_key(value, std::string(name));
  Node* const found = find(name);
  return (found != nullptr ? *found : items.emplace_back()) = std::move(value);
}

void Node::erase(std::string_view name) {
  std::erase_if(items, [gone = std::string(name)](const Node& item) { return item.key == gone; });
}

Node Node::make(Kind its_kind, std::string its_text) const {
  return {.kind = its_kind, .text = std::move(its_text), .key = key, .file = file, .line = line};
}

Error Node::error(std::string_view message) const {
  return {ErrorCode::invalid_argument,
          file ? fmt::format("{}:{}: {}", *file, line, message) : std::string(message)};
}

Result<std::vector<Node>> parse_yaml(const std::string& text, const std::string& file) {
  return YamlParser(text, file).read_documents();
}

std::string quoted_string(std::string_view text) {
  std::string quoted = "\"";
  for (const char letter : text) {
    const auto code = static_cast<unsigned char>(letter);
    if (letter == '"' || letter == '\\') quoted += '\\';
    quoted += code < 0x20 || code == 0x7f ? fmt::format("\\u{:04x}", code) : std::string(1, letter);
  }
  return quoted + '"';
}

std::string to_json(const Node& node, std::size_t indent) {
  if (node.is_null()) return "null";
  if (node.is_scalar()) return node.kind == Node::Kind::text ? quoted_string(node.text) : node.text;
  std::string text = node.is_map() ? "{" : "[";
  for (const Node& item : node.items) {
    text +=
        fmt::format("{}\n{:{}}{}{}", text.size() > 1 ? "," : "", "", indent + 2,
                    node.is_map() ? quoted_string(item.key) + ": " : "", to_json(item, indent + 2));
  }
  if (!node.items.empty()) text += "\n" + std::string(indent, ' ');
  return text + (node.is_map() ? "}" : "]");
}

}  // namespace keelson::compose
