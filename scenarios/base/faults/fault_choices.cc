// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_lasting_failures.py.
#include "scenarios/base/faults/fault_choices.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "core/base/number.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

using sim::StreamRow;

std::string in_later_slot(const std::string& stream, std::uint64_t slots) {
  const std::size_t number = stream.rfind('/') + 1;
  const auto slot = parse_number<std::uint64_t>(std::string_view(stream).substr(number));
  if (!slot || !sim::row_of_stream(stream).has(StreamRow::by_slot)) return stream;
  return stream.substr(0, number) + std::to_string(*slot + slots);
}

using ValuesByPlace = std::map<std::uint64_t, std::uint64_t>;

void lengthen_faults(const StreamRow& row, ValuesByPlace& values, sim::ChoiceStream& random) {
  constexpr std::uint64_t kRanges = 4;
  for (const auto& [nth, value] : ValuesByPlace(values)) {
    const bool is_first =
        row.has(StreamRow::fault_per_item) ? nth % sim::ChoiceStream::kItem == 0 : nth == 0;
    if (!is_first || !row.length_at || random.chance(333'333)) continue;
    std::uint64_t& range = values[nth + *row.length_at];
    range = std::max(range, random.choose(kRanges));
    std::uint64_t& length = values[nth + *row.length_at + 1];
    length = std::max(length, random.choose(row.has(StreamRow::fault_per_item) ? 100 : 1000));
  }
}

std::vector<sim::Choice> nudged(const std::string& stream, const std::vector<sim::Choice>& choices,
                                sim::ChoiceStream& random) {
  ValuesByPlace values;
  for (const auto& [nth, value] : choices) values[nth] = value;
  const StreamRow& row = sim::row_of_stream(stream);
  lengthen_faults(row, values, random);
  std::int64_t places_of_visit = row.has(StreamRow::fault_per_visit) ? 1 : 0;
  if (row.has(StreamRow::fault_per_item)) places_of_visit = sim::ChoiceStream::kItem;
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
  const StreamRow& row = sim::row_of_stream(choice.stream);
  if (!row.has(StreamRow::one_fault | StreamRow::fault_per_item)) return std::nullopt;
  const std::uint64_t item =
      row.has(StreamRow::fault_per_item) ? choice.choice.nth / sim::ChoiceStream::kItem : 0;
  const std::uint64_t draw = choice.choice.nth - item * sim::ChoiceStream::kItem;
  return sim::PartOfFault{
      .fault = fmt::format("{} {}", choice.stream, item),
      .is_length = row.length_at && (draw == *row.length_at || draw == *row.length_at + 1)};
}

bool causes_fault(const sim::DrawnChoice& choice) {
  return part_of_fault(choice) ||
         sim::row_of_stream(choice.stream).has(StreamRow::fault_per_visit | StreamRow::preempts);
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
  neighbour.redraw = {.from = {}, .seed = seed};
  for (const StreamRow& row : sim::stream_table()) {
    if (row.has(StreamRow::of_plan)) neighbour.redraw->kept.emplace_back(row.name);
  }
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
