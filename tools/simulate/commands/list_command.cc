// `keelson-sim list`. Headings go to standard error, so that scripts can read one name from each
// line. Tested by tests/tools/test_chosen_storm.py.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <memory>

#include "scenarios/base/dealer.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

int list_scenarios(const std::vector<ScenarioGroup>& groups) {
  std::vector<scenarios::Scenario> left = this_program().scenarios;
  for (const ScenarioGroup& group : groups) {
    if (!group.heading.empty())
      fmt::print(stderr, "{}{}:\n", &group == &groups.front() ? "" : "\n", group.heading);
    for (const char* const pattern : group.patterns) {
      const auto matches = [&](const scenarios::Scenario& each) {
        return fnmatch(pattern, std::string(each.name).c_str(), 0) == 0;
      };
      for (const scenarios::Scenario& each : left) {
        if (matches(each)) fmt::print("{:20} {}\n", each.name, each.promise);
      }
      std::erase_if(left, matches);
    }
    std::fflush(stdout);
  }
  if (this_program().read_scenario != nullptr) {
    fmt::print(stderr,
               "\nTo test your own system, give `run` a scenario file (.toml) or a Compose file.\n"
               "`run -- COMMAND` needs no file, and `init` writes one.\n");
  }
  return 0;
}

int list_parts(const scenarios::Deck& deck) {
  for (std::size_t one = 0; one < deck.parts.size(); ++one) {
    std::vector<std::string> excluded;
    for (std::size_t other = 0; other < deck.parts.size(); ++other) {
      const scenarios::PartPair pair(std::min(one, other), std::max(one, other));
      if (one != other && std::ranges::count(deck.pairs, pair) == 0)
        excluded.push_back(deck.parts[other]);
    }
    fmt::print("{:20} {}{}{}.\n", deck.parts[one],
               this_program().storm.meaning_of_part(deck.parts[one]),
               excluded.empty() ? "" : ". It does not fit ", fmt::join(excluded, ", "));
  }
  return 0;
}

}  // namespace

void add_list(cli::Command& app, Command& chosen, const std::vector<ScenarioGroup>& groups) {
  const auto lists_parts = std::make_shared<bool>();
  cli::Command command =
      app.add_command("list", "List the built-in scenarios and the promises that they check");
  if (this_program().storm.meaning_of_part != nullptr)
    command.add_switch("--parts", *lists_parts, "List the parts of the scenario `storm` instead");
  command.on_chosen([&chosen, &groups, lists_parts] {
    chosen = [&groups, lists_parts] {
      return *lists_parts ? list_parts(*deck_of(built_in(kStorm))) : list_scenarios(groups);
    };
  });
}

}  // namespace keelson::simulate
