// Takes the text of an expression apart into tokens that know their places, for messages.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::api::dynamodb {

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

}  // namespace keelson::api::dynamodb
