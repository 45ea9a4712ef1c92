// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/base/nearest_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"

namespace keelson::scenarios {

namespace {

// A shorter piece is in too many names by chance.
std::vector<std::string> names_with(std::string_view piece, std::vector<std::string> names) {
  constexpr std::size_t kShortestPiece = 2;
  std::erase_if(names, [&](const std::string& name) {
    return piece.size() < kShortestPiece || !name.contains(piece);
  });
  return names;
}

// The given name may be mistyped, be a piece of others, or share one of its words with others.
std::vector<std::string> names_near(const std::string& given,
                                    const std::vector<std::string>& names) {
  if (const std::string meant = nearest(given, names); !meant.empty()) return {meant};
  std::vector<std::string> near = names_with(given, names);
  for (std::size_t begin = 0; near.empty() && begin < given.size();) {
    const std::size_t end = std::min(given.find_first_of("_- ", begin), given.size());
    near = names_with(given.substr(begin, end - begin), names);
    begin = end + 1;
  }
  return near;
}

}  // namespace

std::string ask_if_meant(std::string_view given, const std::vector<std::string>& names) {
  constexpr std::size_t kNamesShown = 8;
  std::vector<std::string> near = names_near(to_lower(given), names);
  near.resize(std::min(near.size(), kNamesShown));
  return near.empty() ? "" : fmt::format("is '{}' meant?", fmt::join(near, "' or '"));
}

std::string say_nearest(std::string_view given, const std::vector<std::string>& names,
                        const std::vector<std::string>& others) {
  std::vector<std::string> all = names;
  all.insert(all.end(), others.begin(), others.end());
  const std::string question = ask_if_meant(given, all);
  return question.empty() ? fmt::format("it has {}", fmt::join(names, ", ")) : question;
}

}  // namespace keelson::scenarios
