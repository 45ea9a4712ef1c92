// The conditions of expression_parser.h. Tested by tests/core/dynamodb/expression_test.cc and
// expression_rules_test.cc.
#include <utility>

#include "core/dynamodb/expressions/condition_builder.h"
#include "core/dynamodb/expressions/expression_parser.h"
#include "core/dynamodb/expressions/expression_reader.h"
#include "core/dynamodb/expressions/operand_rules.h"

namespace keelson::api::dynamodb {

namespace {

using Fault = ExpressionReader::Fault;

class ConditionParser {
 public:
  explicit ConditionParser(ExpressionReader& reader) : reader_(reader) {}

  Outcome<Condition> parse() {
    do {
      TRY(take_openings());
      TRY(parse_test());
      take_closings();
    } while (take_connective());
    if (builder_.has_open_parenthesis()) return reader_.unexpected();
    TRY(reader_.finish());
    return builder_.finish();
  }

 private:
  // A pair of parentheses, by the numbers of its tokens.
  struct Pair {
    std::size_t open = 0;
    std::size_t close = 0;
  };

  // Each NOT and "(" before a test.
  Outcome<void> take_openings() {
    while (true) {
      if (reader_.is_sign("(")) {
        openings_.push_back(reader_.position());
        builder_.open_parenthesis();
      } else if (reader_.is_keyword("NOT")) {
        reader_.count_operator();
        builder_.negate();
      } else {
        return {};
      }
      reader_.take();
    }
  }

  // Each ")" behind a test that ends a condition.
  void take_closings() {
    while (builder_.has_open_parenthesis() && reader_.is_sign(")")) {
      builder_.close_parenthesis();
      close();
    }
  }

  // Takes the ")" of the last "(". Two pairs with nothing between them are one too many.
  void close() {
    const Pair pair{openings_.back(), reader_.position()};
    openings_.pop_back();
    reader_.take();
    if (pair.open + 1 == last_.open && last_.close + 1 == pair.close) reader_.note_parentheses();
    last_ = pair;
  }

  bool take_connective() {
    const bool is_and = reader_.is_keyword("AND");
    if (!is_and && !reader_.is_keyword("OR")) return false;
    reader_.take();
    reader_.count_operator();
    builder_.join(is_and ? Connective::all : Connective::any);
    return true;
  }

  Outcome<void> parse_test() {
    Test test;
    const std::string name(reader_.peek().text);
    if (reader_.is_call() && name != "size") {
      TRY(test, parse_function(name));
      if (is_comparator()) return misplaced(name);
    } else {
      TRY(test, parse_comparison());
    }
    reader_.count_operator();
    const auto checked = check_test(test);
    if (!checked) reader_.note(Fault::other, checked.error().message);
    builder_.add(std::move(test));
    return {};
  }

  bool is_comparator() const {
    return find_comparator(reader_.peek().text) != nullptr || reader_.is_keyword("BETWEEN") ||
           reader_.is_keyword("IN");
  }

  Refusal misplaced(const std::string& function) const {
    return reader_.invalid(
        "The function is not allowed to be used this way in an expression; function: " + function);
  }

  Outcome<Test> parse_function(const std::string& name) {
    const Test::Kind* const kind = find_function(name);
    if (kind == nullptr) {
      const bool is_of_updates = name == "if_not_exists" || name == "list_append";
      return reader_.invalid(
          (is_of_updates ? "The function is not allowed in a condition expression; function: "
                         : "Invalid function name; function: ") +
          name);
    }
    reader_.take();
    Test test{.kind = *kind};
    TRY(parse_list(test.operands));
    return test;
  }

  // "(" operand { "," operand } ")"
  Outcome<void> parse_list(std::vector<Operand>& operands, bool may_be_size = true) {
    TRY(reader_.demand_sign("("));
    do {
      TRY(Operand operand, parse_operand(may_be_size));
      operands.push_back(std::move(operand));
    } while (reader_.take_sign(","));
    return reader_.demand_sign(")");
  }

  Outcome<Test> parse_comparison() {
    Test test;
    const bool is_size = reader_.is_call();
    TRY(Operand first, parse_bare_operand(true));
    test.operands.push_back(std::move(first));
    // A "(" that seemed to open a condition was part of the operand.
    while (reader_.is_sign(")") && builder_.drop_parenthesis()) close();
    if (is_size && !is_comparator()) return misplaced("size");
    if (reader_.take_keyword("IN")) {
      test.kind = Test::Kind::in;
      TRY(parse_list(test.operands));
      return test;
    }
    if (reader_.take_keyword("BETWEEN")) {
      test.kind = Test::Kind::between;
      TRY(Operand low, parse_operand());
      test.operands.push_back(std::move(low));
      if (!reader_.take_keyword("AND")) return reader_.unexpected();
    } else if (const Test::Kind* const comparator = find_comparator(reader_.peek().text)) {
      reader_.take();
      test.kind = *comparator;
    } else {
      return reader_.unexpected();
    }
    TRY(Operand last, parse_operand());
    test.operands.push_back(std::move(last));
    return test;
  }

  Outcome<Operand> parse_operand(bool may_be_size = true) {
    std::size_t pairs = 0;
    while (reader_.take_sign("(")) ++pairs;
    if (pairs > 1) reader_.note_parentheses();
    TRY(Operand operand, parse_bare_operand(may_be_size));
    for (; pairs > 0; --pairs) TRY(reader_.demand_sign(")"));
    return operand;
  }

  Outcome<Operand> parse_bare_operand(bool may_be_size) {
    if (reader_.is_call()) return parse_size(may_be_size);
    if (reader_.peek().kind == Token::Kind::value_placeholder) {
      TRY(AttributeValue value, reader_.take_value());
      return Operand{.kind = Operand::Kind::value, .value = std::move(value)};
    }
    TRY(DocumentPath path, reader_.take_path());
    return Operand{.kind = Operand::Kind::path, .path = std::move(path)};
  }

  // A size has no size, so none is ever read within another.
  Outcome<Operand> parse_size(bool is_allowed) {
    const std::string name(reader_.take());
    if (name != "size") {
      const bool is_known = find_function(name) != nullptr;
      return is_known ? misplaced(name)
                      : reader_.invalid("Invalid function name; function: " + name);
    }
    if (!is_allowed) return reader_.invalid(wrong_operand("size", "N").message);
    reader_.count_operator();
    std::vector<Operand> operands;
    TRY(parse_list(operands, false));
    if (operands.size() != 1) {
      reader_.note(Fault::other,
                   "Incorrect number of operands for operator or function; operator or function: "
                   "size, number of operands: " +
                       std::to_string(operands.size()));
    }
    Operand& measured = operands[0];
    if (measured.kind == Operand::Kind::path) {
      measured.kind = Operand::Kind::size;
      return std::move(measured);
    }
    auto size = size_as_value(measured.value);
    if (!size) {
      reader_.note(Fault::other, size.error().message);
      return std::move(measured);
    }
    return Operand{.kind = Operand::Kind::value, .value = *std::move(size)};
  }

  ExpressionReader& reader_;
  ConditionBuilder builder_;
  std::vector<std::size_t> openings_;  // The tokens of what is open in builder_.
  Pair last_;                          // The pair of parentheses that was closed last.
};

}  // namespace

Outcome<Condition> parse_condition(std::string_view text, std::string_view member,
                                   Placeholders& placeholders) {
  ExpressionReader reader(text, member, placeholders);
  TRY(reader.begin());
  return ConditionParser(reader).parse();
}

}  // namespace keelson::api::dynamodb
