// Records: structs whose bytes in protobuf's wire format follow from one description, for both
// ways. It stands in the struct's namespace and has the fields in the order of their numbers:
//
//   constexpr auto wire_form(Of<Finish>) {
//     return std::tuple(field(1, &Finish::transaction), field(2, &Finish::committed_at));
//   }
//
// A wire_form() is one of three:
//   a tuple of fields       the struct is a message;
//   a pointer to a member   the struct is written as that member alone;
//   an array                an enumeration: the first enumerator has the number 1. It has no
//                           default: where it is missing or unknown, the record is none.
//
// A member may be a number, octets, another record, or a container or std::optional of these.
// Fields that are not described are passed over: a later version has them.
#pragma once

#include <algorithm>
#include <array>
#include <climits>
#include <functional>
#include <map>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/packed.h"
#include "core/base/protobuf_fields.h"
#include "core/base/result.h"
#include "core/base/strong_int.h"

namespace keelson::protobuf {

template <typename T>
using Of = std::type_identity<T>;

template <typename Tag>
constexpr auto wire_form(Of<StrongInt<Tag>>) {
  return &StrongInt<Tag>::value;
}

template <typename T>
concept Described = requires {
  wire_form(Of<T>());
};
template <Described T>
inline constexpr auto kForm = wire_form(Of<T>());

template <typename T>
concept Wrapper = Described<T> && std::is_member_object_pointer_v<decltype(wire_form(Of<T>()))>;
template <typename T>
concept Enumeration = Described<T> && std::is_enum_v<T>;
template <typename T>
concept Structure = Described<T> && !Wrapper<T> && !Enumeration<T>;
template <typename T>
concept Optional = requires(const T& value) {
  *value;
  static_cast<bool>(value);
};

template <typename T>
concept VectorOfRecords =
    Structure<typename T::value_type> && std::is_same_v<T, std::vector<typename T::value_type>>;

// `out` is one of the sinks of protobuf_fields.h.
template <typename T>
void write_fields(auto& out, const T& record);
template <typename T>
std::size_t size_of_fields(const T& record);
template <typename T>
bool read_fields(BytesView bytes, T& record);

// --- numbers ---

template <typename T>
constexpr bool is_number() {
  if constexpr (Wrapper<T>) {
    return is_number<std::decay_t<decltype(std::declval<T>().*kForm<T>)>>();
  } else {
    return std::is_arithmetic_v<T> || std::is_enum_v<T>;
  }
}

template <typename T>
std::uint64_t to_number(const T& value) {
  if constexpr (Wrapper<T>) {
    return to_number(value.*kForm<T>);
  } else if constexpr (Enumeration<T>) {
    const auto found = std::find(kForm<T>.begin(), kForm<T>.end(), value);
    KEELSON_CHECK(found != kForm<T>.end());
    return static_cast<std::uint64_t>(found - kForm<T>.begin()) + 1;
  } else {
    return static_cast<std::uint64_t>(value);
  }
}

// False if the type has no such value.
template <typename T>
bool from_number(std::uint64_t number, T& value) {
  if constexpr (Wrapper<T>) {
    return from_number(number, value.*kForm<T>);
  } else if constexpr (Enumeration<T>) {
    if (number == 0 || number > kForm<T>.size()) return false;
    value = kForm<T>[number - 1];
    return true;
  } else {
    value = static_cast<T>(number);
    return static_cast<std::uint64_t>(value) == number;
  }
}

// --- containers ---

// False if it has no place there.
template <typename Container, typename T>
bool add_element(Container& container, T&& element) {
  container.push_back(std::forward<T>(element));
  return true;
}
// In the order of the keys: the same map always has the same bytes.
template <typename Key, typename Value>
bool add_element(std::map<Key, Value>& map, std::pair<Key, Value>&& element) {
  if (!map.empty() && !(map.rbegin()->first < element.first)) return false;
  map.insert(map.end(), std::move(element));
  return true;
}

// --- values ---

// `is_present`: it is written even if it is 0 or empty, as an element or an alternative is.
template <typename T>
void write_value(auto& out, int number, const T& value, bool is_present = false) {
  if constexpr (is_number<T>()) {
    out.number(number, to_number(value), is_present);
  } else if constexpr (std::is_same_v<T, Bytes> || std::is_same_v<T, BytesView>) {
    out.octets(number, value, is_present);
  } else if constexpr (Wrapper<T>) {
    write_value(out, number, value.*kForm<T>, is_present);
  } else if constexpr (Structure<T>) {
    const std::size_t size = size_of_fields(value);
    out.begin_message(number, size);
    if constexpr (std::is_same_v<decltype(out), FieldCounter&>) {
      out.skip(size);
    } else {
      write_fields(out, value);
    }
  } else if constexpr (Optional<T>) {
    if (value) write_value(out, number, *value, true);
  } else if constexpr (is_number<typename ElementOf<T>::Type>()) {
    FieldCounter counter;
    for (const auto& element : value) counter.varint(to_number(element));
    if (counter.size() > 0) out.begin_message(number, counter.size());
    for (const auto& element : value) out.varint(to_number(element));
  } else {
    for (const auto& element : value) write_value(out, number, element, true);
  }
}

// False if the field has no value of this type.
template <typename T>
bool read_value(const ReadField& field, T& value) {
  if constexpr (is_number<T>()) {
    return field.type == FieldType::varint && from_number(field.value, value);
  } else if constexpr (std::is_same_v<T, Bytes>) {
    // assign() takes twice as long, because it allows for overlap.
    std::destroy_at(&value);
    std::construct_at(&value, field.octets);
    return field.type == FieldType::octets;
  } else if constexpr (Wrapper<T>) {
    return read_value(field, value.*kForm<T>);
  } else if constexpr (Structure<T>) {
    return field.type == FieldType::octets && read_fields(field.octets, value);
  } else if constexpr (Optional<T>) {
    return read_value(field, value.emplace());
  } else if constexpr (VectorOfRecords<T>) {
    return read_value(field, value.emplace_back());
  } else {
    typename ElementOf<T>::Type element{};
    if constexpr (is_number<decltype(element)>()) {
      BytesView rest = field.octets;
      while (!rest.empty()) {
        const auto number = take_varint(rest);
        if (!number || !from_number(*number, element)) return false;
        value.push_back(element);
      }
      if (field.type == FieldType::octets) return true;
    }
    return read_value(field, element) && add_element(value, std::move(element));
  }
}

// --- fields ---

// `Get` is a pointer to a member, or a function that gives a reference to one.
template <typename Get>
struct Field {
  int number;
  Get get;

