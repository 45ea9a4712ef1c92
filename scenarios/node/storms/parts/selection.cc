// Tested by tests/scenarios/storm_parts_test.cc.
#include "scenarios/node/storms/parts/selection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "core/http/http.h"

namespace keelson::scenarios {

namespace {

Result<const StormPart*> find_part(std::string_view name) {
  std::vector<std::string_view> names;
  for (const StormPart& part : storm_parts()) {
    if (part.name == api::to_lower(name)) return &part;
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
      if (((part.needs & other->weakens) | (part.weakens & other->needs)) == 0) continue;
      return refusal(fmt::format("does not fit '{}'", other->name));
    }
    parts.push_back(&part);
    for (const Odds& odds : part.brings) {
      if (odds.per_thousand == Odds::kAlways) TRY(add(**find_part(odds.part)));
      raised[odds.part] = std::max(raised[odds.part], odds.per_thousand);
    }
    return {};
  }
  bool has(const StormPart& part) const { return std::ranges::count(parts, &part) > 0; }

  std::uint32_t needs = 0;
  std::map<std::string_view, std::uint32_t> wished = {};
  std::map<std::string_view, std::uint32_t> raised = {};
  std::vector<const StormPart*> parts = {};
};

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
  for (const StormPart& part : storm_parts()) {
    std::uint32_t odds = std::max(part.per_thousand, selection.raised[part.name]);
    if (!wishes.draws_others) odds = 0;
    if (selection.wished.contains(part.name)) odds = selection.wished.at(part.name);
    if (odds == 0 || selection.has(part)) continue;
    if (!choices.stream(fmt::format("storm/part/{}", part.name)).chance(odds * 1000)) continue;
    if (Selection larger = selection; larger.add(part)) selection = std::move(larger);
  }
  std::ranges::sort(selection.parts);  // They point into one vector.
  return selection.parts;
}

}  // namespace keelson::scenarios
