// PartiqlReader: the tokens of a PartiQL statement one after the other, and the values, names and
// paths in it. Comments are blanks: "-- …" to the end of the line, and "/* … */".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

class PartiqlReader {
 public:
  // The references outlive it.
  PartiqlReader(std::string_view statement, const std::vector<AttributeValue>& parameters)
      : statement_(statement), parameters_(parameters) {}

  // To be called first. Errors: a text, a name or a comment without an end, a sign that means
  // nothing.
  Outcome<void> begin();

  bool is_at_end() const { return peek().kind == Kind::end; }
  // Words without regard to case. A name in quotation marks is no word.
  bool is_word(std::string_view word) const;
  bool is_sign(std::string_view sign) const;
  bool is_call() const;  // A word and a "(".
  bool is_call_of(std::string_view function) const;
  bool begins_value() const;
  // "1:15:3": where the next token is, or one behind it: its line, its column and its length.
  std::string place(std::size_t ahead = 0) const;
  const std::string& text() const { return peek().text; }

  bool take_word(std::string_view word);
  bool take_sign(std::string_view sign);
  Outcome<void> demand_word(std::string_view word);
  Outcome<void> demand_sign(std::string_view sign);
  // Errors: a word of the grammar that is not in quotation marks.
  Outcome<std::string> take_name();
  Outcome<DocumentPath> take_path();
  Outcome<AttributeValue> take_value(std::size_t level = 0);

  // That every parameter was asked for.
  Outcome<void> check_parameters() const;
  Refusal unexpected() const;

 private:
  enum class Kind { word, name, text, number, sign, end };
  struct Part {
    Kind kind = Kind::end;
    std::string text = {};  // Without its quotation marks.
    std::size_t position = 0;
  };

  const Part& peek(std::size_t ahead = 0) const;
  Outcome<Part> next_part(std::size_t at, std::size_t& end) const;
  Outcome<std::size_t> skip_blanks(std::size_t at) const;
  Outcome<PathStep> take_index();
  Outcome<AttributeValue> take_list(std::size_t level);
  Outcome<AttributeValue> take_map(std::size_t level);
  Outcome<AttributeValue> take_set(std::size_t level);

  const std::string_view statement_;
  const std::vector<AttributeValue>& parameters_;
  std::vector<Part> parts_;
  std::size_t next_ = 0;
  std::size_t next_parameter_ = 0;
};

}  // namespace keelson::api::dynamodb
