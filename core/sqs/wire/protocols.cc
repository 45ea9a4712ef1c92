// Answers in both protocols; requests are form_request.cc. Tested by
// tests/core/sqs/protocols_test.cc, and by tests/fuzz/sqs.cc.
#include "core/sqs/wire/protocols.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/xml.h"
#include "core/sqs/wire/repeated.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::string_view kNamespace = "http://queue.amazonaws.com/doc/2012-11-05/";

std::string text_of(const json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  return json::serialize(value);  // A number, or true or false.
}

void write_members(XmlWriter& xml, std::string_view action, const json::object& object);

void write_value(XmlWriter& xml, std::string_view action, std::string_view name,
                 const json::value& value) {
  if (!value.is_object()) return xml.add(name, text_of(value));
  xml.begin(name);
  write_members(xml, action, value.get_object());
  xml.end();
}

// What the elements of a list are called that only one action answers with.
std::string element_of(std::string_view action, std::string_view member) {
  const auto known =
      std::find_if(std::begin(kRepeated), std::end(kRepeated),
                   [&](const Repeated& repeated) { return repeated.member == member; });
  if (known != std::end(kRepeated)) return std::string(known->element);
  return std::string(action) + "ResultEntry";
}

void write_members(XmlWriter& xml, std::string_view action, const json::object& object) {
  for (const auto& [key, value] : object) {
    const std::string_view name(key.data(), key.size());
    const std::string element = element_of(action, name);
    if (value.is_array()) {
      for (const json::value& one : value.get_array()) write_value(xml, action, element, one);
      continue;
    }
    const auto map =
        std::find_if(std::begin(kRepeated), std::end(kRepeated), [&name](const Repeated& repeated) {
          return repeated.member == name && repeated.kind == Repeated::Kind::map;
        });
    if (map == std::end(kRepeated) || !value.is_object()) {
      write_value(xml, action, name, value);
      continue;
    }
    for (const auto& [entry, entry_value] : value.get_object()) {
      xml.begin(map->element);
      xml.add(map->key, std::string_view(entry.data(), entry.size()));
      write_value(xml, action, map->value, entry_value);
      xml.end();
    }
  }
}

bool is_empty(const json::value& value) {
  return value.is_null() || (value.is_array() && value.get_array().empty()) ||
         (value.is_object() && value.get_object().empty());
}

}  // namespace

std::string to_xml(std::string_view action, const boost::json::object* result,
                   std::string_view request_id) {
  XmlWriter xml(std::string(action) + "Response", kNamespace);
  if (result != nullptr) {
    xml.begin(std::string(action) + "Result");
    write_members(xml, action, *result);
    xml.end();
  }
  xml.begin("ResponseMetadata");
  xml.add("RequestId", request_id);
  xml.end();
  return xml.finish();
}

std::string to_json(const boost::json::object& result) {
  json::object kept;
  for (const auto& [name, value] : result) {
    if (!is_empty(value)) kept.emplace(name, value);
  }
  return json::serialize(kept);
}

}  // namespace keelson::api::sqs
