// Result<T>: a value, or the reason there is none. It is a std::expected that fails like a CHECK if
// the caller takes what it does not hold. The plain std::expected of transform() has no such check.
//
// Three kinds of trouble are never mixed: a bug is a CHECK; an expected failure is a Result; the
// death of a node is no value at all: its fibers unwind.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "core/base/check.h"

namespace keelson {

// Each code exists because some caller reacts to it.
enum class ErrorCode {
  timed_out,         // The deadline passed. What was asked may have happened, or may yet happen.
  unavailable,       // It surely did not happen: refused, no leader, no connection.
  connection_lost,   // The stream broke. Bytes written before may or may not have arrived.
  not_leader,        // This node does not lead the group; nothing happened.
  conflict,          // What the caller had seen is not so any more; nothing happened: look again.
  invalid_argument,  // The caller's input is wrong; the message says what.
  not_found,         // A file, a path, a name does not exist.
  io_error,          // The disk failed. After a failed sync the node must end.
  no_space,          // The disk is full; it may recover.
  unsupported,       // Of a later version than this one; nothing happened.
  corrupt,           // Stored or received bytes fail their checksum or their grammar.
};

const char* name_of(ErrorCode code);

struct [[nodiscard]] Error {
  ErrorCode code;
  std::string message;
};

// Somebody took the value of a failed Result. These fail like a CHECK, and name the error.
[[noreturn, gnu::cold]] void fail_without_value(const Error* error);
[[noreturn, gnu::cold]] void fail_without_value(const std::string* error);
template <typename E>
[[noreturn, gnu::cold]] void fail_without_value([[maybe_unused]] const E* error) {
  const std::string* text = nullptr;
  if constexpr (requires { text = &error->message; }) text = &error->message;
  ::keelson::fail_without_value(text);
}

// `E` is another type than Error where a protocol has errors of its own.
template <typename T, typename E = Error>
class [[nodiscard]] Result : public std::expected<std::remove_const_t<T>, E> {
  using Expected = std::expected<std::remove_const_t<T>, E>;

 public:
  using Value = T;

  // These take references, because a parameter would be one more copy on the caller's stack.
  Result(const T& value) : Expected(std::in_place, value) {}
  Result(T&& value) : Expected(std::in_place, std::move(value)) {}
  Result(const E& error) : Expected(std::unexpect, error) {}
  Result(E&& error) : Expected(std::unexpect, std::move(error)) {}
  // Holds a T with its defaults, for a function that fills a large value in place.
  explicit Result(std::in_place_t) : Expected(std::in_place) {}

  // REQUIRES: has_value().
  T& operator*() & { require_value(); return Expected::operator*(); }
  const T& operator*() const& { require_value(); return Expected::operator*(); }
  T&& operator*() && { require_value(); return std::move(Expected::operator*()); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  void value() const = delete;  // It would throw. Use operator*.

  // REQUIRES: !has_value().
  const E& error() const& { KEELSON_CHECK(!this->has_value()); return Expected::error(); }
  E&& error() && { KEELSON_CHECK(!this->has_value()); return std::move(Expected::error()); }

 private:
  void require_value() const {
    if (!this->has_value()) [[unlikely]] ::keelson::fail_without_value(&Expected::error());
  }
};

template <typename E>
class [[nodiscard]] Result<void, E> : public std::expected<void, E> {
  using Expected = std::expected<void, E>;

 public:
  using Value = void;

  // With a defaulted constructor, each `return {}` would fill the room of an error with zeros.
  Result() : Expected() {}
  Result(const E& error) : Expected(std::unexpect, error) {}
  Result(E&& error) : Expected(std::unexpect, std::move(error)) {}

  // REQUIRES: has_value().
  void operator*() const {
    if (!this->has_value()) [[unlikely]] ::keelson::fail_without_value(&Expected::error());
  }
  void value() const = delete;  // It would throw. Use operator*.

  // REQUIRES: !has_value().
  const E& error() const& { KEELSON_CHECK(!this->has_value()); return Expected::error(); }
  E&& error() && { KEELSON_CHECK(!this->has_value()); return std::move(Expected::error()); }
};

}  // namespace keelson

#define KEELSON_JOIN_(a, b) a##b
#define KEELSON_JOIN(a, b) KEELSON_JOIN_(a, b)
// Without [[unlikely]] the compiler takes the code behind a few TRYs for cold, and inlines nothing.
#define KEELSON_TRY_VALUE(result, declaration, expression) \
  auto result = (expression);                              \
  if (!result.has_value()) [[unlikely]]                    \
    return std::move(result).error();                      \
  declaration = *std::move(result)
#define KEELSON_TRY_VOID(expression)                                                       \
  do {                                                                                     \
    if (auto try_result = (expression); !try_result.has_value()) [[unlikely]]              \
      return std::move(try_result).error();                                                \
  } while (false)
#define KEELSON_TRY_2(declaration, expression) \
  KEELSON_TRY_VALUE(KEELSON_JOIN(try_result_, __LINE__), declaration, expression)
#define KEELSON_TRY_1(expression) KEELSON_TRY_VOID(expression)
#define KEELSON_TRY_PICK(first, second, chosen, ...) chosen

// TRY(expression) and TRY(declaration, expression) return the error to the caller, if there is one:
//   TRY(disk.sync_directory(path, deadline));
//   TRY(auto file, disk.open(path, OpenMode::existing, deadline));
#define KEELSON_TRY(...) KEELSON_TRY_PICK(__VA_ARGS__, KEELSON_TRY_2, KEELSON_TRY_1, )(__VA_ARGS__)

#if !defined(TRY) && !defined(KEELSON_NO_SHORT_MACROS)
#define TRY(...) KEELSON_TRY(__VA_ARGS__)
#endif
