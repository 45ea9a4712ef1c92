// Tested by tests/core/dynamodb/expression_test.cc.
#include "core/dynamodb/expressions/condition_builder.h"

#include <utility>

#include "core/base/check.h"

namespace keelson::api::dynamodb {

void ConditionBuilder::join(Connective how) {
  const Open operation = how == Connective::all ? Open::all : Open::any;
  end_down_to(operation);
  open_.push_back(operation);
}

void ConditionBuilder::open_parenthesis() {
  open_.push_back(Open::parenthesis);
  ++parentheses_;
}

void ConditionBuilder::close_parenthesis() {
  CHECK(has_open_parenthesis());
  end_down_to(Open::any);
  open_.pop_back();
  --parentheses_;
}

bool ConditionBuilder::drop_parenthesis() {
  if (open_.empty() || open_.back() != Open::parenthesis) return false;
  open_.pop_back();
  --parentheses_;
  return true;
}

Condition ConditionBuilder::finish() {
  CHECK(!has_open_parenthesis());
  end_down_to(Open::any);
  return std::exchange(condition_, {});
}

void ConditionBuilder::end_down_to(Open weakest) {
  while (!open_.empty() && open_.back() >= weakest) {
    condition_.steps.emplace_back(open_.back() == Open::negation ? Connective::negation
                                  : open_.back() == Open::all    ? Connective::all
                                                                 : Connective::any);
    open_.pop_back();
  }
}

}  // namespace keelson::api::dynamodb
