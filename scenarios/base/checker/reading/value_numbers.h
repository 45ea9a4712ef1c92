// ValueNumbers: numbers the distinct JSON values from 0, so that a check compares integers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::checker {

class ValueNumbers {
 public:
  ValueNumbers() = default;
  // A copy would point into the original.
  ValueNumbers(ValueNumbers&&) = default;
  ValueNumbers& operator=(ValueNumbers&&) = default;

  // A new value gets the next number.
  std::uint32_t number_of(const boost::json::value& value);
  std::string text(std::uint32_t number) const;
  std::size_t size() const { return values_.size(); }

 private:
  struct Stored {
    std::int64_t integer = 0;
    const std::string* text = nullptr;  // A key of others_, or null for an integer.
  };

  std::map<std::int64_t, std::uint32_t> integers_;
  std::map<std::string, std::uint32_t> others_;
  std::vector<Stored> values_;
};

}  // namespace keelson::checker
