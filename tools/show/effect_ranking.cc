// Tested by tests/tools/show/explanation_test.cc.
#include "tools/show/effect_ranking.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <utility>

namespace keelson::show {

namespace {

constexpr std::size_t kEffectsUnfolded = 8;

// "log" is not named by "catalog" or "log2".
bool names_whole(std::string_view text, std::string_view name) {
  const auto goes_on = [&](std::size_t at) {
    return at < text.size() && (std::isalnum(text[at] & 0xff) != 0 || text[at] == '_');
  };
  for (std::size_t at = text.find(name); !name.empty() && at != std::string_view::npos;
       at = text.find(name, at + 1)) {
    if (!goes_on(at + name.size()) && (at == 0 || !goes_on(at - 1))) return true;
  }
  return false;
}

enum class Bearing : std::uint8_t { path_is_named, file_is_named, unknown };

Bearing bearing_of(const Effect& effect, std::string_view failure) {
  if (names_whole(failure, effect.path)) return Bearing::path_is_named;
  const bool is_named = names_whole(failure, effect.path.substr(effect.path.rfind('/') + 1));
  return is_named ? Bearing::file_is_named : Bearing::unknown;
}

std::vector<Effect> counted_effects(const std::vector<Effect>& effects) {
  std::map<std::string, std::size_t> counts;
  std::vector<Effect> kept;
  for (const Effect& each : effects) {
    if (++counts[each.text()] == 1) kept.push_back(each);
  }
  for (Effect& each : kept) {
    if (const std::size_t count = counts[each.text()]; count > 1)
      each.words += fmt::format(" ({} times)", count);
  }
  return kept;
}

}  // namespace

std::vector<Effect> rank_effects(const std::vector<Effect>& effects, std::string_view failure) {
  std::vector<Effect> all = counted_effects(effects);
  std::ranges::stable_sort(all, {}, [&](const Effect& each) { return bearing_of(each, failure); });
  if (all.size() <= kEffectsUnfolded) return all;
  std::vector<Effect> folded;
  // By machine and fate: the entry that has the first such file.
  std::map<std::pair<std::string, std::string>, std::size_t> shared;
  for (const Effect& each : all) {
    if (!each.path.empty() && bearing_of(each, failure) == Bearing::unknown) {
      const auto [first, is_new] = shared.try_emplace({each.machine, each.words}, folded.size());
      if (!is_new) {
        std::string& words = folded[first->second].words;
        words += (words == each.words ? "; likewise " : ", ") + each.path;
        continue;
      }
    }
    folded.push_back(each);
  }
  return folded;
}

}  // namespace keelson::show