  constexpr bool has(int other) const { return number == other; }
  // Before reading: what is missing is 0 or empty, whatever the default of the struct. Gives
  // whether it must not be missing.
  template <typename T>
  bool clear(T& record) const {
    auto& value = std::invoke(get, record);
    if constexpr (std::is_same_v<std::decay_t<decltype(value)>, Bytes>) {
      value.clear();  // An assignment costs ten times as much.
    } else {
      value = {};
    }
    return Enumeration<std::decay_t<decltype(value)>>;
  }
  template <typename T>
  void write(auto& out, const T& record) const {
    write_value(out, number, std::invoke(get, record));
  }
  template <typename T>
  bool read(const ReadField& field, T& record) const {
    return read_value(field, std::invoke(get, record));
  }
};
template <typename Get>
constexpr auto field(int number, Get get) {
  return Field<Get>{number, get};
}
// A member of a member.
template <typename Outer, typename Inner>
constexpr auto field(int number, Outer outer, Inner inner) {
  return field(
      number, [=](auto& record) -> auto& { return record.*outer.*inner; });
}

// What has another form in the record than in the struct: `get` makes it, or points to it (to
// nothing, where it is left out); `set` takes it.
template <typename Value, typename Get, typename Set>
struct Converted {
  int number;
  Get get;
  Set set;

