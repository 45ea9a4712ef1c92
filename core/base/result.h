// Result<T>: a value, or the reason there is none. The spelling is that of std::expected. It is no
// alias, because users include this header from C++20.
//
// Three kinds of trouble are never mixed: a bug is a CHECK; an expected failure is a Result; the
// death of a node is no value at all: its fibers unwind.
#pragma once

#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>  // Programs that were written for earlier releases may rely on it.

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

template <typename T, typename E>
concept BothCopyable = std::is_copy_constructible_v<T> && std::is_copy_constructible_v<E>;

// A value, or why there is none. `E` is another type than Error where a protocol has errors of its
// own.
template <typename T, typename E = Error>
class [[nodiscard]] Result {
 public:
  using Value = T;

  // These take references, because a parameter would be one more copy on the caller's stack.
  Result(const T& value) : value_(value), has_value_(true) {}
  Result(T&& value) : value_(std::move(value)), has_value_(true) {}
  Result(const E& error) : error_(error), has_value_(false) {}
  Result(E&& error) : error_(std::move(error)), has_value_(false) {}
  // Holds a T with its defaults, for a function that fills a large value in place.
  explicit Result(std::in_place_t) : value_(), has_value_(true) {}

  Result(const Result& other) requires BothCopyable<T, E> { construct_from(other); }
  Result(Result&& other) noexcept { construct_from(std::move(other)); }
  Result& operator=(const Result& other) requires BothCopyable<T, E> {
    return *this = Result(other);
  }
  Result& operator=(Result&& other) noexcept {
    if (this == &other) return *this;
    destroy();
    construct_from(std::move(other));
    return *this;
  }
  ~Result() { destroy(); }

  bool has_value() const { return has_value_; }
  explicit operator bool() const { return has_value_; }

  // REQUIRES: has_value().
  T& operator*() & { require_value(); return value_; }
  const T& operator*() const& { require_value(); return value_; }
  T&& operator*() && { require_value(); return std::move(value_); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }

  // REQUIRES: !has_value().
  const E& error() const& { KEELSON_CHECK(!has_value()); return error_; }
  E&& error() && { KEELSON_CHECK(!has_value()); return std::move(error_); }

 private:
  void require_value() const {
    if (!has_value_) [[unlikely]] ::keelson::fail_without_value(&error_);
  }

  template <typename Other>
  void construct_from(Other&& other) {
    has_value_ = other.has_value_;
    if (has_value_) {
      new (&value_) T(std::forward<Other>(other).value_);
    } else {
      new (&error_) E(std::forward<Other>(other).error_);
    }
  }

  void destroy() { has_value_ ? value_.~T() : error_.~E(); }

  // A std::variant would make the compiler generate dozens of functions for each T. They would be
  // a third of all functions in a typical file.
  union {
    std::remove_const_t<T> value_;
    E error_;
  };
  bool has_value_;
};

template <typename E>
class [[nodiscard]] Result<void, E> {
 public:
  using Value = void;

  // With a defaulted constructor, each `return {}` would fill the room of an error with zeros.
  Result() : error_(std::nullopt) {}
  Result(const E& error) : error_(error) {}
  Result(E&& error) : error_(std::move(error)) {}

  bool has_value() const { return !error_.has_value(); }
  explicit operator bool() const { return has_value(); }

  // REQUIRES: has_value().
  void operator*() const {
    if (!has_value()) [[unlikely]] ::keelson::fail_without_value(&*error_);
  }

  // REQUIRES: !has_value().
  const E& error() const& { KEELSON_CHECK(!has_value()); return *error_; }
  E&& error() && { KEELSON_CHECK(!has_value()); return std::move(*error_); }

 private:
  std::optional<E> error_;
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
