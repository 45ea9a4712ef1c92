// Reads JSON objects field by field. JsonBody is the object in a request's body. It answers 400
// invalid_body and names the field that is wrong. A field that nobody asks for is refused, so that
// a misspelt one is never passed over.
#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "admin/requests/answers.h"

namespace keelson::admin {

// The refusal of a field.
api::HttpResponse bad_field(std::string_view name, std::string_view what);

class JsonBody {
 public:
  // `fields` are all that may be there.
  static OrRefusal<JsonBody> parse(std::string_view text,
                                   std::initializer_list<std::string_view> fields);
  // The same for the body of a request, whose Content-Type must be that of JSON.
  static OrRefusal<JsonBody> of(const api::HttpRequest& request,
                                std::initializer_list<std::string_view> fields);
  ~JsonBody();
  JsonBody(JsonBody&&) noexcept;

  // The value, or nullptr; valid as long as this object.
  const boost::json::value* find(std::string_view name) const;
  // A text that is not empty.
  OrRefusal<std::string> text(std::string_view name) const;
  // The same, or `otherwise` where the field is missing.
  OrRefusal<std::string> text_or(std::string_view name, std::string_view otherwise) const;
  OrRefusal<bool> flag(std::string_view name) const;
  // Returns a whole number from 1 to `most`, or 0 if the field is missing.
  OrRefusal<int> count(std::string_view name, int most) const;
  // An object, or nullptr where the field is missing.
  OrRefusal<const boost::json::object*> object(std::string_view name) const;

 private:
  explicit JsonBody(boost::json::object&& object);

  std::unique_ptr<boost::json::object> object_;
};

// Members of a JSON object that came from another node or program. What is missing, or of another
// type, reads as empty or 0.

// Nothing when the text is no JSON, or no object.
std::optional<boost::json::object> parse_object(std::string_view text,
                                                std::size_t depth_limit = 32);

std::string text_in(const boost::json::object& object, std::string_view name);
// A negative number reads as 0.
std::uint64_t number_in(const boost::json::object& object, std::string_view name);
bool flag_in(const boost::json::object& object, std::string_view name);

}  // namespace keelson::admin
