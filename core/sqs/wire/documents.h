// JSON documents that are values of attributes: a queue's policies.
#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::api::sqs {

// nullptr if there is none of that name.
const boost::json::value* member_of(const boost::json::object& object, std::string_view name);
// Empty if there is none, or it is no text.
std::string text_member(const boost::json::object& object, std::string_view name);
// A number, or one that is written as a text.
std::optional<std::int64_t> number_member(const boost::json::object& object, std::string_view name);

}  // namespace keelson::api::sqs
