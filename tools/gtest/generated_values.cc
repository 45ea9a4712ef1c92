#include "tools/gtest/generated_values.h"

#include <fmt/format.h>
#include <rapidcheck.h>

#include <sstream>

namespace keelson::gtest {

struct GeneratedValues::Handler : rc::gen::detail::GenerationHandler {
  using Any = rc::detail::Any;

  explicit Handler(const Case& the_input) : input(the_input), random(input.seed) {}

  Any onGenerate(const rc::Gen<Any>& generator) override {
    // Any 101 seeds in a row have all sizes, and even the first few have a large one.
    const auto size = static_cast<int>(input.seed % 101 * 37 % 101);
    rc::Shrinkable<Any> tree = generator(random.split(), size);
    const ShrinkPath wanted =
        paths.size() < input.paths.size() ? input.paths[paths.size()] : ShrinkPath();
    ShrinkPath& walked = paths.emplace_back();
    for (const std::uint64_t position : wanted) {
      auto simpler = rc::seq::at(tree.shrinks(), position);
      if (!simpler) break;
      tree = std::move(*simpler);
      walked.push_back(position);
    }
    Any value = tree.value();
    values.emplace_back(generator.name(), std::move(tree));
    return value;
  }

  const Case& input;
  rc::Random random;
  std::vector<ShrinkPath> paths;
  std::vector<std::pair<std::string, rc::Shrinkable<Any>>> values;
  rc::detail::ImplicitParam<rc::gen::detail::param::CurrentHandler> binding{this};
};

GeneratedValues::GeneratedValues(const Case& input) : handler_(std::make_unique<Handler>(input)) {}
GeneratedValues::~GeneratedValues() = default;

const std::vector<ShrinkPath>& GeneratedValues::paths() const {
  return handler_->paths;
}

std::string GeneratedValues::describe() const {
  std::string text;
  int number = 0;
  for (const auto& [name, tree] : handler_->values) {
    ++number;
    text += name.empty() ? fmt::format("  value {}:\n", number) : fmt::format("  {}:\n", name);
    std::stringstream shown;
    tree.value().showValue(shown);
    for (std::string line; std::getline(shown, line);) text += fmt::format("    {}\n", line);
  }
  return text;
}

std::optional<CaseResult> result_of_rapidcheck() {
  using Type = rc::detail::CaseResult::Type;
  try {
    throw;
  } catch (const rc::detail::CaseResult& thrown) {
    if (thrown.type == Type::Success) return CaseResult{};
    const std::string place = thrown.description.substr(0, thrown.description.find('\n'));
    return CaseResult{.ending = thrown.type == Type::Failure ? Ending::failed : Ending::discarded,
                      .message = thrown.description,
                      .fingerprint = "assertion/" + place};
  } catch (const rc::GenerationFailure& thrown) {
    return CaseResult{.ending = Ending::discarded, .message = thrown.what()};
  } catch (...) {
    return std::nullopt;
  }
}

}  // namespace keelson::gtest
