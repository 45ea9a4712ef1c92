// Tested by tests/tools/gtest/test_macros.py.
#include "tools/gtest/generated_values.h"

#include <fmt/format.h>
#include <rapidcheck.h>

#include <algorithm>
#include <sstream>

#include "scenarios/property/fault_plans.h"
#include "scenarios/stage/printed_text.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::gtest {

namespace {

using rc::detail::Any;

// Returns null for a value of another type, which an Any tells only by its name.
const scenarios::FaultPlan* plan_in(const Any& value) {
  std::ostringstream type;
  value.showType(type);
  const bool is_plan = type.str() == rc::detail::typeToString<scenarios::FaultPlan>();
  return is_plan ? &value.get<scenarios::FaultPlan>() : nullptr;
}

std::string text_of(const std::string& name, const Any& value,
                    const std::vector<std::string>& machines) {
  std::stringstream shown;
  if (const scenarios::FaultPlan* const plan = plan_in(value)) {
    shown << describe(*plan, machines);
  } else {
    value.showValue(shown);
  }
  std::string text = fmt::format("  {}:\n", name);
  for (std::string line; std::getline(shown, line);) text += fmt::format("    {}\n", line);
  if (text.find("<?\?\?>") != text.npos)
    text += "    (define operator<< for this type to see its values)\n";
  return scenarios::printable_text(text);
}

// An Any hides the length of its list. But lists and rc::state print their elements apart.
std::ptrdiff_t pieces_in(const rc::Shrinkable<Any>& tree) {
  std::ostringstream shown;
  tree.value().showValue(shown);
  return 1 + std::ranges::count_if(shown.view(), [](char at) { return at == ',' || at == '\n'; });
}

// rapidcheck drops every stretch of a list: row r of its forms keeps r elements, at r + 1 offsets.
// Returns the positions of the halves, the quarters and so on, which are far fewer.
std::vector<std::uint64_t> halvings_among_stretches(std::uint64_t length) {
  std::vector<std::uint64_t> positions;
  for (std::uint64_t dropped = length; dropped > 0; dropped /= 2) {
    const std::uint64_t row = length - dropped;
    for (std::uint64_t first = 0; first <= row; first += dropped)
      positions.push_back(row * (row + 1) / 2 + first);
  }
  return positions;
}

// The forms that drop elements come first. A wrong guess here only changes the order of the tries.
std::vector<std::uint64_t> cuts_of(const rc::Shrinkable<Any>& tree) {
  const std::ptrdiff_t whole = pieces_in(tree);
  rc::Seq<rc::Shrinkable<Any>> forms = tree.shrinks();
  const auto second = rc::seq::at(forms, 1);
  const bool has_rows = second && 3 * pieces_in(*second) < whole;
  std::vector<std::uint64_t> positions;
  while (const auto form = forms.next()) {
    if (pieces_in(*form) >= whole) break;
    for (std::size_t rest = has_rows ? positions.size() : 0; rest > 0; --rest) forms.next();
    positions.push_back(positions.size());
  }
  return has_rows ? halvings_among_stretches(positions.size()) : positions;
}

}  // namespace

struct GeneratedValues::Handler : rc::gen::detail::GenerationHandler {
  explicit Handler(const simulate::Job& the_job) : job(the_job), random(job.seed) {}

  Any onGenerate(const rc::Gen<Any>& generator) override {
    // Any 101 seeds in a row have all sizes, and even the first few have a large one.
    const auto size = static_cast<int>(job.seed % 101 * 37 % 101);
    rc::Shrinkable<Any> tree = generator(random.split(), size);
    const std::string stream = fmt::format("{}{}", simulate::kValueStreams, values.size());
    std::vector<std::uint64_t>& walked = values.emplace_back().path;
    if (job.fixed && job.fixed->contains(stream)) {
      for (const sim::Choice& step : job.fixed->at(stream)) {
        auto simpler = rc::seq::at(tree.shrinks(), step.value - 1);
        if (!simpler) break;
        tree = std::move(*simpler);
        walked.push_back(step.value - 1);
      }
    }
    if (job.cuts_of == values.size() - 1) {
      cuts = cuts_of(tree);
      simulate::end_run(std::nullopt);
    }
    Any value = tree.value();
    const scenarios::FaultPlan* const plan = plan_in(value);
    has_faults = has_faults || (plan != nullptr && !plan->actions.empty());
    if (job.telling) shown.emplace_back(generator.name(), tree.value());
    return value;
  }

  const simulate::Job& job;
  rc::Random random;
  std::vector<simulate::GeneratedValue> values;
  std::vector<std::pair<std::string, Any>> shown;
  bool has_faults = false;
  std::vector<std::uint64_t> cuts;
  rc::detail::ImplicitParam<rc::gen::detail::param::CurrentHandler> binding{this};
};

GeneratedValues::GeneratedValues(const simulate::Job& job)
    : handler_(std::make_unique<Handler>(job)) {}
GeneratedValues::~GeneratedValues() = default;

std::vector<simulate::GeneratedValue> GeneratedValues::list(
    const std::vector<std::string>& machines) const {
  std::vector<simulate::GeneratedValue> values = handler_->values;
  for (std::size_t i = 0; i < handler_->shown.size(); ++i) {
    const auto& [name, value] = handler_->shown[i];
    values[i].text = text_of(name.empty() ? fmt::format("value {}", i + 1) : name, value, machines);
  }
  return values;
}

bool GeneratedValues::has_faults() const {
  return handler_->has_faults;
}

const std::vector<std::uint64_t>& GeneratedValues::cuts() const {
  return handler_->cuts;
}

}  // namespace keelson::gtest
