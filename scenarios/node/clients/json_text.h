// JsonText: reads the answers of JSON protocols, without a JSON library in every client's header.
#pragma once

#include <boost/json/fwd.hpp>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

// A JSON document that is read by JSON pointers. What is missing or malformed is empty.
class JsonText {
 public:
  explicit JsonText(std::string_view text = {});

  // Returns a string without its quotes, or a number or a boolean as it is written.
  std::string text(const std::string& pointer) const;
  // Returns any value as JSON.
  std::string json(const std::string& pointer = {}) const;
  // Returns the pointers of an array's elements.
  std::vector<std::string> elements(const std::string& pointer) const;
  // Returns an object's members by their names.
  std::map<std::string, JsonText> members(const std::string& pointer) const;

 private:
  const boost::json::value* find(const std::string& pointer) const;

  std::shared_ptr<const boost::json::value> document_;
};

}  // namespace keelson::scenarios
