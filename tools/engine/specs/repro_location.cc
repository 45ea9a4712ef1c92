// Tested by tests/tools/test_verdicts.py and test_repro_files.py.
#include "tools/engine/specs/repro_location.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <vector>

#include "tools/common/files.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/scenario_name.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace fs = std::filesystem;

namespace {

fs::path folder_of_file(const std::string& path) {
  std::error_code ignored;
  return fs::weakly_canonical(fs::absolute(path, ignored).parent_path(), ignored);
}

// The file itself may be a link. Its neighbours are then looked for beside the link.
fs::path whole_path(const std::string& file) {
  return folder_of_file(file) / fs::path(file).filename();
}

bool is_in_folder(const fs::path& path, const fs::path& folder) {
  return std::mismatch(folder.begin(), folder.end(), path.begin(), path.end()).first ==
         folder.end();
}

// Returns `folder` and those above it, the nearest first. A folder that also holds `original` is
// no copy of its tree, and ends the list.
std::vector<fs::path> possible_trees(fs::path folder, const fs::path& original) {
  std::vector<fs::path> folders;
  for (; folder.has_relative_path() && !is_in_folder(original, folder);
       folder = folder.parent_path()) {
    folders.push_back(folder);
  }
  return folders;
}

std::vector<fs::path> places_in_trees(const fs::path& named, const std::vector<fs::path>& trees) {
  std::vector<fs::path> places;
  for (const fs::path& above : trees) {
    fs::path end = named.relative_path();
    places.push_back(above / end);
    // An absolute path does not say where its checkout began.
    while (named.is_absolute() && end.has_parent_path()) {
      end = end.lexically_relative(*end.begin());
      places.push_back(above / end);
    }
  }
  return places;
}

// The likeliest place comes first. The later ones serve a .repro file that was moved by itself, or
// that an earlier release wrote.
std::vector<fs::path> places_of(const fs::path& named, const std::string& location,
                                const fs::path& folder) {
  std::vector<fs::path> places;
  const fs::path located = (folder / location).lexically_normal();
  if (const Result<std::string> text = files::read(located)) {
    // After a move into another checkout, the location can still lead to the first one.
    places = places_in_trees(named, possible_trees(folder, located));
    std::erase_if(places, [&](const fs::path& each) {
      const auto own = files::read(each);
      return !own || *own != *text;
    });
    places.push_back(located);
  }
  std::ranges::copy(places_in_trees(named, possible_trees(folder, named)),
                    std::back_inserter(places));
  places.push_back(named);
  places.push_back(folder / named.filename());
  return places;
}

fs::path folder_of_command(const CommandScenario& command) {
  std::error_code ignored;
  return fs::canonical(command.folder.empty() ? "." : command.folder, ignored);
}

std::vector<std::string> landmarks_in(const fs::path& folder, const fs::path& repro_folder) {
  constexpr std::size_t kLandmarks = 8;
  std::set<std::string> names;
  std::error_code error;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    const bool is_result = name.starts_with("keelson-seed-") || name.ends_with(".repro") ||
                           is_in_folder(repro_folder, entry->path());
    if (!is_result && !name.starts_with('.') && name.find_first_of("\r\n") == name.npos)
      names.insert(name);
  }
  return {names.begin(), std::next(names.begin(), std::min(names.size(), kLandmarks))};
}

// Files of 0.5.0 have no landmarks, so the original folder or the command's own files must do.
std::vector<std::string> landmarks_of(const sim::Repro& repro, const fs::path& recorded) {
  if (!repro.rules.empty()) return repro.landmarks;
  std::vector<std::string> names = landmarks_in(recorded, {});
  if (!names.empty()) return names;
  constexpr std::string_view kFile = "file ";
  for (const auto& [name, digest] : repro.inputs) {
    if (name.starts_with(kFile) && name[kFile.size()] != '/')
      names.push_back(name.substr(kFile.size()));
  }
  return names;
}

// Returns an empty path if no folder is known to be that of the command.
fs::path find_folder_of_command(const sim::Repro& repro, const fs::path& repro_folder) {
  std::error_code ignored;
  const fs::path recorded = fs::canonical(repro_folder / repro.location, ignored);
  const std::vector<std::string> landmarks = landmarks_of(repro, recorded);
  const auto count_in = [&](const fs::path& folder) {
    return std::ranges::count_if(
        landmarks, [&](const auto& name) { return fs::exists(folder / name, ignored); });
  };
  const bool is_above = !recorded.empty() && is_in_folder(repro_folder, recorded);
  // A location such as ".." leads somewhere even after the file has been moved by itself.
  fs::path best = is_above && !landmarks.empty() && count_in(recorded) == 0 ? fs::path() : recorded;
  std::ptrdiff_t most = std::max(is_above ? count_in(recorded) : 0, std::ssize(landmarks) / 2);
  for (const fs::path& above : possible_trees(repro_folder, is_above ? fs::path() : recorded)) {
    if (count_in(above) <= most) continue;
    most = count_in(above);
    best = above;
  }
  return best;
}

