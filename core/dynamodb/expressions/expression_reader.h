// ExpressionReader: what conditions, updates and projections have in common for their parsers: the
// tokens one after the other, paths, values, and errors that name the place.
//
// A syntax error is told before anything else that is wrong, wherever it is. So the other faults
// are only noted when they are met, and finish() tells the first of them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/expressions/request_expressions.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

// Takes the text of an expression apart into tokens that know their places, for messages.

struct Token {
  enum class Kind {
    word,               // A name, a function, a keyword.
    name_placeholder,   // "#n"
    value_placeholder,  // ":v"
    digits,
    sign,     // One of ( ) [ ] , . = <> < <= > >= + -
    unknown,  // A character that begins none of these.
    end,
  };
  Kind kind = Kind::end;
  std::string_view text = {};
  std::size_t position = 0;  // In the expression.
};

// The last is the end. The views are into `expression`.
std::vector<Token> tokenize(std::string_view expression);

// "Syntax error; token: "x", near: "a x b"": the place of the n-th token, with its neighbours.
std::string describe_place(std::string_view expression, const std::vector<Token>& tokens,
                           std::size_t n);

class ExpressionReader {
 public:
  // The references and texts outlive this object.
  ExpressionReader(std::string_view expression, std::string_view member, Placeholders& placeholders)
      : expression_(expression), member_(member), placeholders_(placeholders) {}

  // To be called first. Errors: it is empty or too long.
  Outcome<void> begin();
  // To be called last. Errors: there is more, something was noted, or there are too many operators.
  Outcome<void> finish() const;

  const Token& peek(std::size_t ahead = 0) const {
    return tokens_[std::min(next_ + ahead, tokens_.size() - 1)];
  }
  // The number of the next token.
  std::size_t position() const { return next_; }
  bool is_at_end() const { return peek().kind == Token::Kind::end; }
  bool is_sign(std::string_view sign) const;
  // Without regard to case.
  bool is_keyword(std::string_view keyword) const;
  // Whether a function is called here.
  bool is_call() const { return peek().kind == Token::Kind::word && peek(1).text == "("; }

  std::string_view take();
  bool take_sign(std::string_view sign);
  bool take_keyword(std::string_view keyword);
  Outcome<void> demand_sign(std::string_view sign);

  Outcome<DocumentPath> take_path();
  Outcome<SharedValue> take_value();

  // Faults in the order in which they are told; of equal ones the first is.
  enum class Fault { parentheses, reserved_word, other };
  void note(Fault fault, std::string_view why);
  void note_parentheses();
  // Counts an operator towards the limit of an expression (expression.h).
  void count_operator() { ++operators_; }

  Refusal unexpected() const;  // The token that is next.
  Refusal invalid(std::string_view why) const;

 private:
  Outcome<std::string> take_name();

  struct Noted {
    Fault fault;
    std::string why;
  };

  const std::string_view expression_;
  const std::string_view member_;
  Placeholders& placeholders_;
  std::vector<Token> tokens_;
  std::size_t next_ = 0;
  std::size_t operators_ = 0;
  std::size_t copied_name_bytes_ = 0;
  std::optional<Noted> noted_;
};

// The words that cannot stand in an expression as the name of an attribute.
// Without regard to case.
bool is_reserved_word(std::string_view word);

}  // namespace keelson::api::dynamodb
