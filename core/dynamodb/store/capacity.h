// Capacity: the units that a request consumed, as DynamoDB counts them. Nothing is limited by them.
#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <map>
#include <string>

#include "core/dynamodb/store/table.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

enum class CapacityDetail { none, total, indexes };

// The member ReturnConsumedCapacity.
Outcome<CapacityDetail> parse_capacity_detail(const Members& request);

// All numbers are halves of units: an eventually consistent read of 4 KB costs one half.
struct Capacity {
  std::int64_t table = 0;
  std::map<std::string, std::int64_t> local = {};
  std::map<std::string, std::int64_t> global = {};

  void add(const Capacity& other);
  void multiply(std::int64_t factor);
  std::int64_t total() const;
};

// A write that turned one item into the other; an empty one is none.
Capacity write_capacity(const Table& table, const Item& before, const Item& after);
// A read of so many bytes from the table, or from an index of it.
Capacity read_capacity(std::size_t bytes, bool is_consistent, const Index* index = nullptr);

// `kind` is "Read" or "Write" where the answer tells the two apart, else empty.
boost::json::object to_json(const Capacity& capacity, const std::string& table,
                            CapacityDetail detail, std::string_view kind = {});

}  // namespace keelson::api::dynamodb
