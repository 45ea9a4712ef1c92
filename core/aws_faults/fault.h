// The behaviours of AWS that the layer injects. docs/reference/aws-answers.md has their sources.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::aws_faults {

enum class Fault : std::uint8_t {
  refused,
  outage,
  unconfirmed,
  late,
  error_in_200,
  partial_batch,
  short_page,
  cut_body,
  conflict,
  old_read,
  duplicate,
  reorder,
  slow,
  stalled_body,
  not_ready,
};

inline constexpr std::string_view kFaultNames[] = {
    "refused",       "outage",     "unconfirmed", "late",         "error_in_200",
    "partial_batch", "short_page", "cut_body",    "conflict",     "old_read",
    "duplicate",     "reorder",    "slow",        "stalled_body", "not_ready"};
inline constexpr std::size_t kFaultCount = std::size(kFaultNames);

constexpr std::size_t index_of(Fault fault) {
  return static_cast<std::size_t>(fault);
}
constexpr std::string_view name_of(Fault fault) {
  return kFaultNames[index_of(fault)];
}
static_assert(name_of(Fault::not_ready) == "not_ready" &&
              index_of(Fault::not_ready) + 1 == kFaultCount);

inline std::vector<std::string> all_fault_names() {
  return {std::begin(kFaultNames), std::end(kFaultNames)};
}

constexpr std::optional<Fault> fault_named(std::string_view name) {
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    if (kFaultNames[i] == name) return static_cast<Fault>(i);
  }
  return std::nullopt;
}

}  // namespace keelson::aws_faults
