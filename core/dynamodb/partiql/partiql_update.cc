// Tested by tests/core/dynamodb/partiql_test.cc.
#include "core/dynamodb/partiql/partiql_update.h"

#include <optional>
#include <utility>
#include <vector>

#include "core/dynamodb/expressions/operand_rules.h"
#include "core/dynamodb/partiql/partiql_condition.h"

namespace keelson::api::dynamodb {

namespace {

// A sum with whatever is nested in it. What is open waits in a list: nothing recurses.
class PartiqlSum {
 public:
  PartiqlSum(PartiqlReader& reader, std::size_t& operators)
      : reader_(reader), operators_(operators) {}

  Outcome<std::vector<ValueStep>> take() {
    open_.emplace_back();
    while (!open_.empty()) {
      TRY(const bool has_begun, begin_nested());
      if (has_begun) continue;
      TRY(take_operand());
      TRY(end_terms());
    }
    return std::move(steps_);
  }

 private:
  // A sum that is still being read, in parentheses or as an argument of a function.
  struct Open {
    // The function's own step, which follows its last argument.
    std::optional<ValueStep> function = {};
    std::size_t arguments = 1;                 // How many are still to come, this one included.
    std::optional<ValueStep::Kind> sign = {};  // Between the terms before and the next one.
  };

  // Takes the beginning of what has sums in it: "(", or a function up to its first sum.
  Outcome<bool> begin_nested() {
    if (reader_.take_sign("(")) {
      open_.emplace_back();
      return true;
    }
    if (!reader_.is_call()) return false;
    const bool is_append = reader_.is_call_of("list_append");
    if (!is_append && !reader_.is_call_of("if_not_exists")) return unknown_function(reader_);
    ++operators_;
    TRY(reader_.take_name());
    TRY(reader_.demand_sign("("));
    if (is_append) {
      open_.push_back({ValueStep{.kind = ValueStep::Kind::list_append}, 2});
      return true;
    }
    TRY(DocumentPath path, reader_.take_path());
    TRY(reader_.demand_sign(","));
    open_.push_back(
        {ValueStep{.kind = ValueStep::Kind::if_not_exists, .path = std::move(path)}, 1});
    return true;
  }

  Outcome<void> take_operand() {
    if (reader_.begins_value()) {
      TRY(auto&& value, reader_.take_value());
      steps_.push_back({.kind = ValueStep::Kind::value, .value = std::move(value)});
      return {};
    }
    TRY(DocumentPath path, reader_.take_path());
    steps_.push_back({.kind = ValueStep::Kind::path, .path = std::move(path)});
    return {};
  }

  // Behind a term: ends whatever ends there, up to where the next term begins.
  Outcome<void> end_terms() {
    while (true) {
      Open& sum = open_.back();
      if (sum.sign) steps_.push_back({.kind = *std::exchange(sum.sign, std::nullopt)});
      if (reader_.is_sign("+") || reader_.is_sign("-")) {
        sum.sign = reader_.is_sign("+") ? ValueStep::Kind::plus : ValueStep::Kind::minus;
        reader_.take_sign(reader_.text());
        ++operators_;
        return {};
      }
      if (open_.size() > 1 && --sum.arguments > 0) return reader_.demand_sign(",");
      if (sum.function) steps_.push_back(*std::move(sum.function));
      open_.pop_back();
      if (open_.empty()) return {};
      TRY(reader_.demand_sign(")"));
    }
  }

  PartiqlReader& reader_;
  std::size_t& operators_;
  std::vector<ValueStep> steps_;
  std::vector<Open> open_;
};

// set_add and set_delete do what ADD and DELETE do in an expression, to the attribute itself.
Outcome<void> take_set_change(PartiqlReader& reader, DocumentPath path,
                              std::vector<Update::Change>& changes) {
  const std::string function = reader.text();
  TRY(reader.take_name());
  TRY(reader.demand_sign("("));
  TRY(const DocumentPath changed, reader.take_path());
  if (!(changed == path)) {
    return validation("The first argument to " + function + " must equal the assignment value");
  }
  TRY(reader.demand_sign(","));
  TRY(AttributeValue value, reader.take_value());
  if (!value.is_set()) return validation(wrong_operand(function, name_of(value.type)).message);
  changes.push_back({std::move(path), std::move(value)});
  return reader.demand_sign(")");
}

}  // namespace

Outcome<void> take_change(PartiqlReader& reader, Update& update, std::size_t& operators) {
  TRY(DocumentPath path, reader.take_path());
  TRY(reader.demand_sign("="));
  if (reader.is_call_of("set_add")) return take_set_change(reader, std::move(path), update.add);
  if (reader.is_call_of("set_delete")) {
    return take_set_change(reader, std::move(path), update.delete_);
  }
  TRY(auto value, PartiqlSum(reader, operators).take());
  update.set.push_back({std::move(path), std::move(value)});
  return {};
}

}  // namespace keelson::api::dynamodb
