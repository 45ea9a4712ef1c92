// Tested by tests/scenarios/compose/test_failures.py and tests/tools/test_suite_parts.py.
#include "tools/engine/workers/inputs.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "scenarios/base/search.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/files.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/subprocess.h"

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

std::string text_or_nothing(const std::string& path) {
  const Result<std::string> text = files::read(path);
  return text ? *text : "";
}

// The result is empty without Git, or outside a repository.
std::string ask_git(const std::string& folder, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(),
                   {"-c", R"(git "$@" 2>/dev/null </dev/null)", "sh", "-C", folder});
  return output_of("/bin/sh", std::move(arguments)).value_or("");
}

// Hashes each line with its two neighbours. So the lines around a deletion count
// as changed, and so does a new copy of a common line.
std::vector<std::pair<int, std::uint64_t>> lines_in_context(const std::string& text) {
  std::vector<std::pair<int, std::uint64_t>> lines;
  std::istringstream all(text);
  int number = 1;
  for (std::string line; std::getline(all, line); ++number) {
    if (!without_margins(line).empty()) lines.emplace_back(number, hash64(without_margins(line)));
  }
  auto in_context = lines;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    for (std::size_t near = i < 1 ? 0 : i - 1; near < std::min(i + 2, lines.size()); ++near)
      in_context[i].second = in_context[i].second * 31 + lines[near].second;
  }
  return in_context;
}

void add_changes(const std::string& path, const std::string& old, const std::string& present,
                 scenarios::ChangedLines& changes) {
  if (old == present) return;
  std::map<std::uint64_t, int> surplus;
  const auto lines = lines_in_context(present);
  for (const auto& [number, hash] : lines) ++surplus[hash];
  for (const auto& [number, hash] : lines_in_context(old)) --surplus[hash];
  for (const auto& [number, hash] : lines) {
    if (surplus[hash] > 0) changes[path].insert(number);
  }
}

scenarios::ChangedLines changes_since(const std::string& folder, const std::string& revision) {
  constexpr std::size_t kMaxFiles = 200;
  scenarios::ChangedLines changes;
  std::istringstream paths(
      ask_git(folder, {"diff", "--name-only", "--relative", "-z", revision, "--"}));
  for (std::string path; std::getline(paths, path, '\0') && changes.size() < kMaxFiles;) {
    if (!is_source(path)) continue;
    add_changes(path, ask_git(folder, {"show", std::string(revision).append(":./").append(path)}),
                text_or_nothing(std::filesystem::path(folder) / path), changes);
  }
  return changes;
}

// Looking a line up takes a pass over a program's line table.
scenarios::ChangedLines sample_of(const scenarios::ChangedLines& changes) {
  constexpr std::size_t kMaxLines = 300;
  std::size_t count = 0;
  for (const auto& [path, lines] : changes) count += lines.size();
  scenarios::ChangedLines sample;
  std::size_t seen = 0;
  for (const auto& [path, lines] : changes) {
    for (const int line : lines) {
      if (seen++ % (1 + count / kMaxLines) == 0) sample[path].insert(line);
    }
  }
  return sample;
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
             program_name(), file, secrets_of(scenario_of(repro)).masked(lines));
}

Result<void> use_images(const std::string& folder) {
  if (folder.empty()) return {};
  if (::access(folder.c_str(), R_OK) != 0) {
    return Error{ErrorCode::invalid_argument, fmt::format("--images: cannot read '{}'", folder)};
  }
  CHECK(setenv("KEELSON_IMAGES", folder.c_str(), 1) == 0);
  return {};
}

bool is_source(const std::string& path) {
  constexpr std::string_view kEndings[] = {
      ".c",   ".cc",  ".cjs", ".cpp", ".cxx", ".go", ".h",  ".hpp", ".java", ".js", ".jsx", ".lua",
      ".mjs", ".php", ".pl",  ".pm",  ".py",  ".rb", ".rs", ".sh",  ".t",    ".ts", ".tsx"};
  return std::ranges::count(kEndings, std::filesystem::path(path).extension().string()) > 0;
}

std::vector<std::string> list_sources(const std::string& folder) {
  namespace fs = std::filesystem;
  constexpr std::string_view kOfOthers[] = {"node_modules", "site-packages", "target", "vendor"};
  constexpr std::size_t kMaxEntries = 200'000;
  const sim::TripwireLifted lifted;
  std::vector<std::string> sources;
  std::error_code error;
  fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied,
                                         error);
  for (std::size_t seen = 0; !error && entry != end(entry) && ++seen < kMaxEntries;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    std::error_code ignored;
    if (name.starts_with('.') || std::ranges::count(kOfOthers, name) > 0) {
      entry.disable_recursion_pending();
    } else if (is_source(name) && entry->is_regular_file(ignored)) {
      sources.push_back(entry->path().lexically_relative(folder));
    }
  }
  std::ranges::sort(sources);
  return sources;
}

scenarios::ChangedLines changed_lines(const std::string& folder, const std::string& before) {
  scenarios::ChangedLines changes;
  if (before.empty()) {
    changes = changes_since(folder, "HEAD");
    return sample_of(changes.empty() ? changes_since(folder, "HEAD~") : changes);
  }
  for (const std::filesystem::path path : list_sources(folder)) {
    if (before.starts_with(folder) && (folder / path).string().starts_with(before + "/")) continue;
    add_changes(path, text_or_nothing(before / path), text_or_nothing(folder / path), changes);
  }
  return sample_of(changes);
}

}  // namespace keelson::simulate
