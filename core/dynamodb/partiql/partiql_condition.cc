// Tested by tests/core/dynamodb/partiql_test.cc.
#include "core/dynamodb/partiql/partiql_condition.h"

#include <utility>

#include "core/dynamodb/expressions/condition_builder.h"
#include "core/dynamodb/expressions/operand_rules.h"

namespace keelson::api::dynamodb {

namespace {

// The names of types after IS.
struct NamedType {
  std::string_view name;
  AttributeType type;
};
constexpr NamedType kTypes[] = {
    {"NULL", AttributeType::null},      {"BOOLEAN", AttributeType::boolean},
    {"BLOB", AttributeType::binary},    {"STRING", AttributeType::string},
    {"NUMERIC", AttributeType::number}, {"STRUCT", AttributeType::map},
    {"TUPLE", AttributeType::map},      {"LIST", AttributeType::list}};

class PartiqlCondition {
 public:
  explicit PartiqlCondition(PartiqlReader& reader) : reader_(reader) {}

  Outcome<Condition> take() {
    do {
      take_openings();
      TRY(take_test());
      while (builder_.has_open_parenthesis() && reader_.take_sign(")")) {
        builder_.close_parenthesis();
      }
    } while (take_connective());
    if (builder_.has_open_parenthesis() || !foreign_operator().empty()) return unexpected();
    TRY(check_operators(operators_));
    return builder_.finish();
  }

 private:
  void take_openings() {
    while (true) {
      if (reader_.take_sign("(")) {
        builder_.open_parenthesis();
      } else if (reader_.take_word("NOT")) {
        negate();
      } else {
        return;
      }
    }
  }

  void negate() {
    builder_.negate();
    ++operators_;
  }

  bool take_connective() {
    const bool is_and = reader_.take_word("AND");
    if (!is_and && !reader_.take_word("OR")) return false;
    builder_.join(is_and ? Connective::all : Connective::any);
    ++operators_;
    return true;
  }

  Outcome<void> take_test() {
    Test test;
    const Test::Kind* const function = function_here();
    if (function != nullptr) {
      TRY(reader_.take_name());
      test.kind = *function;
      TRY(take_operands(test.operands));
    } else {
      TRY(Operand first, take_bare_operand());
      while (reader_.is_sign(")") && builder_.drop_parenthesis()) reader_.take_sign(")");
      test.operands.push_back(std::move(first));
      TRY(take_comparison(test));
    }
    ++operators_;
    const auto checked = check_test(test);
    if (!checked) return validation(checked.error().message);
    builder_.add(std::move(test));
    return {};
  }

  const Test::Kind* function_here() const {
    if (!reader_.is_call()) return nullptr;
    std::string name = reader_.text();
    for (char& c : name) {
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return find_function(name);
  }

  // Parses the part of a test after its first operand.
  Outcome<void> take_comparison(Test& test) {
    if (reader_.take_word("IS")) return take_type(test);
    const bool is_negated = reader_.take_word("NOT");
    if (is_negated) negate();
    if (reader_.take_word("IN")) {
      test.kind = Test::Kind::in;
      return reader_.is_sign("[") ? take_operands(test.operands, "[", "]")
                                  : take_operands(test.operands);
    }
    if (reader_.take_word("BETWEEN")) {
      test.kind = Test::Kind::between;
      TRY(take_operand(test.operands));
      TRY(reader_.demand_word("AND"));
      return take_operand(test.operands);
    }
    const std::string sign = reader_.is_sign("!=") ? "<>" : reader_.text();
    const Test::Kind* const comparator = find_comparator(sign);
    if (is_negated || comparator == nullptr) return unexpected();
    reader_.take_sign(reader_.text());
    test.kind = *comparator;
    return take_operand(test.operands);
  }

  // Behind IS.
  Outcome<void> take_type(Test& test) {
    const bool is_negated = reader_.take_word("NOT");
    if (reader_.take_word("MISSING")) {
      test.kind = is_negated ? Test::Kind::attribute_exists : Test::Kind::attribute_not_exists;
      return {};
    }
    for (const auto& [name, type] : kTypes) {
      if (!reader_.take_word(name)) continue;
      if (is_negated) negate();
      test.kind = Test::Kind::attribute_type;
      test.operands.push_back({.value = AttributeValue::string(Bytes(name_of(type)))});
      return {};
    }
    return validation("Unsupported data type for IS operator: " + reader_.text() +
                      ". Supported data types are [MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, "
                      "STRUCT, TUPLE, LIST]");
  }

  Outcome<void> take_operands(std::vector<Operand>& operands, std::string_view open = "(",
                              std::string_view close = ")") {
    TRY(reader_.demand_sign(open));
    do {
      TRY(take_operand(operands));
    } while (reader_.take_sign(","));
    return reader_.demand_sign(close);
  }

  Outcome<void> take_operand(std::vector<Operand>& operands) {
    std::size_t pairs = 0;
    while (reader_.take_sign("(")) ++pairs;
    TRY(Operand operand, take_bare_operand());
    for (; pairs > 0; --pairs) TRY(reader_.demand_sign(")"));
    operands.push_back(std::move(operand));
    return {};
  }

  Outcome<Operand> take_bare_operand() {
    if (reader_.is_word("MISSING")) {
      return validation("MISSING must be compared using IS operator");
    }
    if (reader_.begins_value()) {
      TRY(AttributeValue value, reader_.take_value());
      return Operand{.kind = Operand::Kind::value, .value = std::move(value)};
    }
    const bool is_size = reader_.is_call_of("size");
    if (reader_.is_call() && !is_size) return unknown_function(reader_);
    if (is_size) {
      ++operators_;
      TRY(reader_.take_name());
      TRY(reader_.demand_sign("("));
    }
    TRY(DocumentPath path, reader_.take_path());
    if (is_size) TRY(reader_.demand_sign(")"));
    return Operand{.kind = is_size ? Operand::Kind::size : Operand::Kind::path,
                   .path = std::move(path)};
  }

  // The operator that is next if other dialects of SQL have it there; else "".
  std::string_view foreign_operator() const {
    for (const std::string_view sign : {"+", "-", "*", "/", "%", "||"}) {
      if (reader_.is_sign(sign)) return sign;
    }
    return reader_.is_word("LIKE") ? "like" : "";
  }
  Refusal unexpected() const {
    const std::string name(foreign_operator());
    if (name.empty()) return reader_.unexpected();
    return validation("Unsupported operator in Condition Expression. Operator: " + name);
  }

  PartiqlReader& reader_;
  ConditionBuilder builder_;
  std::size_t operators_ = 0;
};

}  // namespace

Outcome<Condition> take_condition(PartiqlReader& reader) {
  return PartiqlCondition(reader).take();
}

Refusal unknown_function(const PartiqlReader& reader) {
  return validation("Unrecognized function: " + reader.text() + " at " + reader.place());
}

Outcome<void> check_operators(std::size_t count) {
  if (count <= kOperatorsMax) return {};
  return validation("The expression contains too many operators; operator count: " +
                    std::to_string(count));
}

}  // namespace keelson::api::dynamodb
