// Tested by tests/core/dynamodb/partiql_test.cc.
#include "core/dynamodb/partiql/partiql_keys.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/check.h"

namespace keelson::api::dynamodb {

namespace {

using Kind = Test::Kind;

constexpr std::size_t kRangesMax = 50;
constexpr std::size_t kBoxesMax = 4096;

// Rows by their keys: of one partition key or of any, and with sort keys from one encoded value to
// before another.
struct Box {
  const AttributeValue* partition = nullptr;
  kv::KeyRange sort = {};

  std::optional<Box> common_with(const Box& other) const {
    if (partition != nullptr && other.partition != nullptr && !(*partition == *other.partition)) {
      return std::nullopt;
    }
    Box common{partition != nullptr ? partition : other.partition, sort};
    common.sort.from = std::max(sort.from, other.sort.from);
    if (sort.to.empty() || (!other.sort.to.empty() && other.sort.to < sort.to)) {
      common.sort.to = other.sort.to;
    }
    if (!common.sort.to.empty() && common.sort.to <= common.sort.from) return std::nullopt;
    return common;
  }
};
using Boxes = std::vector<Box>;  // Together; none of them: no rows.

Bytes encoded(const AttributeValue& value) {
  Bytes key;
  append_key_value(key, value);
  return key;
}

// The sort keys that pass a test against values.
std::vector<kv::KeyRange> sort_keys_of(Kind kind,
                                       const std::vector<const AttributeValue*>& values) {
  const Bytes first = encoded(*values[0]);
  switch (kind) {
    case Kind::equal:
    case Kind::in: {
      std::vector<kv::KeyRange> ranges;
      for (const AttributeValue* const value : values) {
        ranges.push_back({encoded(*value), kv::end_of(encoded(*value))});
      }
      return ranges;
    }
    case Kind::less:
      return {{{}, first}};
    case Kind::less_or_equal:
      return {{{}, kv::end_of(first)}};
    case Kind::greater:
      return {{kv::end_of(first), {}}};
    case Kind::greater_or_equal:
      return {{first, {}}};
    case Kind::between:
      return {{first, kv::end_of(encoded(*values[1]))}};
    case Kind::begins_with: {
      Bytes beginning;
      append_key_beginning(beginning, values[0]->octets());
      return {{beginning, kv::end_of(beginning)}};
    }
    default:
      return {kv::KeyRange()};
  }
}

// ":v < a" says what "a > :v" does.
Kind mirrored(Kind kind) {
  switch (kind) {
    case Kind::less:
      return Kind::greater;
    case Kind::less_or_equal:
      return Kind::greater_or_equal;
    case Kind::greater:
      return Kind::less;
    case Kind::greater_or_equal:
      return Kind::less_or_equal;
    default:
      return kind;
  }
}

// Goes through a condition from left to right, and keeps for each part of it the rows that it can
// hold for. Where that is not known, or would take too many boxes, there are more than needed: what
// is read is filtered in any case.
class KeyFinder {
 public:
  explicit KeyFinder(const RowSpace& space) : space_(space) {}

  Boxes find(const Condition& where) {
    std::vector<Boxes> parts;
    for (const Condition::Step& step : where.steps) {
      if (const Test* const test = std::get_if<Test>(&step)) {
        parts.push_back(boxes_of(*test));
      } else if (std::get<Connective>(step) == Connective::negation) {
        parts.back() = {Box()};
      } else {
        Boxes last = std::move(parts.back());
        parts.pop_back();
        parts.back() = std::get<Connective>(step) == Connective::all
                           ? both(std::move(parts.back()), last)
                           : either(std::move(parts.back()), std::move(last));
      }
    }
    return parts.empty() ? Boxes{Box()} : std::move(parts[0]);
  }

  // A key attribute that was compared with a value of another type; "": none was.
  const std::string& mismatched() const { return mismatched_; }