  constexpr bool has(int other) const { return number == other; }
  template <typename T>
  bool clear(T&) const {
    return false;
  }
  template <typename T>
  void write(auto& out, const T& record) const {
    const auto value = get(record);
    if constexpr (std::is_pointer_v<std::decay_t<decltype(value)>>) {
      if (value != nullptr) write_value(out, number, *value);
    } else {
      write_value(out, number, value);
    }
  }
  template <typename T>
  bool read(const ReadField& field, T& record) const {
    Value value{};
    if (!read_value(field, value)) return false;
    set(record, std::move(value));
    return true;
  }
};
template <typename Value, typename Get, typename Set>
constexpr auto converted(int number, Get get, Set set) {
  return Converted<Value, Get, Set>{number, get, set};
}

// Reads a field as the alternative of this index. False if there is none.
template <typename Variant>
bool read_alternative(const ReadField& field, std::size_t index, Variant& variant) {
  const auto read = [&]<std::size_t... Is>(std::index_sequence<Is...>) {
    return ((index == Is && read_value(field, variant.template emplace<Is>())) || ...);
  };
  return read(std::make_index_sequence<std::variant_size_v<Variant>>());
}

// A std::variant: its alternatives have one number after the other.
template <typename Variant, typename Get>
struct OneOf {
  int first;
  Get get;

  constexpr bool has(int number) const {
    return number >= first && number < first + static_cast<int>(std::variant_size_v<Variant>);
  }
  template <typename T>
  bool clear(T&) const {
    return true;
  }
  template <typename T>
  void write(auto& out, const T& record) const {
    const Variant& variant = std::invoke(get, record);
    const int number = first + static_cast<int>(variant.index());
    std::visit([&](const auto& one) { write_value(out, number, one, true); }, variant);
  }
  template <typename T>
  bool read(const ReadField& field, T& record) const {
    const auto index = static_cast<std::size_t>(field.number - first);
    return read_alternative<Variant>(field, index, std::invoke(get, record));
  }
};
template <typename Variant, typename Get>
constexpr auto one_of(int first, Get get) {
  return OneOf<Variant, Get>{first, get};
}

// --- records ---

template <typename T>
void write_fields(auto& out, const T& record) {
  std::apply([&](const auto&... fields) { (fields.write(out, record), ...); }, kForm<T>);
}

template <typename T>
std::size_t size_of_fields(const T& record) {
  FieldCounter counter;
  write_fields(counter, record);
  KEELSON_CHECK(counter.size() <= INT_MAX);  // Callers bound what they send.
  return counter.size();
}

template <typename T>
bool read_fields(BytesView bytes, T& record) {
  auto is_missing = std::apply(
      [&](const auto&... fields) { return std::array{fields.clear(record)...}; }, kForm<T>);
  while (!bytes.empty()) {
    ReadField read;
    if (!take_field(bytes, read)) return false;
    bool is_good = true;
    std::size_t place = 0;
    const auto take = [&](const auto& field) {
      if (!field.has(read.number)) {
        ++place;
        return false;
      }
      is_good = field.read(read, record);
      is_missing[place] = false;
      return true;
    };
    std::apply([&](const auto&... fields) { (void)(take(fields) || ...); }, kForm<T>);
    if (!is_good) return false;
  }
  return std::none_of(is_missing.begin(), is_missing.end(), std::identity());
}

// Appends the record, whose size_of_fields() is `size`. The appender's buffer must not stay on the
// stack of a caller that suspends, so this is not inlined.
template <typename T>
[[gnu::noinline]] void append_record(Bytes& out, const T& record, std::size_t size) {
  const std::size_t end = out.size() + size;
  if (out.capacity() < end) out.reserve(end);
  FieldAppender appender(out);
  write_fields(appender, record);
  appender.flush();
  KEELSON_CHECK(out.size() == end);
}

// Behind what `out` has.
template <typename T>
void append_record(Bytes& out, const T& record) {
  append_record(out, record, size_of_fields(record));
}

template <typename T>
Bytes encode_record(const T& record) {
  Bytes bytes;
  append_record(bytes, record);
  return bytes;
}

// `what` is for the error. Errors: corrupt.
template <typename T>
Result<void> decode_record(BytesView bytes, const char* what, T& record) {
  if (read_fields(bytes, record)) [[likely]]
    return {};
  return Error{ErrorCode::corrupt,
               std::string(what) + ": " + std::to_string(bytes.size()) + " bytes that are not one"};
}
template <typename T>
Result<T> decode_record(BytesView bytes, const char* what) {
  T record{};
  KEELSON_TRY(decode_record(bytes, what, record));
  return record;
}

}  // namespace keelson::protobuf
