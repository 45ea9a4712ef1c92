// Tested by tests/core/sqs/queues_test.cc.
#include "core/sqs/wire/documents.h"

#include <boost/json.hpp>

#include "core/sqs/wire/values.h"

namespace keelson::api::sqs {

const boost::json::value* member_of(const boost::json::object& object, std::string_view name) {
  return object.if_contains(boost::json::string_view(name.data(), name.size()));
}

std::string text_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* const found = member_of(object, name);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

std::optional<std::int64_t> number_member(const boost::json::object& object,
                                          std::string_view name) {
  const boost::json::value* const found = member_of(object, name);
  if (found == nullptr) return std::nullopt;
  if (found->is_string()) return parse_whole_number(std::string_view(found->get_string()));
  boost::system::error_code error;
  const auto number = found->to_number<std::int64_t>(error);
  if (error) return std::nullopt;
  return number;
}

}  // namespace keelson::api::sqs
