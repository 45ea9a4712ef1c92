// Tested by tests/tools/test_verdicts.py.
#include "tools/simulate/runs/repro_location.h"

#include <filesystem>
#include <vector>

#include "scenarios/stage/scenario_name.h"
#include "tools/simulate/runs/command_scenario.h"
#include "tools/simulate/this_program.h"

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

// The likeliest place comes first. The later ones serve a .repro file that was moved by itself, or
// that an earlier release wrote.
std::vector<fs::path> places_of(const fs::path& named, const std::string& location,
                                const fs::path& folder) {
  std::vector<fs::path> places;
  if (!location.empty()) places.push_back((folder / location).lexically_normal());
  places.push_back(named);
  for (fs::path above = folder; above.has_relative_path(); above = above.parent_path()) {
    places.push_back(above / named);
  }
  places.push_back(folder / named.filename());
  return places;
}

fs::path folder_of_command(const CommandScenario& command) {
  std::error_code ignored;
  return fs::canonical(command.folder.empty() ? "." : command.folder, ignored);
}

// The path ends with the folder's own name. Otherwise "." would lead to some other folder once the
// .repro file is moved by itself.
std::string location_of_command(const CommandScenario& command, const std::string& repro_path) {
  const fs::path folder = folder_of_command(command);
  return folder.parent_path().lexically_relative(folder_of_file(repro_path)) / folder.filename();
}

std::string locate_command(CommandScenario command, const sim::Repro& repro,
                           const std::string& repro_path) {
  std::error_code error;
  const fs::path found = fs::canonical(folder_of_file(repro_path) / repro.location, error);
  if (repro.location.empty() || error || found == folder_of_command(command)) return repro.scenario;
  command.folder = found.lexically_proximate(fs::current_path(error));
  return name_of(command) +
         repro.scenario.substr(scenarios::file_of_scenario(repro.scenario).size());
}

}  // namespace

std::string location_of(const std::string& scenario, const std::string& repro_path) {
  if (!is_scenario_file(scenario)) return "";
  const std::optional<CommandScenario> command = command_in(scenario);
  const std::string location = command
                                   ? location_of_command(*command, repro_path)
                                   : whole_path(std::string(scenarios::file_of_scenario(scenario)))
                                         .lexically_relative(folder_of_file(repro_path))
                                         .string();
  return location.find('\n') == std::string::npos ? location : "";
}

std::string locate_scenario(const sim::Repro& repro, const std::string& repro_path) {
  if (!is_scenario_file(repro.scenario)) return repro.scenario;
  if (const auto command = command_in(repro.scenario)) {
    return locate_command(*command, repro, repro_path);
  }
  const std::string named(scenarios::file_of_scenario(repro.scenario));
  std::error_code ignored;
  for (const fs::path& place : places_of(named, repro.location, folder_of_file(repro_path))) {
    if (!fs::is_regular_file(place, ignored)) continue;
    const fs::path found = whole_path(place);
    if (found == whole_path(named)) break;
    return found.lexically_proximate(fs::current_path(ignored)).string() +
           repro.scenario.substr(named.size());
  }
  return repro.scenario;
}

}  // namespace keelson::simulate