 private:
  Boxes boxes_of(const Test& test) {
    const bool is_reversed = test.operands[0].kind == Operand::Kind::value &&
                             test.operands.size() == 2 && test.kind != Kind::begins_with &&
                             test.kind != Kind::contains && test.kind != Kind::attribute_type &&
                             test.kind != Kind::in;
    const Operand& compared = test.operands[is_reversed ? 1 : 0];
    if (compared.kind != Operand::Kind::path || compared.path.steps.size() > 1) return {Box()};
    const std::string& attribute = compared.path.attribute();
    const bool is_partition = attribute == space_.key().partition;
    const Kind kind = is_reversed ? mirrored(test.kind) : test.kind;
    if (!space_.key().has(attribute) || !names_rows(kind, is_partition)) return {Box()};
    std::vector<const AttributeValue*> values;
    for (const Operand& operand : test.operands) {
      if (&operand == &compared) continue;
      if (operand.kind != Operand::Kind::value) return {Box()};
      if (operand.value->type != space_.table.attributes.find(attribute)->second) {
        mismatched_ = attribute;
        return {};
      }
      values.push_back(&*operand.value);
    }
    Boxes boxes;
    if (is_partition) {
      for (const AttributeValue* const value : values) boxes.push_back({.partition = value});
    } else {
      for (kv::KeyRange& range : sort_keys_of(kind, values)) {
        boxes.push_back({.sort = std::move(range)});
      }
    }
    return boxes;
  }

  static bool names_rows(Kind kind, bool is_partition) {
    if (kind == Kind::equal || kind == Kind::in) return true;
    return !is_partition &&
           (kind == Kind::less || kind == Kind::less_or_equal || kind == Kind::greater ||
            kind == Kind::greater_or_equal || kind == Kind::between || kind == Kind::begins_with);
  }

  static Boxes both(Boxes a, const Boxes& b) {
    if (a.size() * b.size() > kBoxesMax) return a;
    Boxes common;
    for (const Box& one : a) {
      for (const Box& other : b) {
        if (auto box = one.common_with(other)) common.push_back(*std::move(box));
      }
    }
    return common;
  }

  static Boxes either(Boxes a, Boxes b) {
    std::move(b.begin(), b.end(), std::back_inserter(a));
    return a;
  }