CommandScenario locate_command(CommandScenario command, const sim::Repro& repro,
                               const std::string& repro_path) {
  if (repro.location.empty()) return command;
  const fs::path found = find_folder_of_command(repro, folder_of_file(repro_path));
  if (found.empty()) return command;
  std::error_code ignored;
  if (found != folder_of_command(command))
    command.folder = found.lexically_proximate(fs::current_path(ignored));
  if (!repro.folder.empty()) {
    replace_folder(command.check, repro.folder, found);
    for (std::string& word : command.words) replace_folder(word, repro.folder, found);
    for (std::string& variable : command.environment) replace_folder(variable, repro.folder, found);
  }
  return command;
}

}  // namespace

void replace_folder(std::string& text, const std::string& old, const std::string& present) {
  for (std::size_t at = text.find(old); at != text.npos; at = text.find(old, at)) {
    const std::size_t end = at + old.size();
    const bool is_whole = end == text.size() || text.find_first_of("/: '\";", end) == end;
    if (is_whole) text.replace(at, old.size(), present);
    at += is_whole ? present.size() : old.size();
  }
}

void record_scenario(sim::Repro& repro, const ScenarioSpec& scenario,
                     const std::string& repro_path) {
  repro.scenario = scenario.name();
  if (scenario.is_test()) {
    std::error_code ignored;
    const std::string program =
        fs::canonical(scenario.program.empty() ? kThisProgram : scenario.program, ignored)
            .lexically_relative(folder_of_file(repro_path));
    if (!program.contains('\n')) repro.program = program;
  }
  if (!scenario.is_described()) return;
  const fs::path place =
      scenario.is_command() ? folder_of_command(scenario.command) : whole_path(scenario.source);
  const std::string location = place.lexically_relative(folder_of_file(repro_path));
  if (!location.contains('\n')) repro.location = location;
  if (!scenario.is_command()) return;
  repro.landmarks = landmarks_in(place, folder_of_file(repro_path));
  if (place.has_relative_path() && repro.scenario.contains(place.native())) repro.folder = place;
}

ScenarioSpec scenario_of(const sim::Repro& repro) {
  return spec_named(repro.scenario);
}

std::string locate_program(const sim::Repro& repro, const std::string& repro_path) {
  const fs::path folder = folder_of_file(repro_path);
  std::vector<fs::path> places = {(folder / repro.program).lexically_normal()};
  // A file is stored at another depth than where it was written.
  fs::path below;
  for (const fs::path& name : fs::path(repro.program)) {
    if (name != "..") below /= name;
  }
  for (const fs::path& above : possible_trees(folder, {})) places.push_back(above / below);
  places.insert(places.end(), {"/" / below, below});
  for (const fs::path& place : places) {
    if (tests_of_program(place, scenario_of(repro).source)) return usual_path_of(place);
    if (&place == &places.front() && files::check_executable(place)) break;
  }
  return places.front();
}

ScenarioSpec locate_scenario(const sim::Repro& repro, const std::string& repro_path,
                             std::span<const ScenarioSpec> given) {
  if (this_program().forks) return built_in(scenario_of(repro).source);
  if (!repro.program.empty()) {
    ScenarioSpec test{.source = scenario_of(repro).source,
                      .program = locate_program(repro, repro_path)};
    std::set<std::string> programs;
    for (const ScenarioSpec& each : given) programs.insert(each.program);
    if (programs.contains(test.program)) return test;
    for (const std::string& program : programs) {
      if (tests_of_program(program, test.source))
        return {.source = test.source, .program = program};
    }
    return test;
  }
  ScenarioSpec scenario = scenario_of(repro);
  if (scenario.is_command()) scenario.command = locate_command(scenario.command, repro, repro_path);
  if (scenario.kind != ScenarioSpec::Kind::file) return scenario;
  const std::string named = scenario.source;
  std::error_code ignored;
  for (const fs::path& place : places_of(named, repro.location, folder_of_file(repro_path))) {
    if (!fs::is_regular_file(place, ignored)) continue;
    const fs::path found = whole_path(place);
    if (found != whole_path(named))
      scenario.source = found.lexically_proximate(fs::current_path(ignored));
    break;
  }
  return scenario;
}

}  // namespace keelson::simulate
