// Tested by tests/core/dynamodb/expression_test.cc.
#include "core/dynamodb/expressions/expression_reader.h"

#include <charconv>
#include <utility>

#include "core/dynamodb/expressions/reserved_words.h"
#include "core/http/http.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::size_t kExpressionBytesMax = 4096;
constexpr std::size_t kListIndexMax = INT32_MAX;

}  // namespace

Refusal ExpressionReader::invalid(std::string_view why) const {
  return validation("Invalid " + std::string(member_) + ": " + std::string(why));
}

Refusal ExpressionReader::unexpected() const {
  return invalid(describe_place(expression_, tokens_, next_));
}

Outcome<void> ExpressionReader::begin() {
  if (trim(expression_).empty()) return invalid("The expression can not be empty;");
  if (expression_.size() > kExpressionBytesMax) {
    return invalid("Expression size has exceeded the maximum allowed size; expression size: " +
                   std::to_string(expression_.size()));
  }
  tokens_ = tokenize(expression_);
  return {};
}

Outcome<void> ExpressionReader::finish() const {
  if (!is_at_end()) return unexpected();
  if (noted_) return invalid(noted_->why);
  if (operators_ <= kOperatorsMax) return {};
  return invalid("The expression contains too many operators; operator count: " +
                 std::to_string(operators_));
}

void ExpressionReader::note(Fault fault, std::string_view why) {
  if (!noted_ || fault < noted_->fault) noted_ = Noted{fault, std::string(why)};
}

void ExpressionReader::note_parentheses() {
  note(Fault::parentheses, "The expression has redundant parentheses;");
}

bool ExpressionReader::is_sign(std::string_view sign) const {
  return peek().kind == Token::Kind::sign && peek().text == sign;
}

bool ExpressionReader::is_keyword(std::string_view keyword) const {
  return peek().kind == Token::Kind::word && equal_without_case(peek().text, keyword);
}

std::string_view ExpressionReader::take() {
  const std::string_view text = peek().text;
  if (!is_at_end()) ++next_;
  return text;
}

bool ExpressionReader::take_sign(std::string_view sign) {
  if (!is_sign(sign)) return false;
  take();
  return true;
}

bool ExpressionReader::take_keyword(std::string_view keyword) {
  if (!is_keyword(keyword)) return false;
  take();
  return true;
}

Outcome<void> ExpressionReader::demand_sign(std::string_view sign) {
  if (take_sign(sign)) return {};
  return unexpected();
}

Outcome<std::string> ExpressionReader::take_name() {
  const Token& token = peek();
  if (token.kind != Token::Kind::name_placeholder && token.kind != Token::Kind::word) {
    return unexpected();
  }
  std::string text(take());
  if (token.kind == Token::Kind::word) {
    if (is_reserved_word(text)) {
      note(Fault::reserved_word, "Attribute name is a reserved keyword; reserved keyword: " + text);
    }
    return text;
  }
  if (const std::string* const name = placeholders_.name(text)) return *name;
  note(Fault::other,
       "An expression attribute name used in the document path is not defined; attribute name: " +
           text);
  return text;
}

Outcome<DocumentPath> ExpressionReader::take_path() {
  DocumentPath path;
  TRY(std::string attribute, take_name());
  path.steps.emplace_back(std::move(attribute));
  while (true) {
    if (take_sign(".")) {
      TRY(std::string field, take_name());
      path.steps.emplace_back(std::move(field));
    } else if (take_sign("[")) {
      if (peek().kind != Token::Kind::digits) return unexpected();
      const std::string_view digits = take();
      std::size_t index = 0;
      const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), index);
      if (read.ec != std::errc() || index > kListIndexMax) {
        note(Fault::other,
             "List index is not within the allowable range; index: [" + std::string(digits) + "]");
      }
      path.steps.emplace_back(index);
      TRY(demand_sign("]"));
    } else {
      break;
    }
  }
  if (path.steps.size() > kPathStepsMax) {
    note(Fault::other, "The document path has too many nesting levels; nesting levels: " +
                           std::to_string(path.steps.size()));
  }
  return path;
}

Outcome<AttributeValue> ExpressionReader::take_value() {
  if (peek().kind != Token::Kind::value_placeholder) return unexpected();
  const std::string text(take());
  if (const AttributeValue* const value = placeholders_.value(text)) return *value;
  note(Fault::other,
       "An expression attribute value used in expression is not defined; attribute value: " + text);
  return AttributeValue();
}

}  // namespace keelson::api::dynamodb
