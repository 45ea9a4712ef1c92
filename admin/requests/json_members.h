// Members of a JSON object that came from another node or program. What is missing, or of another
// type, reads as empty or 0.
#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::admin {

// Nothing when the text is no JSON, or no object.
std::optional<boost::json::object> parse_object(std::string_view text,
                                                std::size_t depth_limit = 32);

std::string text_in(const boost::json::object& object, std::string_view name);
// A negative number reads as 0.
std::uint64_t number_in(const boost::json::object& object, std::string_view name);
bool flag_in(const boost::json::object& object, std::string_view name);

}  // namespace keelson::admin
