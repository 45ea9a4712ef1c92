// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/other_checkout.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/repro_location.h"
#include "tools/simulate/workers/inputs.h"

namespace keelson::simulate {

namespace {

std::string this_checkout() {
  std::error_code ignored;
  return std::filesystem::current_path(ignored);
}

// A path stays as it is if the other checkout lacks it, as it may lack a virtual environment.
std::string with_paths_in(const std::string& checkout, const std::string& list) {
  std::vector<std::string> paths;
  std::istringstream all(list + ":");
  for (std::string path; std::getline(all, path, ':');) {
    std::string there = path;
    replace_folder(there, this_checkout(), checkout);
    std::error_code ignored;
    paths.push_back(!path.starts_with('/') || std::filesystem::exists(there, ignored) ? there
                                                                                      : path);
  }
  return fmt::to_string(fmt::join(paths, ":"));
}

void move_command(CommandScenario& command, const std::string& checkout) {
  std::vector<std::string> variables = {"PATH",      "LD_LIBRARY_PATH", "PYTHONPATH", "GOPATH",
                                        "NODE_PATH", "CLASSPATH",       "RUBYLIB",    "PERL5LIB"};
  const std::size_t inherited = variables.size();
  std::ranges::move(std::exchange(command.environment, {}), std::back_inserter(variables));
  for (std::size_t i = 0; i < variables.size(); ++i) {
    const std::string& each = variables[i];
    const std::string name = each.substr(0, each.find('='));
    const char* const value = name == each ? std::getenv(name.c_str()) : &each[name.size() + 1];
    if (value != nullptr && with_paths_in(checkout, value) != value) {
      command.environment.push_back(name + "=" + with_paths_in(checkout, value));
    } else if (i >= inherited) {
      command.environment.push_back(each);
    }
  }
  for (std::string& word : command.words) word = with_paths_in(checkout, word);
  replace_folder(command.check, this_checkout(), checkout);
}

}  // namespace

Result<ScenarioSpec> scenario_in_checkout(ScenarioSpec scenario, const std::string& checkout) {
  namespace fs = std::filesystem;
  std::string& place = scenario.is_command() ? scenario.command.folder : scenario.source;
  std::error_code ignored;
  const fs::path relative = fs::relative(place.empty() ? "." : place, this_checkout(), ignored);
  if (relative.empty() || *relative.begin() == "..")
    return Error{ErrorCode::invalid_argument, "'" + place + "' is outside the working directory"};
  place = (checkout / relative).lexically_normal();
  if (scenario.is_command()) move_command(scenario.command, checkout);
  if (const auto found = look_up_scenario(scenario); !found) return found.error();
  return scenario;
}

Result<void> check_is_other_code(const ScenarioSpec& here, const ScenarioSpec& there,
                                 const std::string& checkout, const std::set<std::string>& files) {
  const std::string own = this_checkout() + "/";
  const std::string other = checkout + "/";
  const auto is_there = [&](const std::string& path) {
    return path.starts_with(other) && (other.size() > own.size() || !path.starts_with(own));
  };
  for (const std::string& path : files) {
    if (is_there(path) || !path.starts_with(own)) continue;
    const std::string relative = path.substr(own.size());
    std::error_code ignored;
    if (is_code(relative, path) && std::filesystem::exists(other + relative, ignored) &&
        digest_of_content(path) != digest_of_content(other + relative))
      return Error{ErrorCode::invalid_argument, "the command there still uses the changed " + path};
  }
  if (std::ranges::any_of(files, is_there) ||
      (!here.is_command() && inputs_of(here) != inputs_of(there)))
    return {};
  return Error{ErrorCode::invalid_argument, "the scenario takes no program or file from there"};
}

}  // namespace keelson::simulate
