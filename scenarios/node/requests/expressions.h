// Draws, evaluates and writes DynamoDB's conditions and updates, in each of its three dialects.
#pragma once

#include "scenarios/node/requests/items.h"

namespace keelson::scenarios::requests {

enum class Dialect : std::uint8_t { expressions, legacy, partiql };

// A term is a value, a path, or an operator or function with its operands. An empty term is the
// condition that always holds. An update is a list of SET, REMOVE, ADD and DELETE terms, whose
// first operand is a path.
struct Term {
  std::string name = {};
  std::vector<Term> operands = {};
  Value value = {};
  Texts path = {};
};
using Update = std::vector<Term>;

// The steps have "|" between them.
Term path_term(Text steps);
Term value_term(const Value& value);
Term call(Text name, const Term& first, const Term& second = {});
// Either condition may be empty.
Term both(const Term& first, const Term& second);

// `item` supplies values, so that comparisons are often close.
Term draw_condition(Dice& dice, Dialect dialect, const Value& item);
Term draw_comparison(Dice& dice, Dialect dialect, Text name, const Term& left, const Value& right);
Update draw_update(Dice& dice, Dialect dialect, const Value& item);
// Mostly returns no paths.
std::vector<Texts> draw_projection(Dice& dice, Dialect dialect);

bool holds(const Term& condition, const Value& item);
bool mentions(const Term& term, Text attribute);
// Returns a missing value if the update is invalid for this item.
Value updated(const Value& item, const Update& update);

// Collects the members of a request, or of one of its actions.
class Writer {
 public:
  Writer(Dice& dice, Dialect dialect) : dice_(dice), dialect_(dialect) {}

  // These are not for PartiQL.
  void add_condition(Text member, Text legacy_member, const Term& condition);
  void add_update(const Update& update);
  void add_projection(const std::vector<Texts>& paths);

  // The parts of a statement must be written from left to right.
  std::string text_of(const Term& term);
  std::string text_of(const Update& update);

  std::string finish(Members more) const;

 private:
  std::string text_of_path(const Texts& path);
  std::string text_of_value(const Value& value);
  std::string text_of_operand(const Term& parent, const Term& operand);
  std::string legacy_test(const Term& test, bool is_expected);

  Dice& dice_;
  const Dialect dialect_;
  Fields members_;
  Fields names_;
  Fields values_;
  Texts parameters_;
};

}  // namespace keelson::scenarios::requests
