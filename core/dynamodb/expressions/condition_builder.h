// ConditionBuilder: a Condition from its tests and what stands between them, in the order in which
// a parser meets them. NOT binds tighter than AND, and AND tighter than OR. What is open waits in a
// list, so that a parser need not recurse into parentheses.
#pragma once

#include <cstddef>
#include <vector>

#include "core/dynamodb/expressions/expression.h"

namespace keelson::api::dynamodb {

class ConditionBuilder {
 public:
  void add(Test test) { condition_.steps.emplace_back(std::move(test)); }
  // AND or OR, between what was added and what follows.
  void join(Connective how);
  // NOT, before what follows.
  void negate() { open_.push_back(Open::negation); }

  void open_parenthesis();
  bool has_open_parenthesis() const { return parentheses_ > 0; }
  // REQUIRES: has_open_parenthesis().
  void close_parenthesis();
  // Takes back the last "(" if nothing came after it: it belongs to an operand. False if there is
  // none.
  bool drop_parenthesis();

  // REQUIRES: !has_open_parenthesis().
  Condition finish();

 private:
  // In the order in which they bind.
  enum class Open { parenthesis, any, all, negation };

  // Ends all that binds at least as tight as `weakest`.
  void end_down_to(Open weakest);

  Condition condition_;
  std::vector<Open> open_;
  std::size_t parentheses_ = 0;
};

}  // namespace keelson::api::dynamodb
