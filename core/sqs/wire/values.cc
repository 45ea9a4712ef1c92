// Tested by tests/core/sqs/settings_test.cc.
#include "core/sqs/wire/values.h"

#include "core/base/number.h"
#include "core/http/http.h"

namespace keelson::api::sqs {

std::optional<std::int64_t> parse_whole_number(std::string_view text) {
  return parse_number<std::int64_t>(trim(text));
}

std::optional<bool> parse_flag(std::string_view text) {
  text = trim(text);
  if (equal_without_case(text, "true")) return true;
  if (equal_without_case(text, "false")) return false;
  return std::nullopt;
}

}  // namespace keelson::api::sqs
