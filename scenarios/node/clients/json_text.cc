#include "scenarios/node/clients/json_text.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "core/http/json.h"

namespace keelson::scenarios {

JsonText::JsonText(std::string_view text) {
  auto parsed = api::parse_json(text);
  if (parsed) document_ = std::make_shared<const boost::json::value>(*std::move(parsed));
}

const boost::json::value* JsonText::find(const std::string& pointer) const {
  boost::system::error_code error;
  return document_ ? document_->find_pointer(pointer, error) : nullptr;
}

std::string JsonText::text(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  if (found == nullptr || found->is_null() || found->is_structured()) return "";
  return found->is_string() ? std::string(found->get_string()) : serialize(*found);
}

std::string JsonText::json(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  return found == nullptr ? "" : serialize(*found);
}

std::vector<std::string> JsonText::elements(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  std::vector<std::string> pointers;
  while (found != nullptr && found->is_array() && pointers.size() < found->get_array().size()) {
    pointers.push_back(fmt::format("{}/{}", pointer, pointers.size()));
  }
  return pointers;
}

std::map<std::string, JsonText> JsonText::members(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  std::map<std::string, JsonText> all;
  if (found == nullptr || !found->is_object()) return all;
  for (const auto& member : found->get_object()) {
    all[member.key()].document_ = {document_, &member.value()};
  }
  return all;
}

}  // namespace keelson::scenarios
