// Tested by tests/core/dynamodb/expression_test.cc.
#include "core/dynamodb/expressions/expression_lexer.h"

#include <algorithm>

#include "core/aws/characters.h"

namespace keelson::api::dynamodb {

namespace {

bool is_blank(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

template <typename Belongs>
std::size_t run_length(std::string_view text, const Belongs& belongs) {
  std::size_t length = 0;
  while (length < text.size() && belongs(text[length])) ++length;
  return length;
}

// The token that `rest` begins with.
Token first_token(std::string_view rest, std::size_t position) {
  const auto of = [&](Token::Kind kind, std::size_t length) {
    return Token{kind, rest.substr(0, length), position};
  };
  const char first = rest.front();
  if (first == '#' || first == ':') {
    const std::size_t length = run_length(rest.substr(1), is_word_character);
    if (length == 0) return of(Token::Kind::unknown, 1);
    return of(first == '#' ? Token::Kind::name_placeholder : Token::Kind::value_placeholder,
              1 + length);
  }
  if (is_digit(first)) return of(Token::Kind::digits, run_length(rest, is_digit));
  if (is_letter(first)) return of(Token::Kind::word, run_length(rest, is_word_character));
  if (rest.starts_with("<>") || rest.starts_with("<=") || rest.starts_with(">=")) {
    return of(Token::Kind::sign, 2);
  }
  if (std::string_view("()[],.=<>+-").find(first) != std::string_view::npos) {
    return of(Token::Kind::sign, 1);
  }
  return of(Token::Kind::unknown, 1 + run_length(rest.substr(1), continues_character));
}

}  // namespace

std::vector<Token> tokenize(std::string_view expression) {
  std::vector<Token> tokens;
  std::size_t at = 0;
  while (true) {
    at += run_length(expression.substr(at), is_blank);
    if (at == expression.size()) break;
    tokens.push_back(first_token(expression.substr(at), at));
    at += tokens.back().text.size();
  }
  tokens.push_back({Token::Kind::end, {}, expression.size()});
  return tokens;
}

std::string describe_place(std::string_view expression, const std::vector<Token>& tokens,
                           std::size_t n) {
  const Token& token = tokens[n];
  const std::string_view text = token.kind == Token::Kind::end ? "<EOF>" : token.text;
  const std::size_t from = n == 0 ? 0 : tokens[n - 1].position;
  // The end has no text: the last token before it is the last neighbour.
  std::size_t last = std::min(n + 1, tokens.size() - 1);
  if (last > 0 && tokens[last].kind == Token::Kind::end) --last;
  const std::size_t to = tokens[last].position + tokens[last].text.size();
  return "Syntax error; token: \"" + std::string(text) + "\", near: \"" +
         std::string(expression.substr(from, to - from)) + "\"";
}

}  // namespace keelson::api::dynamodb
