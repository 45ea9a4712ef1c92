// Tested by tests/tools/gtest/test_marks.py.
#include "tools/gtest/own_marks.h"

#include <rapidcheck.h>

#include <algorithm>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/test_events.h"
#include "sim/machine.h"
#include "tools/gtest/storm_report.h"

namespace keelson::gtest {

struct TagCounter::Context : rc::detail::PropertyContext {
  using Current = rc::detail::param::CurrentPropertyContext;

  explicit Context(scenarios::Evidence::Counts& all) : counts(all) {}

  bool reportResult(const rc::detail::CaseResult& result) override {
    return Current::defaultValue()->reportResult(result);
  }
  std::ostream& logStream() override { return Current::defaultValue()->logStream(); }
  // rapidcheck puts a string in quotes, which the name of a demanded mark does not have.
  void addTag(std::string tag) override {
    if (tag.size() > 1 && tag.starts_with('"') && tag.ends_with('"'))
      tag = tag.substr(1, tag.size() - 2);
    ++counts[std::string(scenarios::kCountOfMark) + scenarios::printable_text(tag)];
  }

  scenarios::Evidence::Counts& counts;
  rc::detail::ImplicitParam<Current> binding{this};
};

TagCounter::TagCounter(scenarios::Evidence::Counts& counts)
    : context_(std::make_unique<Context>(counts)) {}
TagCounter::~TagCounter() = default;

void add_own_marks(const scenarios::RunContext& of_test, const scenarios::Report* of_storm,
                   const std::vector<std::string>& demanded, simulate::Outcome& outcome) {
  const auto add = [&](const auto& marks, bool are_own) {
    for (const auto& [name, count] : marks) {
      if (are_own || std::ranges::count(demanded, name) > 0)
        outcome.reached[std::string(name)] += count;
    }
  };
  for (const std::string& name : demanded) outcome.reached.try_emplace(name);
  add(of_test.report.reached_counts(), true);
  for (const auto& machine : of_test.world.machines())
    add(machine->marks().counts(), of_storm == nullptr || !is_node_of_storm(*machine));
  if (of_storm != nullptr) {
    add(of_storm->reached_counts(), false);
    add(of_storm->counts(), false);
  }
  std::erase_if(outcome.counts, [&](const auto& count) {
    if (!count.first.starts_with(scenarios::kCountOfMark)) return false;
    outcome.reached[count.first.substr(scenarios::kCountOfMark.size())] += count.second;
    return true;
  });
}

}  // namespace keelson::gtest
