#include "tools/gtest/stored_case.h"

#include <fmt/format.h>

#include "core/base/number.h"
#include "core/base/version.h"
#include "sim/shrinking/repro.h"
#include "sim/shrinking/shrink.h"
#include "tools/files.h"

namespace keelson::gtest {

namespace {

constexpr std::string_view kValueStream = "rapidcheck/";
constexpr std::uint64_t kValuesMax = 10'000'000;

}  // namespace

std::string to_repro_text(const std::string& test, const FailedCase& failed) {
  sim::Repro repro{.scenario = test,
                   .build_id = "keelson " KEELSON_VERSION,
                   .seed = failed.input.seed,
                   .choices = sim::by_stream(failed.result.choices)};
  for (std::size_t value = 0; value < failed.result.paths.size(); ++value) {
    for (const std::uint64_t position : failed.result.paths[value]) {
      auto& steps = repro.choices[fmt::format("{}{}", kValueStream, value)];
      steps.push_back({.nth = steps.size(), .value = position + 1});
    }
  }
  return sim::to_text(repro);
}

Result<StoredCase> load_case(const std::string& path) {
  TRY(const std::string text, files::read(path));
  const auto repro = sim::parse_repro(text);
  if (!repro) return Error{ErrorCode::invalid_argument, path + ": " + repro.error().message};
  Case input{.seed = repro->seed, .choices = repro->choices};
  for (const auto& [stream, steps] : repro->choices) {
    if (!stream.starts_with(kValueStream)) continue;
    const auto value = parse_number(stream.substr(kValueStream.size()));
    if (!value || *value >= kValuesMax) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("{}: '{}' names no generated value", path, stream)};
    }
    if (*value >= input.paths.size()) input.paths.resize(*value + 1);
    for (const sim::Choice& step : steps) input.paths[*value].push_back(step.value - 1);
  }
  return StoredCase{repro->scenario, std::move(input)};
}

}  // namespace keelson::gtest
