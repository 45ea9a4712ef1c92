// Tested by tests/scenarios/storm_parts_test.cc.
#include "core/base/text.h"
#include "scenarios/node/storms/parts/part.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "core/http/http.h"
#include "scenarios/base/test_events.h"
#include "scenarios/base/words.h"
#include "scenarios/node/storms/parts/rules_of_0_10.h"

namespace keelson::scenarios {

namespace {

Result<const StormPart*> find_part(std::string_view name) {
  const std::string lower = to_lower(name);
  std::vector<std::string_view> names;
  for (const StormPart& part : storm_parts()) {
    if (part.name == lower) return &part;
    names.push_back(part.name);
  }
  return Error{ErrorCode::invalid_argument,
               fmt::format("the storm has no part '{}'; it has {}", name, fmt::join(names, ", "))};
}

struct Selection {
  // After an error the selection is of no use.
  Result<void> add(const StormPart& part) {
    if (has(part)) return {};
    const auto refusal = [&](std::string_view reason) {
      return Error{ErrorCode::invalid_argument, fmt::format("the part '{}' {}", part.name, reason)};
    };
    if (wished.contains(part.name) && wished.at(part.name) == 0) {
      return refusal("is needed, but was left out");
    }
    if ((part.weakens & needs) != 0) return refusal("weakens what the caller needs");
    for (const StormPart* const other : parts) {
      if (conflict(part, *other)) return refusal(fmt::format("does not fit '{}'", other->name));
    }
    parts.push_back(&part);
    for (const Odds& odds : part.brings) {
      if (odds.per_thousand == Odds::kAlways) TRY(add(**find_part(odds.part)));
      raised[odds.part] = std::max(raised[odds.part], odds.per_thousand);
    }
    return {};
  }
  bool has(const StormPart& part) const { return std::ranges::count(parts, &part) > 0; }
  bool conflict(const StormPart& one, const StormPart& other) const {
    return ((one.needs & other.weakens) | (one.weakens & other.needs)) != 0 ||
           (has_rules_of_0_10 && rules_of_0_10::exclude_each_other(one.name, other.name));
  }

