// Tested by tests/core/dynamodb/partiql_test.cc.
#include "core/dynamodb/partiql/partiql_reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/aws/characters.h"
#include "core/base/number.h"
#include "core/http/http.h"

namespace keelson::api::dynamodb {

namespace {

// Words that begin the next part of a statement, so that they are no names.
constexpr std::string_view kKeywords[] = {
    "and",    "as",    "between", "by",        "delete", "exists", "from",   "group",
    "having", "in",    "insert",  "into",      "is",     "like",   "limit",  "not",
    "or",     "order", "remove",  "returning", "select", "set",    "update", "where"};

bool begins_number(std::string_view rest) {
  return is_digit(rest[0]) || (rest.size() > 1 && rest[0] == '.' && is_digit(rest[1]));
}

Refusal malformed_statement(std::string_view why, std::size_t position) {
  return validation("Statement wasn't well formed, can't be processed: " + std::string(why) +
                    " at position " + std::to_string(position + 1));
}

}  // namespace

Outcome<void> PartiqlReader::begin() {
  std::size_t at = 0;
  while (true) {
    TRY(at, skip_blanks(at));
    if (at == statement_.size()) break;
    TRY(Part part, next_part(at, at));
    parts_.push_back(std::move(part));
  }
  if (!parts_.empty() && parts_.back().text == ";" && parts_.back().kind == Kind::sign) {
    parts_.pop_back();
  }
  parts_.push_back({.kind = Kind::end, .position = statement_.size()});
  return {};
}

// The next place that is neither a blank nor in a comment.
Outcome<std::size_t> PartiqlReader::skip_blanks(std::size_t at) const {
  while (true) {
    at = std::min(statement_.find_first_not_of(" \t\r\n", at), statement_.size());
    const bool is_line = statement_.substr(at, 2) == "--";
    if (!is_line && statement_.substr(at, 2) != "/*") return at;
    const std::size_t end = statement_.find(is_line ? "\n" : "*/", at + 2);
    if (end == std::string_view::npos && !is_line) {
      return malformed_statement("a comment without an end", at);
    }
    at = end == std::string_view::npos ? statement_.size() : end + (is_line ? 1 : 2);
  }
}

Outcome<PartiqlReader::Part> PartiqlReader::next_part(std::size_t at, std::size_t& end) const {
  const std::string_view rest = statement_.substr(at);
  const auto take = [&](Kind kind, std::size_t length) {
    end = at + length;
    return Part{kind, std::string(rest.substr(0, length)), at};
  };
  if (rest[0] == '\'' || rest[0] == '"') {
    Part quoted{.kind = rest[0] == '"' ? Kind::name : Kind::text, .position = at};
    for (std::size_t i = 1; i < rest.size(); ++i) {
      if (rest[i] != rest[0]) {
        quoted.text += rest[i];
      } else if (i + 1 < rest.size() && rest[i + 1] == rest[0]) {
        quoted.text += rest[i++];  // Twice means once.
      } else {
        end = at + i + 1;
        return quoted;
      }
    }
    return malformed_statement("a quotation mark without another", at);
  }
  if (begins_number(rest)) {
    std::size_t length = 0;
    while (length < rest.size() && (is_word_character(rest[length]) || rest[length] == '.' ||
                                    ((rest[length] == '-' || rest[length] == '+') &&
                                     (rest[length - 1] == 'e' || rest[length - 1] == 'E')))) {
      ++length;
    }
    return take(Kind::number, length);
  }
  const auto word_end = std::find_if_not(rest.begin(), rest.end(), is_word_character);
  if (word_end != rest.begin()) {
    return take(Kind::word, static_cast<std::size_t>(word_end - rest.begin()));
  }
  for (const std::string_view sign : {"<<", ">>", "<=", ">=", "<>", "!=", "||"}) {
    if (rest.starts_with(sign)) return take(Kind::sign, 2);
  }
  if (std::string_view("()[]{},.:;=<>+-*/%?").find(rest[0]) != std::string_view::npos) {
    return take(Kind::sign, 1);
  }
  return malformed_statement("unexpected \"" + std::string(rest.substr(0, 1)) + "\"", at);
}

const PartiqlReader::Part& PartiqlReader::peek(std::size_t ahead) const {
  return parts_[std::min(next_ + ahead, parts_.size() - 1)];
}

Refusal PartiqlReader::unexpected() const {
  return malformed_statement(is_at_end() ? "unexpected end" : "unexpected \"" + peek().text + "\"",
                             peek().position);
}

bool PartiqlReader::is_word(std::string_view word) const {
  return peek().kind == Kind::word && equal_without_case(peek().text, word);
}
bool PartiqlReader::is_sign(std::string_view sign) const {
  return peek().kind == Kind::sign && peek().text == sign;
}
bool PartiqlReader::is_call() const {
  return peek().kind == Kind::word && peek(1).kind == Kind::sign && peek(1).text == "(";
}

bool PartiqlReader::is_call_of(std::string_view function) const {
  return is_call() && is_word(function);
}

std::string PartiqlReader::place(std::size_t ahead) const {
  const Part& part = peek(ahead);
  const std::string_view before = statement_.substr(0, part.position);
  const std::size_t line = static_cast<std::size_t>(std::count(before.begin(), before.end(), '\n'));
  const std::size_t begin = line == 0 ? 0 : before.rfind('\n') + 1;
  return std::to_string(line + 1) + ":" + std::to_string(part.position - begin + 1) + ":" +
         std::to_string(part.text.size());
}

bool PartiqlReader::begins_value() const {
  if (peek().kind == Kind::text || peek().kind == Kind::number) return true;
  if (peek().kind == Kind::sign) {
    const std::string& sign = peek().text;
    return sign == "?" || sign == "[" || sign == "{" || sign == "<<" ||
           (sign == "-" && peek(1).kind == Kind::number);
  }
  return is_word("true") || is_word("false") || is_word("null");
}

bool PartiqlReader::take_word(std::string_view word) {
  if (!is_word(word)) return false;
  ++next_;
  return true;
}
bool PartiqlReader::take_sign(std::string_view sign) {
  if (!is_sign(sign)) return false;
  ++next_;
  return true;
}
Outcome<void> PartiqlReader::demand_word(std::string_view word) {
  if (take_word(word)) return {};
  return unexpected();
}
Outcome<void> PartiqlReader::demand_sign(std::string_view sign) {
  if (take_sign(sign)) return {};
  return unexpected();
}

Outcome<std::string> PartiqlReader::take_name() {
  if (peek().kind != Kind::word && peek().kind != Kind::name) return unexpected();
  const bool is_keyword = std::any_of(std::begin(kKeywords), std::end(kKeywords),
                                      [this](std::string_view word) { return is_word(word); });
  if (is_keyword) return unexpected();
  return parts_[next_++].text;
}

Outcome<DocumentPath> PartiqlReader::take_path() {
  DocumentPath path;
  TRY(std::string attribute, take_name());
  path.steps.emplace_back(std::move(attribute));
  while (is_sign(".") || is_sign("[")) {
    if (take_sign(".")) {
      TRY(std::string field, take_name());
      path.steps.emplace_back(std::move(field));
    } else {
      TRY(PathStep step, take_index());
      path.steps.push_back(std::move(step));
    }
  }
  if (path.steps.size() <= kPathStepsMax) return path;
  return validation("The document path has too many nesting levels; nesting levels: " +
                    std::to_string(path.steps.size()));
}

// "[" digits "]", or "[" 'name' "]", which is the same as "." name.
Outcome<PathStep> PartiqlReader::take_index() {
  TRY(demand_sign("["));
  const Part& part = peek();
  const auto index = parse_number<std::size_t>(part.text);
  const bool is_index = part.kind == Kind::number && index.has_value();
  if (!is_index && (part.kind != Kind::text || part.text.empty())) return unexpected();
  PathStep step = is_index ? PathStep(*index) : PathStep(part.text);
  ++next_;
  TRY(demand_sign("]"));
  return step;
}

Outcome<AttributeValue> PartiqlReader::take_value(std::size_t level) {
  if (take_sign("?")) {
    if (next_parameter_ < parameters_.size()) return parameters_[next_parameter_++];
    return validation("Number of parameters in request and statement don't match.");
  }
  if (is_sign("[")) return take_list(level);
  if (is_sign("{")) return take_map(level);
  if (is_sign("<<")) return take_set(level);
  if (peek().kind == Kind::text) return AttributeValue::string(parts_[next_++].text);
  if (take_word("true")) return AttributeValue::boolean(true);
  if (take_word("false")) return AttributeValue::boolean(false);
  if (take_word("null")) return AttributeValue();
  const bool is_negative = take_sign("-");
  if (peek().kind != Kind::number) return unexpected();
  auto number = Decimal::parse(parts_[next_].text);
  if (!number) return validation(number.error().message);
  ++next_;
  return AttributeValue::number(is_negative ? number->negated() : *number);
}

Outcome<AttributeValue> PartiqlReader::take_list(std::size_t level) {
  if (level > kLevelsMax) return nested_too_deeply();
  TRY(demand_sign("["));
  AttributeValue::List elements;
  while (!take_sign("]")) {
    if (!elements.empty()) TRY(demand_sign(","));
    TRY(AttributeValue element, take_value(level + 1));
    elements.push_back(std::move(element));
  }
  return AttributeValue::list(std::move(elements));
}

Outcome<AttributeValue> PartiqlReader::take_map(std::size_t level) {
  if (level > kLevelsMax) return nested_too_deeply();
  TRY(demand_sign("{"));
  AttributeMap fields;
  while (!take_sign("}")) {
    if (!fields.empty()) TRY(demand_sign(","));
    if (peek().kind != Kind::text && peek().kind != Kind::name) return unexpected();
    std::string name = parts_[next_++].text;
    TRY(demand_sign(":"));
    TRY(AttributeValue field, take_value(level + 1));
    if (!fields.emplace(std::move(name), std::move(field)).second) return unexpected();
  }
  return AttributeValue::map(std::move(fields));
}

Outcome<AttributeValue> PartiqlReader::take_set(std::size_t level) {
  if (level > kLevelsMax) return nested_too_deeply();
  TRY(demand_sign("<<"));
  std::vector<AttributeValue> elements;
  while (!take_sign(">>")) {
    if (!elements.empty()) TRY(demand_sign(","));
    TRY(AttributeValue element, take_value(level + 1));
    if (!element.is_scalar() || (!elements.empty() && element.type != elements[0].type)) {
      return invalid_values("A set has strings, numbers or binaries, and one of the three alone");
    }
    elements.push_back(std::move(element));
  }
  if (elements.empty()) return invalid_values("An string set  may not be empty");
  if (elements[0].type == AttributeType::number) {
    AttributeValue::NumberSet numbers;
    for (const AttributeValue& element : elements) numbers.insert(element.number());
    return AttributeValue{AttributeType::number_set, std::move(numbers)};
  }
  AttributeValue::OctetSet octets;
  for (const AttributeValue& element : elements) octets.insert(element.octets());
  const bool is_text = elements[0].type == AttributeType::string;
  return AttributeValue{is_text ? AttributeType::string_set : AttributeType::binary_set,
                        std::move(octets)};
}

Outcome<void> PartiqlReader::check_parameters() const {
  if (next_parameter_ == parameters_.size()) return {};
  return validation("Number of parameters in request and statement don't match.");
}

}  // namespace keelson::api::dynamodb
