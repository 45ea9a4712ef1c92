// Immutable<T>: an optional value that never changes, and so is cheap to copy. A request can keep
// one across a suspension, while the cache that it came from replaces its own.
#pragma once

#include <memory>
#include <utility>

namespace keelson {

template <typename T>
class Immutable {
 public:
  Immutable() = default;
  Immutable(T value) : value_(std::make_shared<const T>(std::move(value))) {}

  explicit operator bool() const { return value_ != nullptr; }
  // REQUIRES: it has a value.
  const T& operator*() const { return *value_; }
  const T* operator->() const { return value_.get(); }

 private:
  std::shared_ptr<const T> value_;
};

}  // namespace keelson
