// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_lasting_failures.py.
#include "scenarios/faults/fault_choices.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <utility>

#include "core/base/number.h"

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
                                          {"plan/rolling/", false},  {"plan/aimed/", true, 2},
                                          {"plan/failover/", false}, {"plan/tour/", false}};

// In these streams, the nth choice decides the nth visit of a site.
constexpr std::string_view kStreamsOfVisits[] = {"plan/power/", "aws/"};
// These end with the number of a stretch of time.
constexpr std::string_view kStreamsOfSlots[] = {"plan/slot/", "plan/aim/", "plan/follow/",
                                                "plan/operator/"};
// These hold the faults of a run, and the settings of its scenario.
constexpr const char* kStreamsOfPlan[] = {"plan/",   "given/",  "storm/",
                                          "preempt", "places/", "aws/"};

bool is_among(std::span<const std::string_view> prefixes, std::string_view stream) {
  return std::ranges::any_of(prefixes, [&](auto prefix) { return stream.starts_with(prefix); });
}

std::string in_later_slot(const std::string& stream, std::uint64_t slots) {
  const std::size_t number = stream.rfind('/') + 1;
  const auto slot = parse_number<std::uint64_t>(std::string_view(stream).substr(number));
  if (!slot || !is_among(kStreamsOfSlots, stream)) return stream;
  return stream.substr(0, number) + std::to_string(*slot + slots);
}

using ValuesByPlace = std::map<std::uint64_t, std::uint64_t>;

void lengthen_faults(const FaultStreams& streams, ValuesByPlace& values,
                     sim::ChoiceStream& random) {
  constexpr std::uint64_t kRanges = 4;
  for (const auto& [nth, value] : ValuesByPlace(values)) {
    const bool is_first = streams.has_items ? nth % sim::ChoiceStream::kItem == 0 : nth == 0;
    if (!is_first || !streams.length_at || random.chance(333'333)) continue;
    std::uint64_t& range = values[nth + *streams.length_at];
    range = std::max(range, random.choose(kRanges));
    std::uint64_t& length = values[nth + *streams.length_at + 1];
    length = std::max(length, random.choose(streams.has_items ? 100 : 1000));
  }
}

std::vector<sim::Choice> nudged(const std::string& stream, const std::vector<sim::Choice>& choices,
                                sim::ChoiceStream& random) {
  ValuesByPlace values;
  for (const auto& [nth, value] : choices) values[nth] = value;
  std::int64_t places_of_visit = is_among(kStreamsOfVisits, stream) ? 1 : 0;
  for (const FaultStreams& streams : kFaultStreams) {
    if (!stream.starts_with(streams.prefix)) continue;
    lengthen_faults(streams, values, random);
    if (streams.has_items) places_of_visit = sim::ChoiceStream::kItem;
  }
  constexpr std::int64_t kVisits[] = {0, 0, 1, -1, 1, 2, -2, 3};
  std::int64_t shift = places_of_visit * sim::pick(random, kVisits);
  if (!choices.empty() && std::cmp_less(choices.front().nth, -shift)) shift = 0;
  const std::uint64_t percent = stream.ends_with("/delay") ? 100 + random.choose(50) : 100;
  std::vector<sim::Choice> changed;
  for (const auto& [nth, value] : values) {
    if (value != 0)
      changed.push_back({nth + shift, percent == 100 ? value : value * percent / 100});
  }
  return changed;
}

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

bool causes_fault(const sim::DrawnChoice& choice) {
  return part_of_fault(choice) || is_among(kStreamsOfVisits, choice.stream) ||
         choice.stream.starts_with("preempt");
}

Neighbour draw_neighbour(const sim::ChoicesByStream& run, std::uint64_t seed) {
  sim::Choices choices(seed);
  sim::ChoiceStream& random = choices.stream("neighbour");
  const bool keeps_faults = seed % 4 == 0;
  const bool keeps_noise = seed % 4 == 1;
  const std::uint64_t slots = keeps_faults ? 0 : random.rarely(500'000, 4);
  Neighbour neighbour;
  for (const auto& [stream, drawn] : run) {
    neighbour.fixed[in_later_slot(stream, slots)] =
        keeps_faults ? drawn : nudged(stream, drawn, random);
  }
  if (keeps_noise) return neighbour;
  neighbour.redraw = {
      .from = {}, .seed = seed, .kept = {std::begin(kStreamsOfPlan), std::end(kStreamsOfPlan)}};
  // The failure needs the few streams that shrinking has left. A run with many was not shrunk.
  constexpr std::size_t kStreamsOfShrunkRun = 24;
  const bool is_shrunk = run.size() <= kStreamsOfShrunkRun;
  for (const auto& [stream, drawn] : run) {
    if ((is_shrunk && seed % 2 == 0) || random.chance(333'333))
      neighbour.redraw->kept.push_back(stream);
  }
  return neighbour;
}

}  // namespace keelson::scenarios
