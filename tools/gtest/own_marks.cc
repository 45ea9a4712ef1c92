// Tested by tests/tools/gtest/test_marks.py.
#include "tools/gtest/own_marks.h"

#include <rapidcheck.h>

#include <algorithm>
#include <ostream>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/test_events.h"
#include "sim/machine.h"
#include "tools/gtest/storm_report.h"

namespace keelson::gtest {

namespace {

// RC_LOG goes into the trace, so only the report of a failure has it.
class TraceBuffer : public std::streambuf {
 public:
  explicit TraceBuffer(sim::World& world) : world_(world) {}

 private:
  std::streamsize xsputn(const char* text, std::streamsize size) override {
    const sim::Machine* const machine = world_.running();
    world_.trace().note(
        0, scenarios::OwnLogEvent{machine != nullptr ? std::string_view(machine->name()) : "",
                                  std::string_view(text, size)});
    return size;
  }
  int_type overflow(int_type letter) override {
    const char text = traits_type::to_char_type(letter);
    if (letter != traits_type::eof()) xsputn(&text, 1);
    return traits_type::not_eof(letter);
  }

  sim::World& world_;
};

}  // namespace

struct TagCounter::Context : rc::detail::PropertyContext {
  using Current = rc::detail::param::CurrentPropertyContext;

  Context(scenarios::Evidence::Counts& all, sim::World& world) : counts(all), buffer(world) {}

  bool reportResult(const rc::detail::CaseResult& result) override {
    return Current::defaultValue()->reportResult(result);
  }
  std::ostream& logStream() override { return log; }
  // rapidcheck puts a string in quotes, which the name of a demanded mark does not have.
  void addTag(std::string tag) override {
    if (tag.size() > 1 && tag.starts_with('"') && tag.ends_with('"'))
      tag = tag.substr(1, tag.size() - 2);
    ++counts[std::string(scenarios::kCountOfMark) + scenarios::printable_text(tag)];
  }

  scenarios::Evidence::Counts& counts;
  TraceBuffer buffer;
  std::ostream log{&buffer};
  rc::detail::ImplicitParam<Current> binding{this};
};

TagCounter::TagCounter(scenarios::Evidence::Counts& counts, sim::World& world)
    : context_(std::make_unique<Context>(counts, world)) {}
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
