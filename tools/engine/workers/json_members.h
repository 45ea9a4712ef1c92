// JsonMembers: writes and reads a JSON object by one list of its members.
//
//   void list_shard(JsonMembers& members, Shard& shard) {
//     members.required("base", shard.base);
//     members.added("build", shard.build);
//   }
//
// Reading throws as Boost.JSON does if a member is missing or has another type.
#pragma once

#include <boost/json.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"

namespace keelson::simulate {

// How a value is written and read.
template <typename Type>
struct JsonForm {
  boost::json::value (*write)(const Type& value);
  Result<Type> (*read)(const boost::json::value& in);
};

// Boost.JSON's own form.
template <typename Type>
inline constexpr JsonForm<Type> kPlainForm{
    [](const Type& value) { return boost::json::value_from(value); },
    [](const boost::json::value& in) -> Result<Type> { return boost::json::value_to<Type>(in); }};

class JsonMembers {
 public:
  template <typename Type, void (*list)(JsonMembers&, Type&)>
  static constexpr JsonForm<Type> form_of() {
    return {[](const Type& value) -> boost::json::value {
              JsonMembers members(nullptr);
              list(members, const_cast<Type&>(value));  // A list changes nothing while it writes.
              return std::move(members.out_);
            },
            [](const boost::json::value& in) -> Result<Type> {
              JsonMembers members(&in.as_object());
              Type value{};
              list(members, value);
              if (members.error_) return *members.error_;
              return value;
            }};
  }

  // Every release writes this member.
  template <typename Type>
  void required(std::string_view name, Type& field, JsonForm<Type> form = kPlainForm<Type>) {
    if (in_ == nullptr) {
      out_[name] = form.write(field);
    } else {
      take(form.read(in_->at(name)), field);
    }
  }

  // Earlier releases lack this member. The field then stays as it is.
  template <typename Type>
  void added(std::string_view name, Type& field, JsonForm<Type> form = kPlainForm<Type>) {
    only_if(true, name, field, form);
  }

  template <typename Type>
  void only_if(bool is_written, std::string_view name, Type& field,
               JsonForm<Type> form = kPlainForm<Type>) {
    if (in_ == nullptr ? is_written : in_->contains(name)) required(name, field, form);
  }

  template <typename Type>
  void if_set(std::string_view name, std::optional<Type>& field,
              JsonForm<Type> form = kPlainForm<Type>) {
    if (in_ != nullptr && in_->contains(name)) field.emplace();
    if (field) required(name, *field, form);
  }

  // This member follows from the others, so it is written and not read.
  void derived(std::string_view name, const auto& compute) {
    if (in_ == nullptr) out_[name] = boost::json::value_from(compute());
  }

  // These serve what fits none of the above. Returns null while the list is writing.
  const boost::json::object* in() const { return in_; }
  boost::json::object& out() { return out_; }
  template <typename Type>
  void take(Result<Type> read, Type& field) {
    if (read) field = *std::move(read);
    if (!read && !error_) error_ = read.error();
  }

 private:
  explicit JsonMembers(const boost::json::object* in) : in_(in) {}

  const boost::json::object* const in_;
  boost::json::object out_;
  std::optional<Error> error_;
};

template <typename Type, const JsonForm<Type>& form>
inline constexpr JsonForm<std::vector<Type>> kArrayForm{
    [](const std::vector<Type>& values) -> boost::json::value {
      boost::json::array array;
      for (const Type& each : values) array.push_back(form.write(each));
      return array;
    },
    [](const boost::json::value& in) -> Result<std::vector<Type>> {
      std::vector<Type> values;
      for (const boost::json::value& each : in.as_array()) {
        TRY(Type value, form.read(each));
        values.push_back(std::move(value));
      }
      return values;
    }};

}  // namespace keelson::simulate
