// Tested by tests/core/aws/json_members_test.cc.
#include "core/aws/json_members.h"

#include <algorithm>
#include <boost/json.hpp>
#include <span>

#include "core/http/http.h"

namespace keelson::api {

namespace {

constexpr std::string_view kTrue[] = {"true", "yes", "1"};
constexpr std::string_view kFalse[] = {"false", "no", "0"};
// Every number between the two fits into 64 bits, however it was written.
constexpr std::int64_t kNumberMax = std::int64_t{1} << 62;

bool is_one_of(std::span<const std::string_view> words, std::string_view text) {
  return std::any_of(words.begin(), words.end(),
                     [&](std::string_view word) { return equal_without_case(word, text); });
}

}  // namespace

std::optional<bool> to_flag(const boost::json::value& value) {
  if (value.is_bool()) return value.get_bool();
  if (!value.is_string()) return std::nullopt;
  const boost::json::string& text = value.get_string();
  if (is_one_of(kTrue, {text.data(), text.size()})) return true;
  if (is_one_of(kFalse, {text.data(), text.size()})) return false;
  return std::nullopt;
}

std::optional<std::int64_t> to_integer(const boost::json::value& value) {
  if (value.is_double()) {
    const auto number = value.get_double();
    if (!(number > -kNumberMax && number < kNumberMax)) return std::nullopt;
    return static_cast<std::int64_t>(number);
  }
  boost::system::error_code error;
  const auto number = value.to_number<std::int64_t>(error);
  if (error) return std::nullopt;
  return number;
}

}  // namespace keelson::api
