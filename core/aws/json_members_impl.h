// The functions of JsonMembers. REQUIRES: Members::wrong_type(name, wanted) makes a Refusal.
#pragma once

#include <boost/json.hpp>
#include <utility>

#include "core/aws/json_members.h"

namespace keelson::api {

template <typename Members, typename Refusal>
Result<Members, Refusal> JsonMembers<Members, Refusal>::of(const boost::json::value& object,
                                                           std::string_view name) {
  if (!object.is_object()) return Members::wrong_type(name, "an object");
  return Members(object.get_object());
}

template <typename Members, typename Refusal>
const boost::json::value* JsonMembers<Members, Refusal>::find(std::string_view name) const {
  const boost::json::value* const found =
      object_->if_contains(boost::json::string_view(name.data(), name.size()));
  return found == nullptr || found->is_null() ? nullptr : found;
}

template <typename Members, typename Refusal>
Result<std::optional<std::string>, Refusal> JsonMembers<Members, Refusal>::text(
    std::string_view name) const {
  const boost::json::value* const found = find(name);
  if (found == nullptr) return std::optional<std::string>();
  if (!found->is_string()) return Members::wrong_type(name, "a string");
  return std::optional(std::string(found->get_string()));
}

template <typename Members, typename Refusal>
Result<std::optional<std::int64_t>, Refusal> JsonMembers<Members, Refusal>::integer(
    std::string_view name) const {
  const boost::json::value* const found = find(name);
  if (found == nullptr) return std::optional<std::int64_t>();
  const std::optional<std::int64_t> number = to_integer(*found);
  if (!number) return Members::wrong_type(name, "an integer");
  return number;
}

template <typename Members, typename Refusal>
Result<std::vector<std::string>, Refusal> JsonMembers<Members, Refusal>::texts(
    std::string_view name) const {
  std::vector<std::string> all;
  const boost::json::value* const found = find(name);
  if (found == nullptr) return all;
  if (!found->is_array()) return Members::wrong_type(name, "a list");
  for (const boost::json::value& element : found->get_array()) {
    if (!element.is_string()) return Members::wrong_type(name, "a list of strings");
    all.emplace_back(element.get_string());
  }
  return all;
}

template <typename Members, typename Refusal>
Result<std::vector<Members>, Refusal> JsonMembers<Members, Refusal>::objects(
    std::string_view name) const {
  std::vector<Members> all;
  const boost::json::value* const found = find(name);
  if (found == nullptr) return all;
  if (!found->is_array()) return Members::wrong_type(name, "a list");
  for (const boost::json::value& element : found->get_array()) {
    KEELSON_TRY(const Members members, of(element, "each element of " + std::string(name)));
    all.push_back(members);
  }
  return all;
}

}  // namespace keelson::api
