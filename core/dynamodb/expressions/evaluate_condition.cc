// Conditions and paths of evaluate.h. Tested by tests/core/dynamodb/evaluate_test.cc and
// evaluate_properties_test.cc.
#include <algorithm>
#include <variant>
#include <vector>

#include "core/base/check.h"
#include "core/dynamodb/expressions/evaluate.h"
#include "core/dynamodb/expressions/operand_rules.h"

namespace keelson::api::dynamodb {

namespace {

const AttributeValue* find_step(const AttributeValue& parent, const PathStep& step) {
  if (const std::size_t* const index = std::get_if<std::size_t>(&step)) {
    const bool is_there = parent.type == AttributeType::list && *index < parent.elements().size();
    return is_there ? &parent.elements()[*index] : nullptr;
  }
  if (parent.type != AttributeType::map) return nullptr;
  return find(parent.fields(), std::get<std::string>(step));
}

// The value of an operand, or nullptr; what has to be made is kept in `made`.
const AttributeValue* value_of(const Operand& operand, const Item& item, AttributeValue& made) {
  if (operand.kind == Operand::Kind::value) return &operand.value;
  const AttributeValue* const found = find(item, operand.path);
  if (operand.kind == Operand::Kind::path || found == nullptr) return found;
  auto size = size_as_value(*found);
  if (!size) return nullptr;
  made = *std::move(size);
  return &made;
}

bool begins_with(const AttributeValue& whole, const AttributeValue& beginning) {
  return whole.is_octets() && whole.type == beginning.type &&
         whole.octets().starts_with(beginning.octets());
}

bool contains(const AttributeValue& whole, const AttributeValue& part) {
  switch (whole.type) {
    case AttributeType::string:
    case AttributeType::binary:
      return whole.type == part.type && whole.octets().find(part.octets()) != Bytes::npos;
    case AttributeType::string_set:
      return part.type == AttributeType::string && whole.octet_set().contains(part.octets());
    case AttributeType::binary_set:
      return part.type == AttributeType::binary && whole.octet_set().contains(part.octets());
    case AttributeType::number_set:
      return part.type == AttributeType::number && whole.number_set().contains(part.number());
    case AttributeType::list:
      return std::find(whole.elements().begin(), whole.elements().end(), part) !=
             whole.elements().end();
    default:
      return false;
  }
}

bool holds_for_order(Test::Kind kind, std::strong_ordering order) {
  switch (kind) {
    case Test::Kind::less:
      return order < 0;
    case Test::Kind::less_or_equal:
      return order <= 0;
    case Test::Kind::greater:
      return order > 0;
    case Test::Kind::greater_or_equal:
      return order >= 0;
    default:
      CHECK(false);
      return false;
  }
}

bool are_comparable(const AttributeValue& a, const AttributeValue& b) {
  return a.is_scalar() && a.type == b.type;
}

// A test of two values that are there.
bool holds_for(Test::Kind kind, const AttributeValue& a, const AttributeValue& b) {
  switch (kind) {
    case Test::Kind::equal:
      return a == b;
    case Test::Kind::not_equal:
      return !(a == b);
    case Test::Kind::begins_with:
      return begins_with(a, b);
    case Test::Kind::contains:
      return contains(a, b);
    case Test::Kind::attribute_type:
      return name_of(a.type) == b.octets();
    default:
      return are_comparable(a, b) && holds_for_order(kind, compare(a, b));
  }
}

bool holds_between(const Test& test, const Item& item) {
  AttributeValue made[3];
  const AttributeValue* values[3];
  for (std::size_t i = 0; i < 3; ++i) {
    values[i] = value_of(test.operands[i], item, made[i]);
    if (values[i] == nullptr || !are_comparable(*values[0], *values[i])) return false;
  }
  return compare(*values[1], *values[0]) <= 0 && compare(*values[0], *values[2]) <= 0;
}

bool holds_in(const Test& test, const Item& item) {
  AttributeValue made, made_candidate;
  const AttributeValue* const value = value_of(test.operands[0], item, made);
  if (value == nullptr) return false;
  return std::any_of(test.operands.begin() + 1, test.operands.end(), [&](const Operand& operand) {
    const AttributeValue* const candidate = value_of(operand, item, made_candidate);
    return candidate != nullptr && *candidate == *value;
  });
}

bool holds(const Test& test, const Item& item) {
  if (test.kind == Test::Kind::between) return holds_between(test, item);
  if (test.kind == Test::Kind::in) return holds_in(test, item);
  AttributeValue made[2];
  const AttributeValue* const first = value_of(test.operands[0], item, made[0]);
  if (test.kind == Test::Kind::attribute_exists) return first != nullptr;
  if (test.kind == Test::Kind::attribute_not_exists) return first == nullptr;
  const AttributeValue* const second = value_of(test.operands[1], item, made[1]);
  if (first == nullptr || second == nullptr) {
    // A missing attribute is unequal to everything, and every other comparison with it is false.
    return test.kind == Test::Kind::not_equal;
  }
  return holds_for(test.kind, *first, *second);
}

}  // namespace

const AttributeValue* find(const Item& item, const DocumentPath& path) {
  const AttributeValue* value = find(item, path.attribute());
  for (std::size_t i = 1; i < path.steps.size() && value != nullptr; ++i) {
    value = find_step(*value, path.steps[i]);
  }
  return value;
}

bool holds(const Condition& condition, const Item& item) {
  std::vector<bool> results;
  for (const Condition::Step& step : condition.steps) {
    if (const Test* const test = std::get_if<Test>(&step)) {
      results.push_back(holds(*test, item));
      continue;
    }
    const Connective how = std::get<Connective>(step);
    CHECK(results.size() >= (how == Connective::negation ? 1u : 2u));
    const bool last = results.back();
    if (how == Connective::negation) {
      results.back() = !last;
      continue;
    }
    results.pop_back();
    results.back() = how == Connective::all ? results.back() && last : results.back() || last;
  }
  return results.empty() || results.back();
}

}  // namespace keelson::api::dynamodb
