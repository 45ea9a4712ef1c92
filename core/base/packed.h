// Packed fields: one behind the other, little-endian, without anything in between. Frames, the
// state and many records have them so. A struct lists its members once, for both ways:
//
//   auto members_of(Any<Hello> auto& hello) { return members(hello.version, hello.id, hello.name);
//   }
//
//   numbers, enumerations   as many octets as the type has
//   StrongInt               8 octets
//   Bytes                   how many there are (4 octets), and they
//   sized(bytes, 16)        they alone; sized(bytes): all up to the end
//   containers              how many elements there are (8 octets), and they
#pragma once

#include <concepts>
#include <cstddef>
#include <map>
#include <tuple>
#include <type_traits>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson {

// Octets whose number is known without being written down.
template <typename T>
struct Sized {
  T& octets;
  std::size_t size;
};
template <typename T>
Sized<T> sized(T& octets, std::size_t size = BytesView::npos) {
  return {octets, size};
}

// A T, or a const T.
template <typename Given, typename T>
concept Any = std::is_same_v<std::remove_const_t<Given>, T>;

template <typename... Fields>
std::tuple<Fields...> members(Fields&&... fields) {
  return {std::forward<Fields>(fields)...};
}

// What can be put into a container: the key of a map is not const there.
template <typename Container>
struct ElementOf {
  using Type = std::decay_t<decltype(*std::declval<Container>().begin())>;
};
template <typename Key, typename Value, typename Order>
struct ElementOf<std::map<Key, Value, Order>> {
  using Type = std::pair<Key, Value>;
};

template <typename T>
void append_field(Bytes& out, const T& field) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    for (std::size_t i = 0; i < sizeof(T); ++i) {
      out.push_back(static_cast<char>(static_cast<std::uint64_t>(field) >> (8 * i)));
    }
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    std::apply([&](const auto&... each) { (append_field(out, each), ...); }, field);
  } else if constexpr (requires { field.octets; }) {
    KEELSON_CHECK(field.size == BytesView::npos || field.size == field.octets.size());
    out.append(field.octets);
  } else if constexpr (std::is_convertible_v<T, BytesView>) {
    append_u32(out, static_cast<std::uint32_t>(field.size()));
    out.append(field);
  } else if constexpr (requires { members_of(field); }) {
    append_field(out, members_of(field));
  } else if constexpr (requires { field.begin(); }) {
    append_u64(out, field.size());
    for (const auto& element : field) append_field(out, element);
  } else {
    append_u64(out, field.value);
  }
}

template <typename T>
bool take_field(BytesView& rest, T&& field) {
  using Field = std::remove_cvref_t<T>;
  if constexpr (std::is_integral_v<Field> || std::is_enum_v<Field>) {
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < sizeof(Field) && i < rest.size(); ++i) {
      value |= static_cast<std::uint64_t>(static_cast<unsigned char>(rest[i])) << (8 * i);
    }
    field = static_cast<Field>(value);
    if (rest.size() < sizeof(Field)) return false;
    rest.remove_prefix(sizeof(Field));
    return true;
  } else if constexpr (requires { std::tuple_size<Field>::value; }) {
    return std::apply([&](auto&... each) { return (take_field(rest, each) && ...); }, field);
  } else if constexpr (requires { field.octets; }) {
    field.octets = rest.substr(0, field.size);
    rest.remove_prefix(field.octets.size());
    return field.size == BytesView::npos || field.size == field.octets.size();
  } else if constexpr (std::is_convertible_v<Field, BytesView>) {
    std::uint32_t size = 0;
    return take_field(rest, size) && take_field(rest, sized(field, size));
  } else if constexpr (requires { members_of(field); }) {
    return take_field(rest, members_of(field));
  } else if constexpr (requires { field.begin(); }) {
    std::uint64_t count = 0;
    if (!take_field(rest, count)) return false;
    for (; count > 0; --count) {
      typename ElementOf<Field>::Type element{};
      if (!take_field(rest, element)) return false;
      field.insert(field.end(), std::move(element));
    }
    return true;
  } else {
    return take_field(rest, field.value);
  }
}

template <typename... Fields>
void append_packed(Bytes& out, const Fields&... fields) {
  (append_field(out, fields), ...);
}
template <typename... Fields>
Bytes packed(const Fields&... fields) {
  Bytes out;
  append_packed(out, fields...);
  return out;
}

// Takes the fields off the front. False if they are not all there.
template <typename... Fields>
bool take_packed(BytesView& rest, Fields&&... fields) {
  return (take_field(rest, fields) && ...);
}
// The same, and there must be nothing behind them.
template <typename... Fields>
bool unpack(BytesView bytes, Fields&&... fields) {
  return take_packed(bytes, fields...) && bytes.empty();
}

// --- numbers in keys: big-endian, so that keys sort as their numbers do ---

template <std::unsigned_integral Number>
void append_number(Bytes& key, Number value) {
  for (int shift = 8 * (sizeof value - 1); shift >= 0; shift -= 8) {
    key += static_cast<char>(value >> shift);
  }
}
// REQUIRES: `octets` begins with a whole number.
template <std::unsigned_integral Number>
Number read_number(BytesView octets) {
  KEELSON_CHECK(octets.size() >= sizeof(Number));
  Number value = 0;
  for (const char octet : octets.substr(0, sizeof value)) {
    value = static_cast<Number>(value << 8 | static_cast<unsigned char>(octet));
  }
  return value;
}

}  // namespace keelson
