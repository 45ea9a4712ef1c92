#include "scenarios/base/checker/reading/value_numbers.h"

#include <boost/json.hpp>

namespace keelson::checker {

std::uint32_t ValueNumbers::number_of(const boost::json::value& value) {
  const auto next = static_cast<std::uint32_t>(values_.size());
  if (value.is_int64()) {
    const auto [at, is_new] = integers_.try_emplace(value.get_int64(), next);
    if (is_new) values_.push_back({.integer = at->first});
    return at->second;
  }
  const auto [at, is_new] = others_.try_emplace(text_of(value), next);
  if (is_new) values_.push_back({.text = &at->first});
  return at->second;
}

std::string ValueNumbers::text(std::uint32_t number) const {
  const Stored& value = values_[number];
  return value.text != nullptr ? *value.text : std::to_string(value.integer);
}

}  // namespace keelson::checker
