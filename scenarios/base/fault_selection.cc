// Tested by tests/tools/test_fronts.py.
#include "scenarios/base/fault_selection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"

namespace keelson::scenarios {

namespace {

constexpr std::pair<std::string_view, FaultSelection::Names FaultSelection::*> kListsOfSuffix[] = {
    {"+faults=", &FaultSelection::only},
    {"+with=", &FaultSelection::with},
    {"+without=", &FaultSelection::without}};

}  // namespace

FaultSelection::Names names_in_list(std::string_view list) {
  FaultSelection::Names names;
  while (!list.empty()) {
    const std::string_view name = list.substr(0, list.find_first_of(", "));
    if (!name.empty()) names.insert(to_lower(name));
    list.remove_prefix(std::min(name.size() + 1, list.size()));
  }
  return names;
}

std::string suffix_of(const FaultSelection& selection) {
  std::string text;
  for (const auto& [key, list] : kListsOfSuffix) {
    if (!(selection.*list).empty())
      text += fmt::format("{}{}", key, fmt::join(selection.*list, ","));
  }
  return text.append(selection.is_for_antithesis ? kAntithesisSuffix : "");
}

FaultSelection selection_in(std::string_view scenario) {
  const std::string_view suffix = scenario.substr(file_of_scenario(scenario).size());
  FaultSelection selection{.is_for_antithesis = suffix.ends_with(kAntithesisSuffix)};
  for (const auto& [key, list] : kListsOfSuffix) {
    const std::size_t at = suffix.find(key);
    if (at == suffix.npos) continue;
    const std::string_view rest = suffix.substr(at + key.size());
    selection.*list = names_in_list(rest.substr(0, rest.find('+')));
  }
  return selection;
}

}  // namespace keelson::scenarios
