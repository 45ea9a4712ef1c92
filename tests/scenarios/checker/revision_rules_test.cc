#include "scenarios/base/checker/revision_rules.h"

#include <gtest/gtest.h>

#include <functional>

namespace keelson::checker {
namespace {

TEST(RevisionRules, EachPromiseIsChecked) {
  const Change first{.revision = 2, .key = "a", .value = "1"};
  const Change second{.revision = 5, .key = "a", .value = "2"};
  const Change deletion{.revision = 7, .key = "a"};
  using Rules = RevisionRules;
  const std::vector<std::pair<std::string, std::function<void(Rules&)>>> cases{
      {"",
       [&](Rules& rules) {
         rules.on_event("w", 1, first);
         rules.on_event("w", 3, second);
         rules.on_read("r", 2, 4, "a", first);
         rules.on_read("r", 5, 7, "a", std::nullopt);
         rules.on_event("w", 6, deletion);
       }},
      {"revision goes back", [&](Rules& rules) { rules.on_write("c", 7, deletion); }},
      {"revision goes back", [&](Rules& rules) { rules.on_read("r", 5, 4, "a", first); }},
      {"revision reused",
       [&](Rules& rules) {
         rules.on_event("w", 5, {5, "a", "1"});
       }},
      {"unknown value",
       [&](Rules& rules) {
         rules.on_event("w", 6, {6, "b", "1"});
       }},
      {"wrong read", [&](Rules& rules) { rules.on_read("r", 5, 6, "a", first); }},
      {"wrong read", [&](Rules& rules) { rules.on_read("r", 5, 5, "a", std::nullopt); }},
      {"watch goes back", [&](Rules& rules) { rules.on_event("w", 6, second); }},
      {"watch has a gap", [&](Rules& rules) { rules.on_event("w", 2, second); }},
      {"watch has a gap",
       [&](Rules& rules) {
         rules.on_event("w", 6, {.revision = 8, .key = "b"});
         rules.on_write("c", 5, deletion);
       }},
  };
  for (const auto& [name, events] : cases) {
    Rules rules;
    rules.on_attempt("a", "1");
    rules.on_attempt("a", "2");
    rules.on_write("c", 0, first);
    rules.on_write("c", 2, second);
    events(rules);
    EXPECT_EQ(rules.broken().value_or(Anomaly()).name, name);
  }
}

}  // namespace
}  // namespace keelson::checker
