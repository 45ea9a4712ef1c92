// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/faults/fault_choices.h"

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

namespace keelson::scenarios {

namespace {

struct FaultStreams {
  std::string_view prefix;
  bool has_items = false;  // Each item is a fault. Otherwise the whole stream is one.
  // This draw picks a range for the length, and the next one a length in it.
  std::optional<std::uint64_t> length_at = {};
};

constexpr FaultStreams kFaultStreams[] = {{"plan/slot/", false, 3},  {"plan/follow/", false, 3},
                                          {"plan/named/", false, 2}, {"plan/operator/", false},
                                          {"plan/rolling/", false},  {"plan/aimed/", true, 2}};

}  // namespace

std::optional<sim::PartOfFault> part_of_fault(const sim::DrawnChoice& choice) {
  for (const FaultStreams& streams : kFaultStreams) {
    if (!choice.stream.starts_with(streams.prefix)) continue;
    const std::uint64_t item = streams.has_items ? choice.choice.nth / sim::ChoiceStream::kItem : 0;
    const std::uint64_t draw = choice.choice.nth - item * sim::ChoiceStream::kItem;
    return sim::PartOfFault{.fault = fmt::format("{} {}", choice.stream, item),
                            .is_length = streams.length_at && (draw == *streams.length_at ||
                                                               draw == *streams.length_at + 1)};
  }
  return std::nullopt;
}

}  // namespace keelson::scenarios
