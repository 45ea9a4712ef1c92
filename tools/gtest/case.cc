#include "tools/gtest/case.h"

#include <cstring>
#include <type_traits>

namespace keelson::gtest {

namespace {

// Calls copy(address, size) for all bytes of a value, to write them or to read them. Both ends are
// the same program, so they agree on the layout.
template <typename Copy, typename Value>
void transfer(const Copy& copy, Value& value) {
  [[maybe_unused]] const auto fields = [&](auto&... each) { (transfer(copy, each), ...); };
  if constexpr (std::is_trivially_copyable_v<Value>) {
    copy(&value, sizeof value);
  } else if constexpr (std::is_same_v<Value, CaseResult>) {
    fields(value.ending, value.message, value.fingerprint, value.at, value.events,
           value.processor_ms, value.paths, value.choices, value.explanation, value.page);
  } else if constexpr (std::is_same_v<Value, sim::DrawnChoice>) {
    fields(value.stream, value.choice, value.at);
  } else {
    std::size_t size = value.size();
    fields(size);
    value.resize(size);
    for (auto& element : value) fields(element);
  }
}

}  // namespace

std::string encode(CaseResult result) {
  std::string bytes;
  transfer([&](void* from, std::size_t size) { bytes.append(static_cast<char*>(from), size); },
           result);
  return bytes;
}

std::optional<CaseResult> decode(std::string_view bytes) {
  bool is_whole = true;
  const auto take = [&](void* into, std::size_t size) {
    is_whole = is_whole && size <= bytes.size();
    if (!is_whole) return;
    std::memcpy(into, bytes.data(), size);
    bytes.remove_prefix(size);
  };
  CaseResult result;
  transfer(take, result);
  return is_whole ? std::optional(std::move(result)) : std::nullopt;
}

}  // namespace keelson::gtest