  const RowSpace& space_;
  std::string mismatched_;
};

// The sort keys of all boxes, in their order; what overlaps or touches becomes one.
std::vector<kv::KeyRange> united(const Boxes& boxes) {
  std::vector<kv::KeyRange> ranges;
  for (const Box& box : boxes) ranges.push_back(box.sort);
  std::sort(ranges.begin(), ranges.end(),
            [](const auto& a, const auto& b) { return a.from < b.from; });
  std::vector<kv::KeyRange> all;
  for (kv::KeyRange& range : ranges) {
    if (all.empty() || (!all.back().to.empty() && all.back().to < range.from)) {
      all.push_back(std::move(range));
    } else if (range.to.empty() || (!all.back().to.empty() && all.back().to < range.to)) {
      all.back().to = std::move(range.to);
    }
  }
  return all;
}

struct Directions {
  bool has_partition = false;  // ORDER BY names the partition key.
  bool is_partition_descending = false;
  bool is_sort_descending = false;
};

Outcome<Directions> directions_of(const KeySchema& key, const std::vector<PartiqlOrder>& order) {
  Directions directions;
  bool has_sort = false;
  for (const PartiqlOrder& term : order) {
    if (!key.has(term.attribute)) {
      return validation("Attribute " + term.attribute +
                        " in ORDER BY clause must be part of the primary key");
    }
    if (term.attribute == key.partition) {
      directions.has_partition = true;
      directions.is_partition_descending = term.is_descending;
    } else {
      has_sort = true;
      directions.is_sort_descending = term.is_descending;
    }
  }
  if (!has_sort) directions.is_sort_descending = directions.is_partition_descending;
  return directions;
}

RowPlaces whole(const RowSpace& space) {
  RowPlaces places;
  for (std::uint32_t i = 0; i < space.table.partitions; ++i) places.ranges.push_back(space.rows(i));
  return places;
}

}  // namespace

Outcome<RowPlaces> find_selected(const RowSpace& space, const PartiqlStatement& select) {
  const bool is_ordered = !select.order.empty();
  if (is_ordered && select.where.steps.empty()) {
    return validation("Must have WHERE clause in the statement when using ORDER BY clause.");
  }
  TRY(const Directions directions, directions_of(space.key(), select.order));
  KeyFinder finder(space);
  const Boxes boxes = finder.find(select.where);
  const bool is_keyed = std::all_of(boxes.begin(), boxes.end(),
                                    [](const Box& box) { return box.partition != nullptr; });
  if (!is_keyed) {
    if (!is_ordered) return whole(space);
    return validation(
        "Must have at least one non-optional hash key condition in WHERE clause when using ORDER "
        "BY clause.");
  }
  if (!finder.mismatched().empty()) {
    return validation(
        "Key attribute's data type should match its data type in table's schema: Key " +
        finder.mismatched());
  }
  std::map<Bytes, Boxes> by_partition;  // In the order of the keys.
  for (const Box& box : boxes) by_partition[encoded(*box.partition)].push_back(box);
  if (is_ordered && by_partition.size() > 1 && !directions.has_partition) {
    return validation(
        "Must have hash key in ORDER BY clause when more than one hash key condition specified in "
        "WHERE clause.");
  }
  RowPlaces places{.is_forward = !directions.is_sort_descending};
  std::vector<std::vector<kv::KeyRange>> partitions;
  std::size_t count = 0;
  for (const auto& [encoded_key, of_partition] : by_partition) {
    const AttributeValue& partition = *of_partition[0].partition;
    const Bytes prefix = space.prefix_of(partition);
    std::vector<kv::KeyRange> ranges = united(of_partition);
    for (kv::KeyRange& range : ranges) {
      range.from = prefix + range.from;
      range.to = range.to.empty() ? kv::end_of(prefix) : prefix + range.to;
    }
    if (directions.is_sort_descending) std::reverse(ranges.begin(), ranges.end());
    count += ranges.size();
    partitions.push_back(std::move(ranges));
    places.partition = space.partition_of(space.place_of(partition));
  }
  if (count > kRangesMax) {
    return validation("Too many decomposed read operations for a given query.");
  }
  if (directions.is_partition_descending) std::reverse(partitions.begin(), partitions.end());
  for (auto& ranges : partitions) {
    std::move(ranges.begin(), ranges.end(), std::back_inserter(places.ranges));
  }
  return places;
}

Outcome<DemandedKey> find_key(const Table& table, const Condition& where) {
  DemandedKey found{.key = {}, .is_alone = true};
  // From right to left, the last connective comes first: so it is known of each test whether only
  // AND joins it to the others.
  std::vector<bool> is_demanded = {true};
  for (auto step = where.steps.rbegin(); step != where.steps.rend(); ++step) {
    CHECK(!is_demanded.empty());
    const bool is_this = is_demanded.back();
    is_demanded.pop_back();
    if (const Connective* const how = std::get_if<Connective>(&*step)) {
      const bool goes_on = is_this && *how == Connective::all;
      is_demanded.insert(is_demanded.end(), *how == Connective::negation ? 1 : 2, goes_on);
      continue;
    }
    const Test& test = std::get<Test>(*step);
    const std::size_t at = test.operands[0].kind == Operand::Kind::path ? 0 : 1;
    const bool is_of_key = is_this && test.kind == Kind::equal &&
                           test.operands[at].kind == Operand::Kind::path &&
                           test.operands[1 - at].kind == Operand::Kind::value &&
                           test.operands[at].path.steps.size() == 1 &&
                           table.key.has(test.operands[at].path.attribute());
    if (!is_of_key) {
      found.is_alone = false;
      continue;
    }
    const std::string& attribute = test.operands[at].path.attribute();
    if (!found.key.emplace(attribute, *test.operands[1 - at].value).second) {
      return validation("Multiple conditions on same key " + attribute +
                        ". Only single item Update/Insert/Delete are supported");
    }
  }
  if (found.key.size() == table.key.names().size()) return found;
  return validation("Where clause does not contain a mandatory equality on all key attributes");
}

}  // namespace keelson::api::dynamodb