  bool has_rules_of_0_10 = false;
  std::uint32_t needs = 0;
  std::map<std::string_view, std::uint32_t> wished = {};
  std::map<std::string_view, std::uint32_t> raised = {};
  std::vector<const StormPart*> parts = {};
};

bool fits(const Selection& selection, const StormPart& part) {
  return selection.parts.empty() || Selection{.parts = selection.parts}.add(part).has_value();
}

Selection named_by(std::uint64_t seed) {
  Selection dealt;
  const std::optional<PartPair> named = dealt_parts(seed);
  if (!named) return dealt;
  const std::vector<StormPart>& table = storm_parts();
  for (const std::size_t position : {named->first, named->second}) {
    if (position < table.size() && fits(dealt, table[position]))
      CHECK(dealt.add(table[position]).has_value());
  }
  return dealt;
}

// Adds one of the parts that fit, in proportion to their weights.
void deal_one(Selection& dealt, sim::ChoiceStream& chance,
              const std::function<std::uint32_t(const StormPart&)>& weight_of) {
  std::vector<std::uint32_t> weights;
  for (const StormPart& part : storm_parts()) {
    const std::uint32_t weight = dealt.has(part) ? 0 : weight_of(part);
    weights.push_back(weight > 0 && fits(dealt, part) ? weight : 0);
  }
  CHECK(dealt.add(storm_parts()[chance.choose_weighted(weights)]).has_value());
}

// A workload without odds of its own works only beside the part that brings it.
bool is_own_workload(const StormPart& part) {
  return part.is_workload && part.per_thousand > 0;
}

// A workload is likelier if it has more effect beside the dealt parts, or they beside it.
std::uint32_t weight_beside(const Selection& dealt, const StormPart& workload) {
  constexpr std::uint32_t kPlain = 100;
  if (!is_own_workload(workload)) return 0;
  std::uint32_t weight = kPlain;
  if (dealt.raised.contains(workload.name)) weight += dealt.raised.at(workload.name) / 2;
  for (const Odds& odds : workload.brings) {
    if (dealt.has(**find_part(odds.part))) weight += odds.per_thousand;
  }
  return weight;
}

// Most rare failures need two or three upheavals, and a second workload costs as much as it finds.
Selection upheavals_of(std::uint64_t seed) {
  constexpr int kUpheavals = 4;
  sim::Choices unrecorded(seed);
  sim::ChoiceStream& chance = unrecorded.stream("upheavals");
  Selection dealt;
  for (int i = 0; i < kUpheavals; ++i) deal_one(dealt, chance, &StormPart::upheaval_weight);
  if (chance.chance(750'000))
    deal_one(dealt, chance, [&](const StormPart& part) { return weight_beside(dealt, part); });
  return dealt;
}

// Consecutive seeds go through all workloads.
Selection workload_of(std::uint64_t seed) {
  std::vector<const StormPart*> workloads;
  for (const StormPart& part : storm_parts()) {
    if (is_own_workload(part)) workloads.push_back(&part);
  }
  Selection dealt;
  CHECK(dealt.add(*workloads[seed % workloads.size()]).has_value());
  return dealt;
}

// Returns the parts that the seed deals, and those that they cannot do without.
Selection dealt_by(std::optional<std::uint64_t> seed, const PartWishes& wishes) {
  if (!seed || !wishes.is_dealt) return {};
  if (wishes.deal == Deal::upheavals) return upheavals_of(*seed);
  return wishes.deal == Deal::one_workload ? workload_of(*seed) : named_by(*seed);
}

// Returns how likely a part is that was neither wished nor dealt.
std::uint32_t usual_odds(const StormPart& part, const Selection& so_far, const PartWishes& wishes) {
  if (!wishes.draws_others || (part.is_workload && wishes.deal != Deal::named_pair)) return 0;
  const std::uint32_t raised = so_far.raised.contains(part.name) ? so_far.raised.at(part.name) : 0;
  return wishes.deal == Deal::one_workload ? raised : std::max(part.per_thousand, raised);
}

std::vector<std::size_t> positions_of_parts(std::uint64_t seed) {
  sim::Choices choices(seed);
  const std::vector<const StormPart*> parts = *select_parts(choices, wishes_of_storm());
  std::vector<std::size_t> positions;
  positions.reserve(parts.size());
  for (const StormPart* const part : parts) positions.push_back(part - storm_parts().data());
  return positions;
}

Deck make_deck() {
  const std::vector<StormPart>& table = storm_parts();
  Deck deck{.parts = {}, .pairs = {}, .parts_of_seed = positions_of_parts};
  for (std::size_t one = 0; one < table.size(); ++one) {
    deck.parts.emplace_back(table[one].name);
    Selection alone;
    CHECK(alone.add(table[one]).has_value());
    for (std::size_t other = one + 1; other < table.size(); ++other) {
      if (fits(alone, table[other])) deck.pairs.emplace_back(one, other);
    }
  }
  return deck;
}

}  // namespace

Result<std::vector<const StormPart*>> select_parts(sim::Choices& choices,
                                                   const PartWishes& wishes) {
  Selection selection;
  for (const Odds& odds : wishes.odds) {
    TRY(const StormPart* const part, find_part(odds.part));
    selection.wished[part->name] = odds.per_thousand;
  }
  for (const Odds& odds : wishes.odds) {
    if (odds.per_thousand == Odds::kAlways) TRY(selection.add(**find_part(odds.part)));
  }
  selection.needs = wishes.needs;
  selection.has_rules_of_0_10 = wishes.has_rules_of_0_10;
  const Selection dealt = dealt_by(choices.seed(), wishes);
  for (const StormPart& part : storm_parts()) {
    std::uint32_t odds = usual_odds(part, selection, wishes);
    if (selection.wished.contains(part.name)) odds = selection.wished.at(part.name);
    // A dealt part is drawn like the others, so that a replay has it, and shrinking can remove it.
    if (dealt.has(part)) odds = Odds::kAlways;
    if (wishes.is_dealt && !choices.seed()) odds = std::max(odds, 1U);
    if (odds == 0 || selection.has(part) || !fits(dealt, part)) continue;
    if (!choices.stream(concat({kPartStreams, part.name})).chance(odds * 1000)) continue;
    if (Selection larger = selection; larger.add(part)) selection = std::move(larger);
  }
  std::ranges::sort(selection.parts);  // They point into one vector.
  return selection.parts;
}

std::string_view meaning_of_part(std::string_view part) {
  return (*find_part(part))->meaning;
}

PartWishes wishes_of_storm() {
  return {.draws_others = true, .is_dealt = true};
}

const Deck& storm_deck() {
  static const Deck deck = make_deck();
  return deck;
}

}  // namespace keelson::scenarios
