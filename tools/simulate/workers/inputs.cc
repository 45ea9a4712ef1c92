// Tested by tests/scenarios/compose/test_failures.py.
#include "tools/simulate/workers/inputs.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/version.h"
#include "scenarios/stage/search.h"
#include "tools/common/files.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/repro_location.h"
#include "tools/simulate/subprocess.h"
#include "tools/simulate/workers/sources.h"

namespace keelson::simulate {

namespace {

constexpr const char* kScenarioFile = "scenario file";

// A program beside the scenario file has another path in another checkout, but the same digest.
bool has_only_moved(const std::string& digest, const InputDigests& here,
                    const InputDigests& there) {
  return std::ranges::any_of(there, [&](const auto& input) {
    return input.second == digest && !here.contains(input.first);
  });
}

}  // namespace

bool is_code(const std::string& relative, const std::string& path) {
  constexpr std::string_view kEndings[] = {".class", ".dll", ".jar", ".so"};
  if (("/" + relative).find("/.") != std::string::npos) return false;
  const std::string ending = std::filesystem::path(path).extension();
  return is_source(path) || std::ranges::count(kEndings, ending) > 0 ||
         ::access(path.c_str(), X_OK) == 0;
}

std::string digest_of_content(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string part(std::size_t{1} << 16, 0);
  std::uint64_t digest = 0;
  while (file.read(part.data(), std::ssize(part)).gcount() > 0) {
    digest = hash64(std::string_view(part).substr(0, file.gcount()), digest);
  }
  return std::to_string(digest);
}

InputDigests inputs_of(const ScenarioSpec& scenario) {
  if (this_program().digest_inputs == nullptr || !scenario.is_described()) return {};
  InputDigests inputs;
  for (const auto& [name, digest] : this_program().digest_inputs(scenario)) {
    std::string one_line = name;
    std::replace(one_line.begin(), one_line.end(), '\n', ' ');
    inputs[one_line] = digest;
  }
  if (scenario.is_command()) return inputs;
  if (const auto text = files::read(scenario.source)) {
    inputs[kScenarioFile] = fmt::format("{:016x}", hash64(*text));
  }
  return inputs;
}

std::set<std::string> programs_of(const ScenarioSpec& scenario) {
  constexpr std::string_view kKind = "program ";  // The keys are a format of .repro files.
  std::set<std::string> paths;
  for (const auto& [key, digest] : inputs_of(scenario)) {
    if (!key.starts_with(kKind)) continue;
    std::error_code error;
    const std::string path = std::filesystem::canonical(key.substr(kKind.size()), error);
    if (!error) paths.insert(path);
  }
  return paths;
}

std::string tested_build(const ScenarioSpec& scenario) {
  std::set<std::string> parts = {KEELSON_VERSION};
  if (!scenario.is_described()) parts.insert(digest_of_content(kThisProgram));
  for (const auto& [name, digest] : inputs_of(scenario)) parts.insert(digest);
  if (const scenarios::Search* const search = search_of(*find_scenario(scenario))) {
    const std::string prefix = search->folder() + "/";
    for (const std::string& path : search->files_of_baseline()) {
      if (!path.starts_with(prefix)) continue;
      const std::string relative = path.substr(prefix.size());
      if (is_code(relative, path)) parts.insert(relative + digest_of_content(path));
    }
  }
  std::uint64_t digest = 0;
  for (const std::string& part : parts) digest = hash64(part, digest);
  return fmt::format("{:016x}", digest);
}

void warn_of_other_inputs(const std::string& file, const sim::Repro& repro) {
  if (repro.inputs.empty()) return;  // An earlier release wrote the file, or a person did.
  const InputDigests present = inputs_of(scenario_of(repro));
  std::string lines;
  for (const auto& [name, digest] : repro.inputs) {
    const auto now = present.find(name);
    if (now == present.end()) {
      if (has_only_moved(digest, repro.inputs, present)) continue;
      lines += fmt::format("  {}: no longer used\n", name);
    } else if (now->second != digest && name == kScenarioFile) {
      lines += fmt::format("  the scenario file {} has changed\n", repro.scenario);
    } else if (now->second != digest) {
      lines += fmt::format("  {}: was {}, is {}\n", name, digest, now->second);
    }
  }
  for (const auto& [name, digest] : present) {
    // Earlier releases did not record the scenario file.
    if (repro.inputs.contains(name) || name == kScenarioFile) continue;
    if (has_only_moved(digest, present, repro.inputs)) continue;
    lines += fmt::format("  {}: new\n", name);
  }
  if (lines.empty()) return;
  fmt::print(stderr, "{}: warning: {} was recorded with other inputs, so this run may differ:\n{}",
             program_name(), file, lines);
}

Result<void> use_images(const std::string& folder) {
  if (folder.empty()) return {};
  if (::access(folder.c_str(), R_OK) != 0) {
    return Error{ErrorCode::invalid_argument, fmt::format("--images: cannot read '{}'", folder)};
  }
  CHECK(setenv("KEELSON_IMAGES", folder.c_str(), 1) == 0);
  return {};
}

}  // namespace keelson::simulate
